// The record of a job whose `id` is not in a table. It is the string `{queue}:job:ID`.
//
//   record := u8 'J', length of the queue's key, u8 location, ID, varint x 2, time x 3, text x 4, [u8 1: discards]
//   time   := signed ms since the ID's time, plus 1 unless negative; 0: unknown
//
// `q` and `{q}` have the same companions, and the length tells them apart. Clients can write any bytes to such a key.

import { Reader, Writer } from '../../../base/bytes.ts'
import { limits } from '../../../base/limits.ts'
import type { Ms } from '../../../base/types.ts'
import { readId, writeId } from '../../encoding/tagged-parts.ts'
import type { Value } from '../../keys/value.ts'
import { contentFrom, Text } from '../../string/text.ts'
import { companionOf } from '../delivery/companions.ts'
import { TIME_MAX } from '../delivery/recurrence.ts'
import type { StreamId } from '../stream-id.ts'
import { RESULT_BYTES_MAX } from './format.ts'
import { type JobLocation, type JobRecord, LOCATIONS, locationNumberOf } from './job-record.ts'

const MARK = 0x4a
/** The shortest time by which the expiry of an unfinished record is put off (record-expiry.ts). */
export const RENEWAL_MS_MIN: Ms = 1_000
const RECORD_BYTES_MAX = RESULT_BYTES_MAX + 4096

/** A record with the queue and the `id` that its key names. */
export type OwnedRecord = {
  readonly queue: string
  readonly id: string
  readonly record: JobRecord
}

/** Makes the record of a job that has not started. */
export function newRecord(
  { location, entryId }: JobLocation,
  rememberMs: Ms,
  addedAt: Ms,
): JobRecord {
  return {
    location,
    entryId,
    rememberMs,
    deliveries: 0,
    addedAt,
    startedAt: 0,
    endedAt: 0,
    worker: '',
    progress: '',
    result: '',
    error: '',
    discardsResult: false,
  }
}

export function recordKeyOf(queue: string, id: string): string | null {
  return companionOf(queue, `job:${id}`)
}

/** The key that makes a second job with this `id` a duplicate. Released clients write it by a script. */
export function idKeyOf(queue: string, id: string): string | null {
  return companionOf(queue, `id:${id}`)
}

/** @returns null: `value` is no record of `queue` */
export function decodeRecord(queue: string, value: Value | null): JobRecord | null {
  return decode(queue, value, true)
}

/** Like `decodeRecord`, but it leaves the texts empty, since a result may be large. */
export function decodeRecordHead(queue: string, value: Value | null): JobRecord | null {
  return decode(queue, value, false)
}

function decode(queue: string, value: Value | null, hasTexts: boolean): JobRecord | null {
  if (!(value instanceof Text) || value.length > RECORD_BYTES_MAX) return null
  const bytes = value.view()
  const reader = new Reader(bytes, 0, bytes.length, true)
  if (reader.u8() !== MARK || reader.count() !== queue.length) return null
  const location = LOCATIONS[reader.u8()]
  if (location === undefined) return null
  const entryId = readId(reader)
  const record: JobRecord = {
    location,
    entryId,
    rememberMs: reader.count(),
    deliveries: reader.count(),
    addedAt: readTime(reader, entryId),
    startedAt: readTime(reader, entryId),
    endedAt: readTime(reader, entryId),
    worker: hasTexts ? reader.latin1() : '',
    progress: hasTexts ? reader.latin1() : '',
    result: hasTexts ? reader.latin1() : '',
    error: hasTexts ? reader.latin1() : '',
    discardsResult: hasTexts && reader.left === 1 && reader.u8() === 1,
  }
  const fits = record.rememberMs > 0 && record.rememberMs <= limits.durationMsMax
  return reader.flaw === null && fits ? record : null
}

/** @returns null: `value` is not the record that belongs under `key` */
export function ownedRecordOf(key: string, value: Value | null): OwnedRecord | null {
  if (!(value instanceof Text) || value.length > RECORD_BYTES_MAX || !key.includes(':job:'))
    return null
  const bytes = value.view()
  const reader = new Reader(bytes, 0, bytes.length, true)
  if (reader.u8() !== MARK) return null
  const length = reader.count()
  // The key begins with the queue's, which is in braces unless it has a hash tag.
  for (const queue of [key.slice(0, length), key.slice(1, length + 1)]) {
    const prefix = recordKeyOf(queue, '')
    if (prefix === null || !key.startsWith(prefix)) continue
    const record = decodeRecord(queue, value)
    return record && { queue, id: key.slice(prefix.length), record }
  }
  return null
}

/** Whether the key is the record of a job that was delayed, waiting, running or dead at its last change. */
export function isUnfinishedRecord({ key, value }: { key: string; value: Value }): boolean {
  const owned = ownedRecordOf(key, value)
  return owned !== null && owned.record.location !== 'done'
}

function readTime(reader: Reader, { ms }: StreamId): Ms {
  const since = Number(reader.signed())
  return since === 0 ? 0 : clamped(clamped(ms) + since - Number(since > 0))
}

function clamped(time: number | bigint): Ms {
  return Math.max(0, Math.min(Number(time), TIME_MAX))
}

const writer = new Writer()

export function encodeRecord(queue: string, record: JobRecord): Text {
  const { entryId, location } = record
  writer.clear()
  writer.u8(MARK)
  writer.varint(queue.length)
  writer.u8(locationNumberOf(location))
  writeId(writer, entryId)
  writer.varint(record.rememberMs)
  writer.varint(record.deliveries)
  writeTime(record.addedAt, entryId)
  writeTime(record.startedAt, entryId)
  writeTime(record.endedAt, entryId)
  writer.latin1(record.worker)
  writer.latin1(record.progress)
  writer.latin1(record.result)
  writer.latin1(record.error)
  if (record.discardsResult) writer.u8(1)
  return new Text(contentFrom(writer.view(0, writer.length), 0, writer.length))
}

function writeTime(time: Ms, { ms }: StreamId): void {
  const since = clamped(time) - clamped(ms)
  writer.signed(time === 0 ? 0 : since + Number(since >= 0))
}
