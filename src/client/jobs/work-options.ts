// The options of a worker, and the settings that they give its queue. Times are in milliseconds.

import { checkWhole } from '../arguments.ts'
import { UsageError } from '../errors.ts'
import { OptionNames } from '../option-names.ts'
import type { GroupSettings } from '../typed/group-settings.ts'
import type { StreamSettings } from '../typed/stream-settings.ts'
import type { Job } from './job.ts'

const CONCURRENCY_MAX = 65_536
/** Leases are renewed at each third, by a timer of 25 ms. */
const LEASE_MS_MIN = 100
/** Each run of a worker is a new consumer, so the group must forget old ones. */
const CONSUMER_TTL_MS = 3_600_000

/** All but `concurrency` and `onFailure` are settings of the queue, which each worker sets as it starts. */
export type WorkOptions<Data = unknown> = {
  /** How many jobs this worker runs at a time. Default: 1. */
  readonly concurrency?: number
  /** Called when the handler throws. */
  readonly onFailure?: (error: unknown, job: Job<Data>) => void
  /** How long the jobs of a dead worker wait for another. Default: 30,000. */
  readonly leaseMs?: number
  /** A job that fails this often becomes a dead letter. 0: never. Default: 5. */
  readonly maxDeliveries?: number
  /** The wait after the first failure, which then doubles, and the longest wait. Default: 1,000 and 60,000. */
  readonly backoffMs?: readonly [min: number, max: number]
  /** All workers together begin on average `count` jobs in `perMs`. Default: no limit. */
  readonly rate?: Rate
  /** Finished jobs are deleted while the stream is longer than this. `Infinity` keeps all. Default: 0. */
  readonly keepFinished?: number
}

type Rate = { readonly count: number; readonly perMs: number }

export type WorkPlan = {
  readonly concurrency: number
  readonly group: GroupSettings
  readonly retention: StreamSettings
}

const NAMES = new OptionNames<WorkOptions>('work', {
  ...{ concurrency: true, onFailure: true, leaseMs: true, maxDeliveries: true },
  ...{ backoffMs: true, rate: true, keepFinished: true },
})
const RATE_NAMES = new OptionNames<Rate>('rate', { count: true, perMs: true })

/** @throws UsageError */
export function workPlanOf(options: WorkOptions): WorkPlan {
  NAMES.check(options)
  const { concurrency = 1, leaseMs = 30_000, maxDeliveries = 5, keepFinished = 0 } = options
  const { backoffMs = [1_000, 60_000], rate, onFailure } = options
  checkWhole('concurrency', concurrency, 1)
  if (concurrency > CONCURRENCY_MAX)
    throw new UsageError(`concurrency must be at most ${CONCURRENCY_MAX}`)
  if (onFailure !== undefined && typeof onFailure !== 'function')
    throw new UsageError('onFailure must be a function')
  checkWhole('leaseMs', leaseMs, LEASE_MS_MIN)
  checkWhole('maxDeliveries', maxDeliveries)
  checkBackoff(backoffMs)
  if (rate !== undefined) checkRate(rate)
  const maxLength = keepFinished === Infinity ? null : keepFinished
  if (keepFinished !== Infinity) checkWhole('keepFinished', keepFinished)
  return {
    concurrency,
    group: {
      ...{ leaseMs, maxDeliveries, backoffMs, rate: rate ?? null },
      ...{ orderBy: 'order', consumerTtlMs: CONSUMER_TTL_MS },
    },
    retention: { maxLength, references: 'acked' },
  }
}

function checkBackoff(backoffMs: readonly [number, number]): void {
  if (!Array.isArray(backoffMs) || backoffMs.length !== 2)
    throw new UsageError('backoffMs must be [min, max]')
  checkWhole('backoffMs[0]', backoffMs[0] ?? Number.NaN)
  checkWhole('backoffMs[1]', backoffMs[1] ?? Number.NaN, backoffMs[0])
}

function checkRate(rate: Rate): void {
  RATE_NAMES.check(rate)
  checkWhole('rate.count', rate.count ?? Number.NaN, 1)
  checkWhole('rate.perMs', rate.perMs ?? Number.NaN, 1)
}
