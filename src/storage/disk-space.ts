// Whether the disk has enough free space for commands that add data (raft.md 4.3).

import type { Logger } from '../base/log.ts'
import { asDiskError, type Disk } from './disk.ts'

/** Space must exceed the reserve by this factor before commands are accepted again. It prevents flapping. */
const RECOVERY_FACTOR = 1.25

export class DiskSpace {
  readonly #disk: Disk
  readonly #directory: string
  readonly #reserveBytes: () => number
  readonly #logger: Logger
  readonly #changed: (isLow: boolean) => void
  #isLow = false
  #free = Number.POSITIVE_INFINITY

  /**
   * @param reserveBytes free bytes below which space is low
   * @param changed runs when space becomes low, or enough again
   */
  constructor(
    disk: Disk,
    directory: string,
    reserveBytes: () => number,
    logger: Logger,
    changed: (isLow: boolean) => void,
  ) {
    this.#disk = disk
    this.#directory = directory
    this.#reserveBytes = reserveBytes
    this.#logger = logger
    this.#changed = changed
  }

  get isLow(): boolean {
    return this.#isLow
  }

  /** Bytes beyond the reserve, as of the last check. */
  get freeBytes(): number {
    return this.#isLow ? 0 : this.#free - this.#reserveBytes()
  }

  /** Asks the file system for its free space. */
  check(): void {
    try {
      this.#free = this.#disk.freeBytes(this.#directory)
    } catch (error) {
      this.#logger.warn({ error: asDiskError(error).message }, 'cannot read the free disk space')
      return
    }
    this.setLow(this.#free < this.#reserveBytes() * (this.#isLow ? RECOVERY_FACTOR : 1))
  }

  /** For a write that failed for lack of space, whatever the file system says. */
  setLow(isLow: boolean): void {
    if (isLow === this.#isLow) return
    this.#isLow = isLow
    this.#changed(isLow)
    if (isLow) this.#logger.warn({}, 'disk is nearly full: commands that add data are refused')
    else this.#logger.info({}, 'disk has space again')
  }
}
