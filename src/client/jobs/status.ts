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

/**
 * The state of a job.
 *
 * A `delayed` job waits for its time or for the end of its backoff, or is parked.
 *
 * A `waiting` job waits for a worker, or for an earlier job with the same `order`.
 *
 * A `running` job is held by a worker.
 *
 * A `done` job has succeeded.
 *
 * A `dead` job has failed for good, and stays until you retry or remove it.
 *
 * @useDeclaredType
 */
export type JobState = (typeof STATES)[number]

/**
 * What the cluster knows about a job, as {@link Queue.get} and {@link Queue.list} return it. A property is undefined if
 * the job lacks it, or if its stored value is not JSON.
 *
 * @interface
 */
export type JobStatus = Partial<JobStory> & {
  /** The group of workers in which the job has this state. */
  readonly group?: string
  /** The id that the job was added with, if any. */
  readonly id: string | undefined
  /** The tenant that the job was added with, if any. */
  readonly tenant?: string | undefined
  /**
   * The job's present entry ID, which changes when the job becomes due, dies or is retried after its death. It may
   * begin with `later:`, `dead:` or `tenant:NAME:`.
   */
  readonly entryId: string
  /** The present state of the job. */
  readonly state: JobState
  /** The job's data, which no schema has checked. It is undefined once a finished job has been deleted. */
  readonly data: unknown
  /** The ordering key that the job was added with, if any. */
  readonly order: string | undefined
  /** How many attempts have begun. */
  readonly deliveries: number
  /** The latest value that the handler has passed to {@link Job.progress}. */
  readonly progress: unknown
  /** The handler's result, if the job is done and its result was kept. */
  readonly result: unknown
  /** The reason for the job's last failure. For a done job, it says why the result was dropped. */
  readonly error: string | undefined
  /** The name of the worker that has the job, or had it last. */
  readonly worker: string | undefined
  /** When the job was added, was due, started and ended, in Unix milliseconds. */
  readonly times: Readonly<
    Record<'addedAt' | 'dueAt' | 'startedAt' | 'endedAt', number | undefined>
  >
  /**
   * The name of a sleep, a signal or a set of children that a parked job waits for. A parked job has the state
   * `delayed`.
   */
  readonly waitsFor?: string
  /** The job's steps and waits, oldest first. Only `get` returns them, and a done job has none. */
  readonly cells?: readonly JobCell[]
  /** The queue and the id of the job that has added this one as a child. Both jobs have the same tenant. */
  readonly parent?: { readonly queue: string; readonly id: string }
}

/** One step, sleep, signal or set of children of a job. */
export type JobCell = {
  /** The name that the handler has given to the step or the wait. */
  readonly name: string
  /** Whether this is a step, a sleep, a signal or a set of children. */
  readonly kind: 'step' | 'sleep' | 'signal' | 'children'
  /**
   * How far the step or the wait has come. Only a signal can have the state `timeout`, and only a step or
   * children can have `failed`.
   */
  readonly state: 'waiting' | 'done' | 'timeout' | 'failed'
  /** The result of the step or the value of the signal. It is undefined if it is larger than 1 KiB. */
  readonly value: unknown
  /** The size of the result or the value, in bytes of JSON. */
  readonly valueBytes: number
  /**
   * When the step or the wait started, is due and ended, in Unix milliseconds. It is due when a sleep ends or a wait
   * times out.
   */
  readonly times: Readonly<Record<'startedAt' | 'dueAt' | 'endedAt', number | undefined>>
  /**
   * The queue of the children, and how many there are, are done and have failed. The id of each child is `idPrefix`
   * followed by its index.
   */
  readonly children?: Readonly<
    Record<'queue' | 'idPrefix', string> & Record<'count' | 'done' | 'failed', number>
  >
}

/** A schedule, which adds a job to its queue again and again. {@link Queue.schedules} returns them. */
export type Schedule = {
  /** The name that identifies the schedule within its queue. */
  readonly name: string
  /** The tenant of the jobs that the schedule adds, if any. */
  readonly tenant?: string
  /** A cron rule, or an interval in milliseconds. */
  readonly rule: string | number
  /** The data of the jobs that the schedule adds. */
  readonly data: unknown
  /** When the schedule adds its next job, in Unix milliseconds. */
  readonly dueAt: number | undefined
}

/**
 * The number of jobs in each state, and the number of schedules. `done` also counts jobs that have been deleted since.
 */
type Counts = Readonly<Record<JobState | 'schedules', number>>

/** The counts and the settings of a queue, as {@link Queue.describe} returns them. */
export type QueueDescription = {
  /** How many jobs the queue has in each state, and how many schedules. */
  readonly counts: Counts
  /** How many dead jobs each additional group has. Nodes before release 0.5 do not report this. */
  readonly deadOfGroups?: Readonly<Record<string, number>>
  /** The ids that the queue remembers, and what they cost on each replica. It is null below cluster version 16. */
  readonly ids?: {
    /** How many ids the queue remembers. */
    readonly count: number
    /** How many bytes of memory the ids take. */
    readonly memoryBytes: number
    /** How many bytes of disk space the ids take. */
    readonly diskBytes: number
    /** How many of the ids are stored as Redis strings, which take far more memory. This may be an estimate. */
    readonly strings: number
  } | null
  /** The queue's settings. It is null until a worker or `configure` has set up the queue. */
  readonly settings: StoredSettings | null
  /**
   * The key and the counts of each partition, in the order of their numbers. The list is empty if the queue has no
   * partitions.
   */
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
