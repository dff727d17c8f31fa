// Prepares the next segment while the log writes to the current one.
//
// The file is filled with zeros and synced, in slices, in proportion to the growth of the log: both share the
// disk. Then it gets its name, its directory is synced, and it is ready (raft.md 4.1). If a batch needs it
// sooner, `require` fills it without pauses.
//
// The file is one that the log no longer needs, if there is any (recycled-segments.ts), or a new one. An old file has
// its blocks already, so it may be enough to erase its beginning.

import { assert } from '../base/assert.ts'
import { asDiskError, type Disk, type DiskError, type DiskFile, removeLeftover } from './disk.ts'
import type { RecycledSegments } from './recycled-segments.ts'
import { BLANK_BYTES, segmentName } from './segment.ts'

const SLICE_BYTES = 1024 * 1024
const ZEROS = Buffer.alloc(SLICE_BYTES)
/** The next segment is filled this many times as fast as the current one, so it is ready when half of that is used. */
const LEAD = 2

export type ReadySpare = {
  readonly number: number
  readonly allocated: number
  readonly file: DiskFile
}

export class SpareSegment {
  readonly #disk: Disk
  readonly #directory: string
  /** Size of a segment, unless a batch needs a larger one or the disk is short of space. */
  readonly #nominalBytes: number
  readonly #recycled: RecycledSegments
  /** Number of the segment that is being prepared. 0: none yet. */
  #number = 0
  /** The spare segment's file. Null until the first slice is written. */
  #file: DiskFile | null = null
  /** Bytes that are prepared and synced. */
  #filled = 0
  /** Whether the file is an old one whose records stay, after a blank beginning. */
  #keepsOld = false
  /** Whether the file is an old one, which has its blocks already. */
  #isRecycled = false
  /** Size that the segment will have. Never less than `#filled`. */
  #target = 0
  /** Bytes that may be filled by now, by the growth of the current segment. */
  #allowed = 0
  /** Whether the file has its final name. */
  #isNamed = false
  /** Whether the file is complete and its name is durable. */
  #isReady = false
  /** Whether a disk operation is in flight. There is one at a time. */
  #isWorking = false
  #isClosed = false
  /** The batch that waits for this segment. */
  #waiting: ((error: DiskError | null) => void) | null = null

  /** The size that the disk has room for. */
  readonly #fittingBytes: () => number
  /** What the waiting batch needs. */
  #required = 0

  constructor(
    disk: Disk,
    directory: string,
    nominalBytes: number,
    recycled: RecycledSegments,
    fittingBytes = (): number => nominalBytes,
  ) {
    this.#fittingBytes = fittingBytes
    this.#disk = disk
    this.#directory = directory
    this.#nominalBytes = nominalBytes
    this.#recycled = recycled
  }

  /** Begins to prepare the segment `number`. The one before must have been taken. */
  begin(number: number): void {
    this.#number = number
    this.#file = null
    this.#filled = 0
    this.#target = this.#nominalBytes
    this.#required = 0
    this.#allowed = 0
    this.#isNamed = false
    this.#isReady = false
  }

  /**
   * Fills more of the segment, if the current one has grown.
   *
   * @param usedBytes how much of the current one is used
   */
  advance(usedBytes: number): void {
    this.#allowed = Math.max(this.#allowed, usedBytes * LEAD)
    this.#work()
  }

  /** Size of the segment if it is ready. Else 0. */
  get readyBytes(): number {
    return this.#isReady ? this.#target : 0
  }

  /** Makes at least `bytes` ready as soon as possible. `done` runs after this returns. */
  require(bytes: number, done: (error: DiskError | null) => void): void {
    assert(this.#waiting === null, 'only one batch waits for a segment')
    assert(this.readyBytes < bytes, 'the segment is not large enough yet')
    this.#waiting = done
    this.#required = bytes
    this.#isReady = false
    this.#target = Math.max(this.#target, bytes)
    this.#allowed = this.#target
    this.#work()
  }

  /** Returns the segment, which must be ready. Call `begin` for the next one. */
  take(): ReadySpare {
    const file = this.#file
    assert(this.#isReady && file !== null, 'the segment is ready')
    this.#file = null
    this.#isReady = false
    return { number: this.#number, allocated: this.#target, file }
  }

  /** Disk space that `release` would free. */
  get bytes(): number {
    return this.#filled
  }

  /** Removes the file, unless it is in use. The next write begins another, of a size that fits. */
  release(): void {
    if (!this.#isWorking && this.#waiting === null && this.#file !== null) this.#discard()
  }

  close(): void {
    this.#isClosed = true
    this.#waiting = null
    if (!this.#isWorking) this.#file?.close()
  }

  /** Starts the next step, if there is one and none is in flight. */
  #work(): void {
    if (this.#isWorking || this.#isReady || this.#isClosed || this.#number === 0) return
    if (this.#file !== null) this.#shrink()
    if (this.#filled < this.#target) {
      if (this.#filled <= this.#allowed) this.#fill()
    } else {
      this.#name()
    }
  }

  #shrink(): void {
    if (this.#isRecycled) return
    const bytes = Math.max(this.#fittingBytes(), this.#filled, this.#required)
    this.#target = Math.min(this.#target, bytes)
  }

  #fill(): void {
    let file: DiskFile
    try {
      this.#file ??= this.#open()
      file = this.#file
    } catch (error) {
      this.#fail(asDiskError(error))
      return
    }
    const keepsOld = this.#keepsOld && this.#filled === 0
    const left = keepsOld
      ? Math.min(BLANK_BYTES, Math.floor(this.#nominalBytes / 4))
      : this.#target - this.#filled
    const slice = ZEROS.subarray(0, Math.min(SLICE_BYTES, left))
    this.#isWorking = true
    file.writeLater(slice, this.#filled, error => {
      if (error !== null) {
        this.#settle(error)
        return
      }
      file.syncLater(failure => {
        if (failure === null) this.#filled += keepsOld ? this.#nominalBytes : slice.length
        this.#settle(failure)
      })
    })
  }

  /** Opens a new file, or one that the log no longer needs. */
  #open(): DiskFile {
    const old = this.#target === this.#nominalBytes ? this.#recycled.take() : null
    this.#keepsOld = old !== null && this.#recycled.mayKeepRecords()
    this.#isRecycled = old !== null
    this.#shrink()
    if (old === null) return this.#disk.open(this.#temporary(), 'create')
    this.#disk.rename(old, this.#temporary())
    return this.#disk.open(this.#temporary(), 'write')
  }

  /** Gives the complete file its name. A file that had to grow later has it already. */
  #name(): void {
    try {
      if (!this.#isNamed) this.#disk.rename(this.#temporary(), this.#path())
      this.#isNamed = true
    } catch (error) {
      this.#fail(asDiskError(error))
      return
    }
    this.#isWorking = true
    this.#disk.syncDirectoryLater(this.#directory, error => {
      if (error === null) this.#isReady = this.#filled >= this.#target
      this.#settle(error)
    })
  }

  #settle(error: DiskError | null): void {
    this.#isWorking = false
    if (this.#isClosed) {
      this.#file?.close()
      return
    }
    if (error !== null) {
      this.#fail(error)
      return
    }
    const waiting = this.#waiting
    if (this.#isReady && waiting !== null) {
      this.#waiting = null
      waiting(null)
      return
    }
    this.#work()
  }

  /**
   * Removes the file, which holds nothing yet. The next call begins again. If the removal fails, the next
   * start repeats it: the file has no header.
   */
  #discard(): void {
    this.#file?.close()
    removeLeftover(this.#disk, this.#isNamed ? this.#path() : this.#temporary())
    this.begin(this.#number)
  }

  #fail(error: DiskError): void {
    this.#discard()
    const waiting = this.#waiting
    this.#waiting = null
    waiting?.(error)
  }

  #path(): string {
    return `${this.#directory}/${segmentName(this.#number)}`
  }

  #temporary(): string {
    return `${this.#path()}.tmp`
  }
}

/**
 * Makes a segment synchronously, at a start. It replaces a file of the same name in one step.
 *
 * @param partsOf returns the first bytes of the segment; the rest is zeros. `born` is the file's creation time
 */
export function makeSegment(
  disk: Disk,
  directory: string,
  number: number,
  bytes: number,
  partsOf: (born: number) => readonly Uint8Array[],
): void {
  const path = `${directory}/${segmentName(number)}`
  const file = disk.open(`${path}.tmp`, 'create')
  for (let at = 0; at < bytes; at += SLICE_BYTES) {
    file.write(ZEROS.subarray(0, Math.min(SLICE_BYTES, bytes - at)), at)
  }
  let at = 0
  for (const part of partsOf(file.born())) {
    file.write(part, at)
    at += part.length
  }
  file.sync()
  file.close()
  disk.rename(`${path}.tmp`, path)
  disk.syncDirectory(directory)
}
