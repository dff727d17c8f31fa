// One entry on its way to a stream.

import { type Call, copyOf, isBytes, type Word } from '../session/call.ts'
import type { Timed } from '../session/deadlines.ts'
import { PackedFields } from './packed-fields.ts'

/** What XADD JOB has done, in the order of the numbers in its reply. Any other append is `added`. */
export const EFFECTS = ['added', 'duplicate', 'replaced'] as const
export type Effect = (typeof EFFECTS)[number]

/** Gets the outcome of an append, once. */
export interface Receiver {
  /** It looks for partitions after WRONGTYPE, and then adds the entry again. */
  readonly isJob?: boolean
  /** The reply may repeat this name. */
  readonly tenant?: string | undefined
  /** @param id null: XADD has added nothing, because of NOMKSTREAM or ACK */
  stored(id: string | null, effect: Effect): void
  failed(error: Error): void
}

/** When one of the appends that share this was last stored, by `performance.now()`. */
export type Progress = { at: number }

export type AppendLimits = {
  readonly deadlineMs?: number | undefined
  readonly signal?: AbortSignal | undefined
  /** The deadline starts again at each progress of these appends, or of the lane. */
  readonly progress?: Progress | undefined
}

/** Takes the appends of a client. */
export interface Appender {
  /** The highest version that a node has told; 0: the nodes tell none; -1: none has answered yet. */
  readonly clusterVersion: number
  /**
   * Appends an entry. `receiver` may get an error before this returns.
   *
   * @param head the words of XADD between its key and its fields
   * @param order the `order` of a job
   * @returns null: it was refused
   */
  append(
    key: Word,
    head: readonly Word[],
    fields: readonly Word[],
    limits: AppendLimits,
    receiver: Receiver,
    order?: string,
  ): Append | null
  /** Fails an append with `error`, unless it may have been stored. @returns whether it did */
  withdraw(append: Append, error: Error): boolean
  /** Treats an append as if its deadline had passed. */
  expire(append: Append): void
}

export class Append extends PackedFields implements Timed<Append> {
  readonly laneName: string
  readonly head: readonly Word[]
  readonly receiver: Receiver
  order: string | undefined = undefined
  /** The call of its batch; null: it waits in its lane. */
  call: Call | null = null
  isSettled = false
  /** Stops listening to the caller's signal. */
  unwatch: (() => void) | null = null
  /** null: its deadline is fixed. */
  progress: Progress | null = null
  /** The `lifetime` that it was given, once its deadline has started again. */
  givenMs: number | null = null
  /** When it was made, once its deadline has started again. */
  calledAt: number | null = null
  lifetime = 0
  deadlineAt = Number.POSITIVE_INFINITY
  earlier: Append | null = null
  later: Append | null = null

  constructor(
    laneName: string,
    head: readonly Word[],
    fields: readonly Word[],
    receiver: Receiver,
  ) {
    super(fields)
    this.laneName = laneName
    this.head = head.some(isBytes) ? head.map(copyOf) : head
    this.receiver = receiver
  }

  /** Whether both can be in one batch. */
  hasHeadOf({ head }: Append): boolean {
    if (head === this.head) return true
    if (head.length !== this.head.length) return false
    for (let i = 0; i < head.length; i += 1) if (head[i] !== this.head[i]) return false
    return true
  }
}
