// The tenants of a queue, and the filters that choose jobs (docs/tenants.md).

import type * as wire from '../../gen/slotcast/v1/job.ts'
import { checkFlag, checkText } from '../arguments.ts'
import { msOf } from '../consume/duration.ts'
import { UsageError } from '../errors.ts'
import { type TenantLimits, tenantLimitsIn } from './queue-settings.ts'

const TENANT_BYTES_MAX = 64

/** The option that names the tenant of a job. */
export type TenantOption = {
  /**
   * The tenant to which the job's id belongs. You do not need it if you pass the job as an object that has its tenant.
   */
  readonly tenant?: string
}

/** A filter that chooses jobs. A job must fit all parts that you pass. Filters need cluster version 16. */
export type JobFilter = {
  /** Chooses the jobs of this tenant. The empty name stands for the jobs without a tenant. */
  readonly tenant?: string
  /** Chooses the jobs whose id begins with this text. */
  readonly idPrefix?: string
  /** Chooses the jobs whose `error` contains this text. Upper and lower case differ. */
  readonly errorContains?: string
  /**
   * Chooses the jobs that are parked, or with false those that are not. Without it, `removeAll` leaves parked jobs
   * alone, and the other calls choose both. It needs cluster version 17.
   */
  readonly parked?: boolean
}

/** The counts and the limits of one tenant, as {@link Queue.tenants} yields them. */
export type TenantStatus = {
  /** The name of the tenant. It is empty for the jobs without a tenant. */
  readonly name: string
  /** How many of the tenant's jobs wait for their turn, for an earlier job with their `order`, or for a retry. */
  readonly waiting: number
  /** How many of the tenant's jobs are running. */
  readonly running: number
  /** How many of the tenant's jobs are dead. */
  readonly dead: number
  /**
   * How many milliseconds ago the tenant's oldest waiting job was added or became due. It is undefined if no job waits.
   */
  readonly oldestWaitMs: number | undefined
  /** The limits that apply to the tenant. `pausedForMs` is the time that is left of a pause with an end. */
  readonly settings: Required<TenantLimits> & { readonly pausedForMs?: number }
}

export const FILTER_NAMES = {
  tenant: true,
  idPrefix: true,
  errorContains: true,
  parked: true,
} as const

/** The cluster checks a name too, but the row of a transaction only after its commit. @throws UsageError */
export function checkTenant(name: string | undefined): void {
  if (name === undefined || name === '') return
  checkText('tenant', name)
  if (Buffer.byteLength(name) > TENANT_BYTES_MAX)
    throw new UsageError(`the name of a tenant has at most ${TENANT_BYTES_MAX} bytes`)
}

/** @returns undefined: all jobs fit @throws UsageError */
export function filterMessageOf(filter: JobFilter): wire.JobFilter | undefined {
  const { tenant, idPrefix, errorContains, parked } = filter
  checkTenant(tenant)
  checkText('idPrefix', idPrefix)
  checkText('errorContains', errorContains)
  checkFlag('parked', parked)
  if ((tenant ?? idPrefix ?? errorContains ?? parked) === undefined) return undefined
  return { tenant, idPrefix: idPrefix ?? '', errorContains: errorContains ?? '', parked }
}

/** For a change, a part that is undefined by mistake would choose the jobs of all tenants. @throws UsageError */
export function strictFilterOf(filter: JobFilter): wire.JobFilter {
  for (const name of Object.keys(FILTER_NAMES) as (keyof JobFilter)[])
    if (name in filter && filter[name] === undefined)
      throw new UsageError(`${name} is undefined. To choose jobs with any, leave it out`)
  return filterMessageOf(filter) ?? { idPrefix: '', errorContains: '' }
}

export function tenantStatusOf(status: wire.TenantStatus): TenantStatus {
  const { name, oldestWait, settings } = status
  return {
    name,
    waiting: Number(status.waiting),
    running: Number(status.running),
    dead: Number(status.dead),
    oldestWaitMs: oldestWait && msOf(oldestWait),
    settings: {
      ...tenantLimitsIn(settings),
      ...(settings?.pausedFor && { pausedForMs: msOf(settings.pausedFor) }),
    },
  }
}
