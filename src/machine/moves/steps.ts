// Applies the steps of slot moves (base/move-steps.ts).
//
// A step may be applied long after it was proposed, or twice. One that is out of turn changes nothing.

import type { MoveStep } from '../../base/move-steps.ts'
import { type Ranges, rangesOfSlots, slotsIn } from '../../base/slot-ownership.ts'
import type { Index, Ms, Slot } from '../../base/types.ts'
import { fail, OK, type Reply } from '../replies/reply.ts'
import { ALL_SLOTS } from '../slot-states.ts'
import { Importer } from './importer.ts'
import type { Ownership } from './ownership.ts'

/** Keys that one step removes. */
export const SWEPT_KEYS_MAX = 500

type Step<K> = Extract<MoveStep, { kind: K }>
/** The entry that has the step. */
type Entry = { readonly index: Index; readonly now: Ms }

/** @returns OK, or an error if the step is out of turn */
export function applyStep(shard: Ownership, step: MoveStep, entry: Entry): Reply {
  if (!run(shard, step, entry)) return fail(`ERR the step '${step.kind}' of a move is out of turn`)
  if (step.kind !== 'fill' && step.kind !== 'sweep') shard.epoch += 1
  return OK
}

function run(shard: Ownership, step: MoveStep, entry: Entry): boolean {
  switch (step.kind) {
    case 'own':
      return !shard.isKnown && own(shard, step.ranges)
    case 'arrive':
      return arrive(shard, step, entry.now)
    case 'fill':
      return fill(shard, step, entry.index)
    case 'fence':
      return fence(shard, step)
    case 'take':
      return shard.importing?.move === step.move && take(shard, shard.importing, entry)
    case 'discard':
      return shard.importing?.move === step.move && discard(shard, shard.importing)
    case 'drop':
      return shard.fence?.move === step.move && drop(shard, shard.fence.ranges)
    case 'lift':
      return shard.fence?.move === step.move && lift(shard, step.move, shard.fence.ranges)
    case 'sweep':
      if (!mergeLedger(shard, entry.now)) sweep(shard, SWEPT_KEYS_MAX)
      return true
    case 'reset':
      return reset(shard, step, entry)
  }
}

function own(shard: Ownership, ranges: Ranges): true {
  const { states } = shard.keyspace
  states.set(ALL_SLOTS, 'leaving')
  states.set(ranges, 'owned')
  shard.ledgers.remove(states.hidden)
  sweep(shard, 0)
  return true
}

/** Only a higher number begins a move. Else a leader that lags would begin a finished move again. */
function mayBegin(shard: Ownership, move: number): boolean {
  return shard.isKnown && shard.fence === null && shard.importing === null && move > shard.lastMove
}

function arrive(shard: Ownership, { move, attempt, ranges }: Step<'arrive'>, now: Ms): boolean {
  const { importing } = shard
  const { states } = shard.keyspace
  // A whole import stays, because its commit may have been asked for.
  const isAgain =
    importing?.move === move && attempt > importing.attempt && importing.phase !== 'whole'
  if (!isAgain && !mayBegin(shard, move)) return false
  if (!slotsIn(ranges).every(slot => states.hides(slot))) return false
  if (importing !== null) discard(shard, importing)
  shard.lastMove = move
  shard.importing = new Importer(move, attempt, ranges)
  states.set(ranges, 'importing')
  mergeLedger(shard, now)
  sweep(shard, SWEPT_KEYS_MAX)
  return true
}

function fill({ importing, keyspace }: Ownership, step: Step<'fill'>, index: Index): boolean {
  if (importing?.move !== step.move || importing.attempt !== step.attempt) return false
  if (importing.phase !== 'copying' || step.number !== importing.fills + 1) return false
  return importing.fill(step.bytes, keyspace, index)
}

function fence(shard: Ownership, { move, ranges }: Step<'fence'>): boolean {
  if (!mayBegin(shard, move)) return false
  if (!slotsIn(ranges).every(slot => shard.stateOf(slot) === 'owned')) return false
  shard.lastMove = move
  shard.fence = { move, ranges }
  shard.keyspace.states.set(ranges, 'fenced')
  return true
}

function take(shard: Ownership, importing: Importer, { index, now }: Entry): boolean {
  if (importing.phase !== 'whole') return false
  for (const ledger of importing.ledgers.all) {
    ledger.takenBy = index
    ledger.takenAt = now
    shard.ledgers.add(ledger)
  }
  shard.keyspace.states.set(importing.ranges, 'owned')
  shard.importing = null
  return true
}

function discard(shard: Ownership, { ranges }: Importer): true {
  shard.importing = null
  shard.keyspace.states.set(ranges, 'leaving')
  sweep(shard, 0)
  return true
}

function drop(shard: Ownership, ranges: Ranges): true {
  const slots = slotsIn(ranges)
  const { exporter } = shard
  if (slots.some(slot => exporter?.slots.has(slot)))
    exporter?.fail('the slots have left the source')
  shard.fence = null
  shard.ledgers.remove(slots)
  shard.keyspace.states.set(ranges, 'leaving')
  sweep(shard, 0)
  return true
}

function lift(shard: Ownership, move: number, ranges: Ranges): true {
  if (shard.exporter?.move === move) shard.exporter.fail('the fence was lifted')
  shard.fence = null
  shard.keyspace.states.set(ranges, 'owned')
  return true
}

/** Clients never see a part of an import or of swept slots, so such keys are removed at once. */
function reset(shard: Ownership, { move, ranges }: Step<'reset'>, entry: Entry): true {
  const { importing } = shard
  if (importing !== null && !take(shard, importing, entry)) discard(shard, importing)
  sweep(shard, Number.POSITIVE_INFINITY)
  shard.exporter?.fail('the slots were assigned anew')
  shard.fence = null
  shard.lastMove = move
  return own(shard, ranges)
}

/** Removes at most `most` leftover keys. Empty slots become foreign, or ready for fills. */
function sweep(shard: Ownership, most: number): void {
  const { keyspace, importing } = shard
  const emptied: Slot[] = []
  let isReady = true
  let left = most
  for (const slot of keyspace.states.hidden) {
    if (!shard.isLeftover(slot)) continue
    while (left > 0 && keyspace.sweepOne(slot)) left -= 1
    const isEmpty = keyspace.store.slots.count(slot) === 0
    if (shard.stateOf(slot) === 'importing') isReady &&= isEmpty
    else if (isEmpty) emptied.push(slot)
  }
  keyspace.states.set(rangesOfSlots(emptied), 'foreign')
  if (importing?.phase === 'sweeping' && isReady) importing.phase = 'copying'
}

/** @returns false: no ledger is due */
function mergeLedger({ ledgers, sessions, keyspace }: Ownership, now: Ms): boolean {
  const ledger = ledgers.due(now)
  if (ledger === null) return false
  sessions.merge(ledger.sessions, ledger.slots, now)
  // For a WATCH from before the move: any key may have been created and removed in the other shard.
  keyspace.history.removals.noteAll(ledger.takenBy)
  ledgers.remove([...ledger.slots])
  return true
}
