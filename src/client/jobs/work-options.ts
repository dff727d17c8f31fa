// The options of a worker, and the message that opens its calls.

import { randomBytes } from 'node:crypto'
import { hostname } from 'node:os'
import { WorkOpen } from '../../gen/slotcast/v1/work.ts'
import { checkText, checkWhole } from '../arguments.ts'
import { UsageError } from '../errors.ts'
import { OptionNames } from '../option-names.ts'
import type { Job } from './job.ts'
import {
  type QueueSettings,
  SETTING_HINTS,
  SETTING_NAMES,
  settingsMessageOf,
} from './queue-settings.ts'

const CONCURRENCY_MAX = 65_536
const HOST_LENGTH_MAX = 64

/**
 * The options of {@link Queue.work} and {@link Client.work}.
 *
 * `group`, `concurrency` and `onFailure` concern only this worker. The others are settings that the cluster stores for
 * all workers of the group (docs/reference/jobs.md#sharing-a-queue). To turn off a limit that another worker has set,
 * pass `rate: null` or `timeoutMs: 0`.
 *
 * @interface
 */
export type WorkOptions<Data = unknown> = Omit<
  QueueSettings,
  'paused' | 'retentionMs' | 'groups' | 'maxRunning' | 'tenants'
> & {
  /**
   * The worker's group. Each group gets every job, but only the group `workers` decides a job's state and result. The
   * default is `workers`.
   */
  readonly group?: string
  /** How many jobs this worker runs at a time, up to 65,536. The default is 1. */
  readonly concurrency?: number
  /** A function to call when the handler throws. By default, the worker logs the error with `console.error`. */
  readonly onFailure?: (error: unknown, job: Job<Data>) => void
}

const NAMES = new OptionNames<WorkOptions>(
  'work',
  { group: true, concurrency: true, onFailure: true, ...SETTING_NAMES },
  {
    ...SETTING_HINTS,
    retentionMs: 'give it to configure',
    maxRunning: 'give it to configure',
    tenants: 'give it to configure',
    groups: 'use group, or give it to configure',
  },
)

/** @throws UsageError */
export function openOf(
  queues: readonly { readonly name: string; readonly partitions: number | undefined }[],
  options: WorkOptions,
): WorkOpen {
  NAMES.check(options)
  const { concurrency = 1, group, onFailure } = options
  checkText('group', group)
  checkWhole('concurrency', concurrency, 1)
  if (concurrency > CONCURRENCY_MAX)
    throw new UsageError(`concurrency must be at most ${CONCURRENCY_MAX}`)
  if (onFailure !== undefined && typeof onFailure !== 'function')
    throw new UsageError('onFailure must be a function')
  const host = hostname().slice(0, HOST_LENGTH_MAX)
  const worker = `${host}-${process.pid}-${randomBytes(4).toString('hex')}`
  return WorkOpen.fromPartial({
    queues: queues.map(each => each.name),
    partitions: queues.map(each => each.partitions ?? 0),
    relocates: true,
    reportsStarts: true,
    takesSeries: true,
    takesFullSeries: true,
    takesCells: true,
    takesStepErrors: true,
    group: group ?? '',
    worker,
    concurrency,
    settings: settingsMessageOf(options),
  })
}
