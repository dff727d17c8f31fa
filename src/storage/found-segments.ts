// The segment files that a start finds, before it is known which of them the log needs.

import { OperationalError } from '../base/errors.ts'
import type { Logger } from '../base/log.ts'
import type { DataDir } from './data-dir.ts'
import type { Disk, DiskFile } from './disk.ts'
import { findSynced, isZero } from './record-scan.ts'
import {
  BLANK_BYTES,
  readSegmentHeader,
  SEGMENT_HEADER_BYTES,
  type SegmentHeader,
  segmentName,
  segmentNumber,
} from './segment.ts'

const NO_BYTES = Buffer.alloc(0)

export type FoundSegment = {
  readonly number: number
  readonly file: DiskFile
  /** Null if it is missing, corrupt, or of another data directory. */
  readonly header: SegmentHeader | null
  /** Checksum of the header, which the first record names. 0 without a header. */
  readonly headerChecksum: number
}

export class FoundSegments {
  readonly #disk: Disk
  readonly #dataDir: DataDir
  /** Oldest first. */
  readonly list: FoundSegment[] = []
  #scratch = Buffer.alloc(0)

  /**
   * Opens all segments, reads their headers, and removes temporary files.
   *
   * @throws OperationalError CONFIG for a format that this build does not know
   */
  constructor(disk: Disk, dataDir: DataDir) {
    this.#disk = disk
    this.#dataDir = dataDir
    for (const name of disk.list(dataDir.walPath)) {
      const path = `${dataDir.walPath}/${name}`
      if (name.endsWith('.tmp')) disk.remove(path)
      const number = segmentNumber(name)
      if (number === null) continue
      const file = disk.open(path, 'write')
      const read = readSegmentHeader(file.read(0, SEGMENT_HEADER_BYTES))
      if (read === 'version') {
        throw new OperationalError('CONFIG', `${path} has a format that this build does not read`)
      }
      const isOurs =
        read?.header.number === number &&
        read.header.incarnation === dataDir.incarnation &&
        read.header.nodeId === dataDir.nodeId
      this.list.push({
        number,
        file,
        header: isOurs ? read.header : null,
        headerChecksum: isOurs ? read.checksum : 0,
      })
    }
    this.list.sort((a, b) => a.number - b.number)
  }

  /**
   * Removes segments at the end that hold nothing durable: empty ones, and one whose first batch was torn
   * together with its header.
   */
  dropUnused(logger: Logger): void {
    for (;;) {
      const last = this.list.at(-1)
      if (last === undefined || last.header !== null) return
      const isUnused = isZero(last.file.read(0, BLANK_BYTES), 0)
      const bytes = isUnused ? NO_BYTES : this.bytesOf(last)
      const before = this.list.at(-2)?.header
      // With its base known, records from an earlier use of the file prove nothing.
      const base = before?.number === last.number - 1 ? before.base + before.allocated : null
      if (!isUnused && (this.list.length === 1 || findSynced(bytes, 0, base) !== null)) return
      last.file.close()
      this.#disk.remove(`${this.#dataDir.walPath}/${segmentName(last.number)}`)
      this.list.pop()
      if (!isUnused) logger.warn({ segment: last.number }, 'torn segment removed')
    }
  }

  /**
   * Takes the segments before a gap in the numbers off the list. Usually they were being removed when the node
   * stopped, and a crash undid some of the removals. If entries turn out to be missing, files were lost.
   */
  takeLeftovers(): readonly FoundSegment[] {
    let from = this.list.length - 1
    while (
      from > 0 &&
      this.list[from - 1]?.number === (this.list[from] as FoundSegment).number - 1
    ) {
      from -= 1
    }
    return this.list.splice(0, Math.max(0, from))
  }

  /** The whole file. The bytes are valid until the next call. */
  bytesOf({ file }: Pick<FoundSegment, 'file'>): Buffer {
    const size = file.size()
    // Never a part of Node.js' pool, since the memory is freed.
    if (this.#scratch.length < size) this.#scratch = Buffer.allocUnsafeSlow(size)
    return file.read(0, size, this.#scratch)
  }

  /** Frees the memory of the last bytes. A node at rest may not collect garbage for hours. */
  freeBytes(): void {
    this.#scratch.buffer.transfer(0)
  }
}
