// The rules that say what is wrong with a group (docs/reference/findings.md). wording.ts puts their results into words.

import { limits } from '../../base/limits.ts'
import type { Partition } from '../../base/partitions.ts'
import type { Ms } from '../../base/types.ts'
import { opensAt, readyCountOf } from '../../machine/stream/delivery/allowance.ts'
import type { Group } from '../../machine/stream/groups/group.ts'
import type { StreamId } from '../../machine/stream/stream-id.ts'
import { CAUSES, type Cause } from './reports.ts'
import { type GroupSurvey, lastSeen, NEVER } from './survey.ts'
import type { TenantSurvey } from './tenant-survey.ts'

/** Steps of the history in a row in which the lag must have risen. */
export const GROWTH_STEPS = 3

/** The others are in circles.ts, worker-problems.ts, whole-group.ts and unlisted-partitions.ts. */
export type GroupCause = Exclude<
  Cause,
  | 'circle'
  | 'no-list'
  | 'no-queue'
  | 'hung-handler'
  | 'last-attempt'
  | 'no-worker'
  | 'hot-partition'
  | 'missing-partitions'
>

export type GroupProblem = {
  readonly cause: GroupCause
  /** The place of `cause` among all causes. */
  readonly rank: number
  /** Entries concerned. */
  readonly count: number
  readonly consumer?: string | null
  readonly id?: StreamId | undefined
  /** Since when the entries wait, Unix ms. */
  readonly since?: Ms
  /** The last sign of life of the consumer, or of any consumer; -Infinity: none is known. */
  readonly seenAt?: Ms
}

const FIRST_WARNING = CAUSES.indexOf('hung-handler')

export function isStuck({ rank }: Pick<GroupProblem, 'rank'>): boolean {
  return rank < FIRST_WARNING
}

/** A consumer may be silent for as long as its lease lasts. */
export function hasLeases({ leasedCount, management }: Group): boolean {
  return leasedCount > 0 && (management?.settings.lease ?? 0) > 0
}

/** What the rules know of a group. Times are Unix ms. */
export type GroupObservation = {
  readonly group: Group
  readonly partition: Partition | null
  readonly survey: GroupSurvey
  /** Null: its queue has no tenants. */
  readonly tenants: TenantSurvey | null
  readonly lag: number
  readonly openLag: number
  readonly openUnread: number
  readonly dead: number
  /** Since when the next new entry waits for a consumer; Infinity: there is none. */
  readonly waitingSince: Ms
  /** Since when `survey.released` is known to be first in line. */
  readonly releasedSince: Ms
  /** Steps in a row in which the lag has risen. */
  readonly rises: number
}

/** The rules for one group at one time. */
export class GroupVerdict {
  /** Worst first. */
  readonly problems: GroupProblem[] = []
  /** The `no-consumer` of a partition. It is no problem yet, since the workers may be busy in other partitions. */
  unattended: GroupProblem | null = null
  readonly isBehind: boolean
  /** From when on time alone may change the verdict. */
  holdsUntil: Ms
  /** A blocked reader could change the verdict. */
  needsReaders = false
  readonly #observation: GroupObservation
  readonly #now: Ms
  readonly #stuckAfter: Ms
  readonly #readers: ReadonlySet<string> | undefined

  /** @param readers the consumers that are blocked in XREADGROUP */
  constructor(
    observation: GroupObservation,
    now: Ms,
    stuckAfter: Ms,
    readers?: ReadonlySet<string>,
  ) {
    this.#observation = observation
    this.#now = now
    this.#stuckAfter = stuckAfter
    this.#readers = readers
    const { group, survey, tenants, lag, dead, rises, waitingSince } = observation
    const { management } = group
    const opens = management === null ? NEVER : opensAt(group, management, now)
    this.holdsUntil = Math.min(survey.overdueAt, opens, tenants?.opensAt ?? NEVER)
    this.isBehind = this.#isOld(waitingSince)
    const isPaused = management !== null && management.pausedUntil > now
    // Leases do not end during a pause.
    if (!isPaused || management.settings.lease === 0) this.#owners()
    if (survey.poison !== null) this.#add('poison-entry', survey.poisonCount, survey.poison)
    if (isPaused) this.#add('paused', lag)
    else if (!this.#noConsumer()) {
      this.#givenBack()
      // The lag of a stuck group is an effect, and more consumers would not help.
      if (rises >= GROWTH_STEPS && this.isBehind && !this.problems.some(isStuck))
        this.#add('growing-lag', lag, { since: waitingSince })
    }
    this.#longJobs()
    if (group.passedCount >= limits.heldEntriesMax) this.#add('held-limit', group.passedCount)
    if (dead > 0) this.#add('dead-letters', dead)
    this.problems.sort((a, b) => a.rank - b.rank || b.count - a.count)
  }

  #add(cause: GroupCause, count: number, details: Partial<GroupProblem> = {}): void {
    this.problems.push({ cause, rank: CAUSES.indexOf(cause), count, ...details })
  }

  /** Whether the threshold has passed since `time`. If not, the verdict ends when it has. */
  #isOld(time: Ms): boolean {
    const at = time + this.#stuckAfter
    if (at > this.#now) this.holdsUntil = Math.min(this.holdsUntil, at)
    return at <= this.#now
  }

  /** @param consumer null: any */
  #isBlocked(consumer: string | null): boolean {
    this.needsReaders = true
    const readers = this.#readers
    if (readers === undefined || (consumer !== null && !readers.has(consumer))) return false
    // A reader that leaves changes no key.
    this.holdsUntil = this.#now
    return true
  }

  #owners(): void {
    for (const { consumer, count, id, since } of this.#observation.survey.owners) {
      const { name, pendingCount } = consumer
      if (pendingCount === 0) continue
      const seenAt = lastSeen(consumer, this.#stuckAfter)
      const details = { consumer: name, id, since, seenAt }
      if (this.#isOld(seenAt) && !this.#isBlocked(name))
        this.#add('silent-consumer', pendingCount, details)
      else this.#add('unacknowledged', Math.min(count, pendingCount), details)
    }
  }

  #longJobs(): void {
    const { group, survey, openLag } = this.#observation
    if (survey.longJobs === null) return
    const { count, longest, dueAt } = survey.longJobs
    this.holdsUntil = Math.min(this.holdsUntil, dueAt)
    // With nothing to compare it to, a job is suspect only if others wait.
    if (longest !== null && (group.slowJobMs >= 0 || openLag > 0))
      this.#add('long-job', count, longest)
  }

  /** @returns whether entries wait and nobody reads */
  #noConsumer(): boolean {
    const { group, survey, tenants, openLag, openUnread, waitingSince } = this.#observation
    const { management } = group
    const count = openUnread + readyCountOf(group, this.#now)
    if (count === 0 || hasLeases(group)) return false
    const inLanes = (management?.lanes?.readyCount ?? 0) > 0 ? 0 : NEVER
    const since = Math.min(waitingSince, survey.released?.retryAt ?? NEVER, inLanes)
    if (!this.#isOld(since) || !this.#isOld(survey.seenAt) || this.#isBlocked(null)) return false
    this.#add('no-consumer', Math.max(count, tenants === null ? 0 : openLag), {
      seenAt: survey.seenAt,
    })
    if (this.#observation.partition !== null) this.unattended = this.problems.pop() ?? null
    return true
  }

  /** A plain group delivers a released entry only to a consumer that claims it. */
  #givenBack(): void {
    const { group, survey, releasedSince: since } = this.#observation
    if (group.management === null && group.releasedCount > 0 && this.#isOld(since))
      this.#add('given-back', group.releasedCount, { id: survey.released?.id, since })
  }
}
