// The names and limits that make a stream a queue of jobs (docs/jobs.md). They change only with a level.

import type { Argv } from '../../../base/argv.ts'
import { isTextAt } from '../../../base/ascii.ts'
import { type EntryFields, findValue, wordAt } from '../delivery/notes.ts'

/** The group whose progress is a job's state. */
export const WORKERS = 'workers'
/** Further groups that Configure stores, and that XJOB DESCRIBE names. */
export const GROUPS_MAX = 32

export const JOB_FIELDS = {
  data: 'data',
  id: 'id',
  order: 'order',
  timeout: 'timeout-ms',
  keepResult: 'keep-result',
  unique: 'id-unique',
  replace: 'id-replace',
  request: 'id-request',
  tenant: '@tenant',
  parent: '@parent',
  origin: '@origin',
} as const

/**
 * The value of `XADD JOB` that stands for the default: one day, counted from when the job is due. Below
 * SHARED_QUEUES_LEVEL it is an ordinary time, so a producer need not know the cluster's version.
 */
export const REMEMBER_DEFAULT = 86_400_001
export const REMEMBER_DEFAULT_MS = 86_400_000

/** The bit of each option of a worker, in snapshots and in XJOB JOIN. */
export const OPTION_BITS = {
  leaseMs: 1,
  maxDeliveries: 2,
  backoffMs: 4,
  rate: 8,
  keepFinished: 16,
  timeoutMs: 32,
} as const
export const ALL_OPTIONS = 63

export type WorkerOption = keyof typeof OPTION_BITS

export const RESULT_BYTES_MAX = 1024 * 1024
export const PROGRESS_BYTES_MAX = 1024

export const JOB_STATES = ['delayed', 'waiting', 'running', 'done', 'dead'] as const
export type JobState = (typeof JOB_STATES)[number]

/** As latin1 text; '': the entry has none. */
export function jobIdOf(entry: EntryFields): string {
  const at = findValue(entry, JOB_FIELDS.id)
  return at < 0 ? '' : wordAt(entry, at)
}

/** The word of the job's `id` among the fields from word `from` to `to`; -1: it has none, or an empty one. */
export function jobIdWord(argv: Argv, from: number, to: number): number {
  for (let i = from; i < to; i += 2)
    if (isTextAt(JOB_FIELDS.id, argv.buffer, argv.from(i), argv.to(i)))
      return argv.length(i + 1) > 0 ? i + 1 : -1
  return -1
}

/** False: none of the fields from word `from` on is an option of the id, which begin with `id-`, or its tenant. */
export function hasIdOptions(argv: Argv, from: number): boolean {
  for (let i = from; i < argv.count; i += 2)
    if (
      (argv.length(i) > 3 && isTextAt('id-', argv.buffer, argv.from(i), argv.from(i) + 3)) ||
      isTextAt(JOB_FIELDS.tenant, argv.buffer, argv.from(i), argv.to(i))
    )
      return true
  return false
}
