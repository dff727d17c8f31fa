// The target of a restore, and what becomes of a key there (placement.ts).

import type { Database } from '../../base/database.ts'
import type { Executor } from '../../client/executor.ts'
import type { TargetState } from '../../load/target-state.ts'
import type { LiveQueues } from './live-queues.ts'
import type { PastKey } from './past-keys.ts'

/** What is done with a key that the target has. A name has `%k` in place of the key. */
export type Conflict = 'keep' | 'replace' | 'merge' | { readonly rename: string }

export type Target = TargetState & {
  /** Connects once for each database. */
  readonly database: (database: Database) => Promise<Executor>
  readonly queues: LiveQueues
  /** It is the cluster of the backup. */
  readonly isOwn: boolean
}

/** `name` is latin1 text. */
export type Omission = { readonly database: Database; readonly name: string; readonly why: string }

export type Placed = PastKey & {
  /** In the target, as latin1 text. */
  readonly name: string
  /** `omitted`: it cannot be restored. `reshaped`: its queue comes in the form of the live one (reshape.ts). */
  readonly fate: 'restored' | 'kept' | 'renamed' | 'replaced' | 'merged' | 'omitted' | 'reshaped'
  /** The target has a stream of this name that has never had an entry. Without `--keys`: of any name. */
  readonly meetsBlank?: boolean
  /** Of a merged stream: how many come back. */
  readonly entries?: number
  /** A merged stream was trimmed, and not made again. */
  readonly isTrimmed?: boolean
  /** If the key is left out, this names the key or its queue, and gives the cause with its remedy. */
  readonly omission?: Omission
  readonly warning?: string | undefined
  /** The target has the list of its partitioned queue. */
  readonly isListed?: boolean
  /** Its queue has lost only the list, so a partition that is kept lacks nothing. */
  readonly lacksOnlyList?: boolean
}
