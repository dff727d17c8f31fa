// The tenants of a queue, and the filters that choose jobs (docs/tenants.md).

import type * as wire from '../../gen/slotcast/v1/job.ts'
import { checkText } from '../arguments.ts'
import { msOf } from '../consume/duration.ts'
import { UsageError } from '../errors.ts'
import { type TenantLimits, tenantLimitsIn } from './queue-settings.ts'

const TENANT_BYTES_MAX = 64

export type TenantOption = {
  /** The tenant to which the `id` belongs. An object that names a job has its own. */
  readonly tenant?: string
}

/** A job must fit all parts that are given. */
export type JobFilter = {
  /** The empty name stands for the jobs without a tenant. */
  readonly tenant?: string
  readonly idPrefix?: string
  /** A part of the reason of the job's last failure. */
  readonly errorContains?: string
}

export type TenantStatus = {
  /** Empty for the jobs without a tenant. */
  readonly name: string
  /** Its jobs that wait for their turn, for their `order` or for a retry. */
  readonly waiting: number
  readonly running: number
  readonly dead: number
  /** How long ago its oldest waiting job was added or became due. Undefined if none waits. */
  readonly oldestWaitMs: number | undefined
  /** The limits that apply to it. `pausedForMs` is the rest of such a pause. */
  readonly settings: Required<TenantLimits> & { readonly pausedForMs?: number }
}

export const FILTER_NAMES = { tenant: true, idPrefix: true, errorContains: true } as const

/** The cluster checks a name too, but the row of a transaction only after its commit. @throws UsageError */
export function checkTenant(name: string | undefined): void {
  if (name === undefined || name === '') return
  checkText('tenant', name)
  if (Buffer.byteLength(name) > TENANT_BYTES_MAX)
    throw new UsageError(`the name of a tenant has at most ${TENANT_BYTES_MAX} bytes`)
}

/** @returns undefined: all jobs fit @throws UsageError */
export function filterMessageOf(filter: JobFilter): wire.JobFilter | undefined {
  const { tenant, idPrefix, errorContains } = filter
  checkTenant(tenant)
  checkText('idPrefix', idPrefix)
  checkText('errorContains', errorContains)
  if ((tenant ?? idPrefix ?? errorContains) === undefined) return undefined
  return { tenant, idPrefix: idPrefix ?? '', errorContains: errorContains ?? '' }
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
