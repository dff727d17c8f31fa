// Converts between the messages of JobService and the broker's types. The broker checks the values.

import { timesOf } from '../../../base/job-options.ts'
import type { Ms } from '../../../base/types.ts'
import type { NewJob } from '../../../broker/jobs/adding.ts'
import type { QueueDescription } from '../../../broker/jobs/job-service.ts'
import type { JobInfo } from '../../../broker/jobs/replies.ts'
import type { TenantStatus } from '../../../broker/jobs/tenant-list.ts'
import type { Duration } from '../../../gen/google/protobuf/duration.ts'
import type { Recurrence } from '../../../gen/slotcast/v1/delivery.ts'
import type * as wire from '../../../gen/slotcast/v1/job.ts'
import type { JobServiceDescribeResponse } from '../../../gen/slotcast/v1/job_service.ts'
import { JOB_STATES } from '../../../machine/stream/jobs/format.ts'
import type { QueueSettings } from '../../../machine/stream/jobs/queue-settings.ts'
import type { TenantSettings } from '../../../machine/stream/tenants/limits.ts'
import { durationOf } from '../mapping/reading.ts'
import { milliseconds } from '../mapping/writing.ts'

const UINT32_MAX = 0xffff_ffff

/** Also of a Timestamp. @returns -1 if it is negative or malformed */
export function msOf(duration: Duration | undefined): Ms | undefined {
  return duration && Number(milliseconds(duration) ?? -1)
}

/** Also a Timestamp. */
export function durationOrNone(ms: Ms): Duration | undefined {
  return ms === 0 ? undefined : durationOf(BigInt(ms))
}

export function settingsOf(given: wire.QueueSettings | undefined): QueueSettings {
  if (given === undefined) return {}
  const { backoff, rate, keepFinished, maxDeliveries, paused } = given
  return {
    leaseMs: msOf(given.lease),
    maxDeliveries,
    backoffMs: backoff && [msOf(backoff.min) ?? 0, msOf(backoff.max) ?? 0],
    rate: rate && [rate.count, msOf(rate.period) ?? 0],
    keepFinished: keepFinished === undefined ? undefined : Number(keepFinished),
    timeoutMs: msOf(given.timeout),
    paused,
    retentionMs: msOf(given.retention),
    groups: given.groups,
    maxRunning: given.maxRunning,
    tenants: given.tenants && tenantSettingsOf(given.tenants),
  }
}

export function tenantSettingsOf(given: wire.TenantSettings | undefined): TenantSettings {
  if (given === undefined) return {}
  const { concurrency, rate, weight, paused, pausedFor, reset } = given
  return {
    concurrency,
    rate: rate && [rate.count, msOf(rate.period) ?? 0],
    weight,
    paused,
    pausedForMs: msOf(pausedFor),
    reset: reset || undefined,
  }
}

function tenantSettingsMessageOf(settings: TenantSettings): wire.TenantSettings {
  const { concurrency, rate, weight, paused, pausedForMs = 0 } = settings
  return {
    concurrency,
    rate: rate && { count: rate[0], period: durationOrNone(rate[1]) },
    weight,
    paused,
    pausedFor: durationOrNone(pausedForMs),
    reset: false,
  }
}

export function newJobOf({ when, ...job }: wire.NewJob): NewJob {
  return {
    ...job,
    ...timesOf(job, msOf),
    delayMs: when?.$case === 'delay' ? msOf(when.value) : undefined,
    at: when?.$case === 'at' ? msOf(when.value) : undefined,
    every: when?.$case === 'every' ? scheduleOf(when.value) : undefined,
  }
}

function scheduleOf({ name, rule }: Recurrence): NewJob['every'] {
  const text = rule?.$case === 'interval' ? String(msOf(rule.value)) : (rule?.value ?? '')
  return { name, rule: text }
}

export function jobMessageOf(job: JobInfo): wire.Job {
  return {
    ...job,
    state: (JOB_STATES.indexOf(job.state) + 1) as wire.JobState,
    deliveries: Math.min(job.deliveries, UINT32_MAX),
    addTime: durationOrNone(job.addedAt),
    dueTime: durationOrNone(job.dueAt),
    startTime: durationOrNone(job.startedAt),
    endTime: durationOrNone(job.endedAt),
    failure: job.failure === null ? undefined : { ...job.failure, causes: [...job.failure.causes] },
    attempts: job.attempts.map(({ worker, startedAt, endedAt, reason }) => ({
      worker,
      startTime: durationOrNone(startedAt),
      endTime: durationOrNone(endedAt),
      reason,
    })),
    cells: job.cells.map(({ startedAt, dueAt, endedAt, ...cell }) => ({
      ...cell,
      startTime: durationOrNone(startedAt),
      dueTime: durationOrNone(dueAt),
      endTime: durationOrNone(endedAt),
    })),
  }
}

export function tenantMessageOf(tenant: TenantStatus): wire.TenantStatus {
  const { name, waiting, running, dead, oldestWaitMs, settings } = tenant
  return {
    name,
    ...widened({ waiting, running, dead }),
    oldestWait: oldestWaitMs === null ? undefined : durationOf(BigInt(oldestWaitMs)),
    settings: tenantSettingsMessageOf(settings),
  }
}

function widened<N extends string>(counts: Readonly<Record<N, number>>): Record<N, bigint> {
  const wide = Object.fromEntries(
    Object.entries<number>(counts).map(([name, n]) => [name, BigInt(n)]),
  )
  return wide as Record<N, bigint>
}

export function descriptionMessageOf({
  partitions,
  counts,
  ids,
  deadOfGroups,
  settings,
}: QueueDescription): JobServiceDescribeResponse {
  return {
    counts: widened(counts),
    ids: ids === null ? undefined : widened(ids),
    deadOfGroups: Object.fromEntries([...deadOfGroups].map(([name, n]) => [name, BigInt(n)])),
    partitions: partitions.map(each => ({ ...each, counts: widened(each.counts) })),
    settings:
      settings === null
        ? undefined
        : {
            lease: durationOrNone(settings.leaseMs),
            maxDeliveries: settings.maxDeliveries,
            backoff: {
              min: durationOrNone(settings.backoffMs[0]),
              max: durationOrNone(settings.backoffMs[1]),
            },
            rate: { count: settings.rate[0], period: durationOrNone(settings.rate[1]) },
            keepFinished: BigInt(settings.keepFinished),
            timeout: durationOrNone(settings.timeoutMs),
            paused: settings.paused,
            retention: durationOrNone(settings.retentionMs),
            groups: [...settings.groups],
            maxRunning: settings.maxRunning,
            tenants: settings.tenants && tenantSettingsMessageOf(settings.tenants),
          },
  }
}
