// The stream to which the broker appends an entry: a dead letter, a redriven, a delayed or an expired one.
//
// The caller removes the entry from its source in the same command, so it is in exactly one of both.

import { EVENT } from '../key-events.ts'
import { type ErrorReply, fail } from '../reply.ts'
import { Stream } from '../types/stream.ts'
import { idAt, type StreamId } from '../types/stream-id.ts'
import { asArgv, type Fields } from './notes.ts'
import { type Step, stepOn } from './step.ts'

export const idsExhausted = fail(
  'ERR The stream has exhausted the last possible ID, unable to add more items',
)

/** A step on the stream `key`, which is created if necessary and can take an entry. It shares the budget. */
export function targetOf(
  { state, at, budget }: Omit<Step, 'key' | 'stream'>,
  key: string,
): Step | ErrorReply {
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

/** Appends to a stream that `targetOf` has just returned. The caller calls `upkeep` afterwards. */
export function append({ state, key, stream, at, budget }: Step, fields: Fields): StreamId {
  const id = idAt(stream.lastId, at.now) as StreamId
  stream.append(id, asArgv(fields), 0, state.shared.blockEntries)
  state.queues?.wrote(key, stream, 1, at)
  budget.spendOn(fields.bounds)
  state.touch(key)
  state.notify(EVENT.STREAM, 'xadd', key)
  return id
}

/** Removes an entry from its source. */
export function remove({ state, key, stream }: Step, id: StreamId): void {
  stream.delete(id)
  state.noteChange(key)
  state.notify(EVENT.STREAM, 'xdel', key)
}
