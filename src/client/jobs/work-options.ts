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
 * A worker sends only the settings that it is given, and logs those that it inherits from running workers.
 * `rate: null` and `timeoutMs: 0` ask for no limit.
 */
export type WorkOptions<Data = unknown> = Omit<
  QueueSettings,
  'paused' | 'retentionMs' | 'groups' | 'maxRunning' | 'tenants'
> & {
  /** Each group gets every job, but only `workers`, the default, decides a job's state. */
  readonly group?: string
  /** How many jobs this worker runs at a time. Default: 1. */
  readonly concurrency?: number
  /** Called when the handler throws. Default: `console.error`. */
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
    group: group ?? '',
    worker,
    concurrency,
    settings: settingsMessageOf(options),
  })
}
