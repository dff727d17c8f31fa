// Writes the entries in a reply of XREADGROUP as slotcast.v1.ConsumedEntries, straight into a frame.

import { assert } from '../../../base/assert.ts'
import { ByteCopier } from '../../../base/byte-copier.ts'
import { varintBytes } from '../../../base/bytes.ts'
import { idIn } from '../../../base/id-series.ts'
import { BYTES, VARINT } from '../../../base/protobuf-reader.ts'
import type { ProtobufWriter } from '../../../base/protobuf-writer.ts'
import type { ManagedGroup } from '../../../broker/managed-group.ts'
import type { Reply } from '../../../machine/replies/reply.ts'
import { entriesOf, type SliceReply } from '../../../machine/stream/commands/sliced-reply.ts'
import * as read from '../mapping/reading.ts'
import { packedBytesMax, writePackedFields } from '../packed-fields.ts'
import { wordBytes, writeId } from '../reply-writer.ts'

// The fields of the messages.
const RESPONSE = { entries: 2 }
const ENTRIES = { key: 1, entries: 2, resumeToken: 3 }
const CONSUMED = {
  entry: 1,
  redelivered: 2,
  deliveriesBefore: 3,
  idleBefore: 4,
  lease: 5,
  series: 6,
}
const ENTRY = { id: 1, fields: 2, deleted: 3, history: 4 }
const FIELD = { name: 1, value: 2 }
const HISTORY = { idle: 1, deliveryCount: 2 }
const DURATION = { seconds: 1, nanos: 2 }

/** More than all parts of an entry take, besides its fields. */
const AROUND_BYTES = 192
/** More than the tags and lengths around a name or a value take. */
const AROUND_WORD_BYTES = 12
/** About what the ID and the tags of an entry take. */
const ID_BYTES = 24
const NO_FIELDS = { bytes: new Uint8Array(0), bounds: [] }

/** How entries were read. */
export type How = {
  /** null: the group is plain. */
  readonly managed: ManagedGroup | null
  readonly isReplay: boolean
  /** The client has set `claim_min_idle`. */
  readonly claims: boolean
  readonly takesSeries: boolean
}

/** The entries of one read, while they are written. The last call is `close`. */
export class ConsumedEntries {
  count = 0
  /** Number of their fields. */
  fields = 0
  /** Bytes of their names and values. */
  bytes = 0
  /** The last ID that a token may name. Except in a replay, that of an entry that was not delivered before. */
  lastId: Reply | undefined
  readonly #frame: ProtobufWriter
  readonly #at: number
  readonly #copier = new ByteCopier()

  constructor(frame: ProtobufWriter, key: Buffer, bytesGuess: number) {
    this.#frame = frame
    frame.reserve(key.length + bytesGuess + AROUND_BYTES)
    this.#at = frame.open(RESPONSE.entries, bytesGuess)
    frame.bytes(ENTRIES.key, key)
  }

  /** @param item `[id, fields]`; with CLAIM also the idle time and the number of earlier deliveries */
  add(item: Reply, { managed, isReplay, claims }: How): void {
    const frame = this.#frame
    const [id, body, idle, times] = read.items(item)
    assert(id?.kind === 'id', 'an entry has an ID')
    const idleMs = idle === undefined ? null : Number(read.integer(idle))
    let before = times === undefined ? null : read.count(times)
    // A replay has no numbers. Neither has a read that began to wait while the group was plain.
    if (before === null && managed !== null)
      before = BigInt(Math.max(0, managed.deliveries(id.id) - 1))
    const redelivered = isReplay || (idleMs ?? 0) > 0 || (before ?? 0n) > 0n
    if (isReplay || !redelivered) this.lastId = id

    const isDeleted = read.isNull(body)
    const words = isDeleted ? NO_FIELDS : body
    assert(words !== undefined && 'bounds' in words, 'the fields of an entry are bulks')
    const { bytes, bounds } = words
    const size = wordBytes(bounds)
    this.count += 1
    this.fields += bounds.length / 4
    this.bytes += size

    frame.reserve(size + (bounds.length / 2) * AROUND_WORD_BYTES + AROUND_BYTES)
    const consumed = frame.open(ENTRIES.entries, size + ID_BYTES)
    const entry = frame.open(CONSUMED.entry, size + ID_BYTES)
    writeId(frame, ENTRY.id, id.id)
    for (let i = 0; i < bounds.length; i += 4) writeField(frame, bytes, bounds, i, this.#copier)
    frame.flag(ENTRY.deleted, isDeleted)
    if (claims && idleMs !== null) {
      const history = frame.open(ENTRY.history)
      writeDuration(frame, HISTORY.idle, idleMs)
      writeCount(frame, HISTORY.deliveryCount, before ?? 0n)
      frame.close(history)
    }
    frame.close(entry)
    frame.flag(CONSUMED.redelivered, redelivered)
    if (before !== null && (claims || managed !== null))
      writeCount(frame, CONSUMED.deliveriesBefore, before)
    if (claims && idleMs !== null) writeDuration(frame, CONSUMED.idleBefore, idleMs)
    if (managed !== null) writeDuration(frame, CONSUMED.lease, managed.leaseMs)
    frame.close(consumed)
  }

  addSlice(part: SliceReply, how: How): void {
    const { managed, claims, takesSeries } = how
    if (!takesSeries) {
      for (const item of entriesOf(part)) this.add(item, how)
      return
    }
    const frame = this.#frame
    const { slice } = part
    this.count += slice.count
    this.fields += (slice.count * slice.names.length) / 2
    this.bytes += slice.wordBytes
    this.lastId = { kind: 'id', id: idIn(slice, slice.count - 1) }

    frame.reserve(packedBytesMax(slice) + AROUND_BYTES)
    const consumed = frame.open(ENTRIES.entries, slice.to - slice.from)
    const entry = frame.open(CONSUMED.entry)
    writeId(frame, ENTRY.id, idIn(slice, 0))
    frame.close(entry)
    if (claims || managed !== null) writeCount(frame, CONSUMED.deliveriesBefore, 0n)
    if (claims) writeDuration(frame, CONSUMED.idleBefore, 0)
    if (managed !== null) writeDuration(frame, CONSUMED.lease, managed.leaseMs)
    writePackedFields(frame, CONSUMED.series, slice)
    frame.close(consumed)
  }

  close(token: string): void {
    this.#frame.reserve(AROUND_BYTES)
    this.#frame.text(ENTRIES.resumeToken, token)
    this.#frame.close(this.#at)
  }
}

/** Writes the name and the value whose bounds begin at `i`. */
function writeField(
  frame: ProtobufWriter,
  bytes: Uint8Array,
  bounds: ArrayLike<number>,
  i: number,
  copier: ByteCopier,
): void {
  const name = bounds[i] as number
  const nameEnd = bounds[i + 1] as number
  const value = bounds[i + 2] as number
  const valueEnd = bounds[i + 3] as number
  frame.byte((ENTRY.fields << 3) | BYTES)
  frame.varint(fieldBytes(nameEnd - name) + fieldBytes(valueEnd - value))
  frame.slice(FIELD.name, bytes, name, nameEnd)
  frame.byte((FIELD.value << 3) | BYTES)
  frame.varint(valueEnd - value)
  copier.copy(bytes, value, valueEnd, frame.buffer, frame.position)
  frame.position += valueEnd - value
}

function fieldBytes(length: number): number {
  return 1 + varintBytes(length) + length
}

function writeCount(frame: ProtobufWriter, field: number, count: bigint): void {
  frame.byte((field << 3) | VARINT)
  frame.varint(count)
}

function writeDuration(frame: ProtobufWriter, field: number, ms: number): void {
  const at = frame.open(field)
  frame.uint(DURATION.seconds, Math.floor(ms / 1_000))
  frame.uint(DURATION.nanos, (ms % 1_000) * 1_000_000)
  frame.close(at)
}
