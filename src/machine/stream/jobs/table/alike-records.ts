// Appends the records of neighbouring jobs, which differ only in their ids and in the sequences of their entries.
//
// The first job of a batch or a series takes the usual way, and its record is the *model*. The others get copies of its
// body (table-record.ts), so nothing is decoded or encoded for them. That gives the state of `JobTable.append` for
// each, which test/fuzz/batches.test.ts and test/fuzz/series.test.ts check.

import { Argv } from '../../../../base/argv.ts'
import { ByteCopier } from '../../../../base/byte-copier.ts'
import { readVarint, varintBytes, varintEnd, writeVarint } from '../../../../base/bytes.ts'
import type { BlockCursor } from '../../block.ts'
import type { StreamId } from '../../stream-id.ts'
import { type Generation, generationLimits } from './generation.ts'
import { cursorOn } from './job-index.ts'
import { blockLimits, type JobTable } from './job-table.ts'
import { NO_NUMBER } from './row-changes.ts'
import { expirySecondOf, fieldsOfRecord, type TableRecord } from './table-record.ts'

/** More than any block has bytes for, so that a series of usual ids fits. */
const IDS_MAX = 2_048
const NAMES = 'idrecord'
const BODY_BYTES_MAX = 512
const BODY_AT = NAMES.length
const RECORDS_AT = BODY_AT + BODY_BYTES_MAX
/** The shape, two lengths and the sequence. */
const FRAME_BYTES_MAX = 24

// One command runs at a time, so all share this memory.
const bounds = new Int32Array(2 * IDS_MAX)
const hashes = new Float64Array(IDS_MAX)
const found: number[] = []
/** The names, the model's body, and then the new records as a packed run (block.ts). */
const packed = Buffer.alloc(RECORDS_AT + 32 * 1024, NAMES)
const packedView = viewOf(packed)
const fields = Object.assign(new Argv(), { buffer: packed })

/** Tells whether the job with this id needs nothing but the table. */
type IdCheck = ((id: string) => boolean) | null

export class AlikeRecords {
  readonly #table: JobTable
  readonly #generation: Generation
  /** The buffer that has the ids. */
  readonly #bytes: Buffer
  readonly #view: DataView
  #count = 0
  #isFetched = false
  #bodyBytes = 0
  #end = RECORDS_AT

  constructor(table: JobTable, bytes: Buffer) {
    this.#table = table
    this.#generation = table.index.generations.at(-1) as Generation
    this.#bytes = bytes
    this.#view = viewOf(bytes)
  }

  /** Notes the id of the next job. */
  noteId(from: number, to: number): void {
    const i = this.#count
    if (i === IDS_MAX) return
    bounds[2 * i] = from
    bounds[2 * i + 1] = to
    hashes[i] = this.#generation.hashOfBytes(this.#bytes, from, to)
    this.#count = i + 1
  }

  idAt(i: number): string {
    return this.#bytes.latin1Slice(bounds[2 * i], bounds[2 * i + 1])
  }

  /**
   * Gives the noted jobs their first records, up to one whose id may have a record already.
   *
   * @param model was appended last, for the job before them
   * @returns how many it has added
   */
  addAfter(model: TableRecord, idBytesMax: number, check: IdCheck): number {
    const most = this.#begin(model, 0)
    const { rows, floor, next } = this.#generation
    const seq = (model.entryId.seq as number) + 1
    let i = 0
    for (; i < most; i += 1) {
      const length = (bounds[2 * i + 1] as number) - (bounds[2 * i] as number)
      if (length > idBytesMax || this.#soleNumberAt(i) !== null) break
      if (check?.(this.idAt(i)) === false || !this.#pack(i, seq + i)) break
      rows.put(hashes[i] as number, next + i, NO_NUMBER, floor)
    }
    this.#append(model, i)
    return i
  }

  /**
   * Replaces the records of the jobs after number `first`, up to one that is not like the record which `model` has
   * replaced. That must have been the record of an unfinished job.
   *
   * @param model was appended last, for the job `first`
   * @returns how many it has replaced
   */
  replaceAfter(model: TableRecord, first: number, check: IdCheck): number {
    const { index, stream } = this.#table
    const { ms, rows, floor, next } = this.#generation
    const place = model.place as StreamId
    if (place.ms !== ms || index.shortenings.length > 0 || index.lost.length > 0) return 0
    // The body of a job that has moved names its first entry, and so is like no other.
    if (model.first.entryId !== model.entryId) return 0
    const most = this.#begin(model, first + 1)
    const former = new StoredBody(cursorOn(stream.runs, ms, place.seq as number) as BlockCursor)
    const seq = (model.entryId.seq as number) + 1
    let k = 0
    for (; k < most; k += 1) {
      const i = first + 1 + k
      const number = this.#soleNumberAt(i) ?? NO_NUMBER
      const cursor =
        number === NO_NUMBER || number >= next ? null : cursorOn(stream.runs, ms, number)
      const [from, to] = [bounds[2 * i] as number, bounds[2 * i + 1] as number]
      if (cursor === null || !former.isIn(cursor, this.#view, from, to, seq + k)) break
      if (check?.(this.idAt(i)) === false || !this.#pack(i, seq + k)) break
      rows.put(hashes[i] as number, next + k, number, floor)
    }
    this.#generation.count(0, -k, model.writtenAt)
    this.#append(model, k)
    return k
  }

  /** @returns how many jobs from number `from` on may follow `model` */
  #begin(model: TableRecord, from: number): number {
    const generation = this.#generation
    const own = fieldsOfRecord(model)
    const body = own.from(3) + varintBytes(model.entryId.seq as number)
    this.#bodyBytes = own.to(3) - body
    this.#end = RECORDS_AT
    if (this.#bodyBytes > BODY_BYTES_MAX || generation !== this.#table.index.generations.at(-1))
      return 0
    own.buffer.copy(packed, BODY_AT, body, own.to(3))
    if (!this.#isFetched) generation.rows.prefetch(hashes, this.#count)
    this.#isFetched = true
    return Math.min(this.#count - from, generationLimits.records - generation.next)
  }

  /** The number of the one record that may have id i. Null: there is none; NO_NUMBER: there are several. */
  #soleNumberAt(i: number): number | null {
    const { rows, floor } = this.#generation
    rows.find(hashes[i] as number, floor, found)
    const number = found.pop() ?? null
    if (found.length === 0) return number
    found.length = 0
    return NO_NUMBER
  }

  /** @returns false: there is no room */
  #pack(i: number, seq: number): boolean {
    const from = bounds[2 * i] as number
    const length = (bounds[2 * i + 1] as number) - from
    const bodyBytes = this.#bodyBytes
    if (this.#end + length + bodyBytes + FRAME_BYTES_MAX > packed.length) return false
    packed[this.#end] = 0
    let at = copy(this.#view, from, length, writeVarint(packed, this.#end + 1, length))
    at = writeVarint(packed, writeVarint(packed, at, varintBytes(seq) + bodyBytes), seq)
    this.#end = copy(packedView, BODY_AT, bodyBytes, at)
    return true
  }

  /** Appends the `count` records that are packed, and have their rows already. */
  #append(model: TableRecord, count: number): void {
    const { state, key, stream } = this.#table
    const generation = this.#generation
    const run = { entry: fields, firstField: 0, position: RECORDS_AT, end: this.#end }
    const copier = new ByteCopier()
    while (run.position < run.end) {
      run.position = pointFieldsAt(run.position)
      const place = { ms: generation.ms, seq: (stream.lastId.seq as number) + 1 }
      if (stream.append(place, fields, 0, blockLimits.records))
        state.table.longStreams.note(key, stream)
      stream.appendPacked(run, blockLimits.records, copier)
    }
    generation.next += count
    if (count > 0) generation.count(expirySecondOf(model), count, model.writtenAt)
  }
}

/** The body of a record in the table, with which others are compared. */
class StoredBody {
  readonly #view: DataView
  readonly #from: number
  readonly #length: number
  /** The block that was compared last. */
  #bytes: Buffer
  #bytesView: DataView

  constructor(cursor: BlockCursor) {
    readVarint(cursor.bytes, cursor.bounds()[6] as number)
    this.#from = varintEnd
    this.#length = cursor.end - varintEnd
    this.#bytes = cursor.bytes
    this.#view = viewOf(cursor.bytes)
    this.#bytesView = this.#view
  }

  /** Whether the record under `cursor` has this body, the id in `ids`, and the sequence `seq`. */
  isIn(cursor: BlockCursor, ids: DataView, from: number, to: number, seq: number): boolean {
    const { bytes, valuesAt } = cursor
    if (valuesAt < 0 || readVarint(bytes, valuesAt) !== to - from) return false
    const id = varintEnd
    readVarint(bytes, id + to - from)
    if (readVarint(bytes, varintEnd) !== seq || cursor.end - varintEnd !== this.#length)
      return false
    if (bytes !== this.#bytes) this.#bytesView = viewOf(bytes)
    this.#bytes = bytes
    return (
      areEqual(this.#bytesView, id, ids, from, to - from) &&
      areEqual(this.#bytesView, varintEnd, this.#view, this.#from, this.#length)
    )
  }
}

/** Makes `fields` those of the packed record at `at`. @returns its end */
function pointFieldsAt(at: number): number {
  const idBytes = readVarint(packed, at + 1) as number
  const id = varintEnd
  const recordBytes = readVarint(packed, id + idBytes) as number
  fields.reset(4)
  fields.push(0, 2)
  fields.push(id, id + idBytes)
  fields.push(2, NAMES.length)
  fields.push(varintEnd, varintEnd + recordBytes)
  return varintEnd + recordBytes
}

function viewOf(bytes: Buffer): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
}

/** Copies into `packed`. @returns the end there */
function copy(source: DataView, from: number, length: number, at: number): number {
  let i = 0
  for (; i + 4 <= length; i += 4) packedView.setInt32(at + i, source.getInt32(from + i, true), true)
  for (; i < length; i += 1) packedView.setUint8(at + i, source.getUint8(from + i))
  return at + length
}

function areEqual(a: DataView, aAt: number, b: DataView, bAt: number, length: number): boolean {
  let i = 0
  for (; i + 4 <= length; i += 4)
    if (a.getInt32(aAt + i, true) !== b.getInt32(bAt + i, true)) return false
  for (; i < length; i += 1) if (a.getUint8(aAt + i) !== b.getUint8(bAt + i)) return false
  return true
}
