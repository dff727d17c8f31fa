// One pass over the pending entries and the consumers of a group.
//
// It reads the rows and not the group's index, which a survey must not build. The group may change between two slices.

import type { Ms } from '../../base/types.ts'
import { ELECTION_GRACE_MS } from '../../machine/stream/delivery/leases.ts'
import type { Consumer, Group } from '../../machine/stream/groups/group.ts'
import { PENDING_COUNT, PENDING_TIME } from '../../machine/stream/groups/pending.ts'
import { isParkedHere, journalsIn } from '../../machine/stream/journal/ages.ts'
import { attemptsOf, type InGroup } from '../../machine/stream/journal/attempts.ts'
import { inQueue, type Journals } from '../../machine/stream/journal/journals.ts'
import type { StreamId } from '../../machine/stream/stream-id.ts'
import type { LongJobs } from './long-jobs.ts'
import type { ReportSlicer, Sliced } from './slices.ts'
import { Top } from './top.ts'

export const NEVER = Number.POSITIVE_INFINITY
/** Deliveries from which an entry is a poison entry. */
const POISON_DELIVERIES = 5
/** Consumers of one group with a finding of their own. */
export const OWNERS_MAX = 5
const ENTRY_UNITS = 2
const PARKED_UNITS = 4
const LANE_UNITS_MAX = 256
const PARENTS_MAX = 10_000

/** A consumer with overdue entries. */
export type Owner = {
  readonly consumer: Consumer
  count: number
  /** The overdue entry that was delivered first, and when. */
  id: StreamId
  since: Ms
}

/** Entries with up to so many deliveries are no poison entries before `until`, Unix ms (bystanders.ts). */
export type Bystanders = { readonly deliveriesMax: number; readonly until: Ms }

export class GroupSurvey {
  /** The earliest last delivery of an entry that a consumer has. */
  oldestAt: Ms = NEVER
  /** When the next entry becomes overdue, or a poison entry. */
  overdueAt: Ms = NEVER
  /** The parked jobs, and the entries that their order holds behind them. None of these waits for a worker. */
  parked = 0
  behindParked = 0
  /** The first parked jobs that wait for children: those with entries behind them, and the others (circles.ts). */
  readonly holdingParents: StreamId[] = []
  readonly otherParents: StreamId[] = []
  /** Deliveries before a job last parked do not count. */
  maxDeliveries = 0
  poisonCount = 0
  /** The poison entry with the most deliveries, and its consumer. */
  poison: { readonly id: StreamId; readonly consumer: string | null } | null = null
  /** The consumers with the most overdue entries. */
  owners: readonly Owner[] = NO_OWNERS
  /** The entry without a consumer that is first in line: its place, and the end of its backoff or 0. */
  released: { readonly id: StreamId; readonly place: number; readonly retryAt: Ms } | null = null
  /** The last sign of life of any consumer. */
  seenAt: Ms = -NEVER
  /** Null: its entries are no jobs. */
  longJobs: LongJobs | null = null
}

const NO_OWNERS: readonly Owner[] = []

/**
 * The last sign of life of `consumer`: a command, or an acknowledgement of one of its entries.
 *
 * Others can act in its name. So a claim that made entries older is none, nor are acknowledgements after a silence.
 */
export function lastSeen(consumer: Consumer, stuckAfter: Ms): Ms {
  const { seenTime, backdatedAt, ackedAt, ackPause } = consumer
  if (seenTime === backdatedAt) return -NEVER
  return ackPause < stuckAfter ? Math.max(seenTime, ackedAt) : seenTime
}

/**
 * Since when an entry that was delivered at `time` waits. A consumer may read ahead, so the entry gets as much time as
 * the last acknowledged one took, but not beyond that acknowledgement.
 */
function waitsSince(time: Ms, consumer: Consumer, stuckAfter: Ms): Ms {
  const { ackedAt, ackDelay, ackPause, seenTime, backdatedAt } = consumer
  if (ackPause >= stuckAfter || seenTime === backdatedAt) return time
  return Math.max(time, Math.min(time + ackDelay, ackedAt))
}

/** The idle time from which an entry is overdue. The broker takes a leased entry back by itself. */
function overdueAfter({ management }: Group, stuckAfter: Ms): Ms {
  const lease = management?.settings.lease ?? 0
  return lease === 0 ? stuckAfter : lease + ELECTION_GRACE_MS + stuckAfter
}

export function isPoison(deliveries: number, { management }: Group): boolean {
  // Up to its limit the broker deals with the entry.
  return deliveries >= POISON_DELIVERIES && deliveries > (management?.settings.maxDeliveries ?? 0)
}

/** Notes the delivery count of the entry under the cursor. */
function noteDeliveries(
  survey: GroupSurvey,
  inGroup: InGroup,
  bystanders: Bystanders | null,
): void {
  const { group } = inGroup
  const count = group.pending.wide(PENDING_COUNT)
  const hasJournals = inGroup.stream.queue?.journals
  const deliveries = Number(hasJournals ? attemptsOf(inGroup, group.pending.id(), count) : count)
  if (bystanders !== null && deliveries <= bystanders.deliveriesMax)
    survey.overdueAt = Math.min(survey.overdueAt, bystanders.until)
  else if (isPoison(deliveries, group)) {
    survey.poisonCount += 1
    if (deliveries > survey.maxDeliveries)
      survey.poison = { id: group.pending.id(), consumer: group.ownerHere()?.name ?? null }
  }
  survey.maxDeliveries = Math.max(survey.maxDeliveries, deliveries)
}

function noteReleased(survey: GroupSurvey, group: Group): void {
  const place = Number(group.pending.wide(PENDING_TIME))
  if (place < (survey.released?.place ?? NEVER))
    survey.released = { id: group.pending.id(), place, retryAt: group.retryAtHere() }
}

/** Notes the parked job under the cursor. @returns the work, in the units of slices.ts */
function noteParked(
  survey: GroupSurvey,
  { management, pending }: Group,
  journals: Journals,
): number {
  const lanes = management?.lanes
  const mayHold = lanes && lanes.passedCount > lanes.readyCount
  const behind = mayHold ? lanes.countBehind(pending.id()) : 0
  survey.parked += 1
  survey.behindParked += behind
  const parents = behind > 0 ? survey.holdingParents : survey.otherParents
  if (parents.length < PARENTS_MAX && journals.at(inQueue(pending.id()))?.openCount)
    parents.push(pending.id())
  return PARKED_UNITS + Math.min(behind, LANE_UNITS_MAX)
}

function noteOverdue(owners: Map<Consumer, Owner>, consumer: Consumer, group: Group): void {
  const since = group.timeHere()
  const owner = owners.get(consumer)
  if (owner === undefined) {
    owners.set(consumer, { consumer, count: 1, id: group.pending.id(), since })
    return
  }
  owner.count += 1
  if (since >= owner.since) return
  owner.id = group.pending.id()
  owner.since = since
}

function* worstOf(owners: Map<Consumer, Owner>, slicer: ReportSlicer): Sliced<readonly Owner[]> {
  const top = new Top<Owner>(OWNERS_MAX, (a, b) => b.count - a.count || a.since - b.since)
  for (const owner of owners.values()) if (top.offer(owner, slicer)) yield
  return top.first()
}

export function* surveyOf(
  inGroup: InGroup,
  { now, stuckAfter, slicer }: { now: Ms; stuckAfter: Ms; slicer: ReportSlicer },
  bystanders: Bystanders | null,
  longJobs: LongJobs | null,
): Sliced<GroupSurvey> {
  const survey = new GroupSurvey()
  survey.longJobs = longJobs
  const { group } = inGroup
  const { pending } = group
  const journals = journalsIn(inGroup)
  const overdueAfterMs = overdueAfter(group, stuckAfter)
  let owners: Map<Consumer, Owner> | null = null
  // Entries and consumers that are added meanwhile must not keep the pass from ending.
  pending.first()
  for (let left = pending.size; left > 0 && pending.valid; left -= 1) {
    let units = ENTRY_UNITS
    if (journals !== null && isParkedHere(journals, group, now))
      units = noteParked(survey, group, journals)
    else noteDeliveries(survey, inGroup, bystanders)
    const consumer = group.ownerHere()
    if (consumer === null) noteReleased(survey, group)
    else {
      longJobs?.note(consumer)
      const time = group.timeHere()
      survey.oldestAt = Math.min(survey.oldestAt, time)
      const overdueAt = waitsSince(time, consumer, stuckAfter) + overdueAfterMs
      if (overdueAt > now) survey.overdueAt = Math.min(survey.overdueAt, overdueAt)
      else {
        owners ??= new Map()
        noteOverdue(owners, consumer, group)
      }
    }
    pending.next()
    if (!pending.valid || !slicer.spend(units)) continue
    const next = pending.id()
    yield
    pending.seek(next)
  }
  let left = group.consumerCount
  for (const consumer of group.consumers()) {
    survey.seenAt = Math.max(survey.seenAt, lastSeen(consumer, stuckAfter))
    left -= 1
    if (left === 0) break
    if (slicer.spend(1)) yield
  }
  if (owners !== null) survey.owners = yield* worstOf(owners, slicer)
  return survey
}
