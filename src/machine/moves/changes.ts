// What happens to moving slots after their cut: how the donor notes it, and how the target repeats it.
//
//   WRITE    varint time, u32 state of the random numbers, signed room for what it takes, varint most entries of a
//            stream block, u8 flags, from level 3 on: u8 level, varint time of the election; from level 7 on:
//            varint time left for patterns, and if memory has a bound: varint rest of the grant;
//            if the shard has stalled: varint x 2 (base/stall.ts); the command
//   OUTCOME  producer, varint epoch, varint time, varint sequence, varint slot, the reply unless the command waits
//
// A write has all that its effect depends on, so equal values stay equal. The writes of a transaction are noted one by
// one, since no client sees the target's keys in between. The target judges neither watches nor repetitions.

import { Argv } from '../../base/argv.ts'
import { assert } from '../../base/assert.ts'
import type { Reader, Writer } from '../../base/bytes.ts'
import { UNBOUNDED } from '../../base/grant.ts'
import { DELIVERY_LEVEL, ELASTIC_LEVEL, FAILURES_LEVEL, UNDO_LEVEL } from '../../base/level.ts'
import { parseMultibulk } from '../../base/multibulk.ts'
import type { Slot } from '../../base/types.ts'
import { Wait } from '../../base/wait.ts'
import { type ApplyContext, isError } from '../command.ts'
import { machineTable } from '../commands/table.ts'
import { beginFrame, endFrame } from '../encoding/frames.ts'
import type { Keyspace } from '../keys/keyspace.ts'
import type { KeyspaceShared } from '../keys/keyspace-shared.ts'
import { Prng } from '../prng.ts'
import type { ProducerState } from '../producers/sessions.ts'
import type { Reply } from '../replies/reply.ts'
import { readReply, writeReply } from '../replies/reply-codec.ts'
import { ReplyRoom } from '../replies/reply-room.ts'
import { FRAME } from './fill-format.ts'
import type { Ledgers } from './ledgers.ts'

const BLOCKS = 1
const AGAIN = 2
const LEVEL = 4
const GRANT = 8
const SHORT = 16
const STALL = 32

const scratch = new Argv()
const prng = new Prng()
const room = new ReplyRoom()

/** To be called before the command runs. */
export function noteWrite(
  writer: Writer,
  argv: Argv,
  at: ApplyContext,
  { blockEntries, growth }: KeyspaceShared,
): void {
  const from = beginFrame(writer, FRAME.WRITE)
  writer.varint(at.now)
  writer.u32(at.prng.state)
  writer.signed(at.taking.left)
  writer.varint(blockEntries)
  const hasLevel = at.level >= DELIVERY_LEVEL
  const grant = Number.isFinite(growth.bytes) ? GRANT | (growth.isShort ? SHORT : 0) : 0
  writer.u8(
    (at.blocks ? BLOCKS : 0) |
      (at.again ? AGAIN : 0) |
      (hasLevel ? LEVEL : 0) |
      grant |
      (at.stall ? STALL : 0),
  )
  if (hasLevel) {
    writer.u8(at.level)
    writer.varint(at.electedAt)
  }
  if (at.level >= UNDO_LEVEL) writer.varint(Math.max(0, at.taking.matchLeft))
  if (grant !== 0) writer.varint(growth.bytes)
  if (at.level >= FAILURES_LEVEL) writer.varint(growth.extraBytes)
  if (at.stall) for (const ms of [at.stall.from, at.stall.until]) writer.varint(ms)
  writer.raw(argv.buffer, argv.start, argv.end)
  endFrame(writer, from)
}

/** @param frame ends where `reader` does */
export function repeatWrite(reader: Reader, frame: Buffer, keyspace: Keyspace): void {
  const now = reader.count()
  prng.seed(reader.u32())
  room.begin(Number(reader.signed()))
  const blockEntries = reader.count()
  const flags = reader.u8()
  const [level, electedAt] =
    (flags & LEVEL) === 0 ? [ELASTIC_LEVEL, 0] : [reader.u8(), reader.count()]
  if (level >= UNDO_LEVEL) room.matchLeft = reader.count()
  const grant =
    (flags & GRANT) === 0 ? UNBOUNDED : { bytes: reader.count(), isShort: (flags & SHORT) !== 0 }
  const extraBytes = level >= FAILURES_LEVEL ? reader.count() : 0
  const stall = flags & STALL ? { from: reader.count(), until: reader.count() } : undefined
  const end = parseMultibulk(scratch, frame, frame.length - reader.left, frame.length)
  assert(end === frame.length, 'a noted command is whole')
  const spec = machineTable.find(scratch)
  assert(!isError(spec), 'a noted command is known')
  const args = spec.parse?.(scratch)
  assert(!isError(args), 'a noted command is valid')
  const blocks = (flags & BLOCKS) !== 0
  const again = (flags & AGAIN) !== 0
  const at = {
    now,
    level,
    electedAt,
    stall,
    counters: null,
    asked: false,
    prng,
    blocks,
    again,
    kept: false,
    room,
    taking: room,
  }
  keyspace.pack()
  const { growth } = keyspace.shared
  const own = { bytes: growth.bytes, isShort: growth.isShort, extraBytes: growth.extraBytes }
  growth.begin({ ...grant, extraBytes })
  keyspace.shared.asSource(at, blockEntries, () => spec.apply?.(keyspace, args, at))
  growth.begin(own)
}

export function noteOutcome(
  writer: Writer,
  producer: ProducerState,
  sequence: number,
  slot: Slot,
  outcome: Reply | Wait,
): void {
  const from = beginFrame(writer, FRAME.OUTCOME)
  writer.latin1(producer.id)
  for (const value of [producer.epoch, producer.lastSeenAt, sequence, slot]) writer.varint(value)
  if (!(outcome instanceof Wait)) writeReply(writer, outcome)
  endFrame(writer, from)
}

export function repeatOutcome(reader: Reader, ledgers: Ledgers): void {
  const id = reader.latin1()
  const epoch = reader.count()
  const now = reader.count()
  const sequence = reader.count()
  const slot = reader.count()
  const sessions = ledgers.of(slot)?.sessions
  assert(sessions !== undefined, 'each moving slot has a ledger')
  const producer = sessions.enter(id, epoch, now)
  if (reader.left === 0) sessions.noteWait(producer, sequence, slot)
  else sessions.remember(producer, sequence, readReply(reader), slot)
}
