// How far a group has come with its work.

import { earlierId, MIN_ID, previousId, type StreamId } from '../stream-id.ts'
import type { Group } from './group.ts'

/** The group has finished all entries up to this ID. */
export function finishedTo({ lastId, pending, management }: Group): StreamId {
  pending.first()
  const open = [pending.valid ? pending.id() : null, management?.lanes?.firstId() ?? null]
  return open
    .flatMap(id => (id === null ? [] : (previousId(id) ?? MIN_ID)))
    .reduce(earlierId, lastId)
}
