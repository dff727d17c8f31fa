// A stream: blocks of packed entries, and its consumer groups.
//
// Only the last block grows. A new block begins when the last one has the most entries that the shard allows
// (BLOCK_ENTRIES, or a setting) or when an entry would exceed BLOCK_BYTES_MAX. Then the full block is cut
// or copied to its size. Block boundaries are part of the replicated state, because `~` trims whole blocks. So
// they depend only on the count and encoded bytes of existing entries, which snapshots preserve.
//
// Old blocks of a long stream are in extents (runs.ts). That changes the time of a command, but never its result.

import type { Argv } from '../../base/argv.ts'
import type { ByteCopier } from '../../base/byte-copier.ts'
import { idIn } from '../../base/id-series.ts'
import { LEVELS, type Level } from '../../base/level.ts'
import type { Cut } from '../encoding/part.ts'
import type { Value } from '../keys/value.ts'
import type { RateMeter } from '../queue-monitor/rate-meter.ts'
import type { Reply } from '../replies/reply.ts'
import {
  appendEntry,
  appendPacked,
  Block,
  BlockCursor,
  type BlockSlice,
  bytesOf,
  compacted,
  entryBytesMax,
  hasSameNames,
  isBefore,
  moved,
  namesBytesMax,
  type PackedRun,
  withEntry,
  withLastOf,
  withoutEntries,
  withoutFirst,
  writeNames,
} from './block.ts'
import { Blocks, type Run } from './blocks.ts'
import type { StreamDelivery } from './delivery/stream-delivery.ts'
import { foresee, type Reading } from './extents/look-ahead.ts'
import { StoredRun } from './extents/stored-run.ts'
import type { Group } from './groups/group.ts'
import { Groups } from './groups/groups.ts'
import { increment } from './groups/lag.ts'
import type { Idempotence } from './idempotence.ts'
import type { QueueState } from './jobs/queue-state.ts'
import type { JobIndex } from './jobs/table/job-index.ts'
import type { Trail } from './jobs/trail.ts'
import { type Lineage, lineageBytes, NO_LINEAGE } from './lineage.ts'
import { Runs, type VisitEntry } from './runs.ts'
import { BlocksCut, StreamCut } from './stream-cut.ts'
import { compareIds, type Half, MIN_ID, nextId, type StreamId } from './stream-id.ts'
import { Trimming } from './trimming.ts'

/** Default of Redis' stream-node-max-entries: most entries of a block. 0: no limit. */
export const BLOCK_ENTRIES = 100
/** 100 entries of 128 bytes need 13.4 KiB. */
export const BLOCK_BYTES_MAX = 16 * 1024
/**
 * The blocks of a long stream are cut from slabs. Among the buffers of sockets, single blocks would leave holes that
 * waste half as much again. A slab stays as long as any of its blocks, so short streams do without.
 */
const SLAB_BYTES = 512 * 1024
export const SLAB_BLOCKS_MIN = 512
/** So do streams with extents that keep less than this in memory. */
const SLAB_TAIL_BYTES_MIN = 4 * SLAB_BYTES
const CAPACITY_MIN = 128
/** A full block keeps its buffer if at most 1 / UNUSED_SHARE of it is unused. */
const UNUSED_SHARE = 32
/** Approximate memory of a block and of the stream, besides entries. */
const BLOCK_OVERHEAD_BYTES = 224
const STREAM_OVERHEAD_BYTES = 256

/** Where the last `#seek` has found its entry. */
const found = { run: 0, block: 0 }
/** For blocks of extents. A stream's own cursor would keep one in memory after the cache has let it go. */
const storedCursor = new BlockCursor()

/** An entry. Its fields and values alternate: word i is in `bytes` from bounds[2i] to bounds[2i + 1]. */
export type StreamEntry = {
  readonly id: StreamId
  readonly bytes: Uint8Array
  readonly bounds: readonly number[]
}

/** Facts of a stream besides its entries and groups. */
export type StreamFacts = {
  readonly lastId: StreamId
  readonly maxDeletedId: StreamId
  readonly entriesAdded: Half
}

export class Stream implements Value {
  readonly type = 'stream'
  /** The halves of `lastId`. With many streams, an object for each append would live long enough to be copied twice. */
  #lastMs: Half = 0
  #lastSeq: Half = 0
  /**
   * How often XSETID, an undo or a merge has gone back on this node: only then can a removed ID be there again.
   * Not part of the state.
   */
  setBacks = 0
  /** The highest ID that XDEL removed, or that a merge may have left out. */
  maxDeletedId: StreamId = MIN_ID
  /** Number of entries ever added, or the number from XSETID. At most 2^63 - 1. */
  entriesAdded: Half = 0
  lineage: Lineage = NO_LINEAGE
  /** The idempotent producers; null: there were none. */
  idempotence: Idempotence | null = null
  /** Standing trim, ends and redrives; null: it has used none of them. */
  delivery: StreamDelivery | null = null
  /** Null: it has not served as a queue of jobs. */
  queue: QueueState | null = null
  /** Null: no job has arrived in it or died. */
  trail: Trail | null = null
  /** Null: it is not the table of a queue. */
  jobIndex: JobIndex | null = null
  /** Both belong to machine/queue-monitor/queue-changes.ts. Not part of the state. */
  writes: RateMeter | null = null
  notedIn = 0
  /** When XREAD last asked this node for it. Not part of the state. */
  readAt = 0
  readonly groups = new Groups()
  /** Others may read them, and move blocks between memory and extents. */
  runs = new Runs()
  #length = 0
  /** Null until the first read. */
  #cursor: BlockCursor | null = null

  /** Takes over `runs`. */
  static of(
    facts: StreamFacts,
    runs: Runs,
    groups: readonly (readonly [string, Group])[],
    idempotence: Idempotence | null,
  ): Stream {
    const stream = new Stream()
    stream.lastId = facts.lastId
    stream.maxDeletedId = facts.maxDeletedId
    stream.entriesAdded = facts.entriesAdded
    stream.#take(runs)
    for (const [name, group] of groups) stream.groups.add(name, group)
    stream.idempotence = idempotence
    return stream
  }

  /** The highest ID ever added. Only XSETID sets it back. */
  get lastId(): StreamId {
    return { ms: this.#lastMs, seq: this.#lastSeq }
  }

  set lastId({ ms, seq }: StreamId) {
    this.#lastMs = ms
    this.#lastSeq = seq
  }

  get length(): number {
    return this.#length
  }

  get encoding(): string {
    return 'stream'
  }

  /** Whether it behaves as in Redis: neither the stream nor one of its groups has settings. */
  get isPlain(): boolean {
    return this.delivery === null && this.groups.managed.length === 0
  }

  /** Whether time alone may change it (delivery/alarms.ts). */
  get needsAlarm(): boolean {
    return !this.isPlain || this.idempotence !== null || this.jobIndex !== null
  }

  /** See `Runs.bytes`. */
  get bytes(): number {
    return this.runs.bytes
  }

  /** The part of `bytes` that is in extents. */
  get storedBytes(): number {
    return this.runs.storedBytes
  }

  /** See `Runs.countOver`. */
  countOver(bytesMax: number, most: number): number {
    return this.runs.countOver(bytesMax, most)
  }

  /** Number of blocks: what XINFO calls nodes. */
  get blockCount(): number {
    return this.runs.blockCount
  }

  /** ID of the first entry; 0-0: there is none. */
  firstId(): StreamId {
    return this.runs.at(0).first
  }

  /** ID of the last entry; 0-0: there is none. */
  topId(): StreamId {
    return this.runs.tail.limit
  }

  /**
   * Adds an entry with the fields and values from word `first` on.
   *
   * @param id           must be above `lastId`
   * @param blockEntries most entries of a block; 0: only its bytes are limited
   * @returns whether it has begun a block
   */
  append(id: StreamId, argv: Argv, first: number, blockEntries: number): boolean {
    let block = this.runs.tail.last()
    let sameNames = true
    if (block !== null) {
      sameNames = hasSameNames(block, argv, first)
      const bytes = entryBytesMax(argv, first, sameNames)
      const live = block.end - block.start
      const isFull = blockEntries > 0 && block.count >= blockEntries
      if (isFull || live + bytes > BLOCK_BYTES_MAX) {
        block = this.#begin(id, argv, first, block)
        sameNames = true
      } else if (block.end + bytes > block.bytes.length) {
        block = moved(block, Math.max(CAPACITY_MIN, (block.namesEnd + live + bytes) * 2))
        this.runs.tail.setLast(block)
      }
    } else {
      block = this.#begin(id, argv, first, null)
    }
    appendEntry(block, id, argv, first, sameNames)
    this.#length += 1
    this.lastId = id
    this.entriesAdded = increment(this.entriesAdded)
    return block.count === 1
  }

  /**
   * Adds as many entries of `run` as `append` would put into the last block's present buffer. They get the IDs
   * after `lastId`, so none is added unless that block ends with it.
   *
   * @returns how many it has added
   */
  appendPacked(
    run: PackedRun,
    blockEntries: number,
    copier: ByteCopier,
    most = Number.POSITIVE_INFINITY,
  ): number {
    const block = this.runs.tail.last()
    if (block?.lastMs !== this.#lastMs || block.lastSeq !== this.#lastSeq) return 0
    const countMax = blockEntries > 0 ? Math.min(blockEntries - block.count, most) : most
    const endMax = Math.min(block.start + BLOCK_BYTES_MAX, block.bytes.length)
    const count = appendPacked(block, run, countMax, endMax, copier)
    this.#length += count
    this.#lastSeq = block.lastSeq
    this.entriesAdded = increment(this.entriesAdded, count)
    return count
  }

  /** Begins a block, which will probably be as large as the one `before`. */
  #begin(id: StreamId, argv: Argv, first: number, before: Block | null): Block {
    const like = before === null ? 0 : bytesOf(before)
    const needed = namesBytesMax(argv, first) + entryBytesMax(argv, first, true)
    const capacity = Math.max(needed, CAPACITY_MIN, Math.min(like + (like >> 6), BLOCK_BYTES_MAX))
    const bytes = before === null ? Buffer.allocUnsafeSlow(capacity) : this.#seal(before, capacity)
    const end = writeNames(bytes, argv, first)
    const block = new Block(bytes, id, end, end, end, 0, id, id)
    this.runs.tail.push(block)
    return block
  }

  get #usesSlabs(): boolean {
    const { blockCount, storedBytes, tail } = this.runs
    if (blockCount < SLAB_BLOCKS_MIN) return false
    return storedBytes === 0 || tail.sealedBytes >= SLAB_TAIL_BYTES_MIN
  }

  /** Lets go of the buffers of blocks that have moved into an extent. */
  releaseClosed(): void {
    this.#cursor?.close()
    if (this.#usesSlabs) return
    const { tail } = this.runs
    for (let i = tail.head; i < tail.end; i += 1)
      if (tail.at(i).bytes.buffer.byteLength === SLAB_BYTES) tail.set(i, compacted(tail.at(i)))
  }

  /** Ends the last block. @returns at least `capacity` bytes for the next one */
  #seal(block: Block, capacity: number): Buffer {
    const { bytes, end } = block
    const isLong = this.#usesSlabs
    if (isLong && bytes.length - end >= capacity) {
      // It may become the last block again, and must not grow into the next one then.
      block.bytes = bytes.subarray(0, end)
      return bytes.subarray(end)
    }
    const used = bytesOf(block)
    const isInSlab = isLong && bytes.byteOffset > 0
    if (!isInSlab && (bytes.length - used) * UNUSED_SHARE > used)
      this.runs.tail.setLast(compacted(block))
    return Buffer.allocUnsafeSlow(isLong && capacity <= BLOCK_BYTES_MAX ? SLAB_BYTES : capacity)
  }

  #ownCursor(): BlockCursor {
    this.#cursor ??= new BlockCursor()
    return this.#cursor
  }

  /** The cursor on the entry `id`, or null. `found` then says where that is. */
  #seek(id: StreamId): BlockCursor | null {
    const r = this.runs.find(id)
    const run = this.runs.at(r)
    const isStored = run instanceof StoredRun
    if (isStored && compareIds(id, run.first) < 0) return null
    const i = run.find(id.ms, id.seq)
    if (i === run.end || (isStored && compareIds(id, run.boundsAt(i)[0]) < 0)) return null
    const block = run.at(i)
    if (isBefore(id.ms, id.seq, block.firstMs, block.firstSeq)) return null
    found.run = r
    found.block = i
    const cursor = isStored ? storedCursor : this.#ownCursor()
    // Lookups are often in rising order, so continue at the last entry if possible.
    if (!cursor.resume(block, id.ms, id.seq)) cursor.open(block)
    else if (cursor.ms === id.ms && cursor.seq === id.seq) return cursor
    while (cursor.next()) {
      if (cursor.ms === id.ms && cursor.seq === id.seq) return cursor
      if (isBefore(id.ms, id.seq, cursor.ms, cursor.seq)) return null
    }
    return null
  }

  /** See `Runs.countAfter`. */
  countAfter(id: StreamId): number {
    return this.runs.countAfter(id)
  }

  /** See `Runs.counter`. */
  counter(): (id: StreamId) => number {
    return this.runs.counter()
  }

  /** A cursor on the entry `id`, or null. The next look-up or change may move it. */
  cursorOn(id: StreamId): BlockCursor | null {
    return this.#seek(id)
  }

  has(id: StreamId): boolean {
    return this.#seek(id) !== null
  }

  /** Whether the counters alone show that the entry `id`, which was once added, still exists. It reads no block. */
  certainlyHas(id: StreamId): boolean {
    const isAfterHoles = compareIds(id, this.maxDeletedId) > 0
    return isAfterHoles && this.length > 0 && compareIds(id, this.firstId()) >= 0
  }

  get(id: StreamId): StreamEntry | null {
    const cursor = this.#seek(id)
    return cursor === null ? null : { id, bytes: cursor.bytes, bounds: cursor.bounds() }
  }

  /**
   * Visits the entries from `from` to `to`, both included, at most `count` of them. With `reverse` it begins at
   * the highest ID. `visit` must not change the stream.
   */
  range(from: StreamId, to: StreamId, count: number, reverse: boolean, visit: VisitEntry): void {
    if (this.#length === 0 || compareIds(from, to) > 0 || count <= 0) return
    if (reverse) this.runs.backwards(from, to, count, visit)
    else this.runs.forwards(from, to, count, visit)
  }

  /**
   * Visits the entries after `id` in order, until `visit` returns false. `visit` must neither change the stream nor
   * look up other entries. Consumers read the entries one after the other, so this goes on where it ended before.
   */
  after(id: StreamId, visit: (entry: BlockCursor) => boolean): void {
    const { ms, seq } = id
    this.runs.from(nextId(id) ?? id, (block, run) => {
      const cursor = run instanceof StoredRun ? new BlockCursor() : this.#ownCursor()
      for (let more = cursor.skipTo(block, ms, seq); more; more = cursor.next())
        if (!visit(cursor)) return false
      return true
    })
  }

  /** Whether entries after `id` may be in extents. */
  isStored(id: StreamId): boolean {
    return this.runs.find(id) < this.runs.size - 1
  }

  /** ID of the first entry after `id`, or null. */
  idAfter(id: StreamId): StreamId | null {
    if (this.#length > 0 && compareIds(id, this.firstId()) < 0) return this.firstId()
    let next: StreamId | null = null
    this.after(id, ({ ms, seq }) => {
      next = { ms, seq }
      return false
    })
    return next
  }

  /** See extents/look-ahead.ts. */
  foresee(reading: Reading): void {
    foresee(this.runs, reading)
  }

  /** For figures, which can do without the disk: see `ExtentTable.orElse`. */
  orElse<T>(read: () => T, otherwise: T): T {
    const { table } = this.runs
    return table === null ? read() : table.orElse(read, otherwise)
  }

  /** Gives the entry `id`, which must exist, the words of `argv` as its fields and values. */
  rewrite(id: StreamId, argv: Argv): void {
    const r = this.runs.find(id)
    if (this.runs.at(r) instanceof StoredRun) this.runs.thaw(r)
    const cursor = this.#seek(id) as BlockCursor
    const block = withEntry(cursor.block as Block, cursor.at, cursor.end, id, argv)
    cursor.close()
    this.runs.change(found.run, run => run.set(found.block, block))
  }

  /** Removes an entry, as XDEL does. @returns whether it existed */
  delete(id: StreamId): boolean {
    const cursor = this.#seek(id)
    if (cursor === null) return false
    const { at, end } = cursor
    const block = cursor.block as Block
    const i = found.block
    cursor.close()
    this.runs.change(found.run, run => {
      if (block.count === 1) run.remove(i)
      else
        run.set(i, at === block.start ? withoutFirst(block, 1) : withoutEntries(block, [at, end]))
    })
    this.#length -= 1
    this.delivery?.ends.remove(id)
    if (compareIds(id, this.maxDeletedId) > 0) this.maxDeletedId = id
    return true
  }

  /**
   * Like `delete` for each of `ids`, which rise and are all in one block.
   *
   * @param spans where each of them begins and ends in the block
   */
  deleteInBlock(ids: readonly StreamId[], spans: readonly number[]): void {
    const count = ids.length - 1
    const last = ids[count] as StreamId
    if (count > 0) {
      const cursor = this.#seek(last) as BlockCursor
      const block = cursor.block as Block
      const i = found.block
      cursor.close()
      const others = spans.slice(0, -2)
      let isFront = others[0] === block.start
      for (let k = 2; k < others.length; k += 2) isFront &&= others[k] === others[k - 1]
      const rest = isFront ? withoutFirst(block, count) : withoutEntries(block, others)
      this.runs.change(found.run, run => run.set(i, rest))
      this.#length -= count
      for (let k = 0; k < count; k += 1) this.delivery?.ends.remove(ids[k] as StreamId)
    }
    // An extent notes the last entry of a block in another way than the others, so that one goes alone.
    this.delete(last)
  }

  /** Like `deleteInBlock`. All entries of `slice` must still exist, and none may have an end. */
  deleteSlice(slice: BlockSlice): void {
    if (slice.count > 1) {
      const cursor = this.#seek(idIn(slice, 0)) as BlockCursor
      const rest = withLastOf(cursor.block as Block, slice, cursor.at)
      const i = found.block
      cursor.close()
      this.runs.change(found.run, run => run.set(i, rest))
      this.#length -= slice.count - 1
    }
    this.delete(idIn(slice, slice.count - 1))
  }

  /** Removes the oldest entries. `TrimBounds` explains the parameters. @returns how many were removed */
  trim(max: number, minId: StreamId | null, approximate: boolean, limit: number): number {
    if (minId === null && this.#length <= max) return 0
    const removed = new Trimming(this.runs, { max, minId, approximate, limit }).run()
    this.#length -= removed
    const first = removed === 0 ? undefined : this.#cursor?.block?.first
    if (first && (this.#length === 0 || compareIds(first, this.firstId()) < 0))
      this.#cursor?.close()
    return removed
  }

  /** Like `trim`, with a policy for references (`Trimming.runByReferences`). */
  trimByReferences(
    max: number,
    minId: StreamId | null,
    approximate: boolean,
    limit: number,
    policy: 'drop' | 'acked',
    endsEarly = false,
  ): number {
    const trimming = new Trimming(this.runs, { max, minId, approximate, limit, endsEarly })
    const removed = trimming.runByReferences(this.groups, policy)
    this.#length -= removed
    if (removed > 0) this.#cursor?.close()
    return removed
  }

  /** Approximate memory, extrapolated from the first `samples` blocks. With extents it is that of what stays. */
  memoryBytes(samples: number): number {
    let bytes = this.storedBytes > 0 ? this.#residentBytes() : this.#sampledBytes(samples)
    for (const [name, group] of this.groups) bytes += name.length + group.memoryBytes()
    return bytes + this.#ownBytes()
  }

  /** Like `memoryBytes`, from all blocks. */
  memoryWithoutGroups(): number {
    return this.#residentBytes() + this.#ownBytes()
  }

  #ownBytes(): number {
    const bytes = (this.delivery?.memoryBytes() ?? 0) + (this.queue?.memoryBytes() ?? 0)
    const more = (this.idempotence?.memoryBytes() ?? 0) + (this.trail?.memoryBytes() ?? 0)
    const index = this.jobIndex?.memoryBytes() ?? 0
    return STREAM_OVERHEAD_BYTES + bytes + more + index + lineageBytes(this.lineage)
  }

  #sampledBytes(samples: number): number {
    const { tail } = this.runs
    const count = Math.min(tail.count, samples)
    let bytes = 0
    for (let i = 0; i < count; i += 1) bytes += BLOCK_OVERHEAD_BYTES + tail.bytesAt(tail.head + i)
    return count === 0 ? 0 : Math.round((bytes * tail.count) / count)
  }

  #residentBytes(): number {
    const { bytes, storedBytes, blockCount, storedCount, storedMemory } = this.runs
    return bytes - storedBytes + (blockCount - storedCount) * BLOCK_OVERHEAD_BYTES + storedMemory
  }

  /** The copy shares the extents. */
  copy(): Stream {
    const runs = this.runs
      .frozen()
      .map(run => (run instanceof Blocks ? new Blocks(run.blocks().map(compacted)) : run))
    const groups = Array.from(this.groups, ([name, group]) => [name, group.copy()] as const)
    const copy = Stream.of(this, Runs.of(runs), groups, this.idempotence?.copy() ?? null)
    copy.delivery = this.delivery?.copy() ?? null
    copy.queue = this.queue?.copy() ?? null
    copy.trail = this.trail?.copy() ?? null
    copy.jobIndex = this.jobIndex?.fork() ?? null
    copy.jobIndex?.close()
    copy.lineage = this.lineage
    return copy
  }

  /** Takes over `runs`, whose entries must be before all others, and not after `lastId`. */
  prepend(runs: readonly Run[]): void {
    this.#take(Runs.of(runs.concat(this.runs.frozen())))
    this.setBacks += 1
  }

  /** Drops the entries in these extents without reading them, as if they were deleted. For `slotcast recover`. */
  forgetExtents(names: ReadonlySet<string>): void {
    const lost = new Set<Run>(this.runs.stored().filter(({ extent }) => names.has(extent.name)))
    for (const { limit } of lost)
      if (compareIds(limit, this.maxDeletedId) > 0) this.maxDeletedId = limit
    for (let r = this.runs.size - 2; r >= 0; r -= 1)
      if (lost.has(this.runs.at(r))) this.runs.drop(r)
    this.#take(this.runs)
    // The counts of a generation are wrong now, and go only with it.
    if (lost.size > 0) this.jobIndex?.close()
  }

  /** Returns to earlier facts and entries. @param runs from `Runs.frozen` */
  rewind({ lastId, maxDeletedId, entriesAdded }: StreamFacts, runs: readonly Run[]): void {
    this.#take(Runs.of(runs))
    const { tail } = this.runs
    const last = tail.last()
    // Replies may still point at the bytes that were appended to it.
    if (last !== null) tail.setLast(compacted(last))
    this.lastId = lastId
    this.maxDeletedId = maxDeletedId
    this.entriesAdded = entriesAdded
    this.setBacks += 1
  }

  #take(runs: Runs): void {
    this.runs = runs
    this.#length = runs.length
  }

  /** The stream as of now, to be written while it changes. @param level of its reader, which gets no newer parts */
  cut(level: Level = LEVELS.max): Cut {
    const hasMore =
      this.groups.size > 0 ||
      (this.idempotence ?? this.delivery ?? this.queue ?? this.trail ?? this.jobIndex) !== null
    if (!hasMore && this.runs.size === 1) return new BlocksCut(this, this.runs.tail.blocks(), level)
    return new StreamCut(this, this.runs.frozen(), level)
  }
}

/** An entry as a reply: `[id, [field, value ...]]`. */
export function entryReply(id: StreamId, bytes: Uint8Array, bounds: readonly number[]): Reply {
  return {
    kind: 'array',
    items: [
      { kind: 'id', id },
      { kind: 'bulks', bytes, bounds },
    ],
  }
}
