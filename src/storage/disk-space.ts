// Whether the disk has enough free space for commands that add data (raft.md 4.3).

import type { Logger } from '../base/log.ts'
import { asDiskError, type Disk } from './disk.ts'

/** A full disk needs this part of its fixed reserve as room before it takes data again. It prevents flapping. */
const RECOVERY_SHARE = 1 / 4
/** Less room is enough once so many checks in a row have found it. */
const RECOVERY_CHECKS = 10
/** A new segment takes at most this part of the free space, and is at least this part of the usual size. */
const SEGMENT_FREE_SHARE = 1 / 8
const SEGMENT_SHARE_MIN = 1 / 256
const PAGE_BYTES = 4096

/** The size for a new segment. Small ones let the log go on within the reserve, and give their space back sooner. */
export function fittingSegmentBytes(usualBytes: number, freeBytes: number): number {
  const bytes = Math.max(freeBytes * SEGMENT_FREE_SHARE, usualBytes * SEGMENT_SHARE_MIN)
  return Math.min(usualBytes, Math.ceil(bytes / PAGE_BYTES) * PAGE_BYTES)
}

export class DiskSpace {
  /** Bytes that are reserved beyond the fixed reserve, for the snapshots without which the log cannot be freed. */
  snapshotReserve: () => number = () => 0
  /** Inodes that must stay free. */
  fileReserve: () => number = () => 0
  /** Whether fewer were free at the last check. */
  #lacksInodes = false
  readonly #disk: Disk
  readonly #directory: string
  readonly #reserveBytes: () => number
  readonly #logger: Logger
  #isLow = false
  #free = Number.POSITIVE_INFINITY
  #room = Number.POSITIVE_INFINITY
  #checksWithRoom = 0

  /** @param reserveBytes the fixed reserve */
  constructor(disk: Disk, directory: string, reserveBytes: () => number, logger: Logger) {
    this.#disk = disk
    this.#directory = directory
    this.#reserveBytes = reserveBytes
    this.#logger = logger
  }

  get isLow(): boolean {
    return this.#isLow
  }

  /** What the file system had free at the last check. */
  get freeBytes(): number {
    return this.#free
  }

  /** Bytes beyond both reserves at the last check. Positive unless space is low. */
  get room(): number {
    return this.#isLow ? Math.min(0, this.#room) : Math.max(1, this.#room)
  }

  /** Asks the file system for its free space. */
  check(): void {
    try {
      this.#free = this.#disk.freeBytes(this.#directory)
      const files = this.fileReserve()
      this.#lacksInodes = files > 0 && this.#disk.freeFiles(this.#directory) < files
    } catch (error) {
      this.#logger.warn({ error: asDiskError(error).message }, 'cannot read the free disk space')
      return
    }
    const reserve = this.#reserveBytes()
    this.#room = this.#free - reserve - this.snapshotReserve()
    if (this.#lacksInodes) this.#room = Math.min(this.#room, -1)
    this.#checksWithRoom = this.#isLow && this.#room >= 0 ? this.#checksWithRoom + 1 : 0
    const needsMargin = this.#isLow && this.#checksWithRoom < RECOVERY_CHECKS
    this.setLow(this.#room < (needsMargin ? reserve * RECOVERY_SHARE : 0))
  }

  /** For a write that failed for lack of space, whatever the file system says. */
  setLow(isLow: boolean): void {
    if (isLow === this.#isLow) return
    this.#isLow = isLow
    const fields = this.#lacksInodes ? { lacks: 'inodes' } : {}
    if (isLow) this.#logger.warn(fields, 'disk is nearly full: commands that add data are refused')
    else this.#logger.info({}, 'disk has space again')
  }
}
