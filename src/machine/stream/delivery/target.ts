// The stream to which the broker appends an entry: a dead letter, a redriven, a delayed or an expired one.
//
// The caller removes the entry from its source in the same command, so it is in exactly one of both.

import { EVENT } from '../../keys/key-events.ts'
import { type ErrorReply, fail } from '../../replies/reply.ts'
import { noteOrigin } from '../lineage.ts'
import { Stream } from '../stream.ts'
import { idAt, type StreamId } from '../stream-id.ts'
import { HOLDER_BYTES } from './growth.ts'
import { asArgv, bytesOfWords, type EntryFields } from './notes.ts'
import { type DeliveryStep, stepOn } from './step.ts'

/** Names of fields up to this size do not count when their entry moves. */
const NAMES_FREE_BYTES = 256

export const idsExhausted = fail(
  'ERR The stream has exhausted the last possible ID, unable to add more items',
)

/** The memory that `targetOf` takes. */
export function targetBytes({ state }: Pick<DeliveryStep, 'state'>, key: string): number {
  return state.peek(key) === null ? HOLDER_BYTES + key.length : 0
}

/** The memory that an entry may gain by a move: a block stores equal names once, and the target's may not. */
export function movedBytes(fields: EntryFields): number {
  return Math.max(0, bytesOfWords(fields, 2) - NAMES_FREE_BYTES)
}

/** Counts an entry that stays where it is for lack of memory. @returns the error for a client */
export function lacksMemory({ state, at }: DeliveryStep): ErrorReply {
  if (at.counters !== null) at.counters.refused += 1
  return state.shared.growth.refuse()
}

/** A step on the stream `key`, which is created if necessary and can take an entry. It shares the budget. */
export function targetOf(
  { state, at, budget }: Omit<DeliveryStep, 'key' | 'stream'>,
  key: string,
): DeliveryStep | ErrorReply {
  let stream = state.stream(key)
  if (stream === null) {
    stream = new Stream()
    state.put(key, stream)
  }
  if (!(stream instanceof Stream)) return stream
  return idAt(stream.lastId, at.now) === null
    ? idsExhausted
    : stepOn(state, key, stream, at, budget)
}

/**
 * Appends to a stream that `targetOf` has just returned. The caller calls `trimAndReschedule` afterwards.
 *
 * @param metered the stream in whose rate of writes the entry counts; null: it has been counted before
 */
export function append(
  step: DeliveryStep,
  fields: EntryFields,
  metered: DeliveryStep | null = step,
): StreamId {
  const { state, key, stream, at, budget } = step
  const id = idAt(stream.lastId, at.now) as StreamId
  const argv = asArgv(fields)
  noteOrigin(stream, id, at, argv, 0)
  if (stream.append(id, argv, 0, state.shared.blockEntries))
    state.table.longStreams.note(key, stream)
  if (metered !== null) state.queues?.wrote(metered.key, metered.stream, 1, at)
  budget.spendOn(fields.bounds)
  state.touch(key)
  state.notify(EVENT.STREAM, 'xadd', key)
  return id
}

/** Removes an entry from its source. */
export function remove({ state, key, stream }: DeliveryStep, id: StreamId): void {
  stream.delete(id)
  state.noteChange(key)
  state.notify(EVENT.STREAM, 'xdel', key)
}
