// The record of a job with an `id`: its place, its progress and its outcome. It is the string `{queue}:job:ID`.
//
//   record := u8 'J', length of the queue's key, u8 place, ID, varint x 2, time x 3, text x 4    (as in `JobRecord`)
//   time   := signed ms since the ID's time, plus 1 unless negative; 0: unknown
//
// `q` and `{q}` have the same companions, and the length tells them apart. Clients can write any bytes to such a key.

import { Reader, Writer } from '../../../base/bytes.ts'
import { limits } from '../../../base/limits.ts'
import type { Ms } from '../../../base/types.ts'
import { readId, writeId } from '../../encoding/tagged-parts.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import type { AnyValue } from '../../keys/value-types.ts'
import { contentFrom, Text } from '../../string/text.ts'
import { companionOf } from '../delivery/companions.ts'
import { TIME_MAX } from '../delivery/recurrence.ts'
import type { StreamId } from '../stream-id.ts'
import { RESULT_BYTES_MAX } from './format.ts'

const MARK = 0x4a
/** By their numbers in records. The first three are streams. */
const PLACES = ['queue', 'later', 'dead', 'done'] as const
const RECORD_BYTES_MAX = RESULT_BYTES_MAX + 4096

export type JobPlace = { readonly place: (typeof PLACES)[number]; readonly entryId: StreamId }

/** Texts are latin1. What is not known is 0 or empty. The `error` of a finished job says why it has no result. */
export type JobRecord = {
  place: JobPlace['place']
  entryId: StreamId
  readonly rememberMs: Ms
  deliveries: number
  readonly addedAt: Ms
  startedAt: Ms
  endedAt: Ms
  worker: string
  progress: string
  result: string
  error: string
}

/** That of a job which has not started. */
export function newRecord({ place, entryId }: JobPlace, rememberMs: Ms, addedAt: Ms): JobRecord {
  return {
    place,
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
export function decodeRecord(queue: string, value: AnyValue | null): JobRecord | null {
  if (!(value instanceof Text) || value.length > RECORD_BYTES_MAX) return null
  const bytes = value.view()
  const reader = new Reader(bytes, 0, bytes.length, true)
  if (reader.u8() !== MARK || reader.count() !== queue.length) return null
  const place = PLACES[reader.u8()]
  if (place === undefined) return null
  const entryId = readId(reader)
  const record: JobRecord = {
    place,
    entryId,
    rememberMs: reader.count(),
    deliveries: reader.count(),
    addedAt: readTime(reader, entryId),
    startedAt: readTime(reader, entryId),
    endedAt: readTime(reader, entryId),
    worker: reader.latin1(),
    progress: reader.latin1(),
    result: reader.latin1(),
    error: reader.latin1(),
  }
  const fits = record.rememberMs > 0 && record.rememberMs <= limits.durationMsMax
  return reader.flaw === null && fits ? record : null
}

function readTime(reader: Reader, { ms }: StreamId): Ms {
  const since = Number(reader.signed())
  return since === 0 ? 0 : clamped(clamped(ms) + since - Number(since > 0))
}

function clamped(time: number | bigint): Ms {
  return Math.max(0, Math.min(Number(time), TIME_MAX))
}

export function readRecord(state: Keyspace, queue: string, id: string): JobRecord | null {
  const key = id === '' ? null : recordKeyOf(queue, id)
  return key === null ? null : decodeRecord(queue, state.peek(key))
}

const writer = new Writer()

/** @param key its own @param from when its time to live begins */
export function writeRecord(
  state: Keyspace,
  queue: string,
  key: string,
  record: JobRecord,
  from: Ms,
): void {
  const { entryId, place } = record
  writer.clear()
  writer.u8(MARK)
  writer.varint(queue.length)
  writer.u8(PLACES.indexOf(place))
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
  const content = contentFrom(writer.view(0, writer.length), 0, writer.length)
  setText(state, key, new Text(content), from + record.rememberMs)
  if (place === 'done' || place === 'dead') state.wake(key)
}

function writeTime(time: Ms, { ms }: StreamId): void {
  const since = clamped(time) - clamped(ms)
  writer.signed(time === 0 ? 0 : since + Number(since >= 0))
}

export function setText(state: Keyspace, key: string, value: Text, expiry: Ms): void {
  state.replace(key, value)
  state.setExpiry(key, expiry)
  state.notify(EVENT.STRING, 'set', key)
}
