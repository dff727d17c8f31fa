// Reads frames of GroupService.Consume. Entries are read by hand, and all else by the generated code.

import type { IdSeries } from '../../base/id-series.ts'
import { ProtobufReader } from '../../base/protobuf-reader.ts'
import { ConsumeResponse } from '../../gen/slotcast/v1/consume.ts'
import { Entry } from '../entry.ts'
import { PackedEntries } from './packed-reader.ts'

// Tags (number << 3 | wire type) of ConsumeResponse, ConsumedEntries, ConsumedEntry, StreamEntry, Field and Duration.
const FRAME_ENTRIES = 0x12
const ENTRIES = { key: 0x0a, entry: 0x12, resumeToken: 0x1a } as const
const CONSUMED = {
  entry: 0x0a,
  redelivered: 0x10,
  deliveries: 0x18,
  lease: 0x2a,
  series: 0x32,
} as const
const ENTRY = { id: 0x0a, field: 0x12, deleted: 0x18 } as const
const FIELD = { name: 0x0a, value: 0x12 } as const
const DURATION = { seconds: 0x08, nanos: 0x10 } as const

const EMPTY = Buffer.alloc(0)
const NO_ENTRY = new Entry('', [])

export type Consumed = {
  entry: Entry
  isDeleted: boolean
  redelivered: boolean
  /** Earlier ones; null: the node does not tell. */
  deliveries: number | null
  /** null: the group is plain. */
  leaseMs: number | null
  /** Its ID as numbers, if it has come in a series. */
  place?: IdSeries
}

type StreamEntries = { key: Buffer; resumeToken: Buffer; readonly entries: Consumed[] }

export type ConsumeFrame = Omit<ConsumeResponse, 'entries'> & {
  readonly entries: readonly StreamEntries[]
}

/** @throws if the frame is malformed */
export function readFrame(bytes: Buffer): ConsumeFrame {
  const reader = new ProtobufReader(bytes)
  const entries: StreamEntries[] = []
  const rest: Buffer[] = []
  while (reader.position < reader.end) {
    const from = reader.position
    const tag = reader.tag()
    if (tag === FRAME_ENTRIES) entries.push(readEntries(reader))
    else {
      reader.skip(tag)
      rest.push(bytes.subarray(from, reader.position))
    }
  }
  return { ...ConsumeResponse.decode(Buffer.concat(rest)), entries }
}

function readEntries(reader: ProtobufReader): StreamEntries {
  const found: StreamEntries = { key: EMPTY, resumeToken: EMPTY, entries: [] }
  const outer = reader.open()
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === ENTRIES.entry) readConsumed(reader, found.entries)
    else if (tag === ENTRIES.key) found.key = reader.copy()
    else if (tag === ENTRIES.resumeToken) found.resumeToken = reader.copy()
    else reader.skip(tag)
  }
  reader.close(outer)
  return found
}

function readConsumed(reader: ProtobufReader, into: Consumed[]): void {
  let series: PackedEntries | null = null
  const found: Consumed = {
    entry: NO_ENTRY,
    isDeleted: false,
    redelivered: false,
    deliveries: null,
    leaseMs: null,
  }
  const outer = reader.open()
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === CONSUMED.entry) readEntry(reader, found)
    else if (tag === CONSUMED.redelivered) found.redelivered = reader.flag()
    else if (tag === CONSUMED.deliveries) found.deliveries = reader.varint()
    else if (tag === CONSUMED.lease) found.leaseMs = readMs(reader)
    else if (tag === CONSUMED.series) series = new PackedEntries(reader)
    else reader.skip(tag)
  }
  reader.close(outer)
  if (series === null) into.push(found)
  else unpack(found, series, into)
}

function unpack(first: Consumed, series: PackedEntries, into: Consumed[]): void {
  const { isDeleted, redelivered, deliveries, leaseMs } = first
  const { id } = first.entry
  const time = id.slice(0, id.indexOf('-') + 1)
  const ms = Number(time.slice(0, -1))
  const seq = Number(id.slice(time.length))
  for (let i = 0; i < series.count; i += 1) {
    const entry = new Entry(time + (seq + i), series.fields(i))
    const place = { ms, seq: seq + i, count: 1 }
    into.push({ entry, isDeleted, redelivered, deliveries, leaseMs, place })
  }
}

function readEntry(reader: ProtobufReader, into: Consumed): void {
  let fields: Buffer[] | null = null
  let id = ''
  const outer = reader.open()
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === ENTRY.field) {
      const { name, value } = readField(reader)
      // The first `push` to an empty array would make room for 17 items.
      if (fields === null) fields = [name, value]
      else fields.push(name, value)
    } else if (tag === ENTRY.id) id = reader.text()
    else if (tag === ENTRY.deleted) into.isDeleted = reader.flag()
    else reader.skip(tag)
  }
  reader.close(outer)
  into.entry = new Entry(id, fields ?? [])
}

export function readField(reader: ProtobufReader): { name: Buffer; value: Buffer } {
  let name: Buffer = EMPTY
  let value: Buffer = EMPTY
  const outer = reader.open()
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === FIELD.name) name = reader.copy()
    else if (tag === FIELD.value) value = reader.copy()
    else reader.skip(tag)
  }
  reader.close(outer)
  return { name, value }
}

/** Reads a Duration. */
export function readMs(reader: ProtobufReader): number {
  let ms = 0
  const outer = reader.open()
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === DURATION.seconds) ms += reader.varint() * 1_000
    else if (tag === DURATION.nanos) ms += reader.varint() / 1_000_000
    else reader.skip(tag)
  }
  reader.close(outer)
  return ms
}
