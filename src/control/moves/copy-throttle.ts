// When the donors of this node may send their next keys.

import type { Ms } from '../../base/types.ts'
import type { MovePorts } from './ports.ts'

/** From so many commands a second on, a copy leaves time to clients. */
const BUSY_LOAD = 2_000
/** Then it rests so many times as long as its last fill took from the donor to the target's state. */
const REST_FACTOR = 3
const REST_MS_MAX: Ms = 100
/** Timers are late. A copy may make up for so much time. */
const SLACK_MS: Ms = 5

export class CopyThrottle {
  readonly #ports: MovePorts
  /** Monotonic. */
  #notBefore: Ms = 0
  /** The copy rate that `#notBefore` rests on. */
  #rate = 0
  #isTimed = false

  constructor(ports: MovePorts) {
    this.#ports = ports
  }

  get isBusy(): boolean {
    return this.#ports.load() >= BUSY_LOAD
  }

  /** Whether keys may be sent now. If not, a turn runs when they may. */
  allows(now: Ms): boolean {
    const { copyBytesPerSecond } = this.#ports.map().settings
    if (copyBytesPerSecond !== this.#rate) this.#notBefore = now
    this.#rate = copyBytesPerSecond
    if (now >= this.#notBefore) return true
    if (this.#isTimed) return false
    this.#isTimed = true
    this.#ports.clock.after(Math.min(Math.ceil(this.#notBefore - now), REST_MS_MAX), () => {
      this.#isTimed = false
      this.#ports.schedule()
    })
    return false
  }

  sent(bytes: number, now: Ms): void {
    this.#notBefore = Math.max(this.#notBefore, now - SLACK_MS) + (bytes * 1000) / this.#rate
  }

  /** Leaves time to clients after a fill that took `took`. */
  rest(took: Ms, now: Ms): void {
    this.#notBefore = Math.max(this.#notBefore, now + Math.min(took * REST_FACTOR, REST_MS_MAX))
  }
}
