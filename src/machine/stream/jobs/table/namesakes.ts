// What the record of an id remembers of the earlier jobs with that id, from NAMESAKES_LEVEL on.
//
// A record names only the newest job. So it notes where unfinished namesakes may be (earlier-jobs.ts), and it outlives
// its own job for as long as a namesake may exist, because a retry asks it who has the id (superseding.ts).
// Nothing here reads an extent.

import type { Ms } from '../../../../base/types.ts'
import type { Keyspace } from '../../../keys/keyspace.ts'
import { finishedTo } from '../../groups/finished.ts'
import { compareIds, earlierId, laterId, MAX_ID, MIN_ID, type StreamId } from '../../stream-id.ts'
import { splitId } from '../../tenants/names.ts'
import { backlogLocationOf } from '../../tenants/tenant-name.ts'
import { WORKERS } from '../format.ts'
import type { JobLocation, JobRecord } from '../job-record.ts'
import { inspectStreamAt } from '../queue-keys.ts'
import { presenceOf } from '../record-expiry.ts'
import type { EarlierJobs, Namesakes, TableRecord } from './table-record.ts'

/** A record that only namesakes need is looked at again after this time. It changes only with a level. */
const RENEWAL_MS: Ms = 3_600_000

const NONE: Namesakes = { earlier: null, diedAt: 0, takenAt: 0, keptUntil: 0 }

/** Below NAMESAKES_LEVEL nothing was noted, so any job with `unique` or `replace` may have namesakes. */
export function namesakesOf(record: TableRecord, now: Ms): Namesakes {
  const { namesakes, isUnique, replaces } = record
  if (namesakes === null && !isUnique) return NONE
  const everywhere = { from: MIN_ID, to: { ms: now, seq: MAX_ID.seq }, isOrdered: true }
  const known: Namesakes = namesakes ?? {
    ...NONE,
    diedAt: now,
    earlier: replaces ? everywhere : null,
  }
  // Jobs with `replace` and one ordering key end in the order of their adds.
  const hasEnded = record.location === 'done' || record.location === 'dead'
  const isLast = replaces && known.earlier?.isOrdered && !known.earlier.hasOtherKeys
  return isLast && hasEnded ? { ...known, earlier: null } : known
}

/** Notes an unfinished job that the record does not name. @param replaces that job was added with `replace` */
export function withEarlier(known: Namesakes, entryId: StreamId, replaces: boolean): Namesakes {
  const { from = entryId, to = entryId, isOrdered = true } = known.earlier ?? {}
  const range = { from: earlierId(from, entryId), to: laterId(to, entryId) }
  return { ...known, earlier: { ...known.earlier, ...range, isOrdered: isOrdered && replaces } }
}

/** Notes that the job which takes the id does not wait behind the earlier ones. */
export function withOtherKeys(known: Namesakes | null): Namesakes | null {
  return known?.earlier ? { ...known, earlier: { ...known.earlier, hasOtherKeys: true } } : known
}

export function withDeath(known: Namesakes, letterId: StreamId): Namesakes {
  return { ...known, diedAt: Math.max(known.diedAt, Number(letterId.ms)) }
}

/**
 * The namesakes of the job `record`, which is taking its id.
 *
 * @param former    the id's record in the table so far
 * @param displaced the job that the id has named so far, which may be gone
 */
export function inheritedBy(
  state: Keyspace,
  queue: string,
  record: TableRecord,
  former: TableRecord | null,
  displaced: JobRecord | null,
): Namesakes | null {
  let known = former === null ? NONE : namesakesOf(former, record.addedAt)
  const exists =
    displaced !== null &&
    displaced.location !== 'done' &&
    presenceOf(state, { queue, id: record.id, record: displaced }) !== false
  if (exists)
    known =
      displaced.location === 'dead'
        ? withDeath(known, displaced.entryId)
        : withEarlier(known, displaced.entryId, displaced === former && former.replaces)
  if (!mayHaveLetters(state, queue, known.diedAt)) known = { ...known, diedAt: 0 }
  if (known.earlier === null && known.diedAt === 0) return record.isUnique ? NONE : null
  return { ...known, takenAt: former?.isUnique ? former.addedAt : known.takenAt }
}

/** The streams that may have earlier jobs with `id`, each with the lowest ID that one of them may have there. */
export function startsOf(
  state: Keyspace,
  queue: string,
  id: string,
  { from, to, isOrdered }: EarlierJobs,
): JobLocation[] {
  const { tenant } = splitId(id)
  const locations: JobLocation['location'][] = ['queue']
  if (tenant !== '') locations.push(backlogLocationOf(tenant))
  // `replace` leaves no delayed job behind.
  if (!isOrdered) locations.push('later')
  return locations.flatMap(location => {
    const stream = inspectStreamAt(state, queue, location)
    if (stream === null || stream.length === 0) return []
    const group = location === 'queue' ? stream.groups.get(WORKERS) : undefined
    const finished = group === undefined ? MIN_ID : finishedTo(group)
    const entryId = laterId(laterId(from, stream.firstId()), finished)
    return compareIds(entryId, to) <= 0 && compareIds(finished, to) < 0 ? { location, entryId } : []
  })
}

/** Whether some group has a dead letter that is as old as `diedAt`. */
function mayHaveLetters(state: Keyspace, queue: string, diedAt: Ms): boolean {
  if (diedAt === 0) return false
  const managed = inspectStreamAt(state, queue, 'queue')?.groups.managed ?? []
  return [WORKERS, ...managed.map(([name]) => name)].some(name => {
    const dead = inspectStreamAt(state, queue, 'dead', name)
    return dead !== null && dead.length > 0 && dead.firstId().ms <= diedAt
  })
}

/** The namesakes with which an expired record stays. @returns null: none of them can exist any more */
export function renewedNamesakes(
  state: Keyspace,
  queue: string,
  record: TableRecord,
  now: Ms,
): Namesakes | null {
  const known = namesakesOf(record, now)
  const { earlier, diedAt } = known
  const isNeeded =
    (earlier !== null && startsOf(state, queue, record.id, earlier).length > 0) ||
    mayHaveLetters(state, queue, diedAt)
  return isNeeded ? { ...known, keptUntil: now + RENEWAL_MS } : null
}
