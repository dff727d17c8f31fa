// The time after the reply to a pop in which its worker may store the job (`cluster.redeliver_window_ms`).
//
// A window ends with a linearizable read after all writes that were taken by then. So it stays open while the leader
// is cut off or hands over, and the worker's write cannot be committed.

import type { Clock } from '../base/clock.ts'
import type { Ms } from '../base/types.ts'
import type { Query, Refusal, Requester } from './ports.ts'

type Reader = {
  read(
    requester: Requester<unknown>,
    tag: 0,
    query: Query<unknown>,
    afterWrites: true,
  ): Refusal | null
}

const NOTHING: Query<unknown> = { run: () => null }

export class PopWindows {
  readonly #clock: Clock
  readonly #reader: Reader
  readonly #ms: Ms
  /** Rises with each `abandon`. */
  #generation = 0

  constructor(clock: Clock, reader: Reader, ms: Ms) {
    this.#clock = clock
    this.#reader = reader
    this.#ms = ms
  }

  /** Opens a window, and calls `ended` at its end. A window of 0 ms ends at once. */
  open(ended: () => void): void {
    if (this.#ms === 0) {
      ended()
      return
    }
    const generation = this.#generation
    const unlessAbandoned = (step: () => void) => (): void => {
      if (generation === this.#generation) step()
    }
    const fail = unlessAbandoned(() => this.open(ended))
    const requester = { closed: false, answer: unlessAbandoned(ended), fail }
    const read = (): void => {
      if (this.#reader.read(requester, 0, NOTHING, true) !== null) fail()
    }
    this.#clock.after(this.#ms, unlessAbandoned(read))
  }

  /** The windows that are open never end. */
  abandon(): void {
    this.#generation += 1
  }
}
