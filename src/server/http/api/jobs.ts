// The jobs of a queue, as calls of the broker's JobService.

import { runningMsOf } from '../../../api/display.ts'
import type { Bytes } from '../../../api/schemas/common.ts'
import type { Job, JobQueue } from '../../../api/schemas/jobs.ts'
import type { Ms } from '../../../base/types.ts'
import type { AddedJob } from '../../../broker/jobs/adding.ts'
import { reasonOf } from '../../../broker/jobs/commands.ts'
import type {
  JobList,
  OfJob,
  QueueDescription,
  Redriven,
} from '../../../broker/jobs/job-service.ts'
import type { Matched, MatchRequest } from '../../../broker/jobs/matching.ts'
import type { JobInfo } from '../../../broker/jobs/replies.ts'
import { COUNTING_MS, type TenantList } from '../../../broker/jobs/tenant-list.ts'
import { isError } from '../../../machine/command.ts'
import type { QueueSettings } from '../../../machine/stream/jobs/queue-settings.ts'
import type { SignalOutcome } from '../../../machine/stream/journal/signals.ts'
import { VALUE_BYTES_SHOWN } from './batches.ts'
import type { Commands } from './commands.ts'
import { CommandFault, HttpFault } from './faults.ts'
import type { ApiCall, Handlers } from './handler.ts'
import { missingIn } from './partitions.ts'
import { bytesOf, cut } from './replies.ts'
import { demandRights, mayUnder } from './rights.ts'

/** A deletion visits every id that is a string, and so does a shortening. The console waits a little longer. */
const DELETE_MS: Ms = 55_000
/** For the broker to give up on partitions. */
const PARTIAL_MS: Ms = 7_000
const RETRIED_PER_STEP = 1_000

export function utf8(name: Bytes): string {
  if (typeof name === 'string') return name
  throw new HttpFault(400, 'the names of queues and jobs must be UTF-8')
}

function namedJob({ params, query }: Pick<ApiCall<'getJob'>, 'params' | 'query'>): OfJob {
  return { queue: utf8(params.key), ...query, name: utf8(params.job) }
}

function jobOf(job: JobInfo | null, bytesMax = Number.POSITIVE_INFINITY): Job {
  if (job === null) throw new HttpFault(404, 'the queue knows no such job')
  const json = (value?: Buffer): Bytes | null =>
    value?.length ? bytesOf(cut(value, bytesMax)) : null
  return {
    id: job.id || null,
    tenant: job.tenant || null,
    entry: job.entry,
    state: job.state,
    data: json(job.data),
    progress: json(job.progress),
    result: json(job.result),
    truncated: Math.max(job.data?.length ?? 0, job.result.length) > bytesMax,
    error: job.error || null,
    failure: job.failure && { ...job.failure, causes: [...job.failure.causes] },
    attempts: job.attempts.map(({ worker, startedAt, endedAt, reason }) => ({
      worker: worker || null,
      startedAt: startedAt || null,
      endedAt: endedAt || null,
      reason,
    })),
    group: job.group,
    order: job.order || null,
    deliveries: job.deliveries,
    worker: job.worker || null,
    addedAt: job.addedAt || null,
    dueAt: job.dueAt || null,
    startedAt: job.startedAt || null,
    endedAt: job.endedAt || null,
    runningMs: runningMsOf(job.startedAt, job.endedAt),
    schedule: job.schedule || null,
    rule: job.rule || null,
    waitsFor: job.waitsFor || null,
    cells: job.cells.map(({ value, startedAt, dueAt, endedAt, children, ...same }) => ({
      ...same,
      value: json(value),
      startedAt: startedAt || null,
      dueAt: dueAt || null,
      endedAt: endedAt || null,
      children: children ?? null,
    })),
    parent: job.parent ?? null,
  }
}

type Rate = { count: number; perMs: Ms } | null

function rateIn([count, perMs]: readonly [number, Ms]): Rate {
  return count === 0 ? null : { count, perMs }
}

function pairOf(rate: Rate | undefined): QueueSettings['rate'] {
  return rate === null ? [0, 0] : rate && [rate.count, rate.perMs]
}

function settingsIn({ settings }: QueueDescription): JobQueue['settings'] {
  if (settings === null) return null
  const { backoffMs, rate, tenants, ...same } = settings
  return {
    ...same,
    groups: [...same.groups],
    backoff: { minMs: backoffMs[0], maxMs: backoffMs[1] },
    rate: rateIn(rate),
    ...(tenants && { tenants: { ...tenants, rate: rateIn(tenants.rate) } }),
  }
}

export async function configureQueue(
  commands: Commands,
  key: Bytes,
  change: ApiCall<'configureJobQueue'>['body'],
): Promise<void> {
  const { backoff, rate, partitions, tenants, ...same } = change
  const settings: QueueSettings = {
    ...same,
    backoffMs: backoff && [backoff.minMs, backoff.maxMs],
    rate: pairOf(rate),
    tenants: tenants && { ...tenants, rate: pairOf(tenants.rate) },
  }
  const request = { queue: utf8(key), settings, partitions }
  await commands.changeJobs<null>((jobs, caller, done) => jobs.configure(caller, request, done))
}

/** @param group deletes only this one */
export async function deleteQueue(
  commands: Commands,
  key: Bytes,
  group?: Bytes,
): Promise<{ deleted: number }> {
  const request = { queue: utf8(key), ...(group !== undefined && { group: utf8(group) }) }
  if (group === undefined) demandRights(commands, 'deleteJobQueue', request.queue)
  const isDeleted = await commands.changeJobs<boolean>(
    (jobs, caller, done) => jobs.delete(caller, request, done),
    DELETE_MS,
  )
  return { deleted: Number(isDeleted) }
}

function retriedIn({ count, superseded, nextPageToken }: Redriven): {
  retried: number
  superseded?: number
  next: string | null
} {
  return { retried: count, ...(superseded > 0 && { superseded }), next: nextPageToken || null }
}

function changeMatching(
  action: MatchRequest['action'],
  {
    commands,
    params,
    query,
    body: { after, ...body },
  }: Pick<ApiCall<'removeMatchingJobs'>, 'commands' | 'params' | 'query' | 'body'>,
): Promise<Matched> {
  const request = { ...query, ...body, action, queue: utf8(params.key), pageToken: after }
  return commands.changeJobs<Matched>((jobs, caller, done) =>
    jobs.changeMatching(caller, request, done),
  )
}

export const jobHandlers = {
  async getJobQueue({ commands, params, query: { allowPartial } }) {
    const queue = utf8(params.key)
    const found = await commands.readJobs<QueueDescription>(
      (jobs, caller, done) => jobs.describe(caller, { queue, allowPartial }, done),
      allowPartial ? PARTIAL_MS : 0,
    )
    return {
      counts: found.counts,
      ids: found.ids,
      deadOfGroups: commands.sharesQueues ? Object.fromEntries(found.deadOfGroups) : null,
      settings: settingsIn(found),
      partitions: found.partitions.map(({ key, counts, error }) => ({
        key,
        counts: error ? null : counts,
        error: error || null,
      })),
      missing: found.partitions.flatMap(({ error }, index) => (error ? `partition ${index}` : [])),
      may: mayUnder(commands, '/v1/streams/', queue),
    }
  },

  async configureJobQueue({ commands, params, body }) {
    if (Object.keys(body).length === 0) throw new HttpFault(400, 'the body names no setting')
    await configureQueue(commands, params.key, body)
    return {}
  },

  async configureTenant({ commands, params, body: { tenant, ...change } }) {
    if (Object.keys(change).length === 0) throw new HttpFault(400, 'the body names no setting')
    const settings = { ...change, rate: pairOf(change.rate) }
    const request = { queue: utf8(params.key), tenant, settings }
    await commands.changeJobs<null>((jobs, caller, done) =>
      jobs.configureTenant(caller, request, done),
    )
    return {}
  },

  deleteJobQueue: ({ commands, params }) => deleteQueue(commands, params.key),

  async shortenJobIds({ commands, params, body }) {
    const request = { ...body, queue: utf8(params.key) }
    await commands.changeJobs<null>(
      (jobs, caller, done) => jobs.shorten(caller, request, done),
      DELETE_MS,
    )
    return {}
  },

  async retryDeadJobs({ commands, params, query: { group }, body: { after = '' } }) {
    const request = { queue: utf8(params.key), group, count: RETRIED_PER_STEP, pageToken: after }
    const page = await commands.changeJobs<Redriven>((jobs, caller, done) =>
      jobs.redrive(caller, request, done),
    )
    return retriedIn(page)
  },

  retryMatchingJobs: async call => retriedIn(await changeMatching('RETRY', call)),

  async removeMatchingJobs(call) {
    const { count, nextPageToken } = await changeMatching('REMOVE', call)
    return { removed: count, next: nextPageToken || null }
  },

  async listTenants({ commands, params, query: { count, after, group } }) {
    const request = { queue: utf8(params.key), pageSize: count, pageToken: after, group }
    const { tenants, nextPageToken, incomplete } = await commands.readJobs<TenantList>(
      (jobs, caller, done) => jobs.listTenants(caller, request, done),
      COUNTING_MS,
    )
    return {
      tenants: tenants.map(({ settings: { rate, pausedForMs, ...same }, ...tenant }) => ({
        ...tenant,
        settings: { ...same, rate: rateIn(rate), pausedForMs: pausedForMs || null },
      })),
      next: nextPageToken || null,
      incomplete,
    }
  },

  async listJobs({ commands, params, query }) {
    const { state, count, after, group, newestFirst, allowPartial, ...filter } = query
    const listed = state === 'schedules' ? 'recurring' : state
    const request = { queue: utf8(params.key), listed, pageSize: count, pageToken: after } as const
    // The broker tells soon which shards are down only if it may go on without them.
    const page = await commands.readJobs<JobList>(
      (jobs, caller, done) =>
        jobs.list(caller, { ...request, group, newestFirst, filter, allowPartial: true }, done),
      PARTIAL_MS,
    )
    return {
      jobs: page.jobs.map(job => jobOf(job, VALUE_BYTES_SHOWN)),
      next: page.nextPageToken || null,
      missing: missingIn(page.missing, allowPartial),
    }
  },

  async addJobs({ commands, params, body }) {
    const given = body.jobs.map(job => ({ ...job, data: Buffer.from(job.data) }))
    const request = { ...body, queue: utf8(params.key), jobs: given, useTable: true }
    const added = await commands.changeJobs<AddedJob[]>((jobs, caller, done) =>
      jobs.add(caller, request, done),
    )
    const [first] = added
    if (isError(first) && added.every(each => isError(each) && each.text === first.text))
      throw new CommandFault(first)
    return {
      jobs: added.map(each =>
        isError(each)
          ? { entry: null, duplicate: false, replaced: false, error: each.text }
          : { ...each, error: null },
      ),
    }
  },

  getJob: call =>
    call.commands
      .readJobs<JobInfo | null>((jobs, caller, done) => jobs.get(caller, namedJob(call), done))
      .then(jobOf),

  async waitForJob({ commands, params, query: { timeoutMs, tenant } }) {
    const request = { queue: utf8(params.key), id: utf8(params.job), tenant, timeoutMs }
    return commands
      .readJobs<JobInfo | null>((jobs, caller, done) => jobs.wait(caller, request, done), timeoutMs)
      .then(jobOf)
  },

  retryJob: async call => ({
    retried: await call.commands.changeJobs<boolean>((jobs, caller, done) =>
      jobs.retry(caller, namedJob(call), done),
    ),
  }),

  async signalJob({ commands, params, query, body: { name: signal, value = 'true' } }) {
    const request = { ...namedJob({ params, query }), signal, value: Buffer.from(value) }
    const outcome = await commands
      .changeJobs<SignalOutcome>((jobs, caller, done) => jobs.signal(caller, request, done))
      .catch(error => {
        const isUnknown = error instanceof CommandFault && reasonOf(error.reply) === 'NO_SUCH_JOB'
        throw isUnknown ? new HttpFault(404, error.reply.text) : error
      })
    return { outcome }
  },

  removeJob: async call => ({
    removed: await call.commands.changeJobs<boolean>((jobs, caller, done) =>
      jobs.remove(caller, namedJob(call), done),
    ),
  }),
} satisfies Partial<Handlers>
