// A group with settings as a replica has it now, for doors that tell consumers their leases.
//
// It is read without a command, so it costs no round of Raft. It may be read between two commands of a log entry, so it
// must not change the state.

import type { Ms } from '../base/types.ts'
import type { Keyspace } from '../machine/keys/keyspace.ts'
import { PENDING_COUNT } from '../machine/stream/groups/pending.ts'
import type { StreamId } from '../machine/stream/stream-id.ts'

/** It is valid until the next command is applied. */
export type ManagedGroup = {
  /** 0: leases do not end. */
  readonly leaseMs: Ms
  /** How often a pending entry was delivered; 0: it is not pending. */
  deliveries(id: StreamId): number
}

/** Names are latin1 text. @returns null: the group is plain or missing */
export function managedGroupIn(state: Keyspace, key: string, name: string): ManagedGroup | null {
  const value = state.inspect(key)
  const group = value?.type === 'stream' && !value.isPlain ? value.groups.get(name) : undefined
  if (group === undefined || group.management === null) return null
  const { pending } = group
  return {
    leaseMs: group.management.settings.lease,
    deliveries: id => (pending.seek(id) ? Number(pending.wide(PENDING_COUNT)) : 0),
  }
}
