// How a replica came to lead. Only the former leader knows why it hands over, so it sends the reason along with its
// request to campaign. Raft does not read it.

import type { Clock } from '../base/clock.ts'
import type { Ms, Term } from '../base/types.ts'
import type { Message } from '../raft/message.ts'

/** `handover` stands for a reason that this build does not know, or that an older one does not send. */
export const HANDOVER_REASONS = [
  'handover',
  'stop',
  'unfit',
  'balance',
  'operator',
  'node-state',
  'replica-move',
] as const
export type HandoverReason = (typeof HANDOVER_REASONS)[number]

export class Takeover {
  /** When the replica was made or loaded. Monotonic. */
  readonly startedAt: Ms
  /** Whether its shard had had no election by then. */
  readonly isFirst: boolean
  /** Unix ms at which the replica last began to lead; 0: never. */
  leadsSince: Ms = 0
  /** Why this replica hands over, if it does. */
  reason: HandoverReason = 'handover'
  /** The last request to campaign, and the term of its sender. */
  #asked: { readonly term: Term; readonly reason: HandoverReason } | null = null

  constructor(clock: Clock, isFirst: boolean) {
    this.startedAt = clock.monotonic()
    this.isFirst = isFirst
  }

  /** @returns the request to campaign with the reason as its context */
  explain(request: Message): Message {
    return { ...request, context: Buffer.from(this.reason) }
  }

  /** A leader asks this replica to campaign. */
  onTimeoutNow({ term, context }: Message): void {
    const reason = HANDOVER_REASONS.find(
      each => context !== null && Buffer.from(each).equals(context),
    )
    this.#asked = { term, reason: reason ?? 'handover' }
  }

  /** Whether the last leader that asked this replica to campaign was stopping. */
  get isAfterStop(): boolean {
    return this.#asked?.reason === 'stop'
  }

  /** Why the leader before `term` handed over to this replica; null: it did not. */
  handoverOf(term: Term): HandoverReason | null {
    return this.#asked?.term === term - 1 ? this.#asked.reason : null
  }
}
