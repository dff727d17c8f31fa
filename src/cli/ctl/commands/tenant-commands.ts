// The commands of `slotcast ctl` for the tenants of a queue, and for all jobs that fit a filter.

import { supersededText } from '../../../api/retries.ts'
import { TENANTS_LEVEL } from '../../../base/level.ts'
import { counted } from '../../../base/readable.ts'
import { JobFilter, JobState, TenantSettings } from '../../../gen/slotcast/v1/job.ts'
import { JobServiceService as service } from '../../../gen/slotcast/v1/job_service.ts'
import { confirm } from '../../confirm.ts'
import { isTransient } from '../any-node.ts'
import { asOperational, CALL_MS, call } from '../calls.ts'
import type { ControlCommand, ControlFlags } from '../flags.ts'
import { WORKERS } from '../job-calls.ts'
import { filterOf, type OnQueue, onQueue, parseText, requireVersion } from '../on-queue.ts'
import { refuse, show } from '../output/output.ts'
import { printTenants, tenantFacts, tenantWords } from '../output/print-tenants.ts'
import { shown } from '../output/untrusted.ts'
import { shownName } from '../shell-words.ts'
import { parseCount, parseDuration, parseLimit, parseRate } from '../values.ts'

const LISTED = '100'
const PAGE_MAX = 1_000
const STILL_COUNTING =
  'Note: the jobs are still being counted, so counts may be wrong and tenants missing. Run it again to go on.'

const STATES = new Map([
  ['dead', JobState.JOB_STATE_DEAD],
  ['delayed', JobState.JOB_STATE_DELAYED],
  ['waiting', JobState.JOB_STATE_WAITING],
  ['running', JobState.JOB_STATE_RUNNING],
  ['done', JobState.JOB_STATE_DONE],
])

const CHANGES = {
  retried: { method: service.retryMatching, states: ['dead', 'delayed'] },
  removed: { method: service.removeMatching, states: [...STATES.keys()] },
}

export const TENANT_COMMANDS: Readonly<Record<string, ControlCommand>> = {
  tenants: onQueue(listTenants),
  'configure-tenant': onQueue(configureTenant),
  'retry-jobs': onQueue((on, state) => changeMatching(on, state.toLowerCase(), 'retried')),
  'remove-jobs': onQueue((on, state) => changeMatching(on, state.toLowerCase(), 'removed')),
}

function groupOf({ group = WORKERS }: ControlFlags): string {
  return parseText(group) || refuse('--group must not be empty')
}

async function listTenants(on: OnQueue): Promise<void> {
  const { flags, cluster, queue } = on
  const request = {
    queue,
    group: groupOf(flags),
    pageSize: parseCount('--count', flags.count ?? LISTED, PAGE_MAX),
    pageToken: flags.after ?? '',
  }
  await requireVersion(on, TENANTS_LEVEL, 'tenants need')
  const page = await cluster.request(service.listTenants, request)
  const { incomplete } = page
  const [tenants, next] = [page.tenants.map(tenantFacts), page.nextPageToken]
  show(flags, { tenants, next: next || null, incomplete }, () =>
    [
      tenants.length > 0 ? printTenants(tenants) : 'None found.',
      ...(next === '' ? [] : [`There may be more: add --after ${next}`]),
      ...(incomplete ? [STILL_COUNTING] : []),
    ].join('\n'),
  )
}

type LimitFlags = Partial<Record<'concurrency' | 'rate' | 'weight', string | undefined>>

/** @param prefix of the flags' names, for errors */
function parseLimits({ concurrency, rate, weight }: LimitFlags, prefix: string): TenantSettings {
  const settings = TenantSettings.create()
  if (concurrency !== undefined)
    settings.concurrency = parseLimit(`${prefix}concurrency`, concurrency)
  if (rate !== undefined) settings.rate = parseRate(`${prefix}rate`, rate)
  if (weight !== undefined) settings.weight = parseCount(`${prefix}weight`, weight)
  return settings
}

function isEmpty({ reset, ...others }: TenantSettings): boolean {
  return !reset && Object.values(others).every(value => value === undefined)
}

/** The limits that the flags of `configure-queue` give to each tenant, if any. */
export function tenantDefaultsOf(flags: ControlFlags): TenantSettings | undefined {
  const { tenantConcurrency: concurrency, tenantRate: rate, tenantWeight: weight } = flags
  const { pauseTenants, resumeTenants, resetTenants = false } = flags
  if (pauseTenants && resumeTenants)
    refuse('--pause-tenants and --resume-tenants cannot be combined')
  const settings = {
    ...parseLimits({ concurrency, rate, weight }, '--tenant-'),
    reset: resetTenants,
  }
  if (pauseTenants || resumeTenants) settings.paused = pauseTenants === true
  return isEmpty(settings) ? undefined : settings
}

async function configureTenant(on: OnQueue, name: string): Promise<void> {
  const { flags, cluster, queue } = on
  const { pause, pauseFor, resume, reset = false } = flags
  if ([pause, pauseFor, resume].filter(flag => flag !== undefined).length > 1)
    refuse('only one of --pause, --pause-for and --resume can be given')
  const settings = { ...parseLimits(flags, '--'), reset }
  if (pause || resume) settings.paused = pause === true
  if (pauseFor !== undefined) settings.pausedFor = parseDuration('--pause-for', pauseFor)
  if (isEmpty(settings)) refuse('configure-tenant needs a setting: --help lists them')
  const tenant = parseText(name)
  await requireVersion(on, TENANTS_LEVEL, 'tenants need')
  await cluster.request(service.configureTenant, { queue, tenant, settings })
  const done = pause || pauseFor ? 'Paused' : resume ? 'Resumed' : 'Configured'
  show(flags, { tenant }, () => `${done} ${tenantWords(tenant)} in ${shownName(queue)}.`)
}

function filterWords({ tenant, idPrefix, errorContains, parked }: JobFilter): string {
  const parts = [
    parked !== undefined && (parked ? 'that are parked' : 'that are not parked'),
    tenant !== undefined &&
      (tenant === '' ? 'that have no tenant' : `whose tenant is ${shownName(tenant)}`),
    idPrefix && `whose id begins with ${shownName(idPrefix)}`,
    errorContains && `whose error contains ${shown(errorContains)}`,
  ].filter(Boolean)
  return parts.length === 0 ? '' : ` ${parts.join(' and ')}`
}

async function changeMatching(
  on: OnQueue,
  name: string,
  done: keyof typeof CHANGES,
): Promise<void> {
  const { flags, cluster, queue } = on
  const { method, states } = CHANGES[done]
  const state =
    (states.includes(name) && STATES.get(name)) ||
    refuse(`${shown(name)} is not one of ${states.join(', ')}`)
  const [group, given] = [groupOf(flags), await filterOf(on)]
  const instead = done === 'retried' && name === 'dead' ? 'use `redrive` for now, since ' : ''
  if (given === undefined) await requireVersion(on, TENANTS_LEVEL, `${instead}this needs`)
  const filter = given ?? JobFilter.create()
  const inGroup = group === WORKERS ? '' : ` in the group ${shownName(group)}`
  const spared =
    name === 'delayed' && filter.parked === undefined
      ? ', except parked ones from cluster version 17 on'
      : ''
  if (done === 'removed' && !flags.yes)
    await confirm(
      `All ${name} jobs of ${shownName(queue)}${inGroup}${filterWords(filter)} would be deleted${spared}`,
      'nothing was deleted',
    )
  let [count, superseded] = [0, 0]
  let pageToken = ''
  do {
    // A page is not repeated, since the count would then be wrong.
    const request = { queue, state, filter, group, pageToken }
    const page = await call(cluster.address, method, request, CALL_MS).catch(error => {
      const failure = asOperational(cluster.address, error)
      if (count === 0 && !isTransient(error)) throw failure
      return refuse(
        `${failure.message}. It stopped after at least ${counted(count, 'job')}: run it again for the rest`,
      )
    })
    count += page.count
    superseded += 'superseded' in page ? Number(page.superseded) : 0
    pageToken = page.nextPageToken
  } while (pageToken !== '')
  const verb = done === 'removed' ? 'Removed' : 'Retried'
  const facts = { [done]: count, ...(superseded > 0 && { superseded }) }
  show(flags, facts, () => `${verb} ${counted(count, 'job')}.${supersededText(superseded)}`)
}
