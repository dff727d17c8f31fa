// A command that any node answers for the whole cluster. Each leader makes a part, and the asked node merges them.

import type { Argv } from '../../base/argv.ts'
import type { Database } from '../../base/database.ts'
import type { Ms } from '../../base/types.ts'
import type { ErrorReply } from '../../machine/replies/reply.ts'
import type { BrokerContext } from '../broker-context.ts'
import type { ShardsContext } from '../ports.ts'
import type { Session } from '../sessions/session.ts'
import type { KeyVisibility } from './key-visibility.ts'
import type { Options } from './options.ts'
import type { ReplySchema } from './shape.ts'
import type { ShardTracker } from './shard-tracker.ts'
import type { ReportSlicer, Sliced } from './slices.ts'

/** What a node needs to make its part of a report. */
export type ReportContext = ShardsContext &
  Pick<BrokerContext, 'queues' | 'settings' | 'sessions' | 'startedAt' | 'memoryParts'>

const NAME_BYTES_MAX = 4 * 1024 * 1024

/** The client that asks. */
export type Viewer = {
  /** The selected database. A report covers no other. */
  readonly database: Database
  readonly visibility: KeyVisibility
  /** Whether it has the right to INFO. */
  readonly seesNodes: boolean
}

/** What the part of one node is made of. */
export type PartContext = Viewer & {
  readonly context: ReportContext
  /** The shards of the part, up to date. */
  readonly trackers: readonly ShardTracker[]
  readonly slicer: ReportSlicer
  /** Unix ms. */
  readonly now: Ms
  /** The name of this node. */
  readonly node: string
  /** The part leaves something out, so the report must name this node as missing. */
  markPartial(): void
}

/** What it takes to run further commands for the client that asks. */
export type Asker = {
  readonly context: Pick<BrokerContext, 'forwarder' | 'ports'>
  readonly session: Session
  readonly database: Database
}

/** How a request is answered if some nodes are too old to know one of its words. */
type Fallback<P> = {
  /** A node that refuses the request is asked again with `word` at this place. */
  readonly place: number
  readonly word: string
  /** Adds what the parts of those nodes lack. */
  complete(merged: P, asker: Asker, done: (whole: P) => void): void
}

/** One request. */
export type ReportQuery<P> = {
  /** Only the leaders of these keys have a part. Absent: all nodes. */
  readonly keys?: readonly string[] | undefined
  /** Whether one of `keys` has turned out to name a partitioned queue. Then all leaders are asked. */
  isSpread?(part: P): boolean
  /** Whether the parts show something that only a second round can confirm. Then all nodes are asked again. */
  needsSecondRound?(parts: readonly P[], missing: readonly string[]): boolean
  /** The parts do not need the present state of the groups. */
  readonly isPast?: boolean
  /** The parts walk all keys. */
  readonly isWalk?: boolean
  readonly fallback?: Fallback<P> | undefined
  part(partContext: PartContext): Sliced<P>
  /** @param missing the names of the nodes whose part is missing */
  merge(parts: readonly P[], missing: readonly string[], now: Ms): P | ErrorReply
}

export type Report<P> = {
  /** The subcommand, in lower case. */
  readonly name: string
  /** The place of the first option, and their words. */
  readonly first: number
  readonly optionNames: readonly string[]
  /** The schema of the reply, and of each node's part. */
  readonly shape: ReplySchema<P>
  /** Mistakes are noted in `options`. `argv` is valid only until this returns. */
  parse(options: Options, viewer: Viewer, argv: Argv): ReportQuery<P>
}

export function sumOf<T>(items: readonly T[], of: (item: T) => number): number {
  return items.reduce((sum, item) => sum + of(item), 0)
}

/** Null if all values are. */
export function largest(values: readonly (number | null)[]): number | null {
  const known = values.filter(value => value !== null)
  return known.length === 0 ? null : known.reduce((a, b) => Math.max(a, b))
}

/** The bytes of keys and names that a part may have. Only its first row may exceed them. */
export class NameRoom {
  #left = NAME_BYTES_MAX
  #isEmpty = true

  /** @returns false: the row with these names must be left out */
  take(...names: readonly (string | null | undefined)[]): boolean {
    const isFirst = this.#isEmpty
    this.#isEmpty = false
    this.#left -= sumOf(names, name => name?.length ?? 0)
    return isFirst || this.#left >= 0
  }
}
