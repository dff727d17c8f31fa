// Writes a stream in Redis' format (stream-reader.ts). Each block becomes a node.
//
// Redis has no settings, so they are left out. Entries that a group has come to, and that no consumer has, must not be
// skipped there: they become pending for STAND_IN, as if delivered in 1970, so that any XAUTOCLAIM takes them.

import { Reader } from '../../../base/bytes.ts'
import { getOrMake } from '../../../base/get-or-make.ts'
import type { Ms } from '../../../base/types.ts'
import { type Block, BlockCursor } from '../../stream/block.ts'
import type { Consumer, Group } from '../../stream/groups/group.ts'
import { PENDING_COUNT, PENDING_TIME } from '../../stream/groups/pending.ts'
import { STAND_IN } from '../../stream/groups/stand-in.ts'
import { Idempotence } from '../../stream/idempotence.ts'
import { type FixedRows, halfAt } from '../../stream/rows.ts'
import type { Stream } from '../../stream/stream.ts'
import { compareIds, HALF_MAX, type Half, type StreamId } from '../../stream/stream-id.ts'
import { ListpackWriter } from './listpack-writer.ts'
import { hasTwoEnds } from './packs.ts'
import { RAW_ID_BYTES, SAME_NAMES } from './stream-nodes.ts'
import { RdbWriter, type WriteSteps } from './writer.ts'

/** Pending entries between two pauses. */
const STEP_ITEMS = 256
/** Of a long word in a listpack. */
const LONG_HEAD_BYTES = 5
const DISPUTED_BYTES_MIN = 16_378

/** Whether a field or value has a length for which servers disagree about listpacks (packs.ts). */
export function hasDisputedWord(blocks: Iterable<Block>): boolean {
  const cursor = new BlockCursor()
  for (const block of blocks) {
    if (block.namesEnd + block.end - block.start < DISPUTED_BYTES_MIN) continue
    for (cursor.open(block); cursor.next();) {
      const bounds = cursor.bounds()
      for (let i = 0; i < bounds.length; i += 2)
        if (hasTwoEnds((bounds[i + 1] as number) - (bounds[i] as number) + LONG_HEAD_BYTES))
          return true
    }
  }
  return false
}

/** The oldest form that holds all of a stream without settings, and that no server misreads. */
export function oldestFormOf(stream: Stream): 2 | 3 | 5 {
  if (stream.idempotence !== null || hasDisputedWord(stream.runs.blocks())) return 5
  let form: 2 | 3 = 2
  for (const group of stream.groups.values()) {
    if (group.releasedCount > 0) return 5
    for (const { seenTime, activeTime } of group.consumers()) if (seenTime !== activeTime) form = 3
  }
  return form
}

/** @param stream must not change until the last step @param form from 2 on, as for `readStream` */
export function* writeStream(
  writer: RdbWriter,
  stream: Stream,
  form: number,
  hasShortEnds: boolean,
  now: Ms,
): WriteSteps {
  writer.count(stream.blockCount)
  yield* writeNodes(writer, stream.runs.blocks(), hasShortEnds)
  const entries = { length: stream.length, firstId: stream.firstId() }
  yield* writeAfterNodes(writer, stream, entries, form, now)
}

export function* writeNodes(
  writer: RdbWriter,
  blocks: Iterable<Block>,
  hasShortEnds: boolean,
): WriteSteps {
  const pack = new ListpackWriter(hasShortEnds)
  for (const block of blocks) {
    writer.count(RAW_ID_BYTES)
    writeRawId(writer, block.first)
    packBlock(pack, block)
    pack.finish(writer)
    yield
  }
}

/** @param stream its entries are not used, so it may lack them */
export function* writeAfterNodes(
  writer: RdbWriter,
  stream: Stream,
  { length, firstId }: { readonly length: number; readonly firstId: StreamId },
  form: number,
  now: Ms,
): WriteSteps {
  writer.count(length)
  for (const id of [stream.lastId, firstId, stream.maxDeletedId]) writeId(writer, id)
  writer.count(stream.entriesAdded)
  writer.count(stream.groups.size)
  for (const [name, group] of stream.groups) {
    writer.name(name)
    writeId(writer, group.lastId)
    writer.count(group.entriesRead ?? HALF_MAX)
    yield* writePendingAndConsumers(writer, group, form, now)
  }
  if (form >= 4) yield* writeIdempotence(writer, stream.idempotence ?? new Idempotence())
}

function writeId(writer: RdbWriter, { ms, seq }: StreamId): void {
  writer.count(ms)
  writer.count(seq)
}

function writeRawId(writer: RdbWriter, { ms, seq }: StreamId): void {
  writer.bigEndian64(ms)
  writer.bigEndian64(seq)
}

/** The difference as a signed number of 64 bits. */
function minus(a: Half, b: Half): number | bigint {
  if (typeof a === 'number' && typeof b === 'number') return a - b
  return BigInt.asIntN(64, BigInt(a) - BigInt(b))
}

function packBlock(pack: ListpackWriter, block: Block): void {
  const { bytes, namesEnd } = block
  const names = new Reader(bytes, 0, namesEnd)
  pack.integer(block.count)
  pack.integer(0)
  pack.integer(names.count())
  while (names.left > 0) {
    const length = names.count()
    pack.word(bytes, names.at, names.at + length)
    names.skip(length)
  }
  pack.integer(0)
  const cursor = new BlockCursor()
  for (cursor.open(block); cursor.next();) {
    const bounds = cursor.bounds()
    const fields = bounds.length / 4
    const hasSameNames = (bounds[1] as number) <= namesEnd
    pack.integer(hasSameNames ? SAME_NAMES : 0)
    pack.integer(minus(cursor.ms, block.firstMs))
    pack.integer(minus(cursor.seq, block.firstSeq))
    if (!hasSameNames) pack.integer(fields)
    for (let i = hasSameNames ? 2 : 0; i < bounds.length; i += hasSameNames ? 4 : 2)
      pack.word(bytes, bounds[i] as number, bounds[i + 1] as number)
    pack.integer(hasSameNames ? fields + 3 : fields * 2 + 4)
  }
}

type Pending = {
  readonly id: StreamId
  /** null: it is released, and `time` is its place in the order of release. */
  readonly owner: string | null
  readonly time: Ms
  readonly deliveries: Half
}

function* idsOfRows({ chunks, width }: FixedRows): Generator<StreamId, undefined> {
  for (const { words, from, to } of chunks)
    for (let at = from * width; at < to * width; at += width)
      yield { ms: halfAt(words, at), seq: halfAt(words, at + 2) }
}

/** The pending entries and those that ORDERBY holds, by ID. */
function* pendingOf(group: Group, canRelease: boolean): Generator<Pending> {
  const { pending } = group
  const lanes = group.management?.lanes ?? null
  const inLanes = lanes === null ? null : idsOfRows(lanes.cut())
  let next = inLanes?.next().value
  for (pending.first(); pending.valid || next !== undefined;) {
    const id = pending.valid ? pending.id() : null
    const order = next === undefined ? 1 : id === null ? -1 : compareIds(next, id)
    if (order < 0) yield { id: next as StreamId, owner: STAND_IN, time: 0, deliveries: 0 }
    if (order <= 0) next = inLanes?.next().value
    if (order < 0 || id === null) continue
    const deliveries = pending.wide(PENDING_COUNT)
    const owner = group.ownerHere()?.name ?? null
    if (owner !== null || (canRelease && group.retryAtHere() === 0))
      yield { id, owner, time: Number(pending.wide(PENDING_TIME)), deliveries }
    else yield { id, owner: STAND_IN, time: 0, deliveries }
    pending.next()
  }
}

function* writePendingAndConsumers(
  writer: RdbWriter,
  group: Group,
  form: number,
  now: Ms,
): WriteSteps {
  /** The raw IDs of each consumer's entries. */
  const owned = new Map<string, RdbWriter>()
  const released: Pending[] = []
  let items = 0
  writer.count(group.referenceCount)
  for (const entry of pendingOf(group, form >= 5)) {
    const { id, owner } = entry
    writeRawId(writer, id)
    writer.time(owner === null ? 0 : entry.time)
    writer.count(entry.deliveries)
    if (owner === null) released.push(entry)
    else
      writeRawId(
        getOrMake(owned, owner, () => new RdbWriter()),
        id,
      )
    items += 1
    if (items % STEP_ITEMS === 0) yield
  }
  const consumers: Pick<Consumer, 'name' | 'seenTime' | 'activeTime'>[] = group.consumersByName()
  if (owned.has(STAND_IN) && group.consumer(STAND_IN) === null)
    consumers.push({ name: STAND_IN, seenTime: now, activeTime: now })
  writer.count(consumers.length)
  for (const { name, seenTime, activeTime } of consumers) {
    const ids = owned.get(name)
    writer.name(name)
    writer.time(seenTime)
    if (form >= 3) writer.time(activeTime)
    writer.count((ids?.length ?? 0) / RAW_ID_BYTES)
    if (ids !== undefined) writer.append(ids)
    yield
  }
  if (form >= 5) writer.count(released.length)
  for (const { id } of released.sort((a, b) => a.time - b.time)) writeRawId(writer, id)
  yield
}

function* writeIdempotence(writer: RdbWriter, idempotence: Idempotence): WriteSteps {
  writer.count(idempotence.duration)
  writer.count(idempotence.maxSize)
  const producers = idempotence.producers()
  writer.count(producers.length)
  for (const [name, iids] of producers) {
    writer.name(name)
    writer.count(iids.count)
    iids.each((bytes, from, to, id) => {
      writer.word(bytes, from, to)
      writeId(writer, id)
    })
    yield
  }
  writer.count(idempotence.added)
  writer.count(idempotence.duplicates)
}
