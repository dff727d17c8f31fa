// A stream with groups, and the refresh that brings what is known of them up to date.

import type { Argv } from '../../base/argv.ts'
import type { Database } from '../../base/database.ts'
import { getOrMake } from '../../base/get-or-make.ts'
import type { Ms } from '../../base/types.ts'
import type { Keyspace } from '../../machine/keys/keyspace.ts'
import { readerOf } from '../../machine/stream/commands/xreadgroup.ts'
import { deadLetterKeyOf } from '../../machine/stream/delivery/companions.ts'
import { type Lag, lagCounter } from '../../machine/stream/delivery/figures.ts'
import type { Group } from '../../machine/stream/groups/group.ts'
import { WORKERS } from '../../machine/stream/jobs/format.ts'
import { ownLengthOf } from '../../machine/stream/jobs/own-counts.ts'
import type { Stream } from '../../machine/stream/stream.ts'
import { activeTenantsOf } from '../../machine/stream/tenants/configuring.ts'
import { bystandersOf } from './bystanders.ts'
import { GroupVerdict } from './group-problems.ts'
import { LongJobs } from './long-jobs.ts'
import { type Member, memberOf } from './partition-keys.ts'
import type { ReportSlicer, Sliced } from './slices.ts'
import { type GroupSurvey, NEVER, surveyOf } from './survey.ts'
import { surveyTenants } from './tenant-survey.ts'
import { TrackedGroup } from './tracked-group.ts'

/** A group with more pending entries and consumers is not surveyed at every refresh. */
const SURVEYED_ALWAYS_MAX = 10_000
/** A large group's next survey waits this long for each pending entry and consumer: some hundred times the work. */
const SURVEY_PAUSE_MS: Ms = 0.02
const GROUP_UNITS = 30
const READER_UNITS = 8

export type RefreshContext = {
  readonly keyspace: Keyspace
  readonly slicer: ReportSlicer
  readonly now: Ms
  readonly stuckAfter: Ms
  /** The writes that are blocked on `key`. */
  blockedOn(key: string): readonly Argv[]
}

/** The length of the stream at `key`; 0: there is none. */
export function deadCountOf(keyspace: Keyspace, key: string, deadKey: string | null): number {
  const value = deadKey === null ? null : keyspace.inspect(deadKey)
  return ownLengthOf(keyspace, key, value?.type === 'stream' ? value : null)
}

/** Whether a worker or an operator has set the stream up as a queue of jobs. */
export function isSetUpQueue(stream: Stream): boolean {
  return stream.queue !== null || (stream.groups.get(WORKERS)?.management ?? null) !== null
}

/** The consumers that are blocked on `key`, by group. */
function* readersOn(key: string, context: RefreshContext): Sliced<Map<string, Set<string>>> {
  const readers = new Map<string, Set<string>>()
  for (const argv of context.blockedOn(key)) {
    const reader = readerOf(argv)
    if (reader !== null) getOrMake(readers, reader.group, () => new Set()).add(reader.consumer)
    if (context.slicer.spend(READER_UNITS)) yield
  }
  return readers
}

/** When the next survey is allowed, Unix ms. */
function surveyAt({ group, surveyedAt }: TrackedGroup, now: Ms): Ms {
  const size = group.pending.size + group.consumerCount
  return size <= SURVEYED_ALWAYS_MAX || now < surveyedAt ? now : surveyedAt + size * SURVEY_PAUSE_MS
}

export class TrackedStream {
  readonly key: string
  readonly stream: Stream
  /** Null: it is no partition. */
  readonly partition: Member | null
  /** The groups by name. A refresh replaces the array. */
  groups: readonly TrackedGroup[] = []
  /** The groups with findings. */
  withProblems: readonly TrackedGroup[] = []
  /** From when on the stream needs a refresh although it has not changed, Unix ms. */
  dueAt: Ms = 0

  constructor(key: string, stream: Stream) {
    this.key = key
    this.stream = stream
    const member = memberOf({ key, value: stream })
    this.partition = member?.rest === '' ? member : null
  }

  find(name: string): TrackedGroup | undefined {
    const { groups } = this
    let low = 0
    for (let high = groups.length; low < high;) {
      const middle = (low + high) >>> 1
      if ((groups[middle] as TrackedGroup).name < name) low = middle + 1
      else high = middle
    }
    return groups[low]?.name === name ? groups[low] : undefined
  }

  *refresh(context: RefreshContext): Sliced {
    const { keyspace, slicer, now, stuckAfter } = context
    const rows = this.#rows(keyspace.number)
    const tenants = activeTenantsOf(this.stream)
    const hasTenants = tenants !== null || keyspace.table.backlogs.of(this.key).size > 0
    let readers: Map<string, Set<string>> | null = null
    let lagOf: Lag | null = null
    let lagSlice = 0
    let dueAt = NEVER
    for (const row of rows) {
      const { group, name } = row
      const allowedAt = surveyAt(row, now)
      if (allowedAt > now) dueAt = Math.min(dueAt, allowedAt)
      else row.noteSurvey(yield* this.#survey(row, context), now)
      row.tenants = hasTenants ? yield* surveyTenants(this, group, tenants, context) : null
      // A counter holds only until the stream changes, which it may between two slices.
      if (lagOf === null || lagSlice !== slicer.slice) {
        lagOf = lagCounter(this.stream)
        lagSlice = slicer.slice
      }
      const counted = lagOf
      const lag = this.stream.orElse(() => counted(name, group), null)
      // The block that tells it is being loaded for the next look.
      if (lag === null) dueAt = Math.min(dueAt, now)
      // As in Redis, a wrong count of the entries read can make the lag negative.
      this.#count(row, Math.max(0, Number(lag ?? row.streamLag)), context)
      let verdict = new GroupVerdict(row, now, stuckAfter)
      if (verdict.needsReaders) {
        readers ??= yield* readersOn(this.key, context)
        if (readers.has(name)) verdict = new GroupVerdict(row, now, stuckAfter, readers.get(name))
      }
      row.noteVerdict(verdict)
      dueAt = Math.min(dueAt, verdict.holdsUntil)
      if (slicer.spend(GROUP_UNITS)) yield
    }
    this.groups = rows
    this.withProblems = rows.filter(({ problems }) => problems.length > 0)
    this.dueAt = dueAt
  }

  #survey(row: TrackedGroup, context: RefreshContext): Sliced<GroupSurvey> {
    const { now, stuckAfter } = context
    const jobs = row.name === WORKERS ? new LongJobs(this.stream, row.group, now, stuckAfter) : null
    return surveyOf(
      { stream: this.stream, group: row.group },
      context,
      bystandersOf(row, context),
      jobs,
    )
  }

  /** One row for each group. A group keeps its row. */
  #rows(database: Database): readonly TrackedGroup[] {
    const { groups } = this.stream
    const known = this.groups
    let same = 0
    for (const [, group] of groups) {
      if (known[same]?.group !== group) break
      same += 1
    }
    if (same === groups.size && same === known.length) return known
    const rows = new Map<Group, TrackedGroup>(known.map(row => [row.group, row]))
    return Array.from(
      groups,
      ([name, group]) => rows.get(group) ?? new TrackedGroup(database, this, name, group),
    )
  }

  #count(row: TrackedGroup, lag: number, { keyspace, now }: RefreshContext): void {
    const { group, name } = row
    row.noteLag(this.stream, lag, now)
    row.ofJobs = group.management !== null && (this.partition !== null || isSetUpQueue(this.stream))
    const deadKey = deadLetterKeyOf(this.key, name, group)
    row.dead = deadCountOf(keyspace, this.key, deadKey)
    // A group's own dead letters arrive with a change of its stream. A named stream may be shared.
    const isNamed = (group.management?.settings.deadLetter ?? '') !== ''
    row.deadKey = row.dead > 0 || isNamed ? deadKey : null
  }
}
