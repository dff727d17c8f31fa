// A record in the table of a queue. It is an entry with the fields `id` and `record`, and is never changed.
//
//   record := varint sequence of the entry, body
//   body   := varint flags, varint time of writing, varint time of the entry, [ID of the first entry], varint x 2,
//             time x 5, text x 4, [tenant of the backlog], [namesakes]
//   namesakes := varint kind, [ID x 2], time x 3       from NAMESAKES_LEVEL on
//   kind      := 0: no earlier jobs, 1: unordered, 2: ordered, 3: with several keys
//   time   := varint 0: none; otherwise 1 + twice the ms since the time of writing, or twice the ms before it
//
// The numbers, times and texts are in the order of `TableRecord`. The jobs of a batch have equal bodies
// (alike-records.ts). Clients can load any bytes as such an entry.

import { Argv } from '../../../../base/argv.ts'
import { isTextAt } from '../../../../base/ascii.ts'
import { Reader, writeVarint } from '../../../../base/bytes.ts'
import { limits } from '../../../../base/limits.ts'
import type { Ms } from '../../../../base/types.ts'
import { readId } from '../../../encoding/tagged-parts.ts'
import type { BlockCursor } from '../../block.ts'
import type { EntryFields } from '../../delivery/notes.ts'
import { equalIds, type StreamId } from '../../stream-id.ts'
import { backlogLocationOf, TENANT_BYTES_MAX, tenantAt } from '../../tenants/tenant-name.ts'
import { type JobLocation, type JobRecord, LOCATIONS, locationNumberOf } from '../job-record.ts'

const FLAG = {
  gone: 4,
  unique: 8,
  wasDelayed: 16,
  request: 32,
  copy: 64,
  moved: 128,
  replaces: 256,
  inBacklog: 512,
  wasInBacklog: 1_024,
  namesakes: 2_048,
  discardsResult: 4_096,
} as const
const LOCATION_BITS = 3
const NAMES = 'idrecord'
/** All that a record has beside its texts, at most. */
const NUMBERS_BYTES_MAX = 272 + TENANT_BYTES_MAX
const TIME_END = 2 ** 50
/** A longer result is copied only when it is used. */
const EAGER_RESULT_BYTES_MAX = 16 * 1024

/** The unfinished jobs that have had an id before its present job. Their entries have IDs from `from` to `to`. */
export type EarlierJobs = {
  readonly from: StreamId
  readonly to: StreamId
  /** All were added with `replace`, so none is delayed. With one ordering key they end in the order of their adds. */
  readonly isOrdered: boolean
  /** Their ordering keys may differ from that of the present job, so they may outlast it. */
  readonly hasOtherKeys?: boolean
}

/** What a record knows of the other jobs with its id (namesakes.ts). A time of 0 means none. */
export type Namesakes = {
  readonly earlier: EarlierJobs | null
  /** When a job with this id has last become a dead letter that the record does not name. */
  readonly diedAt: Ms
  /** When an earlier job with `unique` or `replace` was last added. */
  readonly takenAt: Ms
  /** The record stays until then for the sake of its namesakes. */
  readonly keptUntil: Ms
}

export type TableRecord = Omit<JobRecord, 'rememberMs'> & {
  /** The job's `id`, or the name of a request. */
  readonly id: string
  /** It only tells that a request was answered, and is no job. */
  readonly isRequest: boolean
  /** The job was removed, so only `takenUntil` counts. */
  isGone: boolean
  /** The id is also taken while the job is unfinished. */
  isUnique: boolean
  /** The job was added with `replace`. */
  replaces: boolean
  /** It repeats an earlier record, so its place does not tell when the job ended. */
  isCopy: boolean
  writtenAt: Ms
  /** What a duplicate is told. */
  readonly first: JobLocation
  rememberMs: Ms
  takenUntil: Ms
  /** When a done job is forgotten. Any other is known for as long as its entry exists. */
  keptUntil: Ms
  namesakes: Namesakes | null
  /** Its own entry in the table; null: it is not stored yet. */
  readonly place: StreamId | null
  /** What `expirySecondOf` gave when it was stored. */
  expirySecond: number
}

/** The record of a job that has just been added at `first`. */
export function newTableRecord(
  id: string,
  first: JobLocation,
  rememberMs: Ms,
  now: Ms,
  isRequest = false,
): TableRecord {
  return {
    id,
    isRequest,
    isGone: isRequest,
    isUnique: false,
    replaces: false,
    isCopy: false,
    writtenAt: now,
    location: first.location,
    entryId: first.entryId,
    first,
    rememberMs,
    deliveries: 0,
    takenUntil: now + rememberMs,
    keptUntil: now + rememberMs,
    addedAt: now,
    startedAt: 0,
    endedAt: 0,
    worker: '',
    progress: '',
    result: '',
    error: '',
    namesakes: null,
    discardsResult: false,
    place: null,
    expirySecond: 0,
  }
}

/** What changes in the record of a job that is forgotten. */
export const FORGOTTEN = {
  ...{ isGone: true, takenUntil: 0 },
  ...{ worker: '', progress: '', result: '', error: '' },
} as const

/** When nothing needs the record any more, unless its job still exists. */
export function expiryOf({ isGone, takenUntil, keptUntil, namesakes }: TableRecord): Ms {
  return Math.max(takenUntil, isGone ? 0 : keptUntil, namesakes?.keptUntil ?? 0)
}

export function isFinished({ isGone, location }: TableRecord): boolean {
  return isGone || location === 'done'
}

/** The expiry in Unix seconds, rounded up by at most an eighth of the record's life; 0: its job is unfinished. */
export function expirySecondOf(record: TableRecord): number {
  if (!isFinished(record)) return 0
  const expiry = Math.max(expiryOf(record), record.writtenAt, 1)
  const eighths = Math.min(Math.max((expiry - record.writtenAt) / 8_000, 1), 2 ** 30)
  const step = 1 << (31 - Math.clz32(eighths))
  return Math.ceil(expiry / 1_000 / step) * step
}

const argv = new Argv()
argv.buffer = Buffer.alloc(0)

/** The fields of the record's entry. They are valid until the next call. */
export function fieldsOfRecord(record: TableRecord): Argv {
  const { id, worker, progress, result, error, entryId, first, writtenAt } = record
  const texts = id.length + worker.length + progress.length + result.length + error.length
  if (argv.buffer.length < NUMBERS_BYTES_MAX + texts)
    argv.buffer = Buffer.alloc(2 * NUMBERS_BYTES_MAX + texts, NAMES)
  const bytes = argv.buffer
  const start = writeText(bytes, NAMES.length, id)
  const hasMoved = !equalIds(entryId, first.entryId)
  let at = writeVarint(bytes, start, entryId.seq)
  at = writeVarint(bytes, at, flagsOf(record) | (hasMoved ? FLAG.moved : 0))
  at = writeVarint(bytes, writeVarint(bytes, at, writtenAt), entryId.ms)
  if (hasMoved) at = writeVarint(bytes, writeVarint(bytes, at, first.entryId.ms), first.entryId.seq)
  at = writeVarint(bytes, writeVarint(bytes, at, record.rememberMs), record.deliveries)
  at = writeTime(bytes, at, record.takenUntil, writtenAt)
  at = writeTime(bytes, at, record.keptUntil, writtenAt)
  at = writeTime(bytes, at, record.addedAt, writtenAt)
  at = writeTime(bytes, at, record.startedAt, writtenAt)
  at = writeTime(bytes, at, record.endedAt, writtenAt)
  at = writeText(bytes, writeVarint(bytes, at, worker.length), worker)
  at = writeText(bytes, writeVarint(bytes, at, progress.length), progress)
  at = writeText(bytes, writeVarint(bytes, at, result.length), result)
  at = writeText(bytes, writeVarint(bytes, at, error.length), error)
  const tenant = tenantAt(record.location) ?? tenantAt(first.location)
  if (tenant !== null) at = writeText(bytes, writeVarint(bytes, at, tenant.length), tenant)
  if (record.namesakes !== null) at = writeNamesakes(bytes, at, record.namesakes, writtenAt)
  argv.reset(4)
  argv.push(0, 2)
  argv.push(NAMES.length, start)
  argv.push(2, NAMES.length)
  argv.push(start, at)
  return argv
}

function flagsOf(record: TableRecord): number {
  return (
    locationNumberOf(record.location) |
    (tenantAt(record.location) === null ? 0 : FLAG.inBacklog) |
    (tenantAt(record.first.location) === null ? 0 : FLAG.wasInBacklog) |
    (record.isGone ? FLAG.gone : 0) |
    (record.isUnique ? FLAG.unique : 0) |
    (record.replaces ? FLAG.replaces : 0) |
    (record.first.location === 'later' ? FLAG.wasDelayed : 0) |
    (record.discardsResult ? FLAG.discardsResult : 0) |
    (record.isRequest ? FLAG.request : 0) |
    (record.isCopy ? FLAG.copy : 0) |
    (record.namesakes === null ? 0 : FLAG.namesakes)
  )
}

function writeNamesakes(bytes: Buffer, start: number, namesakes: Namesakes, writtenAt: Ms): number {
  const { earlier, diedAt, takenAt, keptUntil } = namesakes
  const kind = earlier === null ? 0 : !earlier.isOrdered ? 1 : earlier.hasOtherKeys ? 3 : 2
  let at = writeVarint(bytes, start, kind)
  for (const { ms, seq } of earlier === null ? [] : [earlier.from, earlier.to])
    at = writeVarint(bytes, writeVarint(bytes, at, ms), seq)
  for (const time of [diedAt, takenAt, keptUntil]) at = writeTime(bytes, at, time, writtenAt)
  return at
}

function readNamesakes(reader: Reader, writtenAt: Ms): Namesakes {
  const kind = reader.count()
  const range = kind === 0 ? null : { from: readId(reader), to: readId(reader) }
  return {
    earlier: range && { ...range, isOrdered: kind > 1, hasOtherKeys: kind > 2 },
    diedAt: readTime(reader, writtenAt),
    takenAt: readTime(reader, writtenAt),
    keptUntil: readTime(reader, writtenAt),
  }
}

function writeTime(bytes: Buffer, at: number, time: Ms, writtenAt: Ms): number {
  const since = Math.min(time, TIME_END - 1) - writtenAt
  return writeVarint(bytes, at, time <= 0 ? 0 : since < 0 ? -2 * since : 2 * since + 1)
}

/** For a short text, a loop is faster than a call into Node.js. */
function writeText(bytes: Buffer, at: number, text: string): number {
  if (text.length > 64) return at + bytes.write(text, at, 'latin1')
  for (let i = 0; i < text.length; i += 1) bytes[at + i] = text.charCodeAt(i)
  return at + text.length
}

function readTime(reader: Reader, writtenAt: Ms): Ms {
  const code = reader.count()
  if (code === 0) return 0
  const time = code % 2 === 0 ? writtenAt - code / 2 : writtenAt + (code - 1) / 2
  return Math.min(Math.max(time, 0), TIME_END - 1)
}

/** The record under `cursor`, if it has this `id`. */
export function recordWith(id: string, cursor: BlockCursor): TableRecord | null {
  const bounds = cursor.bounds()
  const isIt = isTextAt(id, cursor.bytes, bounds[2] as number, bounds[3] as number)
  return isIt ? decode(id, { ms: cursor.ms, seq: cursor.seq }, cursor.bytes, bounds) : null
}

/** @returns null: the entry under `cursor` is no record */
export function recordAt(cursor: BlockCursor): TableRecord | null {
  const { bytes } = cursor
  const bounds = cursor.bounds()
  const isNamed = (i: number, name: string): boolean =>
    isTextAt(name, bytes, bounds[i] as number, bounds[i + 1] as number)
  if (bounds.length !== 8 || !isNamed(0, 'id') || !isNamed(4, 'record')) return null
  const place = { ms: cursor.ms, seq: cursor.seq }
  return decode(bytes.latin1Slice(bounds[2], bounds[3]), place, bytes, bounds)
}

/** For the entry `place` of a table. */
export function recordOfEntry(place: StreamId, { bytes, bounds }: EntryFields): TableRecord {
  const buffer = bytes as Buffer
  return decode(buffer.latin1Slice(bounds[2], bounds[3]), place, buffer, bounds) as TableRecord
}

/** Most lookups need no result, and one command can make a million of them. */
function readResult(reader: Reader, bytes: Buffer, record: TableRecord): void {
  const length = reader.things(1)
  const from = reader.at
  reader.skip(length)
  if (length > EAGER_RESULT_BYTES_MAX) deferResult(record, bytes.subarray(from, from + length))
  else if (length > 0) record.result = bytes.latin1Slice(from, from + length)
}

function deferResult(record: TableRecord, bytes: Buffer): void {
  let result: string | null = null
  Object.defineProperty(record, 'result', {
    get: () => (result ??= bytes.latin1Slice()),
    set: (text: string) => {
      result = text
    },
  })
}

function decode(
  id: string,
  place: StreamId,
  bytes: Buffer,
  bounds: readonly number[],
): TableRecord | null {
  const reader = new Reader(bytes, bounds[6], bounds[7], true)
  const seq = reader.varint()
  const flags = reader.count()
  const writtenAt = reader.count()
  const entryId = { ms: reader.varint(), seq }
  const record: TableRecord = {
    id,
    isRequest: (flags & FLAG.request) !== 0,
    isGone: (flags & FLAG.gone) !== 0,
    isUnique: (flags & FLAG.unique) !== 0,
    replaces: (flags & FLAG.replaces) !== 0,
    discardsResult: (flags & FLAG.discardsResult) !== 0,
    isCopy: (flags & FLAG.copy) !== 0,
    writtenAt,
    location: LOCATIONS[flags & LOCATION_BITS] as JobLocation['location'],
    entryId,
    first: {
      location: (flags & FLAG.wasDelayed) === 0 ? 'queue' : 'later',
      entryId: (flags & FLAG.moved) === 0 ? entryId : readId(reader),
    },
    rememberMs: reader.count(),
    deliveries: reader.count(),
    takenUntil: readTime(reader, writtenAt),
    keptUntil: readTime(reader, writtenAt),
    addedAt: readTime(reader, writtenAt),
    startedAt: readTime(reader, writtenAt),
    endedAt: readTime(reader, writtenAt),
    worker: reader.latin1(),
    progress: reader.latin1(),
    result: '',
    error: '',
    namesakes: null,
    place,
    expirySecond: 0,
  }
  readResult(reader, bytes, record)
  record.error = reader.latin1()
  if ((flags & (FLAG.inBacklog | FLAG.wasInBacklog)) !== 0) {
    const tenant = reader.latin1()
    if (tenant.length > TENANT_BYTES_MAX) return null
    if ((flags & FLAG.inBacklog) !== 0) record.location = backlogLocationOf(tenant)
    if ((flags & FLAG.wasInBacklog) !== 0)
      Object.assign(record.first, { location: backlogLocationOf(tenant) })
  }
  if ((flags & FLAG.namesakes) !== 0) record.namesakes = readNamesakes(reader, writtenAt)
  record.expirySecond = expirySecondOf(record)
  const { rememberMs } = record
  const fits = writtenAt < TIME_END && rememberMs > 0 && rememberMs <= limits.durationMsMax
  return reader.flaw === null && fits ? record : null
}
