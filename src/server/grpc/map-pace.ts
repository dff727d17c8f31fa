// Limits how often a watcher gets a new version of the map.
//
// Slots that move one by one make thousands of versions, and each would go to every client. A new leader under the
// same version is told at once, because clients wait for it.

import type { Epoch } from '../../base/types.ts'

/** At most five versions in a second. */
const PAUSE_MS = 200

export class MapPace {
  readonly #epoch: () => Epoch
  readonly #tell: () => void
  #told: Epoch
  #pause: NodeJS.Timeout | null = null

  /** @param tell sends the present map; it must not throw */
  constructor(epoch: () => Epoch, tell: () => void) {
    this.#epoch = epoch
    this.#tell = tell
    this.#told = epoch()
  }

  /** The map or a leader has changed. */
  changed(): void {
    if (this.#epoch() !== this.#told) {
      if (this.#pause !== null) return
      this.#told = this.#epoch()
      this.#pause = setTimeout(() => {
        this.#pause = null
        if (this.#epoch() !== this.#told) this.changed()
      }, PAUSE_MS)
    }
    this.#tell()
  }

  stop(): void {
    if (this.#pause !== null) clearTimeout(this.#pause)
  }
}
