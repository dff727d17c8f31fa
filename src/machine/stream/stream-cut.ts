// Writes a stream into a snapshot, in parts: facts, producers, blocks, groups.
//
//   head   := 0, last ID, max deleted ID, entries added, count of blocks, count of groups
//   blocks := 1, count, block x count
//   block  := base ID, count of entries, name bytes, entry bytes    (as block.ts encodes them)
//   runs   := 6, count, run x count                                   (extents/stored-run.ts; from level 9 on)
//   name   := 2, name                                                 (begins a group)
//   group  := 3, a part of the group begun last
//   idmp   := 4, a part of the idempotent producers                   (idempotence.ts; omitted without any)
//   more   := 5, a part of stream-delivery.ts                         (omitted in a stream without it)
//   past   := 7, lineage                                              (lineage.ts; from level 10 on, and not in dumps)
//   queue  := 8, a part of jobs/queue-state.ts                        (from level 11 on, and not in dumps)
//   trail  := 9, a part of jobs/trail.ts                              (from level 15 on, and not in dumps)
//   jobs   := 10, a part of jobs/table/job-index.ts                   (from level 16 on, and not for clients)
//
// Blocks are written as they are in memory, without the space of trimmed entries. So a restored follower has
// the same blocks as its leader. Extents are only named, unless the cut is for a reader that has no access to them.

import type { Writer } from '../../base/bytes.ts'
import {
  JOBS_LEVEL,
  JOIN_LEVEL,
  type Level,
  SHARED_QUEUES_LEVEL,
  TABLE_LEVEL,
} from '../../base/level.ts'
import { type Cut, cutOf, type SnapshotParts, writeItems } from '../encoding/part.ts'
import { partsOfCut, writeId } from '../encoding/tagged-parts.ts'
import type { Block } from './block.ts'
import { Blocks, type Run } from './blocks.ts'
import { foresee } from './extents/look-ahead.ts'
import { StoredRun } from './extents/stored-run.ts'
import type { GroupGuard, Groups } from './groups/groups.ts'
import type { Referring } from './groups/references.ts'
import { type Lineage, NO_LINEAGE, writeLineage } from './lineage.ts'
import { Runs } from './runs.ts'
import { type Half, MIN_ID, nextId, type StreamId } from './stream-id.ts'

export const PART_HEAD = 0
export const PART_BLOCKS = 1
export const PART_GROUP_NAME = 2
export const PART_GROUP = 3
export const PART_IDEMPOTENCE = 4
export const PART_DELIVERY = 5
export const PART_RUNS = 6
export const PART_LINEAGE = 7
export const PART_QUEUE = 8
export const PART_TRAIL = 9
export const PART_JOBS = 10

type Head = {
  readonly lastId: StreamId
  readonly maxDeletedId: StreamId
  readonly entriesAdded: Half
}

type Cuttable = Head & {
  readonly idempotence: { cut(): Cut } | null
  readonly delivery: { cut(): Cut } | null
  readonly queue: { cut(level: Level): Cut } | null
  readonly trail: { cut(level: Level): Cut } | null
  readonly jobIndex: { cut(): Cut } | null
  readonly lineage: Lineage
  readonly groups: Groups
}

function writeHead(writer: Writer, head: Head, blocks: number, groups: number): void {
  writer.u8(PART_HEAD)
  writeId(writer, head.lastId)
  writeId(writer, head.maxDeletedId)
  writer.varint(head.entriesAdded)
  writer.varint(blocks)
  writer.varint(groups)
}

function writeBlock(writer: Writer, block: Block): void {
  writeId(writer, block.base)
  writer.varint(block.count)
  writer.varint(block.namesEnd)
  writer.varint(block.end - block.start)
  writer.raw(block.bytes, 0, block.namesEnd)
  writer.raw(block.bytes, block.start, block.end)
}

function* partsOf<T>(
  kind: number,
  items: readonly T[],
  write: (writer: Writer, item: T) => void,
): SnapshotParts {
  for (let next = 0; next < items.length;) {
    const { writer, bytesMax } = yield
    const end = writer.length + bytesMax
    writer.u8(kind)
    next = writeItems(writer, items, next, end, item => write(writer, item))
  }
}

/** The blocks in memory, and the names of the extents. @param runs must not change any more */
export function* partsOfRuns(runs: readonly Run[]): SnapshotParts {
  let stored: StoredRun[] = []
  for (const run of [...runs, new Blocks()]) {
    if (run instanceof StoredRun) {
      stored.push(run)
      continue
    }
    yield* partsOf(PART_RUNS, stored, (writer, each) => each.write(writer))
    yield* partsOf(PART_BLOCKS, (run as Blocks).blocks(), writeBlock)
    stored = []
  }
}

/** The cut of a stream that has nothing but blocks in memory. A shard may have very many, so it takes few objects. */
export class BlocksCut implements Cut {
  /** Null once written. */
  #head: Head | null
  /** NO_LINEAGE once written. */
  #lineage: Lineage
  readonly #blocks: readonly Block[]
  readonly #level: Level
  #next = 0

  /** @param blocks must not change any more */
  constructor(stream: Cuttable, blocks: readonly Block[], level: Level) {
    const { lastId, maxDeletedId, entriesAdded, lineage } = stream
    this.#head = { lastId, maxDeletedId, entriesAdded }
    this.#lineage = level >= JOIN_LEVEL ? lineage : NO_LINEAGE
    this.#blocks = blocks
    this.#level = level
  }

  write(writer: Writer, bytesMax: number): boolean {
    const blocks = this.#blocks
    if (this.#head !== null) {
      writeHead(writer, this.#head, blocks.length, 0)
      this.#head = null
    } else if (this.#lineage !== NO_LINEAGE) {
      writer.u8(PART_LINEAGE)
      writeLineage(writer, this.#lineage, this.#level)
      this.#lineage = NO_LINEAGE
    } else {
      const end = writer.length + bytesMax
      writer.u8(PART_BLOCKS)
      this.#next = writeItems(writer, blocks, this.#next, end, block => writeBlock(writer, block))
    }
    return this.#lineage === NO_LINEAGE && this.#next === blocks.length
  }
}

export class StreamCut implements Cut, GroupGuard {
  readonly #source: Groups
  /** Cuts of groups that were about to change before they were written; null: the group is written. */
  readonly #early = new Map<Referring, Cut | null>()
  readonly #parts: Cut
  /** A client's reader makes the index of a table anew. */
  #isForClient = false
  readonly #level: Level
  readonly #runs: readonly Run[]
  /** After `inline`: the runs, and the lowest ID that is not written yet. */
  #inlined: { readonly runs: Runs; from: StreamId } | null = null

  /** @param runs must not change any more */
  constructor(stream: Cuttable, runs: readonly Run[], level: Level) {
    this.#source = stream.groups
    this.#runs = runs
    this.#level = level
    this.#parts = cutOf(this.#write(stream, level))
  }

  inline(): void {
    this.#isForClient = true
    if (this.#runs.length > 1) this.#inlined ??= { runs: Runs.of(this.#runs), from: MIN_ID }
  }

  foresee(bytesMax: number): void {
    if (this.#inlined === null) return
    const { runs, from } = this.#inlined
    foresee(runs, { from, count: Number.POSITIVE_INFINITY, bytesMax })
  }

  beforeGroup(group: Referring): void {
    if (!this.#early.has(group)) this.#early.set(group, group.cut(this.#level))
  }

  close(): void {
    this.#source.unguard(this)
  }

  write(writer: Writer, bytesMax: number): boolean {
    const isLast = this.#parts.write(writer, bytesMax)
    if (isLast) this.close()
    return isLast
  }

  *#write(stream: Cuttable, level: Level): SnapshotParts {
    const { lastId, maxDeletedId, entriesAdded, lineage } = stream
    const queue = level >= JOBS_LEVEL ? stream.queue?.cut(level) : undefined
    const trail = level >= SHARED_QUEUES_LEVEL ? stream.trail?.cut(level) : undefined
    const jobs = level >= TABLE_LEVEL ? stream.jobIndex?.cut() : undefined
    const idempotence = stream.idempotence?.cut()
    const delivery = stream.delivery?.cut()
    const groups = this.#source.guard(this)
    const { writer } = yield
    const blocks = this.#runs.reduce((sum, { count }) => sum + count, 0)
    writeHead(writer, { lastId, maxDeletedId, entriesAdded }, blocks, groups.length)
    if (lineage !== NO_LINEAGE && level >= JOIN_LEVEL) {
      const { writer } = yield
      writer.u8(PART_LINEAGE)
      writeLineage(writer, lineage, level)
    }
    if (idempotence !== undefined) yield* partsOfCut(PART_IDEMPOTENCE, idempotence)
    if (delivery !== undefined) yield* partsOfCut(PART_DELIVERY, delivery)
    if (queue !== undefined) yield* partsOfCut(PART_QUEUE, queue)
    if (trail !== undefined) yield* partsOfCut(PART_TRAIL, trail)
    if (jobs !== undefined && !this.#isForClient) yield* partsOfCut(PART_JOBS, jobs)
    yield* this.#inlined === null ? partsOfRuns(this.#runs) : this.#partsOfAll(this.#inlined)
    groups.sort(([a], [b]) => (a < b ? -1 : 1))
    for (const [name, group] of groups) {
      const { writer } = yield
      writer.u8(PART_GROUP_NAME)
      writer.latin1(name)
      const cut = this.#early.get(group) ?? group.cut(level)
      this.#early.set(group, null)
      yield* partsOfCut(PART_GROUP, cut)
    }
  }

  /** The same parts as those of a stream without extents. */
  *#partsOfAll(inlined: { readonly runs: Runs; from: StreamId }): SnapshotParts {
    const blocks = inlined.runs.blocks()
    for (let left = inlined.runs.blockCount; left > 0;) {
      const { writer, bytesMax } = yield
      const end = writer.length + bytesMax
      writer.u8(PART_BLOCKS)
      const countAt = writer.length
      writer.u32(0)
      let count = 0
      for (; count < left && (count === 0 || writer.length < end); count += 1) {
        const block = blocks.next().value as Block
        writeBlock(writer, block)
        inlined.from = nextId(block.last) ?? block.last
      }
      writer.patchU32(countAt, count)
      left -= count
    }
  }
}
