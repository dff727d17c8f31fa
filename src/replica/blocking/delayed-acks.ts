// Lets the acknowledgement of a consumer that nobody needs wait for the next write, so that both share a commit.
//
// Its group has other consumers waiting, so no message is delivered later. Like TCP's delayed ACK it is a bet on the
// next write, and bets that fail turn it off: that write may be waiting for this reply.

import type { Argv } from '../../base/argv.ts'
import type { Timer } from '../../base/clock.ts'
import type { Ms } from '../../base/types.ts'
import type { Host } from '../loop/host.ts'
import type { BlockingCommands, Requester } from '../ports.ts'
import type { Waiters } from './waiters.ts'

const DELAY_MS: Ms = 10
/** A saved commit earns 1. Below 0 nothing is delayed for a pause. */
const CREDIT = { max: 16, failure: 4 }
const PAUSE_MS: Ms = 1_000

type Ports<R> = {
  readonly host: Pick<Host, 'clock' | 'schedule'>
  readonly blocking: Pick<BlockingCommands<R>, 'rejoins'>
  readonly buffer: { readonly size: number }
  readonly waiters: Waiters<R>
}

export class DelayedAcks<R> {
  readonly #ports: Ports<R>
  #count = 0
  #timer: Timer | null = null
  #credit = 0
  /** Monotonic, like all times here. */
  #pausedUntil: Ms = 0
  /** When the last such acknowledgement came. */
  #lastAt: Ms = -Infinity

  constructor(ports: Ports<R>) {
    this.#ports = ports
  }

  /** Whether the batch has nothing but acknowledgements that wait. */
  get holdsBatch(): boolean {
    return this.#count > 0 && this.#count === this.#ports.buffer.size
  }

  /** Sees each command before it joins the batch. */
  note({ ordered, unanswered }: Requester<R>, argv: Argv): void {
    const { host, blocking, buffer, waiters } = this.#ports
    if (buffer.size !== this.#count || waiters.count === 0) return
    if (ordered !== true || unanswered !== 1) return
    const place = blocking.rejoins(argv)
    if (place === null || !waiters.queues.find(place.key, place.queue)?.firstIdle()) return
    const now = host.clock.monotonic()
    const isFrequent = now - this.#lastAt < 2 * DELAY_MS
    this.#lastAt = now
    if (!isFrequent || now < this.#pausedUntil) return
    this.#count += 1
    this.#timer ??= host.clock.after(DELAY_MS, this.#onTimer)
  }

  /** The batch becomes an entry, or something waits for it. */
  end(): void {
    if (this.#count === 0) return
    if (!this.holdsBatch) this.#credit = Math.min(this.#credit + 1, CREDIT.max)
    this.#count = 0
    this.#timer?.cancel()
    this.#timer = null
  }

  readonly #onTimer = (): void => {
    const { host } = this.#ports
    if (this.holdsBatch) this.#credit -= CREDIT.failure
    if (this.#credit < 0) this.#pausedUntil = host.clock.monotonic() + PAUSE_MS
    this.#credit = Math.max(this.#credit, 0)
    this.end()
    host.schedule()
  }
}
