// A stream: blocks of packed entries, and its consumer groups.
//
// Only the last block grows. A new block begins when the last one has the most entries that the shard allows
// (BLOCK_ENTRIES, or a setting) or when an entry would exceed BLOCK_BYTES_MAX. Then the full block is cut
// or copied to its size. Block boundaries are part of the replicated state, because `~` trims whole blocks. So
// they depend only on the count and encoded bytes of existing entries, which snapshots preserve.

import type { Argv } from '../../base/argv.ts'
import type { Value } from '../keys/value.ts'
import type { RateMeter } from '../queue-monitor/rate-meter.ts'
import type { Reply } from '../replies/reply.ts'
import {
  appendEntry,
  Block,
  BlockCursor,
  entryBytesMax,
  hasSameNames,
  isBefore,
  moved,
  namesBytesMax,
  upTo,
  withEntry,
  withoutEntries,
  withoutFirst,
  writeNames,
} from './block.ts'
import { Blocks, idsOf, type VisitEntry } from './blocks.ts'
import type { StreamDelivery } from './delivery/stream-delivery.ts'
import type { Group } from './groups/group.ts'
import { Groups } from './groups/groups.ts'
import { increment } from './groups/lag.ts'
import type { Idempotence } from './idempotence.ts'
import { StreamCut } from './stream-cut.ts'
import { compareIds, type Half, MIN_ID, type StreamId } from './stream-id.ts'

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
const CAPACITY_MIN = 128
/** A full block keeps its buffer if at most 1 / UNUSED_SHARE of it is unused. */
const UNUSED_SHARE = 32
/** Approximate memory of a block and of the stream, besides entries. */
const BLOCK_OVERHEAD_BYTES = 224
const STREAM_OVERHEAD_BYTES = 256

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
  /** The highest ID ever added. Only XSETID sets it back. */
  lastId: StreamId = MIN_ID
  /**
   * How often XSETID, an undo or a merge has gone back on this node: only then can a removed ID be there again.
   * Not part of the state.
   */
  setBacks = 0
  /** The highest ID that XDEL removed, or that a merge may have left out. */
  maxDeletedId: StreamId = MIN_ID
  /** Number of entries ever added, or the number from XSETID. At most 2^63 - 1. */
  entriesAdded: Half = 0
  /** The idempotent producers; null: there were none. */
  idempotence: Idempotence | null = null
  /** Standing trim, ends and redrives; null: it has used none of them. */
  delivery: StreamDelivery | null = null
  /** Both belong to machine/queue-monitor/queue-changes.ts. Not part of the state. */
  writes: RateMeter | null = null
  notedIn = 0
  readonly groups = new Groups()
  #length = 0
  #blocks = new Blocks()
  readonly #cursor = new BlockCursor()

  /** Takes over `blocks` from a snapshot. */
  static of(
    facts: StreamFacts,
    blocks: Block[],
    groups: readonly (readonly [string, Group])[],
    idempotence: Idempotence | null,
  ): Stream {
    const stream = new Stream()
    stream.lastId = facts.lastId
    stream.maxDeletedId = facts.maxDeletedId
    stream.entriesAdded = facts.entriesAdded
    stream.#blocks = new Blocks(blocks)
    for (const block of blocks) stream.#length += block.count
    for (const [name, group] of groups) stream.groups.add(name, group)
    stream.idempotence = idempotence
    return stream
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

  /** See `Blocks.bytes`. */
  get bytes(): number {
    return this.#blocks.bytes
  }

  /** See `Blocks.countOver`. */
  countOver(bytesMax: number, most: number): number {
    return this.#blocks.countOver(bytesMax, most)
  }

  /** Number of blocks: what XINFO calls nodes. */
  get blockCount(): number {
    return this.#blocks.count
  }

  /** ID of the first entry; 0-0: there is none. */
  firstId(): StreamId {
    if (this.#length === 0) return MIN_ID
    return this.#blocks.at(this.#blocks.head).first
  }

  /** ID of the last entry; 0-0: there is none. */
  topId(): StreamId {
    return this.#blocks.last()?.last ?? MIN_ID
  }

  /**
   * Adds an entry with the fields and values from word `first` on.
   *
   * @param id           must be above `lastId`
   * @param blockEntries most entries of a block; 0: only its bytes are limited
   */
  append(id: StreamId, argv: Argv, first: number, blockEntries: number): void {
    let block = this.#blocks.last()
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
        this.#blocks.setLast(block)
      }
    } else {
      block = this.#begin(id, argv, first, null)
    }
    appendEntry(block, id, argv, first, sameNames)
    this.#length += 1
    this.lastId = id
    this.entriesAdded = increment(this.entriesAdded)
  }

  /** Begins a block, which will probably be as large as the one `before`. */
  #begin(id: StreamId, argv: Argv, first: number, before: Block | null): Block {
    const like = before === null ? 0 : before.namesEnd + before.end - before.start
    const needed = namesBytesMax(argv, first) + entryBytesMax(argv, first, true)
    const capacity = Math.max(needed, CAPACITY_MIN, Math.min(like + (like >> 6), BLOCK_BYTES_MAX))
    const bytes = before === null ? Buffer.allocUnsafeSlow(capacity) : this.#seal(before, capacity)
    const end = writeNames(bytes, argv, first)
    const block = new Block(bytes, id, end, end, end, 0, id, id)
    this.#blocks.push(block)
    return block
  }

  /** Ends the last block. @returns at least `capacity` bytes for the next one */
  #seal(block: Block, capacity: number): Buffer {
    const { bytes, namesEnd, start, end } = block
    const isLong = this.#blocks.count >= SLAB_BLOCKS_MIN
    if (isLong && bytes.length - end >= capacity) {
      // It may become the last block again, and must not grow into the next one then.
      block.bytes = bytes.subarray(0, end)
      return bytes.subarray(end)
    }
    const used = namesEnd + end - start
    const isInSlab = isLong && bytes.byteOffset > 0
    if (!isInSlab && (bytes.length - used) * UNUSED_SHARE > used)
      this.#blocks.setLast(moved(block, used))
    return Buffer.allocUnsafeSlow(isLong && capacity <= BLOCK_BYTES_MAX ? SLAB_BYTES : capacity)
  }

  /** Puts the cursor on the entry `id`. @returns the index of its block, or -1 */
  #seek(id: StreamId): number {
    const i = this.#blocks.find(id.ms, id.seq)
    if (i === this.#blocks.end) return -1
    const block = this.#blocks.at(i)
    if (isBefore(id.ms, id.seq, block.firstMs, block.firstSeq)) return -1
    const cursor = this.#cursor
    // Lookups are often in rising order, so continue at the last entry if possible.
    if (!cursor.resume(block, id.ms, id.seq)) cursor.open(block)
    else if (cursor.ms === id.ms && cursor.seq === id.seq) return i
    while (cursor.next()) {
      if (cursor.ms === id.ms && cursor.seq === id.seq) return i
      if (isBefore(id.ms, id.seq, cursor.ms, cursor.seq)) return -1
    }
    return -1
  }

  /** How many entries come after `id`. Counts whole blocks from the nearer end, and the entries of one block. */
  countAfter(id: StreamId): number {
    const blocks = this.#blocks
    const { head, end } = blocks
    const at = blocks.find(id.ms, id.seq)
    if (at === end) return 0
    const block = blocks.at(at)
    let count = this.#countAfterIn(block, id)
    if (end - at <= at - head) {
      for (let i = at + 1; i < end; i += 1) count += blocks.at(i).count
      return count
    }
    count += this.#length - block.count
    for (let i = head; i < at; i += 1) count -= blocks.at(i).count
    return count
  }

  /** See `Blocks.counter`. */
  counter(): (id: StreamId) => number {
    return this.#blocks.counter()
  }

  #countAfterIn(block: Block, id: StreamId): number {
    if (isBefore(id.ms, id.seq, block.firstMs, block.firstSeq)) return block.count
    const cursor = this.#cursor
    cursor.open(block)
    let count = 0
    while (cursor.next()) if (isBefore(id.ms, id.seq, cursor.ms, cursor.seq)) count += 1
    return count
  }

  has(id: StreamId): boolean {
    return this.#length > 0 && this.#seek(id) >= 0
  }

  get(id: StreamId): StreamEntry | null {
    const i = this.#length > 0 ? this.#seek(id) : -1
    if (i < 0) return null
    return { id, bytes: this.#blocks.at(i).bytes, bounds: this.#cursor.bounds() }
  }

  /**
   * Visits the entries from `from` to `to`, both included, at most `count` of them. With `reverse` it begins at
   * the highest ID. `visit` must not change the stream.
   */
  range(from: StreamId, to: StreamId, count: number, reverse: boolean, visit: VisitEntry): void {
    if (this.#length === 0 || compareIds(from, to) > 0 || count <= 0) return
    if (reverse) this.#blocks.backwards(from, to, count, visit)
    else this.#blocks.forwards(from, to, count, visit)
  }

  /**
   * Visits the entries after `id` in order, until `visit` returns false. `visit` must neither change the stream nor
   * look up other entries. Consumers read the entries one after the other, so this goes on where it ended before.
   */
  after(id: StreamId, visit: (entry: BlockCursor) => boolean): void {
    const { ms, seq } = id
    const cursor = this.#cursor
    const blocks = this.#blocks
    for (let i = blocks.find(ms, seq); i < blocks.end; i += 1) {
      const block = blocks.at(i)
      if (!cursor.resume(block, ms, seq)) cursor.open(block)
      while (cursor.next()) if (isBefore(ms, seq, cursor.ms, cursor.seq) && !visit(cursor)) return
    }
  }

  /** Gives the entry `id`, which must exist, the words of `argv` as its fields and values. */
  rewrite(id: StreamId, argv: Argv): void {
    const i = this.#seek(id)
    const block = this.#blocks.at(i)
    const { at, end } = this.#cursor
    this.#cursor.close(block)
    this.#blocks.set(i, withEntry(block, at, end, id, argv))
  }

  /** Removes an entry, as XDEL does. @returns whether it existed */
  delete(id: StreamId): boolean {
    const i = this.#length > 0 ? this.#seek(id) : -1
    if (i < 0) return false
    const block = this.#blocks.at(i)
    const { at, end } = this.#cursor
    this.#cursor.close(block)
    if (block.count === 1) this.#blocks.remove(i)
    else if (at === block.start) this.#blocks.set(i, withoutFirst(block, 1))
    else this.#blocks.set(i, withoutEntries(block, [at, end]))
    this.#length -= 1
    this.delivery?.ends.remove(id)
    if (compareIds(id, this.maxDeletedId) > 0) this.maxDeletedId = id
    return true
  }

  /**
   * Removes the oldest entries.
   *
   * @param max         how many may stay, if `minId` is null
   * @param minId       otherwise: entries below it are removed
   * @param approximate removes only whole blocks, as Redis removes only whole nodes: more may stay
   * @param limit       stops before it removes more than this many; 0: no limit
   * @returns how many were removed
   */
  trim(max: number, minId: StreamId | null, approximate: boolean, limit: number): number {
    const before = this.#length
    if (minId === null && before <= max) return 0
    while (this.#length > 0) {
      const block = this.#blocks.at(this.#blocks.head)
      const { count } = block
      if (minId === null ? this.#length <= max : !isFirstBefore(block, minId)) break
      if (limit > 0 && before - this.#length + count > limit) break
      if (minId === null ? this.#length - count >= max : isLastBefore(block, minId)) {
        this.#length -= count
        this.#blocks.drop()
        this.#cursor.close(block)
        continue
      }
      if (approximate) break
      const few = minId === null ? this.#length - max : this.#countBeforeIn(block, minId)
      this.#blocks.set(this.#blocks.head, withoutFirst(block, few))
      this.#length -= few
      this.#cursor.close(block)
      break
    }
    return before - this.#length
  }

  #countBeforeIn(block: Block, id: StreamId): number {
    const cursor = this.#cursor
    cursor.open(block)
    let count = 0
    while (cursor.next() && isBefore(cursor.ms, cursor.seq, id.ms, id.seq)) count += 1
    return count
  }

  /**
   * Removes the oldest entries with a policy for references. Otherwise as `trim`.
   *
   * @param policy 'acked': referenced entries stay, and newer ones are removed instead; 'drop': removes the
   *               references as well
   */
  trimByReferences(
    max: number,
    minId: StreamId | null,
    approximate: boolean,
    limit: number,
    policy: 'drop' | 'acked',
  ): number {
    const { references } = this.groups
    const before = this.#length
    const kept: Block[] = []
    let i = this.#blocks.head
    for (let more = true; more && i < this.#blocks.end; i += 1) {
      const block = this.#blocks.at(i)
      const { count } = block
      if (minId === null ? this.#length <= max : !isFirstBefore(block, minId)) break
      if (limit > 0 && before - this.#length + count > limit) break
      const whole = minId === null ? this.#length - count >= max : isLastBefore(block, minId)
      if (approximate && !whole) break
      if (policy === 'acked' && references.isAhead(block.first)) break
      more = whole
      if (policy === 'acked' && references.holdsAll(block, () => idsOf(block))) {
        kept.push(block)
        continue
      }
      const spans: number[] = []
      const cursor = this.#cursor
      cursor.open(block)
      while (cursor.next()) {
        const id = { ms: cursor.ms, seq: cursor.seq }
        if (minId === null ? this.#length <= max : compareIds(id, minId) >= 0) break
        if (policy === 'drop') references.drop(id)
        else if (references.has(id)) continue
        spans.push(cursor.at, cursor.end)
        this.#length -= 1
      }
      cursor.close(block)
      if (spans.length === 0) kept.push(block)
      else if (spans.length < count * 2) kept.push(withoutEntries(block, spans))
    }
    if (this.#length < before) this.#blocks.replaceFront(i, kept)
    return before - this.#length
  }

  /** Approximate memory, extrapolated from the first `samples` blocks. */
  memoryBytes(samples: number): number {
    const count = Math.min(this.blockCount, samples)
    let bytes = 0
    for (let i = 0; i < count; i += 1) {
      const { namesEnd, start, end } = this.#blocks.at(this.#blocks.head + i)
      bytes += BLOCK_OVERHEAD_BYTES + namesEnd + end - start
    }
    if (count > 0) bytes = Math.round((bytes * this.blockCount) / count)
    for (const [name, group] of this.groups) bytes += name.length + group.memoryBytes()
    bytes += this.delivery?.memoryBytes() ?? 0
    return STREAM_OVERHEAD_BYTES + bytes + (this.idempotence?.memoryBytes() ?? 0)
  }

  copy(): Stream {
    const blocks = this.#blocks
      .frozen()
      .map(block => moved(block, block.namesEnd + block.end - block.start))
    const groups = Array.from(this.groups, ([name, group]) => [name, group.copy()] as const)
    const copy = Stream.of(this, blocks, groups, this.idempotence?.copy() ?? null)
    copy.delivery = this.delivery?.copy() ?? null
    return copy
  }

  /** The blocks as of now, which never change. */
  frozenBlocks(): Block[] {
    return this.#blocks.frozen()
  }

  /** The entries up to `id`, as blocks that never change. */
  blocksUpTo(id: StreamId): Block[] {
    const blocks = this.#blocks.frozen()
    const [edge] = blocks.splice(this.#blocks.find(id.ms, id.seq) - this.#blocks.head)
    if (edge !== undefined && compareIds(edge.first, id) <= 0) blocks.push(upTo(edge, id))
    return blocks
  }

  /** Takes over `blocks`, whose entries must be before all others, and not after `lastId`. */
  prepend(blocks: readonly Block[]): void {
    this.#blocks = new Blocks(blocks.concat(this.#blocks.frozen()))
    for (const { count } of blocks) this.#length += count
    this.setBacks += 1
  }

  /** Returns to earlier facts and entries. @param blocks from `frozenBlocks` */
  rewind({ lastId, maxDeletedId, entriesAdded }: StreamFacts, blocks: Block[]): void {
    const last = blocks.pop()
    // Replies may still point at the bytes that were appended to it.
    if (last !== undefined) blocks.push(moved(last, last.namesEnd + last.end - last.start))
    this.#blocks = new Blocks(blocks)
    this.#length = blocks.reduce((sum, { count }) => sum + count, 0)
    this.lastId = lastId
    this.maxDeletedId = maxDeletedId
    this.entriesAdded = entriesAdded
    this.setBacks += 1
  }

  /** The stream as of now, to be written while it changes. */
  cut(): StreamCut {
    return new StreamCut(this, this.#blocks.frozen())
  }
}

function isFirstBefore(block: Block, id: StreamId): boolean {
  return isBefore(block.firstMs, block.firstSeq, id.ms, id.seq)
}

function isLastBefore(block: Block, id: StreamId): boolean {
  return isBefore(block.lastMs, block.lastSeq, id.ms, id.seq)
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
