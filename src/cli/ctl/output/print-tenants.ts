// Tenants in the output of `slotcast ctl`. The facts are what `--json` prints, as in the JSON API.

import type { Ms } from '../../../base/types.ts'
import type { TenantSettings, TenantStatus } from '../../../gen/slotcast/v1/job.ts'
import { shownName } from '../shell-words.ts'
import { ageText, msOf } from '../values.ts'
import { columns } from './columns.ts'
import { msText, type Row } from './print-delivery.ts'

export type LimitFacts = {
  readonly concurrency: number
  readonly rate: { readonly count: number; readonly perMs: Ms | null } | null
  readonly weight: number
  readonly paused: boolean
}

type TenantFacts = Pick<TenantStatus, 'name' | 'waiting' | 'running' | 'dead'> & {
  readonly oldestWaitMs: Ms | null
  readonly settings: LimitFacts & { readonly pausedForMs: Ms | null }
}

export function limitFacts(settings: TenantSettings | undefined): LimitFacts {
  const { concurrency = 0, rate, weight = 1, paused = false } = settings ?? {}
  return {
    concurrency,
    rate: rate?.count ? { count: rate.count, perMs: msOf(rate.period) } : null,
    weight,
    paused,
  }
}

export function tenantFacts({ oldestWait, settings, ...counts }: TenantStatus): TenantFacts {
  return {
    ...counts,
    oldestWaitMs: msOf(oldestWait),
    settings: { ...limitFacts(settings), pausedForMs: msOf(settings?.pausedFor) },
  }
}

export function tenantWords(name: string): string {
  return name === '' ? 'the jobs without a tenant' : `the tenant ${shownName(name)}`
}

export function printTenants(tenants: readonly TenantFacts[]): string {
  const counts = ['WAITING>', 'RUNNING>', 'DEAD>', 'OLDEST-WAIT>']
  return columns(
    ['TENANT', ...counts, 'CONCURRENCY>', 'RATE>', 'WEIGHT>', 'PAUSED'],
    tenants.map(({ name, waiting, running, dead, oldestWaitMs, settings }) => {
      const { concurrency, rate, weight, paused, pausedForMs } = settings
      return [
        shownName(name),
        ...[waiting, running, dead].map(String),
        ageText(oldestWaitMs),
        `${concurrency || '-'}`,
        rate ? `${rate.count}/${msText(rate.perMs).replaceAll(' ', '')}` : '-',
        `${weight}`,
        pausedForMs === null ? (paused ? 'yes' : 'no') : `for ${msText(pausedForMs)}`,
      ]
    }),
  )
}

/** The limits that differ from those of a new queue. */
export function limitRows({ concurrency, rate, weight, paused }: LimitFacts): Row[] {
  const rows: Row[] = []
  if (concurrency > 0) rows.push(['concurrency', concurrency])
  if (rate !== null) rows.push(['rate', `${rate.count} per ${msText(rate.perMs)}`])
  if (weight !== 1) rows.push(['weight', weight])
  if (paused) rows.push(['paused', 'yes'])
  return rows
}
