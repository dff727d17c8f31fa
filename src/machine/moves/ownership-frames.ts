// The frames of a snapshot after its keys: producer sessions, and since version 7 all that belongs to slot moves.
//
//   PRODUCER   a session of the last LEDGER, or the shard's own before the first
//   BUDGET     varint bytes that these sessions may take        (from level 16 on; producers/budget.ts)
//   TOMBSTONES rows of their retired producers                  (from level 16 on; producers/tombstones.ts)
//   OWNERSHIP  varint epoch, varint last move, varint move of the fence or 0, states of the slots (slot-states.ts)
//   LEDGER     ranges, varint index and varint time of `take`. After IMPORT it belongs to the import
//   IMPORT     the move that brings slots (importer.ts)
//   ARRIVED    the facts of an extent that it has brought
//   PENDING    bytes of its fills that have no effect yet

import { assert } from '../../base/assert.ts'
import { type Reader, Writer } from '../../base/bytes.ts'
import { rangesOfSlots, readRanges, slotsIn, writeRanges } from '../../base/slot-ownership.ts'
import { allFrames, type Frames, framesOf } from '../encoding/frames.ts'
import type { SlotFilter } from '../producers/kept-replies.ts'
import { cutBudget, ProducersCut } from '../producers/producers-cut.ts'
import type { ProducerSessions } from '../producers/sessions.ts'
import { type Extent, readFacts, writeFacts } from '../stream/extents/extent.ts'
import { Importer } from './importer.ts'
import { Ledger } from './ledgers.ts'
import type { Ownership } from './ownership.ts'

export const PRODUCER = 4
const OWNERSHIP = 6
const LEDGER = 7
const IMPORT = 8
const PENDING = 9
const ARRIVED = 18
const BUDGET = 24
const TOMBSTONES = 25

const ANY_SLOT = { has: () => true }

export function cutOwnership(shard: Ownership): Required<Frames> {
  const { isKnown, sessions, fence, importing } = shard
  const parts: Frames[] = cutSessions(sessions, isKnown ? ANY_SLOT : null)
  if (!isKnown) return allFrames(parts)
  const writer = new Writer()
  for (const value of [shard.epoch, shard.lastMove, fence?.move ?? 0]) writer.varint(value)
  shard.keyspace.states.write(writer, fence?.ranges ?? [])
  parts.push(framesOf(OWNERSHIP, [writer.take()]), allFrames(shard.ledgers.all.flatMap(cutLedger)))
  if (importing !== null)
    parts.push(
      framesOf(IMPORT, [importing.head()]),
      allFrames(importing.ledgers.all.flatMap(cutLedger)),
      framesOf(ARRIVED, importing.extents.map(factsOf)),
      framesOf(PENDING, importing.pending()),
    )
  return allFrames(parts)
}

function cutSessions(sessions: ProducerSessions, slots: SlotFilter | null): Frames[] {
  return [
    new ProducersCut(PRODUCER, sessions, slots),
    cutBudget(BUDGET, sessions),
    sessions.tombstones.cut(TOMBSTONES, null),
  ]
}

function factsOf(extent: Extent): Buffer {
  const writer = new Writer()
  writeFacts(writer, extent)
  return writer.take()
}

function cutLedger({ slots, takenBy, takenAt, sessions }: Ledger): Frames[] {
  const writer = new Writer()
  writeRanges(writer, rangesOfSlots(slots))
  writer.varint(takenBy)
  writer.varint(takenAt)
  return [framesOf(LEDGER, [writer.take()]), ...cutSessions(sessions, ANY_SLOT)]
}

/** The sessions to which the next PRODUCER, BUDGET or TOMBSTONES frame belongs. */
export function sessionsRead(shard: Ownership): ProducerSessions {
  return ((shard.importing ?? shard).ledgers.all.at(-1) ?? shard).sessions
}

/** Reads any frame but PRODUCER into `shard`. */
export function readOwnership(shard: Ownership, type: number, reader: Reader): void {
  if (type === OWNERSHIP) {
    shard.epoch = reader.count()
    shard.lastMove = reader.count()
    const move = reader.count()
    const ranges = shard.keyspace.states.read(reader)
    shard.fence = move === 0 ? null : { move, ranges }
  } else if (type === LEDGER) {
    const ledger = new Ledger(slotsIn(readRanges(reader)))
    ledger.takenBy = reader.count()
    ledger.takenAt = reader.count()
    const { ledgers } = shard.importing ?? shard
    ledgers.add(ledger)
  } else if (type === BUDGET) {
    sessionsRead(shard).setBudget(reader.count())
  } else if (type === TOMBSTONES) {
    sessionsRead(shard).tombstones.read(reader)
  } else if (type === IMPORT) {
    shard.importing = Importer.ofHead(reader)
  } else if (type === ARRIVED) {
    shard.importing?.extents.push(shard.keyspace.shared.extents.adopt(readFacts(reader)))
  } else {
    assert(type === PENDING && shard.importing !== null, `snapshot frame ${type} is unknown`)
    shard.importing.readFrames(reader.raw(reader.left), shard.keyspace, 0)
  }
}
