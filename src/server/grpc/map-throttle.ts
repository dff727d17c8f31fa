// Limits how often a watcher gets a new version of the map.
//
// Slots that move one by one make thousands of versions, and each would go to every client. A new leader under the
// same version is told at once, because clients wait for it.

import type { Epoch } from '../../base/types.ts'

/** At most five versions in a second. */
const PAUSE_MS = 200

export class MapThrottle {
  readonly #epoch: () => Epoch
  readonly #send: () => void
  #sentEpoch: Epoch
  #pause: NodeJS.Timeout | null = null

  /** @param send sends the present map; it must not throw */
  constructor(epoch: () => Epoch, send: () => void) {
    this.#epoch = epoch
    this.#send = send
    this.#sentEpoch = epoch()
  }

  /** The map or a leader has changed. */
  changed(): void {
    if (this.#epoch() !== this.#sentEpoch) {
      if (this.#pause !== null) return
      this.#sentEpoch = this.#epoch()
      this.#pause = setTimeout(() => {
        this.#pause = null
        if (this.#epoch() !== this.#sentEpoch) this.changed()
      }, PAUSE_MS)
    }
    this.#send()
  }

  stop(): void {
    if (this.#pause !== null) clearTimeout(this.#pause)
  }
}
