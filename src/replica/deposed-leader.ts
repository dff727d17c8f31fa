// What clients are told by a replica that does not lead any more.
//
// Requests that Raft never took are redirected as soon as the next leader is known. Proposals whose fate stays unknown
// for too long are answered INDOUBT. After a planned transfer of leadership clients see redirects only.

import type { Clock, Timer } from '../base/clock.ts'
import type { Ms, Term } from '../base/types.ts'
import type { ProposalBuffer } from './proposal-buffer.ts'
import type { Proposals } from './proposals.ts'
import type { Reads } from './reads.ts'

export class DeposedLeader<R> {
  readonly #clock: Clock
  readonly #leaderTimeoutMs: Ms
  readonly #buffer: ProposalBuffer<R>
  readonly #proposals: Proposals<R>
  readonly #reads: Reads<R>
  readonly #gaveUp: () => void
  /** Runs when the next leader has been unknown for too long; null: leadership was not lost, or that is over. */
  #timer: Timer | null = null

  /**
   * @param leaderTimeoutMs how long the next leader may be unknown before clients are told
   * @param gaveUp   is called after that time
   */
  constructor(
    clock: Clock,
    leaderTimeoutMs: Ms,
    buffer: ProposalBuffer<R>,
    proposals: Proposals<R>,
    reads: Reads<R>,
    gaveUp: () => void,
  ) {
    this.#clock = clock
    this.#leaderTimeoutMs = leaderTimeoutMs
    this.#buffer = buffer
    this.#proposals = proposals
    this.#reads = reads
    this.#gaveUp = gaveUp
  }

  /** Leadership of `term` was lost. The replica may still be in that term, if it stepped down for lack of answers. */
  begin(term: Term): void {
    this.#buffer.orphan()
    this.#timer?.cancel()
    this.#timer = this.#clock.after(this.#leaderTimeoutMs, () => {
      this.#timer = null
      this.leaderKnown(false)
      this.#gaveUp()
      this.#proposals.failBefore(term + 1)
    })
  }

  /**
   * Redirects the commands and reads that Raft never took.
   *
   * @param leads this replica leads again, and proposes the commands itself
   */
  leaderKnown(leads: boolean): void {
    if (!this.#buffer.isOrphaned) return
    this.#reads.failAll('moved')
    this.#buffer.adopt(leads)
  }

  stop(): void {
    this.#timer?.cancel()
  }
}
