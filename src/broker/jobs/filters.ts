// The filter of a call, as words of XJOB.

import { KEEPING_LEVEL, type Level, TENANTS_LEVEL } from '../../base/level.ts'
import type { ErrorReply } from '../../machine/replies/reply.ts'
import { FILTER_BYTES_MAX, longFilter } from '../../machine/stream/jobs/filter.ts'
import { WORKERS } from '../../machine/stream/jobs/format.ts'
import type { Layout } from './layout.ts'
import { levelFault, tenantNameFault } from './settings.ts'

/** See `JobFilter` in job.proto. */
export type Filter = {
  readonly tenant?: string | undefined
  readonly idPrefix?: string | undefined
  readonly errorContains?: string | undefined
  readonly parked?: boolean | undefined
}

export function filterWords({ tenant, idPrefix, errorContains, parked }: Filter = {}): string[] {
  return [
    ...(tenant === undefined ? [] : ['TENANT', tenant]),
    ...(idPrefix ? ['PREFIX', idPrefix] : []),
    ...(errorContains ? ['ERROR', errorContains] : []),
    ...(parked === undefined ? [] : ['PARKED', parked ? '1' : '0']),
  ]
}

export function groupWords(group = ''): string[] {
  return group === '' || group === WORKERS ? [] : ['GROUP', group]
}

/** An empty filter needs no level. */
export function filterFault(filter: Filter | undefined, level: Level): ErrorReply | null {
  if (filterWords(filter).length === 0) return null
  const { tenant, idPrefix = '', errorContains = '', parked } = filter ?? {}
  const isLong = [idPrefix, errorContains].some(text => Buffer.byteLength(text) > FILTER_BYTES_MAX)
  const needed = parked === undefined ? TENANTS_LEVEL : KEEPING_LEVEL
  return isLong ? longFilter : (tenantNameFault(tenant, level) ?? levelFault(level, needed))
}

/** The streams that may have a job that fits: from `first` up to but without `end`. */
export function streamsFor(
  layout: Layout,
  { tenant }: Filter = {},
): { first: number; end: number } {
  const first = tenant ? layout.indexOf(tenant) : 0
  return { first, end: tenant ? first + 1 : layout.keys.length }
}
