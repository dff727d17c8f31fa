// Lets a delayed or recurring entry arrive: in its stream, or in the backlog of its tenant.

import { TENANTS_LEVEL } from '../../../base/level.ts'
import { isError } from '../../command.ts'
import type { ErrorReply } from '../../replies/reply.ts'
import { type EntryFields, withFields } from '../delivery/notes.ts'
import type { DeliveryStep } from '../delivery/step.ts'
import { append } from '../delivery/target.ts'
import { jobIdOf } from '../jobs/format.ts'
import { locationOf, locationText } from '../jobs/location-text.ts'
import { JobTable } from '../jobs/table/job-table.ts'
import { moveJob } from '../jobs/transitions.ts'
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
  own: EntryFields,
  { from, recurs, expires }: Delay,
): Arrived | ErrorReply {
  const { state, key, stream, at } = target
  const tenant = at.level < TENANTS_LEVEL ? '' : tenantOf(own)
  const location = expires ? 'queue' : locationFor(state, key, tenant)
  if (location === 'queue') {
    const entryId = append(target, own)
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

/** Whether the entry that `admit` has called `name` is still in a backlog. It reads no entry. */
export function waitsInBacklog({ state, key, at }: DeliveryStep, name: string): boolean {
  const stored = at.level < TENANTS_LEVEL ? null : locationOf(name)
  const backlog = stored && backlogIn(state, key, tenantAt(stored.location) ?? '')
  return stored !== null && backlog !== null && compareIds(backlog.firstId(), stored.entryId) <= 0
}

/** The entry of the queue to which a refill has moved the one that `admit` has called `name`. It may read a record. */
export function refilledAs({ state, key, at }: DeliveryStep, name: string): StreamId | null {
  if (at.level < TENANTS_LEVEL || tenantAt(name) === null) return null
  const record = JobTable.of(state, key)?.find(anonymousId(name), false, true)
  return record?.location === 'queue' ? record.entryId : null
}
