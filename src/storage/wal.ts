// Writes the log: one append and one durable write for a batch of all shards (raft.md 4.1).
//
// A batch lies in one segment. If it does not fit into the current one, it begins the next one, in the same
// write as that segment's header and the state of every shard. At most one write is in flight.
//
// After a failed write nothing is written any more. It is not known which pages a failed sync has written, so
// the process exits and the next start reads what the disk really has (raft.md 4.3).

import { assert } from '../base/assert.ts'
import type { NodeId } from '../base/types.ts'
import { BatchEncoder, type BatchItem, itemBytes } from './batch-encoder.ts'
import type { Disk, DiskDone, DiskFile } from './disk.ts'
import { RecycledSegments } from './recycled-segments.ts'
import { SEGMENT_HEADER_BYTES, type Segment } from './segment.ts'
import { SpareSegment } from './spare-segment.ts'

export type WalOptions = {
  readonly directory: string
  readonly segmentBytes: number
  readonly nodeId: NodeId
  readonly incarnation: string
  /** Whether every build that can open the log knows that old records may follow its end. */
  readonly mayKeepRecords: () => boolean
  /** The size of a segment that the disk has room for. */
  readonly fittingBytes: () => number
}

/** Where the log continues after recovery. */
export type WalEnd = {
  /** Oldest first. The last one is being written to. */
  readonly segments: readonly Segment[]
  /** Offset in the last segment after the last record. */
  readonly offset: number
  /** Checksum of the last record. */
  readonly previous: number
}

/** A batch. It is asked for its content only when there is room for it. */
export interface WalBatch {
  /** The records, if the batch goes into the current segment. */
  items(): readonly BatchItem[]
  /** The records that a new segment begins with, before those of the batch. */
  headItems(): readonly BatchItem[]
  /** Called when the records are encoded. What changes from now on belongs to the next batch. */
  sent(items: readonly BatchItem[]): void
  done: DiskDone
}

export class Wal {
  readonly #options: WalOptions
  readonly #encoder = new BatchEncoder()
  /** Oldest first, with consecutive numbers. The last one is being written to. */
  readonly #segments: Segment[]
  readonly #recycled: RecycledSegments
  readonly #spare: SpareSegment
  /** Offset in the current segment after the last durable record. */
  #offset: number
  /** Checksum of that record. */
  #previous: number
  /** The log position after that record: everything below it is synced. Never decreases. */
  #mark: number
  #bytesTotal = 0
  #isFailed = false

  constructor(disk: Disk, options: WalOptions, end: WalEnd) {
    this.#options = options
    this.#segments = [...end.segments]
    this.#offset = end.offset
    this.#previous = end.previous
    this.#mark = this.#current.base + end.offset
    const { directory, segmentBytes, mayKeepRecords } = options
    this.#recycled = new RecycledSegments(disk, directory, segmentBytes, mayKeepRecords)
    this.#spare = new SpareSegment(
      disk,
      directory,
      segmentBytes,
      this.#recycled,
      options.fittingBytes,
    )
    this.#spare.begin(this.#current.number + 1)
  }

  /** Number of segments of the log. */
  get segmentCount(): number {
    return this.#segments.length
  }

  /** Size of their files. */
  get bytes(): number {
    return this.#segments.reduce((sum, { allocated }) => sum + allocated, 0)
  }

  /** Size of the full segments from `number` on. */
  bytesFrom(number: number): number {
    const { base } = this.#current
    return base - (this.#segments[Math.max(0, number - this.oldestSegment)]?.base ?? base)
  }

  get spare(): Pick<SpareSegment, 'bytes' | 'release'> {
    return this.#spare
  }

  /** Number of the oldest segment. */
  get oldestSegment(): number {
    return this.#segments[0]?.number ?? 0
  }

  /** Number of the segment that is being written to. */
  get currentSegment(): number {
    return this.#current.number
  }

  /** Bytes written since the start. */
  get bytesTotal(): number {
    return this.#bytesTotal
  }

  /** Whether a write failed. After that, only `close` may be called. */
  get failed(): boolean {
    return this.#isFailed
  }

  /** The open file of a segment. Null: the log does not have it any more. */
  file(number: number): DiskFile | null {
    const first = this.oldestSegment
    const segment = this.#segments[number - first]
    return segment?.number === number ? segment.file : null
  }

  /**
   * Appends a batch.
   *
   * `done` gets an error in two cases. If `failed` is false, the disk has no room for another segment:
   * nothing was written, and the same batch may be tried again. Otherwise the log has ended.
   */
  append(batch: WalBatch): void {
    assert(!this.#isFailed, 'the log has ended')
    const items = batch.items()
    const bytes = bytesOf(items)
    if (this.#offset + bytes <= this.#current.allocated) {
      this.#encoder.begin(this.#current, this.#offset, this.#previous, this.#mark, bytes)
      this.#write(batch, items, this.#offset)
      return
    }
    const needed = rotationBytes(batch)
    if (this.#spare.readyBytes >= needed) {
      this.#rotate(batch)
      return
    }
    // More may belong to the batch by the time the segment is ready, so check its size again.
    this.#spare.require(needed, error => {
      if (error !== null) batch.done(error)
      else if (!this.#isFailed) this.append(batch)
    })
  }

  /** Removes the segments before `number`, oldest first. So a crash can leave only the newer ones of them. */
  retire(number: number): void {
    assert(number <= this.#current.number, 'the current segment is never removed')
    const retired: Segment[] = []
    while (this.#segments.length > 1) {
      const oldest = this.#segments[0] as Segment
      if (oldest.number >= number) break
      this.#segments.shift()
      oldest.file.close()
      retired.push(oldest)
    }
    if (retired.length > 0) this.#recycled.retire(retired)
  }

  /** @param holds whether space of old segments may be kept for new ones */
  holdSpace(holds: boolean): void {
    this.#recycled.hold(holds)
  }

  close(): void {
    this.#isFailed = true
    this.#spare.close()
    for (const segment of this.#segments) segment.file.close()
  }

  get #current(): Segment {
    const current = this.#segments[this.#segments.length - 1]
    assert(current !== undefined, 'a log has a segment')
    return current
  }

  /** Begins the next segment with the batch. */
  #rotate(batch: WalBatch): void {
    const { nodeId, incarnation } = this.#options
    const before = this.#current
    const spare = this.#spare.take()
    assert(spare.number === before.number + 1, 'segments have consecutive numbers')
    const segment: Segment = { ...spare, base: before.base + before.allocated }
    const items = [...batch.headItems(), ...batch.items()]
    const bytes = SEGMENT_HEADER_BYTES + bytesOf(items)
    this.#encoder.begin(segment, 0, this.#previous, this.#mark, bytes)
    this.#encoder.putHeader({
      nodeId,
      incarnation,
      number: segment.number,
      base: segment.base,
      allocated: segment.allocated,
      mark: this.#mark,
      predecessor: this.#previous,
      born: segment.file.born(),
    })
    this.#segments.push(segment)
    this.#spare.begin(segment.number + 1)
    this.#write(batch, items, 0)
  }

  #write(batch: WalBatch, items: readonly BatchItem[], offset: number): void {
    const encoder = this.#encoder
    for (const item of items) encoder.put(item)
    const parts = encoder.finish()
    assert(encoder.offset <= this.#current.allocated, 'a batch stays inside its segment')
    batch.sent(items)
    const { file, base } = this.#current
    file.writeDurably(parts, offset, error => {
      if (error !== null) {
        this.#isFailed = true
        return batch.done(error)
      }
      this.#bytesTotal += encoder.offset - offset
      this.#offset = encoder.offset
      this.#previous = encoder.previous
      assert(base + encoder.offset > this.#mark, 'the synced mark only grows')
      this.#mark = base + encoder.offset
      this.#spare.advance(this.#offset)
      batch.done(null)
    })
  }
}

function bytesOf(items: readonly BatchItem[]): number {
  let bytes = 0
  for (const item of items) bytes += itemBytes(item)
  return bytes
}

function rotationBytes(batch: WalBatch): number {
  return SEGMENT_HEADER_BYTES + bytesOf(batch.headItems()) + bytesOf(batch.items())
}
