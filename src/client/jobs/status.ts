// What a queue tells of its jobs. Times are Unix ms.

import type * as wire from '../../gen/slotcast/v1/job.ts'
import type { JobServiceDescribeResponse } from '../../gen/slotcast/v1/job_service.ts'
import { msOf } from '../consume/duration.ts'
import { UsageError } from '../errors.ts'
import { JobFailure, type JobStory } from './failure.ts'
import { GROUP } from './job.ts'
import { storedValueOf } from './payload.ts'
import { type StoredSettings, settingsIn } from './queue-settings.ts'

/** In the order of job.proto, from 1. */
const STATES = ['delayed', 'waiting', 'running', 'done', 'dead'] as const

export type JobState = (typeof STATES)[number]

/** What the job lacks is undefined. So are stored values that are not JSON. */
export type JobStatus = Partial<JobStory> & {
  /** The group whose view this is. */
  readonly group?: string
  readonly id: string | undefined
  readonly tenant?: string | undefined
  /** After `later:`, `dead:` or `tenant:NAME:` if it is in such a stream. It changes when the job moves. */
  readonly entryId: string
  readonly state: JobState
  /** No schema has checked it. It goes with the entry of a finished job. */
  readonly data: unknown
  readonly order: string | undefined
  /** How many attempts have begun. */
  readonly deliveries: number
  readonly progress: unknown
  readonly result: unknown
  /** The reason of its last failure. If it is done: why its result was dropped. */
  readonly error: string | undefined
  /** The worker that has it, or had it last. */
  readonly worker: string | undefined
  readonly times: Readonly<
    Record<'addedAt' | 'dueAt' | 'startedAt' | 'endedAt', number | undefined>
  >
  /** The name of a cell that a parked job waits for. Its state is `delayed`. */
  readonly waitsFor?: string
  /** Oldest first. Only `get` tells them, and a job that is done has none. */
  readonly cells?: readonly JobCell[]
  /** The job that has added this one as a child. It has the same tenant. */
  readonly parent?: { readonly queue: string; readonly id: string }
}

/** A step, a sleep, a signal or a set of children. */
export type JobCell = {
  readonly name: string
  readonly kind: 'step' | 'sleep' | 'signal' | 'children'
  /** Only a signal has `timeout`, and only children have `failed`. */
  readonly state: 'waiting' | 'done' | 'timeout' | 'failed'
  /** The step's result or the signal's value, unless it has more than 1 KiB. */
  readonly value: unknown
  readonly valueBytes: number
  readonly times: Readonly<Record<'startedAt' | 'dueAt' | 'endedAt', number | undefined>>
  /** The `id` of each child is `idPrefix` and its index. */
  readonly children?: Readonly<
    Record<'queue' | 'idPrefix', string> & Record<'count' | 'done' | 'failed', number>
  >
}

export type Schedule = {
  readonly name: string
  readonly tenant?: string
  readonly rule: string | number
  readonly data: unknown
  readonly dueAt: number | undefined
}

/** `done` includes the jobs that are forgotten. */
type Counts = Readonly<Record<JobState | 'schedules', number>>

export type QueueDescription = {
  readonly counts: Counts
  /** How many dead jobs each further group has. Nodes before 0.5 tell none. */
  readonly deadOfGroups?: Readonly<Record<string, number>>
  /** The ids that the queue remembers, and what they cost on each replica. Null below cluster version 16. */
  readonly ids?: {
    readonly count: number
    readonly memoryBytes: number
    readonly diskBytes: number
    /** How many of them are strings, which take far more memory. It may be an estimate. */
    readonly strings: number
  } | null
  /** Null until a worker or `configure` has set up the queue. */
  readonly settings: StoredSettings | null
  /** By their numbers; empty if the queue has none. */
  readonly partitions: readonly { readonly key: string; readonly counts: Counts }[]
}

export function stateNumberOf(state: JobState): wire.JobState {
  if (!STATES.includes(state)) throw new UsageError(`state must be one of ${STATES.join(', ')}`)
  return (STATES.indexOf(state) + 1) as wire.JobState
}

export function storyOf({ failure, attempts }: wire.Job): JobStory {
  return {
    failure: failure && new JobFailure(failure),
    attempts: attempts.map(({ worker, startTime, endTime, reason }) => ({
      worker,
      startedAt: startTime && msOf(startTime),
      endedAt: endTime && msOf(endTime),
      reason,
    })),
  }
}

export function statusOf(job: wire.Job): JobStatus & JobStory {
  return {
    id: job.id || undefined,
    ...(job.tenant && { tenant: job.tenant }),
    entryId: job.entry,
    state: STATES[job.state - 1] as JobState,
    data: storedValueOf(job.data),
    order: job.order || undefined,
    deliveries: job.deliveries,
    progress: storedValueOf(job.progress),
    result: storedValueOf(job.result),
    error: job.error || undefined,
    ...storyOf(job),
    group: job.group || GROUP,
    worker: job.worker || undefined,
    times: {
      addedAt: job.addTime && msOf(job.addTime),
      dueAt: job.dueTime && msOf(job.dueTime),
      startedAt: job.startTime && msOf(job.startTime),
      endedAt: job.endTime && msOf(job.endTime),
    },
    ...(job.waitsFor && { waitsFor: job.waitsFor }),
    ...(job.cells.length > 0 && { cells: job.cells.map(cellOf) }),
    ...(job.parent && { parent: job.parent }),
  }
}

function cellOf(cell: wire.JobCell): JobCell {
  return {
    name: cell.name,
    kind: cell.kind as JobCell['kind'],
    state: cell.state as JobCell['state'],
    value: storedValueOf(cell.value),
    valueBytes: cell.valueBytes,
    times: {
      startedAt: cell.startTime && msOf(cell.startTime),
      dueAt: cell.dueTime && msOf(cell.dueTime),
      endedAt: cell.endTime && msOf(cell.endTime),
    },
    ...(cell.children && { children: cell.children }),
  }
}

export function scheduleOf({ schedule, tenant, rule, data, dueTime }: wire.Job): Schedule {
  return {
    name: schedule,
    ...(tenant && { tenant }),
    rule: /^\d+$/.test(rule) ? Number(rule) : rule,
    data: storedValueOf(data),
    dueAt: dueTime && msOf(dueTime),
  }
}

export function descriptionOf(response: JobServiceDescribeResponse): Required<QueueDescription> {
  const dead = Object.entries(response.deadOfGroups).map(([group, count]) => [group, Number(count)])
  return {
    counts: countsOf(response.counts),
    deadOfGroups: Object.fromEntries(dead),
    ids: response.ids ? idsOf(response.ids) : null,
    settings: response.settings ? settingsIn(response.settings) : null,
    partitions: response.partitions.map(({ key, counts }) => ({ key, counts: countsOf(counts) })),
  }
}

function idsOf(ids: wire.JobIds): Required<QueueDescription>['ids'] {
  return {
    count: Number(ids.count),
    memoryBytes: Number(ids.memoryBytes),
    diskBytes: Number(ids.diskBytes),
    strings: Number(ids.strings),
  }
}

function countsOf(counts: wire.JobCounts | undefined): Counts {
  const numbers = [...STATES, 'schedules' as const].map(name => [name, Number(counts?.[name] ?? 0)])
  return Object.fromEntries(numbers)
}
