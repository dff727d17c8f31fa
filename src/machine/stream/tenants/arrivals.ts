// Lets a delayed or recurring entry arrive: in its stream, or in the backlog of its tenant.

import { OWN_KEYS_LEVEL, TENANTS_LEVEL } from '../../../base/level.ts'
import { isError } from '../../command.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import type { ErrorReply } from '../../replies/reply.ts'
import { type EntryFields, readNotes, withFields } from '../delivery/notes.ts'
import type { DeliveryStep } from '../delivery/step.ts'
import { append } from '../delivery/target.ts'
import { foreseeAlone } from '../extents/removals.ts'
import { jobIdOf } from '../jobs/format.ts'
import { locationOf, locationText } from '../jobs/location-text.ts'
import { arriving, noteEarlyArrival } from '../jobs/origins.ts'
import { inspectStreamAt } from '../jobs/queue-keys.ts'
import { JobTable } from '../jobs/table/job-table.ts'
import { moveJob } from '../jobs/transitions.ts'
import type { Stream } from '../stream.ts'
import { compareIds, type StreamId } from '../stream-id.ts'
import { appendToBacklog, backlogIn, locationFor, noteEntered } from './backlogs.ts'
import { anonymousId, BACKLOG_FIELDS, tenantOf } from './names.ts'
import { tenantAt } from './tenant-name.ts'

type Delay = {
  /** The entry's ID among the delayed ones. */
  readonly from: StreamId
  readonly recurs: boolean
  /** It has a TTL, which only the stream itself can keep. */
  readonly expires: boolean
}

/** `name` is the entry as callers name it. */
type Arrived = { readonly entryId: StreamId; readonly name: string }

/** @param target a step that `targetOf` has just returned @returns where it is now. After an error nothing has moved */
export function admit(
  target: DeliveryStep,
  fields: EntryFields,
  { from, recurs, expires }: Delay,
): Arrived | ErrorReply {
  const { state, key, stream, at } = target
  const own = recurs ? fields : arriving(target, from, fields)
  const tenant = at.level < TENANTS_LEVEL ? '' : tenantOf(own)
  const location = expires ? 'queue' : locationFor(state, key, tenant)
  if (location === 'queue') {
    const entryId = append(target, own)
    if (!recurs) noteEarlyArrival(target, from, entryId, own)
    moveJob(target, { kind: 'arrival', entry: own, from, entryId, recurs })
    noteEntered(stream, tenant)
    return { entryId, name: locationText({ location, entryId }) }
  }
  const first = locationText({ location: 'later', entryId: from })
  const entry = recurs || jobIdOf(own) !== '' ? own : withFields(own, [BACKLOG_FIELDS.first, first])
  const entryId = appendToBacklog(target, tenant, entry)
  if (isError(entryId)) return entryId
  if (!recurs) moveJob(target, { kind: 'backlog', tenant, entry, from, entryId })
  return { entryId, name: locationText({ location, entryId }) }
}

/** Whether the entry that `admit` has called `name` is still in a backlog. */
export function waitsInBacklog({ state, key, at }: DeliveryStep, name: string): boolean {
  const stored = at.level < TENANTS_LEVEL ? null : locationOf(name)
  const backlog = stored && backlogIn(state, key, tenantAt(stored.location) ?? '')
  if (stored === null || backlog === null) return false
  const { entryId } = stored
  if (compareIds(backlog.firstId(), entryId) > 0) return false
  // The job may have overtaken those at the front.
  return at.level < OWN_KEYS_LEVEL || backlog.certainlyHas(entryId) || backlog.has(entryId)
}

/** Asks for the blocks that `waitsInBacklog` reads for these schedules of `queue`. */
export function foreseeLastJobs(
  state: Keyspace,
  queue: string,
  entryIds: (later: Stream) => Iterable<StreamId>,
): void {
  if (state.table.longStreams.stored.size === 0 || state.table.backlogs.of(queue).size === 0) return
  const later = inspectStreamAt(state, queue, 'later')
  for (const id of later === null ? [] : entryIds(later)) {
    const entry = later?.get(id)
    const last = entry && locationOf(readNotes(entry)?.notes.get('@last') ?? '')
    const backlog = last && backlogIn(state, queue, tenantAt(last.location) ?? '')
    if (backlog && !backlog.certainlyHas(last.entryId)) foreseeAlone(backlog.runs, last.entryId)
  }
}

/** The entry of the queue to which a refill has moved the one that `admit` has called `name`. It may read a record. */
export function refilledAs({ state, key, at }: DeliveryStep, name: string): StreamId | null {
  if (at.level < TENANTS_LEVEL || tenantAt(name) === null) return null
  const record = JobTable.of(state, key)?.find(anonymousId(name), false, true)
  return record?.location === 'queue' ? record.entryId : null
}
