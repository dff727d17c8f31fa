// When the commands that a shard has gathered become an entry.
//
// An entry, its messages and its writes cost the same for one command as for a thousand. So commands gather while the
// disk writes, and also while more commands than these have no answer yet. A few clients never wait for each other that
// way, and many get fewer and larger entries.
//
// Clients that are answered together send their next commands together. So if there are many, an entry waits for most
// of them. Answers may take long, and clients may have nothing more to send, so all this waiting has a limit.
// An entry that mostly delivers to blocked consumers does not wait for more clients.

import type { Ms } from '../base/types.ts'
import type { Host } from './loop/host.ts'

/** Longest time that commands wait for others. */
const LINGER_MS: Ms = 3
/** With fewer commands in progress than this, no entry waits for clients to send more. */
const MANY = 16
/** The part of the commands in progress that an entry waits for, if there are many. */
const MOST = 0.8
/** A delivery has an append, a read and an ack. With no more commands for each, the consumers are idle. */
const COMMANDS_PER_DELIVERY_MAX = 4

export class BatchLinger {
  readonly #host: Pick<Host, 'clock' | 'diskBusy' | 'schedule'>
  /** When the first of the gathered commands had to wait, monotonic. Null: none waits. */
  #since: Ms | null = null
  #isOver = false
  #isTimed = false
  /** The most commands that were in progress at a time since an entry last waited in vain. */
  #inProgressMax = 0
  /** The gathered commands that feed a consumer who waits. */
  #deliveries = 0

  constructor(host: Pick<Host, 'clock' | 'diskBusy' | 'schedule'>) {
    this.#host = host
  }

  /**
   * Commands were gathered, and may not become an entry yet.
   *
   * @param inProgress these commands, and those of earlier entries that have no answer
   */
  begin(inProgress: number): void {
    if (inProgress > this.#inProgressMax) this.#inProgressMax = inProgress
    if (this.#since !== null) return
    this.#since = this.#host.clock.monotonic()
    if (!this.#isTimed) this.#wake(LINGER_MS)
  }

  noteDelivery(): void {
    this.#deliveries += 1
  }

  /** The commands became an entry. */
  end(): void {
    if (this.#isOver) this.#inProgressMax = 0
    this.#deliveries = 0
    this.#since = null
    this.#isOver = false
  }

  /**
   * Whether the gathered commands may become an entry now.
   *
   * @param count how many there are
   * @param open  commands of earlier entries that have no answer
   */
  mayEnd(count: number, open: number): boolean {
    if (this.#host.diskBusy) return false
    const isCrowd =
      this.#inProgressMax >= MANY && count > this.#deliveries * COMMANDS_PER_DELIVERY_MAX
    const expected = isCrowd ? this.#inProgressMax * MOST : 0
    return this.#isOver || (count >= open && count >= expected)
  }

  #wake(delay: Ms): void {
    const { clock } = this.#host
    this.#isTimed = true
    clock.after(delay, () => {
      this.#isTimed = false
      if (this.#since === null) return
      // The timer may have been set for an earlier batch.
      const left = this.#since + LINGER_MS - clock.monotonic()
      if (left >= 1) {
        this.#wake(left)
        return
      }
      this.#isOver = true
      // Else the end of the write runs a turn.
      if (!this.#host.diskBusy) this.#host.schedule()
    })
  }
}
