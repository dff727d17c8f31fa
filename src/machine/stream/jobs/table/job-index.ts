// What makes a stream the table of a queue (docs/internals/job-table.md). It finds the newest record of an id, and
// knows what the sweep needs. In snapshots:
//
//   head       := 0, varint `looksAt`, varint `loadedAt`, ID `copiedTo`, varint count, (ID, varint ms) x count,
//                 varint count, (ID, ID) x count
//   generation := 1, as generation.ts writes it
//   rows       := 2, a part of the rows of the last generation (hash-rows.ts)
//   orphans    := 3, varint `orphanCount`, unless that is 0

import type { Reader } from '../../../../base/bytes.ts'
import type { Ms } from '../../../../base/types.ts'
import { type Cut, cutOf, type SnapshotParts } from '../../../encoding/part.ts'
import { readId, writeId } from '../../../encoding/tagged-parts.ts'
import { type Block, BlockCursor, isBefore } from '../../block.ts'
import type { IdRange } from '../../extents/extent.ts'
import type { Runs } from '../../runs.ts'
import { compareIds, MIN_ID, type StreamId } from '../../stream-id.ts'
import { Generation } from './generation.ts'
import { NO_NUMBER } from './row-changes.ts'
import { recordWith, type TableRecord } from './table-record.ts'

const [HEAD, GENERATION, ROWS, ORPHANS] = [0, 1, 2, 3]
const OVERHEAD_BYTES = 256
/** A request is shortened to no less, since its repetition would put old data in the place of new. */
const REQUEST_MS_MIN: Ms = 3_600_000

/** The records up to `last` count as if their jobs had been added with a time of at most `ms`. */
export type Shortening = { readonly last: StreamId; readonly ms: Ms }

/** Acks alternate between a queue and its table, so the table has a cursor of its own. */
const cursor = new BlockCursor()

/** The runs in which the cursor has found its block during the present command. */
let cursorRuns: Runs | null = null

/** To be called before a command reads records, so that it asks for its blocks itself, and meets any damage. */
export function forgetBlock(): void {
  cursorRuns = null
}

function blockOf(runs: Runs, ms: number, seq: number): Block | null {
  const held = cursorRuns === runs ? cursor.block : null
  if (held?.firstMs === ms && held.lastMs === ms && held.firstSeq <= seq && seq <= held.lastSeq)
    return held
  const run = runs.at(runs.find({ ms, seq }))
  const { first } = run
  const i = isBefore(ms, seq, first.ms, first.seq) ? run.end : run.find(ms, seq)
  return i === run.end ? null : run.at(i)
}

/** The cursor is valid until the next call. @returns null: the record was lost, and forgotten */
export function cursorOn(runs: Runs, ms: number, seq: number): BlockCursor | null {
  const block = blockOf(runs, ms, seq)
  if (block === null) return null
  cursorRuns = runs
  if (!cursor.resume(block, ms, seq)) cursor.open(block)
  else if (cursor.seq === seq && cursor.ms === ms) return cursor
  while (cursor.next()) if (cursor.seq === seq && cursor.ms === ms) return cursor
  return null
}

export class JobIndex {
  /** Oldest first. */
  generations: Generation[] = []
  /** When the sweep next looks at the oldest record; 0: at once. */
  looksAt: Ms = 0
  /** When a load has brought the table, whose jobs may follow later. */
  loadedAt: Ms = 0
  /** No copy comes after this record. */
  copiedTo: StreamId = MIN_ID
  /** These two arrays are replaced and never changed. */
  shortenings: readonly Shortening[] = []
  /** The records that no replica can read any more. */
  lost: readonly IdRange[] = []
  /** About how many current records of a table of cells are no longer needed (journal/cell-table.ts). */
  orphanCount = 0

  /**
   * The newest record of an id, or of a request. The whole id is compared, so a hash never decides a result.
   *
   * @param skipsLost a record that is known to be lost counts as none. Otherwise reading it fails
   */
  find(runs: Runs, id: string, isRequest = false, skipsLost = false): TableRecord | null {
    const { generations } = this
    for (let g = generations.length - 1; g >= 0; g -= 1) {
      const generation = generations[g] as Generation
      const { ms } = generation
      for (const seq of generation.candidatesOf(id)) {
        if (skipsLost && this.isLost(ms, seq)) continue
        const found = cursorOn(runs, ms, seq)
        const record = found && recordWith(id, found)
        if (record?.isRequest === isRequest) return this.shortened(record)
      }
    }
    return null
  }

  isLost(ms: number, seq: number): boolean {
    return this.lost.some(
      ([first, last]) =>
        !isBefore(ms, seq, first.ms, first.seq) && !isBefore(last.ms, last.seq, ms, seq),
    )
  }

  generationOf({ ms }: StreamId): Generation {
    return this.generations.findLast(generation => generation.ms === ms) as Generation
  }

  /** Whether a stored record still has its row. It reads no other. */
  isCurrent({ id, place }: TableRecord): boolean {
    const { seq } = place as StreamId
    return this.generationOf(place as StreamId)
      .candidatesOf(id)
      .includes(seq as number)
  }

  /** A restore puts generations in front of newer records, so being current is not enough. */
  isNewest(runs: Runs, record: TableRecord): boolean {
    return this.isCurrent(record) && !this.isHidden(runs, record)
  }

  /** Whether a later generation has a record with the id of this current one. */
  isHidden(runs: Runs, { id, isRequest, place }: TableRecord): boolean {
    const mayBeHidden = this.generations.some(
      generation =>
        generation.ms > (place as StreamId).ms && generation.candidatesOf(id).length > 0,
    )
    return mayBeHidden && this.find(runs, id, isRequest)?.place?.ms !== place?.ms
  }

  /** Applies the shortenings to a record that was just read. */
  shortened(record: TableRecord): TableRecord {
    for (const shortening of this.shortenings) {
      if (compareIds(record.place as StreamId, shortening.last) > 0) continue
      const ms = Math.max(shortening.ms, record.isRequest ? REQUEST_MS_MIN : 0)
      record.takenUntil = Math.min(record.takenUntil, record.addedAt + ms)
      record.keptUntil -= Math.max(0, record.rememberMs - ms)
      record.rememberMs = Math.min(record.rememberMs, ms)
    }
    return record
  }

  /**
   * Gives the record `number` of the last generation a row.
   *
   * @param second   see `expirySecondOf`
   * @param replaced the newest record of its id so far
   */
  add(id: string, number: number, second: number, replaced: TableRecord | null, now: Ms): void {
    const own = this.generations.at(-1) as Generation
    let former = NO_NUMBER
    if (replaced?.place) {
      const { ms, seq } = replaced.place
      const older = ms === own.ms ? own : this.generationOf(replaced.place)
      older.count(replaced.expirySecond, -1, now)
      if (older === own) former = seq as number
      else older.rows.put(older.hashOf(id), NO_NUMBER, seq as number, older.floor)
    }
    own.rows.put(own.hashOf(id), number, former, own.floor)
    own.count(second, 1, now)
    own.next = number + 1
  }

  /** Later records begin a new generation. So no two tables have different records under one entry ID. */
  close(): void {
    for (const generation of this.generations) generation.isClosed = true
  }

  get currentCount(): number {
    return this.generations.reduce((sum, { currentCount }) => sum + currentCount, 0)
  }

  memoryBytes(): number {
    return this.generations.reduce((sum, { memoryBytes }) => sum + memoryBytes, OVERHEAD_BYTES)
  }

  /** An equal index that shares most of its memory. Neither sees later changes of the other. */
  fork(): JobIndex {
    const generations = this.generations.map(generation => generation.fork())
    return Object.assign(new JobIndex(), this, { generations })
  }

  cut(): Cut {
    return cutOf(this.fork().#parts())
  }

  *#parts(): SnapshotParts {
    const { writer } = yield
    writer.u8(HEAD)
    writer.varint(this.looksAt)
    writer.varint(this.loadedAt)
    writeId(writer, this.copiedTo)
    writer.varint(this.shortenings.length)
    for (const { last, ms } of this.shortenings) {
      writeId(writer, last)
      writer.varint(ms)
    }
    writer.varint(this.lost.length)
    for (const id of this.lost.flat()) writeId(writer, id)
    for (const generation of this.generations) {
      const next = yield
      next.writer.u8(GENERATION)
      generation.write(next.writer)
      yield* generation.rows.parts(ROWS)
    }
    if (this.orphanCount === 0) return
    const last = yield
    last.writer.u8(ORPHANS)
    last.writer.varint(this.orphanCount)
  }

  /** Reads one part, which no client may have made. @returns what was read so far, or what is wrong */
  static read(reader: Reader, before: JobIndex | null): JobIndex | string {
    const tag = reader.u8()
    if (before === null) return tag === HEAD ? JobIndex.#readHead(reader) : 'a table has a head'
    const generation = before.generations.at(-1)
    if (tag === GENERATION) before.generations.push(Generation.read(reader))
    else if (tag === ROWS && generation !== undefined) generation.rows.read(reader)
    else if (tag === ORPHANS) before.orphanCount = reader.count()
    else return 'the rows of a table have a generation'
    return before
  }

  static #readHead(reader: Reader): JobIndex {
    const index = new JobIndex()
    const listOf = <T>(read: () => T): T[] => Array.from({ length: reader.things(3) }, read)
    index.looksAt = reader.count()
    index.loadedAt = reader.count()
    index.copiedTo = readId(reader)
    index.shortenings = listOf(() => ({ last: readId(reader), ms: reader.count() }))
    index.lost = listOf(() => [readId(reader), readId(reader)] as const)
    return index
  }
}
