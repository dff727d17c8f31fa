// Turns a stream in Redis' format into the parts that `StreamBuilder` reads. The head comes last.
//
//   stream   := count, node x count (stream-nodes.ts), length, last ID,
//               [2: first ID, highest deleted ID, entries added], count, group x count, [4: idmp]
//   group    := name, last ID, [2: entries read or -1], count, pending x count, count, consumer x count,
//               [5: count, raw ID x count]                             (the released entries, in their order)
//   pending  := raw ID, time of delivery, count of deliveries          (by ID)
//   consumer := name, time seen, [3: time active], count, raw ID x count
//   idmp     := duration, maxsize, count, ( name, count, ( iid, ID ) x count ) x count, added, duplicates
//
// `[n: ...]` is there from form n on. The forms 1 to 5 are the types 15, 19, 21, 26 and 27.

import { Writer } from '../../../base/bytes.ts'
import { type ConsumerFacts, GroupCut } from '../../stream/groups/group-cut.ts'
import { COUNT_MAX, type Countable, countUpTo } from '../../stream/groups/lag.ts'
import {
  PENDING_COUNT,
  PENDING_OWNER,
  PENDING_TIME,
  PENDING_WORDS,
} from '../../stream/groups/pending.ts'
import { DURATION_DEFAULT, Idempotence, MAXSIZE_DEFAULT } from '../../stream/idempotence.ts'
import { Iids } from '../../stream/iids.ts'
import { Rows } from '../../stream/rows.ts'
import {
  PART_GROUP,
  PART_GROUP_NAME,
  PART_HEAD,
  PART_IDEMPOTENCE,
} from '../../stream/stream-cut.ts'
import { compareIds, HALF_MAX, MIN_ID, type StreamId } from '../../stream/stream-id.ts'
import { type Cut, PART_BYTES } from '../part.ts'
import { writeId } from '../tagged-parts.ts'
import type { RdbReader } from './reader.ts'
import { NodeReader, RAW_ID_BYTES, rawIdAt } from './stream-nodes.ts'

/** Gets a part, which never changes. @returns false: the stream is invalid */
export type TakePart = (bytes: Buffer) => boolean

type Parts = Generator<Buffer, void, void>

function readId(reader: RdbReader): StreamId {
  return { ms: reader.wide(), seq: reader.wide() }
}

function readRawId(reader: RdbReader): StreamId {
  const bytes = reader.view(RAW_ID_BYTES)
  return reader.flaw === null ? rawIdAt(bytes, 0) : MIN_ID
}

function readTime(reader: RdbReader, least: number): number {
  const time = reader.time()
  if (Number.isSafeInteger(time) && time >= least) return time
  reader.refuse('a time in a consumer group is invalid')
  return 0
}

/** Whether parts are wanted. */
function isBuilding(reader: RdbReader): boolean {
  return reader.flaw === null && !reader.isSkipping
}

/** Gives the parts of the next stream to `take`, and yields after about 64 KiB of them. */
export function* readStream(
  reader: RdbReader,
  form: number,
  take: TakePart,
): Generator<void, void, void> {
  let bytes = 0
  for (const part of partsOfStream(reader, form)) {
    if (isBuilding(reader) && !take(part)) reader.refuse('a stream is invalid')
    bytes += part.length
    if (bytes < PART_BYTES) continue
    bytes = 0
    yield
  }
}

function* partsOfStream(reader: RdbReader, form: number): Parts {
  const nodes = new NodeReader(reader)
  for (let left = reader.length(); left > 0 && reader.flaw === null; left -= 1) {
    nodes.read()
    if (nodes.bytes >= PART_BYTES) yield nodes.takePart()
  }
  if (nodes.bytes > 0) yield nodes.takePart()
  const facts = readFacts(reader, form, nodes)
  const groupCount = reader.length()
  // One writer for all: a stream may have a hundred thousand small groups.
  const writer = new Writer()
  for (let left = groupCount; left > 0 && reader.flaw === null; left -= 1) {
    const name = reader.string()
    const group = readGroup(reader, form, facts)
    if (group === null) continue
    writer.u8(PART_GROUP_NAME)
    writer.bytes(name)
    yield copied(writer)
    yield* partsOfCut(writer, PART_GROUP, group)
  }
  const idempotence = form >= 4 ? readIdempotence(reader) : null
  if (!isBuilding(reader)) return
  if (idempotence !== null) yield* partsOfCut(writer, PART_IDEMPOTENCE, idempotence.cut())
  writer.u8(PART_HEAD)
  writeId(writer, facts.lastId)
  writeId(writer, facts.maxDeletedId)
  writer.varint(facts.entriesAdded)
  writer.varint(nodes.blockCount)
  writer.varint(groupCount)
  yield copied(writer)
}

function copied(writer: Writer): Buffer {
  const bytes = Buffer.from(writer.view(0, writer.length))
  writer.clear()
  return bytes
}

function* partsOfCut(writer: Writer, kind: number, cut: Cut): Parts {
  for (let isLast = false; !isLast;) {
    writer.u8(kind)
    isLast = cut.write(writer, PART_BYTES)
    yield copied(writer)
  }
}

type Facts = Omit<Countable, 'countAfter'>

function readFacts(reader: RdbReader, form: number, nodes: NodeReader): Facts {
  const length = reader.length()
  const lastId = readId(reader)
  // The first ID is known from the entries.
  if (form >= 2) readId(reader)
  const maxDeletedId = form >= 2 ? readId(reader) : MIN_ID
  const entriesAdded = form >= 2 ? reader.wide() : length
  if (isBuilding(reader)) {
    if (length !== nodes.length || entriesAdded < length || entriesAdded > COUNT_MAX)
      reader.refuse('a stream does not have as many entries as it says')
    if (compareIds(lastId, nodes.topId) < 0) reader.refuse('a stream has entries after its last ID')
  }
  return { length, lastId, maxDeletedId, entriesAdded, firstId: () => nodes.firstId }
}

/** @returns null: it was not built */
function readGroup(reader: RdbReader, form: number, stream: Facts): Cut | null {
  const lastId = readId(reader)
  // Redis estimates it in the same way when it loads a stream of Redis 6.
  const read = form >= 2 ? reader.wide() : countUpTo(stream, lastId)
  const pending = readPending(reader)
  /** Pending entries that have neither an owner nor a place of release yet. */
  let open = pending.size
  /** Reads the ID of such an entry, and puts the cursor on it. */
  const seekOpen = (): boolean => {
    const id = readRawId(reader)
    if (!isBuilding(reader)) return false
    open -= 1
    if (pending.seek(id) && pending.word(PENDING_OWNER) === OPEN) return true
    reader.refuse('an entry is owned or released twice, or without being pending')
    return false
  }
  const consumers: ConsumerFacts[] = []
  reader.repeat(() => {
    const name = reader.string()
    const seenTime = readTime(reader, 0)
    const activeTime = form >= 3 ? readTime(reader, -1) : seenTime
    const number = consumers.length + 1
    if (isBuilding(reader))
      consumers.push({ name: name.latin1Slice(), number, seenTime, activeTime })
    reader.repeat(() => {
      if (seekOpen()) pending.setWord(PENDING_OWNER, number)
    })
  })
  let nextRelease = 1
  if (form >= 5)
    reader.repeat(() => {
      if (!seekOpen()) return
      pending.setWord(PENDING_OWNER, 0)
      pending.setWide(PENDING_TIME, nextRelease)
      nextRelease += 1
    })
  if (isBuilding(reader) && open > 0) reader.refuse('a pending entry has no consumer')
  if (!isBuilding(reader)) return null
  const entriesRead = read === HALF_MAX ? null : read
  return new GroupCut({ lastId, entriesRead, nextRelease }, consumers, pending.cut(), null)
}

/** The owner of a pending entry until the list of a consumer, or that of the released entries, has named it. */
const OPEN = 0x7fff_ffff

function readPending(reader: RdbReader): Rows {
  const pending = new Rows(PENDING_WORDS)
  let last: StreamId | null = null
  reader.repeat(() => {
    const id = readRawId(reader)
    const time = readTime(reader, 0)
    const deliveries = reader.wide()
    if (last !== null && compareIds(id, last) <= 0)
      reader.refuse('the IDs of pending entries do not rise')
    last = id
    if (!isBuilding(reader)) return
    pending.place(id)
    pending.setWide(PENDING_TIME, time)
    pending.setWide(PENDING_COUNT, deliveries)
    pending.setWord(PENDING_OWNER, OPEN)
  })
  return pending
}

/** @returns null: the stream has not used IDMP */
function readIdempotence(reader: RdbReader): Idempotence | null {
  const duration = reader.length()
  const maxSize = reader.length()
  const producers: (readonly [string, Iids])[] = []
  reader.repeat(() => {
    const name = reader.string()
    let iids: Iids | null = null
    reader.repeat(() => {
      const iid = reader.string()
      const id = readId(reader)
      if (!isBuilding(reader)) return
      iids ??= new Iids()
      iids.add(iid, 0, iid.length, id)
    })
    if (iids !== null) producers.push([name.latin1Slice(), iids])
  })
  const added = Math.min(reader.length(), Number.MAX_SAFE_INTEGER)
  const duplicates = Math.min(reader.length(), Number.MAX_SAFE_INTEGER)
  const isDefault = duration === DURATION_DEFAULT && maxSize === MAXSIZE_DEFAULT
  if (isDefault && producers.length + added + duplicates === 0) return null
  if (!Number.isSafeInteger(duration + maxSize)) reader.refuse('a setting of IDMP is invalid')
  const idempotence = new Idempotence()
  idempotence.adopt({ duration, maxSize, added, duplicates })
  for (const [name, iids] of producers)
    if (!idempotence.adoptProducer(name, iids)) reader.refuse('a producer of IDMP is repeated')
  return idempotence
}
