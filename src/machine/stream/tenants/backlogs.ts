// Puts the job of a tenant into the queue's stream, or into its tenant's backlog (docs/internals/tenants.md).
//
// A backlog is an ordinary stream. As long as it exists, all new jobs of its tenant go there, which keeps their order.

import { crc32 } from '@node-rs/crc32'
import { TENANTS_LEVEL } from '../../../base/level.ts'
import { partitionOfKey } from '../../../base/partitions.ts'
import { isError } from '../../command.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { type ErrorReply, fail } from '../../replies/reply.ts'
import { type EntryFields, findValue, wordAt } from '../delivery/notes.ts'
import type { DeliveryStep } from '../delivery/step.ts'
import { append, idsExhausted, targetOf } from '../delivery/target.ts'
import type { Group } from '../groups/group.ts'
import { JOB_FIELDS } from '../jobs/format.ts'
import type { JobLocation } from '../jobs/job-record.ts'
import type { Stream } from '../stream.ts'
import { compareIds, idAt, laterId, MIN_ID, type StreamId } from '../stream-id.ts'
import { turnOn } from './configuring.ts'
import { BACKLOG_FIELDS, backlogKeyOf } from './names.ts'
import { backlogLocationOf, tenantFault } from './tenant-name.ts'
import { roomIn } from './window.ts'

const takesNoTenants = fail(
  'ERR jobs of this queue cannot have a tenant, because its name is empty, too long, has a } without a hash tag, or contains :@tenant',
)
const brokersField = fail(
  `ERR the fields ${Object.values(BACKLOG_FIELDS).join(' and ')} belong to the broker, so a job with a tenant cannot have them`,
)

/** Why `queue` does not take this job with the option TENANTS, or null. */
export function tenantJobFault(queue: string, fields: EntryFields): ErrorReply | null {
  const at = findValue(fields, JOB_FIELDS.tenant)
  const tenant = at < 0 ? '' : wordAt(fields, at)
  if (tenant === '') return null
  if (findValue(fields, BACKLOG_FIELDS.from) >= 0 || findValue(fields, BACKLOG_FIELDS.first) >= 0)
    return brokersField
  return (
    tenantFault(tenant) ??
    (backlogKeyOf(queue, tenant) === null ? takesNoTenants : partitionFault(queue, tenant))
  )
}

/** One shard must see all jobs of a tenant, or its limits and its ids would not hold. */
export function partitionFault(queue: string, tenant: string): ErrorReply | null {
  const partition = partitionOfKey(queue)
  if (partition?.rest !== '' || tenant === '') return null
  const index = crc32(Buffer.from(tenant, 'latin1')) % partition.count
  return index === partition.index
    ? null
    : fail(
        `ERR the jobs of this tenant belong in partition ${index}, and not in ${partition.index}`,
      )
}

/** The backlog of `tenant`, unless it is empty. Unlike a lookup, this never changes the state. */
export function backlogIn(state: Keyspace, queue: string, tenant: string): Stream | null {
  const key = state.table.backlogs.of(queue).get(tenant)
  const value = key === undefined ? null : state.inspect(key)
  return value?.type === 'stream' && value.length > 0 ? value : null
}

/** The jobs of `backlog` that no seek of `group` has skipped. The count is too high while it waits for a block. */
export function unskippedIn(backlog: Stream | null, group: Group | null): number {
  const skipsTo = group?.turns?.skipsTo ?? MIN_ID
  if (backlog === null || compareIds(skipsTo, backlog.lastId) >= 0) return 0
  if (compareIds(skipsTo, backlog.firstId()) < 0) return backlog.length
  return backlog.orElse(() => backlog.countAfter(skipsTo), backlog.length)
}

/** The jobs in all backlogs of `queue`. @param group only those that it will get */
export function backlogCountOf(state: Keyspace, queue: string, group: Group | null = null): number {
  if (state.shared.applies && state.shared.level < TENANTS_LEVEL) return 0
  let count = 0
  for (const tenant of state.table.backlogs.of(queue).keys())
    count += unskippedIn(backlogIn(state, queue, tenant), group)
  return count
}

/** Whether a restore has brought the queue and not yet the old backlog of `tenant`, whose jobs go first. */
export function awaitsLoad({ shared }: Keyspace, { queue }: Stream, tenant: string): boolean {
  return queue?.tenants?.ledger.awaits(tenant, shared.load) === true
}

/** Where the next job of `tenant` goes. It changes nothing. */
export function locationFor(
  state: Keyspace,
  queue: string,
  tenant: string,
): JobLocation['location'] {
  if (tenant === '' || backlogKeyOf(queue, tenant) === null) return 'queue'
  const stream = state.peek(queue)
  const hasRoom =
    stream?.type !== 'stream' ||
    (roomIn(stream, tenant, 'add', state.shared.level) > 0 && !awaitsLoad(state, stream, tenant))
  return hasRoom && backlogIn(state, queue, tenant) === null ? 'queue' : backlogLocationOf(tenant)
}

/** To be called after `count` jobs of `tenant` were appended to the queue's stream. */
export function noteEntered(stream: Stream, tenant: string, count = 1): void {
  if (tenant !== '') turnOn(stream).noteAdded(tenant, count)
}

/** @param queue a step on the queue's own stream @returns the entry's ID. After an error no job was added */
export function appendToBacklog(
  queue: DeliveryStep,
  tenant: string,
  fields: EntryFields,
): StreamId | ErrorReply {
  const tenants = turnOn(queue.stream)
  // A restore tells older jobs by their times, also after the clock has gone back.
  const isAhead = queue.stream.lastId.ms > queue.at.now
  const lastId = laterId(tenants.lastBacklogId, isAhead ? queue.stream.lastId : MIN_ID)
  if (idAt(lastId, queue.at.now) === null) return idsExhausted
  const backlog = targetOf(queue, backlogKeyOf(queue.key, tenant) as string)
  if (isError(backlog)) return backlog
  tenants.ledger.notice(tenant, backlog.stream, tenants.lastBacklogId)
  backlog.stream.lastId = laterId(backlog.stream.lastId, lastId)
  tenants.lastBacklogId = append(backlog, fields, queue)
  if (backlog.stream.length === 1) tenants.ledger.noteFront(tenant, backlog.stream)
  queue.state.noteChange(queue.key)
  return tenants.lastBacklogId
}
