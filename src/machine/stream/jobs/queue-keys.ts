// Reaches the keys of a queue in a keyspace: its streams, and the records of its jobs.

import type { Ms } from '../../../base/types.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import type { Text } from '../../string/text.ts'
import { companionOf, deadLetterKeyOf, laterKeyOf } from '../delivery/companions.ts'
import type { Group } from '../groups/group.ts'
import type { Stream } from '../stream.ts'
import { compareIds, type StreamId } from '../stream-id.ts'
import { backlogKeyOf } from '../tenants/names.ts'
import { tenantAt } from '../tenants/tenant-name.ts'
import { WORKERS } from './format.ts'
import type { JobLocation, JobRecord } from './job-record.ts'
import { encodeRecord } from './record.ts'

/** The key of the stream that has the queue's entries of `location`. @param name of `group` */
export function keyAt(
  key: string,
  group: Group | null,
  location: JobLocation['location'],
  name = WORKERS,
): string | null {
  if (location === 'later') return laterKeyOf(key)
  const tenant = tenantAt(location)
  if (tenant !== null) return backlogKeyOf(key, tenant)
  if (location !== 'dead') return key
  return group === null ? companionOf(key, `dead:${name}`) : deadLetterKeyOf(key, name, group)
}

/** The stream of `location`, also if its key has expired. Unlike a lookup, this never changes the state. */
export function inspectStreamAt(
  state: Keyspace,
  key: string,
  location: JobLocation['location'],
  name = WORKERS,
): Stream | null {
  const queue = state.inspect(key)
  const group = queue?.type === 'stream' ? queue.groups.get(name) : undefined
  const own = keyAt(key, group ?? null, location, name)
  const value = own === null ? null : state.inspect(own)
  return value?.type === 'stream' ? value : null
}

/** @param key the record's own key @param from when its time to live begins. See also record-expiry.ts */
export function writeRecord(
  state: Keyspace,
  queue: string,
  key: string,
  record: JobRecord,
  from: Ms,
): void {
  setText(state, key, encodeRecord(queue, record), from + record.rememberMs)
  if (record.location === 'done' || record.location === 'dead') state.wake(key)
}

export function setText(state: Keyspace, key: string, value: Text, expiry: Ms): void {
  state.replace(key, value)
  state.setExpiry(key, expiry)
  state.notify(EVENT.STRING, 'set', key)
}

/** Whether the group is past the entry `id`, in whichever way it ended. This moves the group's cursor. */
export function hasPassed({ groups }: Stream, id: StreamId, name = WORKERS): boolean {
  const group = groups.get(name)
  return group !== undefined && compareIds(id, group.lastId) <= 0 && !group.refersTo(id)
}
