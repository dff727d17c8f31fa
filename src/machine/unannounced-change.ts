// Changes of keys for which there is no keyspace notification. Clients that cache the key must still learn of them.

import type { Keyspace } from './keys/keyspace.ts'

/** A class of events that no letter of `notify-keyspace-events` selects. */
const UNANNOUNCED = 1 << 30

/** Like `Keyspace.noteChange`, for a command that sends no event. */
export function noteUnannounced(state: Keyspace, key: string): void {
  state.noteChange(key)
  state.notify(UNANNOUNCED, 'changed', key)
}
