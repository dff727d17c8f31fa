// The commands of `slotcast ctl` for jobs. Any node serves them, by JobService.

import { SIGNAL_REFUSALS } from '../../../api/display.ts'
import { missingNames } from '../../../api/partial.ts'
import { EXIT_REFUSED } from '../../../base/errors.ts'
import {
  JOURNAL_LEVEL,
  SHARED_QUEUES_LEVEL,
  TABLE_LEVEL,
  TENANTS_LEVEL,
} from '../../../base/level.ts'
import { counted } from '../../../base/readable.ts'
import { type Job, JobState, NewJob, QueueSettings } from '../../../gen/slotcast/v1/job.ts'
import {
  type JobServiceGetRequest,
  type JobServiceListRequest,
  type JobServiceListResponse,
  JobServiceService as service,
} from '../../../gen/slotcast/v1/job_service.ts'
import { STATUS } from '../../../grpc/grpc-status.ts'
import { confirm } from '../../confirm.ts'
import { type AnyNode, isTransient } from '../any-node.ts'
import { asOperational, CALL_MS, call, codeOf, type Method } from '../calls.ts'
import type { ControlCommand } from '../flags.ts'
import { WORKERS } from '../job-calls.ts'
import {
  filterOf,
  type OnQueue,
  onQueue,
  parseText,
  requireVersion,
  tenantOf,
} from '../on-queue.ts'
import { refuse, show } from '../output/output.ts'
import { relatedLines } from '../output/print-cells.ts'
import {
  entryText,
  jobFacts,
  jobQueueFacts,
  printJob,
  printJobQueue,
  printJobs,
} from '../output/print-jobs.ts'
import { safeText, shown } from '../output/untrusted.ts'
import { markPartial } from '../partial.ts'
import { isWord } from '../positions.ts'
import { nextMark } from '../producer.ts'
import { shownName } from '../shell-words.ts'
import {
  asDuration,
  isOff,
  parseCount,
  parseDuration,
  parseLimit,
  parseMs,
  parsePair,
  parseRate,
} from '../values.ts'
import { clusterVersion } from './queue-commands.ts'
import { tenantDefaultsOf } from './tenant-commands.ts'

const LISTED = '100'
const PAGE_MAX = 1_000
const MORE_PAGES_MAX = 3
/** A page looks at a bounded number of jobs, so with a filter many may be empty. */
const FILTERED_PAGES_MAX = 1_000
/** The beginning of the cursors of a list that has the newest jobs first. */
const NEWEST = 'newest:'
/** A wait asks again after this time, so that a node that hangs is noticed. */
const WAIT_SLICE_MS = 4_000
/** A deletion visits every id that is a string, and so does a shortening. */
const DELETE_MS = 600_000

const LISTS = new Map<string, JobServiceListRequest['which']>([
  ['delayed', { $case: 'state', value: JobState.JOB_STATE_DELAYED }],
  ['waiting', { $case: 'state', value: JobState.JOB_STATE_WAITING }],
  ['running', { $case: 'state', value: JobState.JOB_STATE_RUNNING }],
  ['done', { $case: 'state', value: JobState.JOB_STATE_DONE }],
  ['dead', { $case: 'state', value: JobState.JOB_STATE_DEAD }],
  ['schedules', { $case: 'schedules', value: true }],
])

export const JOB_COMMANDS: Readonly<Record<string, ControlCommand>> = {
  jobs: onQueue((on, state) => (state === '' ? describeQueue(on) : listJobs(on, state))),
  job: onQueue(showJob),
  'add-job': onQueue(addJob),
  'wait-job': onQueue(waitForJob),
  'retry-job': onQueue(retryJob),
  'signal-job': onQueue(signalJob),
  'remove-job': onQueue(removeJob),
  'configure-queue': onQueue(on => storeSettings(on).then(() => describeQueue(on))),
  'shorten-ids': onQueue(shortenIds),
  'delete-queue': onQueue(deleteQueue),
}

/** The further group that `--group` names, if any. Older nodes would ignore it, and act on `workers`. */
async function furtherGroup({ flags, cluster, queue }: OnQueue): Promise<string | undefined> {
  if (flags.group === '') refuse('--group must not be empty')
  const group = flags.group === undefined ? WORKERS : parseText(flags.group)
  if (group === WORKERS) return undefined
  const version = await clusterVersion(cluster)
  if (version === null) {
    // Only a node that knows the option counts the dead jobs of further groups.
    const { deadOfGroups } = await cluster.request(service.describe, { queue, allowPartial: true })
    if (!Object.hasOwn(deadOfGroups, group))
      refuse(
        `${shownName(queue)} has no group ${shownName(group)}, or the cluster version is below ${SHARED_QUEUES_LEVEL}`,
      )
  } else if (version < SHARED_QUEUES_LEVEL)
    refuse(
      `--group needs cluster version ${SHARED_QUEUES_LEVEL}: see \`${flags.invocation} upgrade\`. Until then, use \`dead-letters\` and \`redrive\` with the group`,
    )
  return group
}

async function named(on: OnQueue, name: string): Promise<JobServiceGetRequest> {
  const by = { $case: on.flags.by ?? 'id', value: parseText(name) }
  const job = { by, tenant: await tenantOf(on) }
  return { queue: on.queue, job, group: await furtherGroup(on) }
}

/** Each tenant has its own ids, so an id alone does not find a tenant's job. */
function tenantHint(by: string, tenant: string | undefined): string {
  return by === 'id' && !tenant ? '. If the job has a tenant, pass --tenant' : ''
}

function refuseUnknown(
  { flags: { by = 'id', group = WORKERS, tenant }, queue }: OnQueue,
  name: string,
): never {
  if (group !== WORKERS)
    refuse(
      `the group ${shownName(group)} of ${shownName(queue)} has no unfinished or dead job with the ${by} ${shownName(name)}`,
    )
  const isEntryId = by === 'id' && /\d{13}-\d+(@\d+)?$/.test(name)
  const hint = isEntryId ? '. `job --by entry` takes an entry ID' : tenantHint(by, tenant)
  const owner = tenant && by === 'id' ? ` of the tenant ${shownName(parseText(tenant))}` : ''
  return refuse(
    `${shownName(queue)} knows no job with the ${by} ${shownName(name)}${owner}: it was never added, was removed, or is forgotten${hint}`,
  )
}

async function describeQueue({ flags, cluster, queue }: OnQueue): Promise<void> {
  if ((flags.group ?? WORKERS) !== WORKERS) refuse('--group needs a state, such as dead')
  if ((flags.tenant ?? flags.idPrefix ?? flags.error ?? flags.parked) !== undefined)
    refuse(
      `a filter needs a state, such as dead. \`${flags.invocation} tenants\` counts the jobs of each tenant`,
    )
  const facts = jobQueueFacts(
    await cluster.request(service.describe, { queue, allowPartial: true }),
  )
  show(flags, facts, () => printJobQueue(facts, flags.partitions === true))
  if (facts.missing.length > 0) process.exitCode = EXIT_REFUSED
}

async function listJobs(on: OnQueue, state: string): Promise<void> {
  const { flags, cluster, queue } = on
  if (flags.partitions) refuse('--partitions shows counts, and takes no state')
  const which =
    LISTS.get(state.toLowerCase()) ??
    refuse(`${shown(state)} is not one of ${[...LISTS.keys()].join(', ')}`)
  const pageSize = parseCount('--count', flags.count ?? LISTED, PAGE_MAX)
  const group = await furtherGroup(on)
  const request = {
    queue,
    which,
    group,
    filter: await filterOf(on),
    pageSize,
    pageToken: flags.after ?? '',
    allowPartial: true,
  }
  const hasEnded = isWord(state, 'dead') || isWord(state, 'done')
  const {
    jobs,
    nextPageToken: next,
    missing,
  } = (hasEnded ? await newestPage(cluster, request) : null) ??
  (await filled(cluster, request, await cluster.request(service.list, request), 0))
  const none = isWord(state, 'done')
    ? `None found. Only ${group === undefined ? 'jobs with an id are' : 'the group workers has its done jobs'} remembered.`
    : 'None found.'
  const partial = markPartial(missing)
  const isEmpty = isWord(state, 'dead') && jobs.length === 0 && !group && !request.filter
  const elsewhere = isEmpty ? await deadInGroups(on) : []
  show(
    flags,
    { jobs: jobs.map(jobFacts), next: next || null, missing: missingNames(missing) },
    () =>
      [
        jobs.length > 0 ? printJobs(jobs) : none,
        ...elsewhere,
        ...(next === '' ? [] : [`There may be more: add --after ${next}`]),
        ...partial,
      ].join('\n'),
  )
}

/** Makes a line for each further group that has dead jobs. */
async function deadInGroups({ cluster, queue }: OnQueue): Promise<string[]> {
  const { deadOfGroups } = await cluster.request(service.describe, { queue, allowPartial: true })
  return Object.entries(deadOfGroups)
    .filter(([, count]) => count > 0n)
    .map(([name, count]) => `The group ${shownName(name)} has ${count}: name it with --group.`)
}

/** @returns null: the cluster is too old, or the cursor is from a list in the order of the stream */
async function newestPage(
  cluster: AnyNode,
  request: JobServiceListRequest,
): Promise<JobServiceListResponse | null> {
  const after = request.pageToken
  if (after !== '' && !after.startsWith(NEWEST)) return null
  const newest = { ...request, pageToken: after.slice(NEWEST.length), newestFirst: true }
  const first = await cluster.request(service.list, newest).catch((error: unknown) => {
    if (after === '' && codeOf(error) === STATUS.INVALID_ARGUMENT) return null
    throw error
  })
  if (first === null) return null
  const page = await filled(cluster, newest, first, MORE_PAGES_MAX)
  return { ...page, nextPageToken: page.nextPageToken && NEWEST + page.nextPageToken }
}

/** Adds further pages to `page`, which may be short although more follow. @param pagesMax without a filter */
async function filled(
  cluster: AnyNode,
  request: JobServiceListRequest,
  page: JobServiceListResponse,
  pagesMax: number,
): Promise<JobServiceListResponse> {
  for (let left = request.filter ? FILTERED_PAGES_MAX : pagesMax; left > 0; left -= 1) {
    if (page.jobs.length >= request.pageSize || page.nextPageToken === '') break
    const rest = { pageToken: page.nextPageToken, pageSize: request.pageSize - page.jobs.length }
    const more = await cluster.request(service.list, { ...request, ...rest })
    page.jobs = page.jobs.concat(more.jobs)
    page.missing = page.missing.concat(more.missing)
    page.nextPageToken = more.nextPageToken
  }
  return page
}

function report({ flags, queue }: OnQueue, job: Job): void {
  show(flags, jobFacts(job), () =>
    [printJob(job), ...relatedLines(flags.invocation, queue, job)].join('\n'),
  )
}

async function showJob(on: OnQueue, name: string): Promise<void> {
  const { job } = await on.cluster.request(service.get, await named(on, name))
  report(on, job ?? refuseUnknown(on, name))
}

function requireJson(json: string): void {
  try {
    JSON.parse(json)
  } catch {
    refuse(`${shown(json)} is not JSON, such as '{"to": "ann"}' or '"text"'`)
  }
}

async function addJob(on: OnQueue, json: string): Promise<void> {
  const { flags, cluster, queue } = on
  requireJson(json)
  const { id, order = '', delay, timeLimit, keepResult = false } = flags
  const { unique = '', replace = false } = flags
  if (id === '') refuse('--id must not be empty')
  if (flags.unique !== undefined && unique !== 'unfinished') refuse('--unique must be unfinished')
  if (unique || replace) await requireVersion(on, TABLE_LEVEL, '--unique and --replace need')
  if (flags.tenant === '') refuse('--tenant must not be empty')
  const tenant = (await tenantOf(on)) ?? ''
  const options = { id: parseText(id ?? ''), tenant, order, keepResult, unique, replace }
  const job = NewJob.create({ data: Buffer.from(json), ...options })
  if (delay !== undefined) job.when = { $case: 'delay', value: parseDuration('--delay', delay) }
  if (timeLimit !== undefined) job.timeout = parseDuration('--time-limit', timeLimit)
  const request = {
    queue,
    jobs: [job],
    remember: undefined,
    producer: nextMark(),
    wasPartitioned: false,
    useTable: true,
  }
  const [added] = (await cluster.request(service.add, request)).jobs
  const { entry = '', duplicate, replaced, error } = added ?? {}
  if (error !== undefined) refuse(safeText(error.text.replace(/^ERR /, '')))
  show(flags, { entry, duplicate, replaced }, () => {
    if (duplicate) return `Not added: the queue remembers this id, from ${entryText(entry)}.`
    return replaced
      ? `Replaced the delayed job, which is now ${entryText(entry)}.`
      : entryText(entry)
  })
}

async function waitForJob(on: OnQueue, name: string): Promise<void> {
  const { flags, cluster, queue } = on
  const endsAt = performance.now() + (flags.timeout ?? Number.POSITIVE_INFINITY)
  const tenant = await tenantOf(on)
  for (;;) {
    const left = Math.max(1, Math.ceil(endsAt - performance.now()))
    const request = {
      queue,
      id: parseText(name),
      tenant,
      timeout: asDuration(Math.min(left, WAIT_SLICE_MS)),
    }
    const job = (await cluster.request(service.wait, request)).job ?? refuseUnknown(on, name)
    if (job.state === JobState.JOB_STATE_DEAD) process.exitCode = 1
    else if (job.state !== JobState.JOB_STATE_DONE) {
      if (left > WAIT_SLICE_MS) continue
      process.exitCode = EXIT_REFUSED
    }
    return report(on, job)
  }
}

/** It is not repeated, since the job may have died again, or a new one may have its `id`. */
function changeOnce<Q, R>(on: OnQueue, method: Method<Q, R>, request: Q): Promise<R> {
  const { address } = on.cluster
  return call(address, method, request, CALL_MS).catch(error => {
    const failure = asOperational(address, error)
    if (isTransient(error)) refuse(`${failure.message}. Look at the job before you try again`)
    throw failure
  })
}

async function retryJob(on: OnQueue, name: string): Promise<void> {
  const outcome = await changeOnce(on, service.retry, await named(on, name))
  const { by = 'id', tenant } = on.flags
  if (!outcome.retried)
    refuse(`no dead or delayed job has the ${by} ${shownName(name)}${tenantHint(by, tenant)}`)
  show(on.flags, outcome, () => 'The job is waiting for a worker.')
}

async function signalJob(
  on: OnQueue,
  name: string,
  [signal = '', given]: readonly string[],
): Promise<void> {
  const json = given ?? 'true'
  requireJson(json)
  await requireVersion(on, JOURNAL_LEVEL, 'signal-job needs')
  const { queue, job } = await named(on, name)
  const request = { queue, job, name: parseText(signal), value: Buffer.from(json) }
  const { outcome } = await on.cluster.request(service.signal, request)
  if (outcome !== 'accepted') process.exitCode = 1
  show(on.flags, { outcome }, () =>
    outcome === 'duplicate' || outcome === 'late'
      ? `Not sent: ${SIGNAL_REFUSALS[outcome]}.`
      : 'The job has the signal.',
  )
}

async function removeJob(on: OnQueue, name: string): Promise<void> {
  const request = { ...(await named(on, name)), beforeArrival: false }
  const outcome = await changeOnce(on, service.remove, request)
  if (!outcome.removed && request.group !== undefined)
    refuse(
      `the group ${shownName(request.group)} has no dead job with the ${on.flags.by ?? 'id'} ${shownName(name)}. To remove a job for all groups, leave out --group`,
    )
  if (!outcome.removed) refuseUnknown(on, name)
  show(on.flags, outcome, () => 'Removed.')
}

function parseKept(text: string): bigint {
  if (isWord(text, 'all')) return -1n
  return isWord(text, '0') ? 0n : BigInt(parseCount('--keep-finished', text))
}

export async function storeSettings(on: OnQueue): Promise<void> {
  const {
    lease,
    maxAttempts,
    maxDeliveries,
    backoff,
    rate,
    maxRunning,
    keepFinished,
    timeLimit,
    pause,
    resume,
    retention,
    groups,
    partitions: count,
  } = on.flags
  if (pause && resume) refuse('--pause and --resume cannot be combined')
  const settings = QueueSettings.create()
  if (lease !== undefined && isOff(lease)) refuse('the workers of a queue need a lease')
  if (lease !== undefined) settings.lease = parseDuration('--lease', lease, 'ms')
  if (maxAttempts !== undefined && maxDeliveries !== undefined)
    refuse('--max-deliveries is another name for --max-attempts: give only one of them')
  if (maxAttempts !== undefined) settings.maxDeliveries = parseLimit('--max-attempts', maxAttempts)
  if (maxDeliveries !== undefined)
    settings.maxDeliveries = parseLimit('--max-deliveries', maxDeliveries)
  if (backoff !== undefined) {
    const [min, max] = parsePair('--backoff', backoff, ',', '1s,1m')
    settings.backoff = {
      min: parseDuration('--backoff', min),
      max: parseDuration('--backoff', max),
    }
  }
  if (rate !== undefined) settings.rate = parseRate('--rate', rate)
  if (maxRunning !== undefined) settings.maxRunning = parseLimit('--max-running', maxRunning)
  settings.tenants = tenantDefaultsOf(on.flags)
  if (keepFinished !== undefined) settings.keepFinished = parseKept(keepFinished)
  if (timeLimit !== undefined)
    settings.timeout = isOff(timeLimit) ? asDuration(0) : parseDuration('--time-limit', timeLimit)
  if (pause || resume) settings.paused = pause === true
  if (retention !== undefined)
    settings.retention = isOff(retention) ? asDuration(0) : parseDuration('--retention', retention)
  settings.groups = groups?.split(',').map(name => parseText(name.trim())) ?? []
  const partitions = typeof count === 'string' ? parseCount('--partitions', count) : undefined
  if (Object.values({ ...settings, groups, partitions }).every(value => value === undefined))
    refuse('configure-queue needs a setting: --help lists them')
  if ((maxRunning ?? settings.tenants) !== undefined)
    await requireVersion(on, TENANTS_LEVEL, '--max-running and the limits of tenants need')
  await on.cluster.request(service.configure, { queue: on.queue, settings, partitions })
}

async function shortenIds(on: OnQueue, time: string): Promise<void> {
  const { flags, cluster, queue } = on
  const remember = asDuration(parseMs('the time', time) || refuse('the time must be at least 1ms'))
  if (!flags.yes)
    await confirm(
      `${shownName(queue)} would forget ids and results after ${time}, and a job with such an id could be added again. A row of the outbox that is sent again after that time becomes a second job`,
      'nothing was changed',
    )
  const { address } = cluster
  await call(address, service.shorten, { queue, remember }, DELETE_MS).catch(error => {
    if (codeOf(error) === STATUS.UNIMPLEMENTED)
      refuse(`this needs cluster version ${TABLE_LEVEL}: see \`${flags.invocation} upgrade\``)
    if (codeOf(error) === STATUS.NOT_FOUND) refuse(`there is no queue ${shownName(queue)}`)
    const failure = asOperational(address, error)
    if (isTransient(error)) refuse(`${failure.message}. Run it again to shorten the rest`)
    throw failure
  })
  show(
    flags,
    {},
    () => `The present ids of ${shownName(queue)} expire ${time} after their add at the latest.`,
  )
}

/** What a deletion takes, as far as the queue tells: one that is half deleted does not. */
async function contentsOf({ cluster, queue }: OnQueue): Promise<string> {
  const request = { queue, allowPartial: false }
  const found = await call(cluster.address, service.describe, request, CALL_MS).catch(() => null)
  if (found?.counts === undefined) return 'all its jobs'
  const { delayed, waiting, running, dead } = found.counts
  return `${counted(Number(delayed + waiting + running), 'unfinished job')} and ${counted(Number(dead), 'dead job')} of the group workers, and all jobs of any other group`
}

async function deleteQueue(on: OnQueue): Promise<void> {
  const { flags, cluster, queue } = on
  const group = flags.group === undefined ? undefined : parseText(flags.group)
  const what =
    group === undefined
      ? `queue ${shownName(queue)}`
      : `group ${shownName(group)} of ${shownName(queue)}`
  if (!flags.yes) {
    const lost = group === undefined ? await contentsOf(on) : 'its position and its unfinished jobs'
    await confirm(`The ${what} would be deleted, with ${lost}`, 'nothing was deleted')
  }
  // It is not repeated, since a new queue may have the name by then.
  const { address } = cluster
  const outcome = await call(address, service.delete, { queue, group }, DELETE_MS).catch(error => {
    const failure = asOperational(address, error)
    if (isTransient(error)) refuse(`${failure.message}. Run it again to finish the deletion`)
    throw failure
  })
  if (!outcome.deleted) refuse(`there is no ${what}`)
  show(flags, outcome, () => `Deleted the ${what}.`)
}
