// Tells the log that memory is full, once a minute while it is, and when that has ended.

import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/log.ts'
import type { Ms } from '../../base/types.ts'
import type { LimitUse } from './nearest-limit.ts'

const REPEAT_MS: Ms = 60_000
/** Shorter gaps are common when data is removed as fast as it is added. */
const ENDED_MS: Ms = 10_000

export class FullMemoryLog {
  readonly #clock: Clock
  readonly #logger: Logger
  /** Monotonic. Null: the log has nothing to take back. */
  #warnedAt: Ms | null = null
  #fullAt: Ms = 0

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock
    this.#logger = logger
  }

  /** @param limit the one that is exceeded now, or null */
  note(limit: LimitUse | null): void {
    if (limit === null && this.#warnedAt === null) return
    const now = this.#clock.monotonic()
    if (limit !== null) {
      this.#fullAt = now
      if (this.#warnedAt !== null && now < this.#warnedAt + REPEAT_MS) return
      this.#warnedAt = now
      this.#logger.warn({ limit }, 'memory is full: commands that add data are refused')
    } else if (now >= this.#fullAt + ENDED_MS) {
      this.#warnedAt = null
      this.#logger.info({}, 'memory has room again')
    }
  }
}
