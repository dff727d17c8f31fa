// What a queue keeps in memory of its jobs' journals: one row each. The cells are in a table (journal.ts).
//
// A journal's *name* is an entry ID that never changes. As a rule it is the job's own entry in the queue, and then the
// row needs nothing else. A journal whose job is anywhere else has a further row that says where. In snapshots:
//
//   places   := 0, rows
//   journals := 1, rows

import type { Reader } from '../../../base/bytes.ts'
import { type IdSeries, idIn } from '../../../base/id-series.ts'
import type { Ms } from '../../../base/types.ts'
import { halfSipOfText } from '../../encoding/half-sip.ts'
import { type Cut, cutOf, type SnapshotParts } from '../../encoding/part.ts'
import { partsOfRows, readRows } from '../../encoding/tagged-parts.ts'
import type { JobLocation } from '../jobs/job-record.ts'
import { ID_WORDS, Rows, rowsBytes, TIMED_WORDS } from '../rows.ts'
import { compareIds, MIN_ID, type StreamId } from '../stream-id.ts'
import { backlogLocationOf } from '../tenants/tenant-name.ts'

/** By their numbers in snapshots. A backlog adds a hash of its tenant, since a restore may bring equal IDs together. */
const STREAMS = ['queue', 'later', 'dead', 'backlog'] as const
const BACKLOGS = STREAMS.indexOf('backlog')
export type Place = {
  readonly stream: (typeof STREAMS)[number]
  readonly entryId: StreamId
  readonly tenantHash?: number
}

const [NONCE, NEWEST, AWAITED, FORGIVEN, RECORDS, BITS] = [4, 5, 6, 7, 8, 9]
const JOURNAL_WORDS = 10
const [STREAM, ENTRY] = [4, 5]
const PLACE_WORDS = ENTRY + ID_WORDS
const NAME_WORDS = TIMED_WORDS + ID_WORDS
/** BITS has three numbers of ten bits, and then these flags. */
const TEN_BITS = 0x3ff
const AWAITS_MANY = 2 ** 30
const IS_MOVED = 2 ** 31
/** RECORDS has this flag above its number. */
const HAS_ERRORS = 2 ** 31
const WORD_MAX = 0xffff_ffff
/** A name that is no entry of the queue has a sequence from here on. */
const MADE_UP_SEQ = 2 ** 40

const [PLACES, JOURNALS] = [0, 1]

/** The memory of a journal whose job has moved. */
export const JOURNAL_BYTES = 4 * (JOURNAL_WORDS + PLACE_WORDS + NAME_WORDS)

/** A copy of a row. `Journals.store` writes it back. Cells are named by their hashes, and 0 is none. */
export type JournalRow = {
  readonly name: StreamId
  /** Tells it from an earlier journal of that name, whose cells may not be swept yet. */
  readonly nonce: number
  newest: number
  /** The first cell that the job has parked for. It stays set if a deadline has woken the job. */
  awaited: number
  awaitsMany: boolean
  /** The deliveries up to the last time that the job parked, which count as no attempts. */
  forgiven: number
  recordCount: number
  /** A cell has or had a caught error, which a worker of release 0.6 would not understand. */
  hasErrors: boolean
  cellCount: number
  /** Its sets of children that have not all ended. */
  openCount: number
  /** How often the job was retried after a death, modulo 1,024. */
  round: number
}

export function placeOf({ location, entryId }: JobLocation): Place {
  if (location === 'later' || location === 'dead') return { stream: location, entryId }
  if (location === 'queue' || location === 'done') return inQueue(entryId)
  return { stream: 'backlog', entryId, tenantHash: halfSipOfText(0, 0, location) >>> 1 }
}

/** A place in the backlog of `tenant`. */
export function backlogPlaceOf(tenant: string): Place {
  return placeOf({ location: backlogLocationOf(tenant), entryId: MIN_ID })
}

/** All places in one stream have the same number. */
export function streamNumberOf({ stream, tenantHash = 0 }: Place): number {
  return STREAMS.indexOf(stream) + tenantHash
}

export function inQueue(entryId: StreamId): Place {
  return { stream: 'queue', entryId }
}

function idAt(rows: Rows, word: number): StreamId {
  return { ms: rows.wide(word), seq: rows.wide(word + 2) }
}

function setId(rows: Rows, word: number, { ms, seq }: StreamId): void {
  rows.setWide(word, ms)
  rows.setWide(word + 2, seq)
}

export class Journals {
  /** The rows with `awaited`. */
  parkedCount = 0
  #rows = new Rows(JOURNAL_WORDS)
  #places = new Rows(PLACE_WORDS)
  /** The reverse of `#places`, with the number of the stream in place of a time. */
  #names = new Rows(NAME_WORDS, true)

  get size(): number {
    return this.#rows.size
  }

  /** Puts the cursor on the row of the job at `place`. */
  #seek(place: Place): boolean {
    const [rows, { stream, entryId }] = [this.#rows, place]
    if (this.#names.seekTimed(0, streamNumberOf(place), entryId))
      return rows.seek(idAt(this.#names, TIMED_WORDS))
    return stream === 'queue' && rows.seek(entryId) && rows.word(BITS) < IS_MOVED
  }

  #here(): JournalRow {
    const rows = this.#rows
    const bits = rows.word(BITS)
    return {
      name: rows.id(),
      nonce: rows.word(NONCE),
      newest: rows.word(NEWEST),
      awaited: rows.word(AWAITED),
      awaitsMany: (bits & AWAITS_MANY) !== 0,
      forgiven: rows.word(FORGIVEN),
      recordCount: rows.word(RECORDS) % HAS_ERRORS,
      hasErrors: rows.word(RECORDS) >= HAS_ERRORS,
      cellCount: bits & TEN_BITS,
      openCount: (bits >>> 10) & TEN_BITS,
      round: (bits >>> 20) & TEN_BITS,
    }
  }

  has(place: Place): boolean {
    return this.#seek(place)
  }

  at(place: Place): JournalRow | null {
    return this.#seek(place) ? this.#here() : null
  }

  named(name: StreamId, nonce: number): JournalRow | null {
    return this.#rows.seek(name) && this.#rows.word(NONCE) === nonce ? this.#here() : null
  }

  /** Whether the pending entry `id` has parked. It waits only if it has no owner, and its time has not come. */
  hasParked(id: StreamId): boolean {
    return this.parkedCount > 0 && this.#seek(inQueue(id)) && this.#rows.word(AWAITED) !== 0
  }

  forgivenOf(id: StreamId): number {
    return this.#seek(inQueue(id)) ? this.#rows.word(FORGIVEN) : 0
  }

  /** Whether an entry of `series` in the queue has a journal. It may also say so of one that has died. */
  hasAnyOf(series: IdSeries): boolean {
    const names = this.#names
    if (this.#rows.hasAnyOf(series)) return true
    names.seekTimed(0, 0, idIn(series, 0))
    if (!names.valid || names.word(1) !== 0) return false
    return compareIds(names.id(), idIn(series, series.count - 1)) <= 0
  }

  whereIs({ name }: JournalRow): Place {
    const places = this.#places
    if (!places.seek(name)) return inQueue(name)
    const [number, entryId] = [places.word(STREAM), idAt(places, ENTRY)]
    if (number >= BACKLOGS) return { stream: 'backlog', entryId, tenantHash: number - BACKLOGS }
    return { stream: STREAMS[number] as Place['stream'], entryId }
  }

  /** All rows, which must not change meanwhile. */
  *all(): Generator<JournalRow> {
    const rows = this.#rows.copy()
    for (rows.first(); rows.valid; rows.next()) {
      this.#rows.seek(rows.id())
      yield this.#here()
    }
  }

  /** The rows whose jobs have moved into the stream of `place`. They must not change meanwhile. */
  *movedTo(place: Place): Generator<JournalRow> {
    const [names, number] = [this.#names, streamNumberOf(place)]
    for (names.seekTimed(0, number, MIN_ID); names.valid && names.word(1) === number; names.next())
      if (this.#rows.seek(idAt(names, TIMED_WORDS))) yield this.#here()
  }

  /** The job at `place` must have no journal. */
  begin(place: Place, nonce: number, now: Ms): JournalRow {
    let name = place.stream === 'queue' ? place.entryId : null
    for (let seq = MADE_UP_SEQ + nonce; name === null || this.#rows.seek(name); seq += 1)
      name = { ms: now, seq }
    const counts = { forgiven: 0, recordCount: 0, cellCount: 0, openCount: 0, round: 0 }
    const row = {
      name,
      nonce,
      newest: 0,
      awaited: 0,
      awaitsMany: false,
      hasErrors: false,
      ...counts,
    }
    this.add(row, place)
    return row
  }

  /** Adds the row of a journal whose name is free. @returns false: it is not */
  add(row: JournalRow, place: Place): boolean {
    const rows = this.#rows
    if (!rows.place(row.name)) return false
    rows.setWord(AWAITED, 0)
    rows.setWord(BITS, 0)
    this.store(row)
    if (place.stream !== 'queue' || compareIds(place.entryId, row.name) !== 0) this.move(row, place)
    return true
  }

  store(row: JournalRow): void {
    const rows = this.#rows
    if (!rows.seek(row.name)) return
    this.parkedCount += Number(row.awaited !== 0) - Number(rows.word(AWAITED) !== 0)
    const flags = (rows.word(BITS) < IS_MOVED ? 0 : IS_MOVED) + (row.awaitsMany ? AWAITS_MANY : 0)
    const counts = (row.cellCount & TEN_BITS) | ((row.openCount & TEN_BITS) << 10)
    rows.setWord(NONCE, row.nonce)
    rows.setWord(NEWEST, row.newest)
    rows.setWord(AWAITED, row.awaited)
    rows.setWord(FORGIVEN, Math.min(row.forgiven, WORD_MAX))
    const errors = row.hasErrors ? HAS_ERRORS : 0
    rows.setWord(RECORDS, errors + Math.min(row.recordCount, HAS_ERRORS - 1))
    rows.setWord(BITS, flags + (counts | ((row.round & TEN_BITS) << 20)))
  }

  /** A journal that is at `to` already belongs to a job that is gone, and ends. */
  move({ name }: JournalRow, to: Place): void {
    const [rows, places] = [this.#rows, this.#places]
    this.#leave(name)
    const former = this.at(to)
    if (former !== null && compareIds(former.name, name) !== 0) this.end(former)
    if (rows.seek(name) && rows.word(BITS) < IS_MOVED)
      rows.setWord(BITS, rows.word(BITS) + IS_MOVED)
    places.place(name)
    places.setWord(STREAM, streamNumberOf(to))
    setId(places, ENTRY, to.entryId)
    this.#names.placeTimed(0, streamNumberOf(to), to.entryId)
    setId(this.#names, TIMED_WORDS, name)
  }

  #leave(name: StreamId): void {
    const places = this.#places
    if (!places.seek(name)) return
    if (this.#names.seekTimed(0, places.word(STREAM), idAt(places, ENTRY))) this.#names.remove()
    places.remove()
  }

  end({ name }: JournalRow): void {
    const rows = this.#rows
    this.#leave(name)
    if (!rows.seek(name)) return
    if (rows.word(AWAITED) !== 0) this.parkedCount -= 1
    rows.remove()
  }

  memoryBytes(): number {
    const moved = rowsBytes(this.#places.size, PLACE_WORDS + NAME_WORDS)
    return rowsBytes(this.size, JOURNAL_WORDS) + moved
  }

  copy(): Journals {
    const copy = new Journals()
    copy.parkedCount = this.parkedCount
    copy.#rows = this.#rows.copy()
    copy.#places = this.#places.copy()
    copy.#names = this.#names.copy()
    return copy
  }

  /** There must be a journal. */
  cut(): Cut {
    return cutOf(this.#parts())
  }

  *#parts(): SnapshotParts {
    const [places, rows] = [this.#places.cut(), this.#rows.cut()]
    yield* partsOfRows(PLACES, places)
    yield* partsOfRows(JOURNALS, rows)
  }

  /** Reads one part. @returns what is wrong with it, or null */
  read(reader: Reader): string | null {
    const tag = reader.u8()
    if (tag === PLACES)
      return readRows(reader, PLACE_WORDS, (id, words) => this.#adoptPlace(id, words))
    if (tag !== JOURNALS) return `part ${tag} of the journals is unknown here`
    return readRows(reader, JOURNAL_WORDS, (id, words) => this.#adopt(id, words))
  }

  #adoptPlace(name: StreamId, words: readonly number[]): string | null {
    const places = this.#places
    if (this.size > 0 || !places.place(name)) return 'a journal has one place, which comes first'
    for (const [i, word] of words.entries()) places.setWord(ID_WORDS + i, word)
    if (!this.#names.placeTimed(0, places.word(STREAM), idAt(places, ENTRY)))
      return 'a job has one journal'
    setId(this.#names, TIMED_WORDS, name)
    return null
  }

  #adopt(name: StreamId, words: readonly number[]): string | null {
    const rows = this.#rows
    if (!rows.place(name)) return 'each journal has its own name'
    for (const [i, word] of words.entries()) rows.setWord(ID_WORDS + i, word)
    if (rows.word(AWAITED) !== 0) this.parkedCount += 1
    const isMoved = rows.word(BITS) >= IS_MOVED
    return isMoved === this.#places.seek(name) ? null : 'a journal that has moved has a place'
  }
}
