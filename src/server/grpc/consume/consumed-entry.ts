// An entry in a reply of XREADGROUP, as Consume sends it.

import type { ManagedGroup } from '../../../broker/managed-group.ts'
import type { ConsumedEntry } from '../../../gen/slotcast/v1/consume.ts'
import type { Reply } from '../../../machine/replies/reply.ts'
import * as read from '../mapping/reading.ts'

/** How an entry was read. */
type How = {
  /** null: the group is plain. */
  readonly managed: ManagedGroup | null
  readonly isReplay: boolean
  /** The client has set `claim_min_idle`. */
  readonly claims: boolean
}

/** @param item `[id, fields]`; with CLAIM also the idle time and the number of earlier deliveries */
export function consumedEntry(item: Reply, { managed, isReplay, claims }: How): ConsumedEntry {
  const entry = read.entry(item)
  const { history } = entry
  const [id] = read.items(item)
  let before = history?.deliveryCount
  // A replay has no numbers. Neither has a read that began to wait while the group was plain.
  if (before === undefined && managed !== null && id?.kind === 'id')
    before = BigInt(Math.max(0, managed.deliveries(id.id) - 1))
  const idle = history?.idle
  const wasIdle = idle !== undefined && (idle.seconds > 0n || idle.nanos > 0)
  if (!claims) entry.history = undefined
  return {
    entry,
    redelivered: isReplay || wasIdle || (before ?? 0n) > 0n,
    deliveriesBefore: claims || managed !== null ? before : undefined,
    idleBefore: claims ? idle : undefined,
    lease: managed === null ? undefined : read.durationOf(BigInt(managed.leaseMs)),
  }
}
