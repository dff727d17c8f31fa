// Keys that commands delete, and the event that tells of it.

import { EVENT } from '../key-events.ts'
import type { Keyspace } from '../keyspace.ts'

/** @returns false: there is no such key */
export function deleteKey(state: Keyspace, key: string): boolean {
  if (!state.delete(key)) return false
  state.notify(EVENT.GENERIC, 'del', key)
  return true
}

/**
 * `event` removed elements from the value at `key`, which has `left` elements now. Deletes the
 * key when it has none.
 */
export function noteTaken(
  state: Keyspace,
  eventClass: number,
  event: string,
  key: string,
  left: number,
): void {
  state.notify(eventClass, event, key)
  if (left > 0) state.noteChange(key)
  else deleteKey(state, key)
}
