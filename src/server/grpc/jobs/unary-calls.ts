// The unary calls of JobService.

import type { Ms } from '../../../base/types.ts'
import type { Cancel } from '../../../broker/forwarding/port.ts'
import { type AddedJob, BATCH_JOBS_MAX } from '../../../broker/jobs/adding.ts'
import type { JobCaller } from '../../../broker/jobs/commands.ts'
import type { Done, JobList, OfJob, Redriven } from '../../../broker/jobs/job-service.ts'
import type { Matched, MatchRequest } from '../../../broker/jobs/matching.ts'
import type { JobInfo } from '../../../broker/jobs/replies.ts'
import type { TenantList } from '../../../broker/jobs/tenant-list.ts'
import type * as wire from '../../../gen/slotcast/v1/job_service.ts'
import { isError } from '../../../machine/command.ts'
import { JOB_STATES } from '../../../machine/stream/jobs/format.ts'
import type { SignalOutcome } from '../../../machine/stream/journal/signals.ts'
import type { BrokerPort } from '../../broker-port.ts'
import { type Handler, oneRequest } from '../call.ts'
import { errorMessageOf } from '../failure.ts'
import { producerFault, producerOf } from '../producer.ts'
import { invalid, statusOf } from '../status.ts'
import {
  descriptionMessageOf,
  jobMessageOf,
  msOf,
  newJobOf,
  settingsOf,
  tenantMessageOf,
  tenantSettingsOf,
} from './messages.ts'

/** @returns a text: what is wrong with the request */
type Begin<Q, T> = (caller: JobCaller, request: Q, done: Done<T>) => Cancel | string

function unary<Q, T, A>(begin: Begin<Q, T>, answer: (outcome: T) => A): Handler<Q, A> {
  return oneRequest((call, request) => {
    const cancel = begin(call, request, outcome => {
      if (!isError(outcome)) call.write(answer(outcome))
      call.end(isError(outcome) ? statusOf(outcome, null) : undefined)
    })
    if (typeof cancel === 'string') call.end(invalid(cancel))
    else call.on('close', cancel)
  })
}

function onJob<T>(begin: Begin<OfJob, T>): Begin<wire.JobServiceGetRequest, T> {
  return (caller, { queue, job, group }, done) =>
    job?.by === undefined
      ? 'job needs an id, an entry or a schedule'
      : begin(
          caller,
          { queue, group, by: job.by.$case, name: job.by.value, tenant: job.tenant },
          done,
        )
}

function addedMessageOf(added: AddedJob): wire.AddedJob {
  if (!isError(added)) return { ...added, error: undefined }
  return { entry: '', duplicate: false, replaced: false, error: errorMessageOf(added) }
}

function foundOf(job: JobInfo | null): wire.JobServiceGetResponse {
  return { job: job === null ? undefined : jobMessageOf(job) }
}

export function jobHandlers({ jobs }: Pick<BrokerPort, 'jobs'>): object {
  const cancel = onJob<boolean>((caller, job, done) => jobs.cancel(caller, job, done))
  const remove = (addedAt: Ms | undefined): Begin<wire.JobServiceGetRequest, boolean> =>
    onJob((caller, job, done) => jobs.remove(caller, { ...job, addedAt }, done))
  const adding = (isBatch: boolean): object =>
    unary(
      (caller, request: wire.JobServiceAddRequest, done: Done<AddedJob[]>) => {
        const producer = producerOf(request.producer) ?? undefined
        const batch = { ...request, rememberMs: msOf(request.remember), producer, isBatch }
        const given = request.jobs.slice(0, BATCH_JOBS_MAX + 1).map(newJobOf)
        return (
          (producer && producerFault(producer)) ?? jobs.add(caller, { ...batch, jobs: given }, done)
        )
      },
      added => ({ jobs: added.map(addedMessageOf) }),
    )
  return {
    add: adding(false),
    addBatch: adding(true),
    get: unary(
      onJob<JobInfo | null>((caller, job, done) => jobs.get(caller, job, done)),
      foundOf,
    ),
    wait: unary(
      (caller, { timeout, ...request }: wire.JobServiceWaitRequest, done) =>
        jobs.wait(caller, { ...request, timeoutMs: msOf(timeout) }, done),
      foundOf,
    ),
    list: unary(
      (caller, { which, ...page }: wire.JobServiceListRequest, done: Done<JobList>) => {
        const listed =
          which?.$case === 'schedules' ? 'recurring' : JOB_STATES[(which?.value ?? 0) - 1]
        return listed === undefined
          ? 'a state or schedules is required'
          : jobs.list(caller, { ...page, listed }, done)
      },
      page => ({ ...page, jobs: page.jobs.map(jobMessageOf), missing: [...page.missing] }),
    ),
    retry: unary(
      onJob<boolean>((caller, job, done) => jobs.retry(caller, job, done)),
      retried => ({ retried }),
    ),
    remove: unary(
      (caller, request: wire.JobServiceRemoveRequest, done: Done<boolean>) =>
        (request.beforeArrival ? cancel : remove(msOf(request.addTime)))(caller, request, done),
      removed => ({ removed }),
    ),
    signal: unary(
      (
        caller,
        { name: signal, value, addTime, ...request }: wire.JobServiceSignalRequest,
        done: Done<SignalOutcome>,
      ) =>
        onJob<SignalOutcome>((_, job) =>
          jobs.signal(caller, { ...job, signal, value, addedAt: msOf(addTime) }, done),
        )(caller, { ...request, group: '' }, done),
      outcome => ({ outcome }),
    ),
    ...queueHandlers({ jobs }),
    ...findingHandlers({ jobs }),
  }
}

function findingHandlers({ jobs }: Pick<BrokerPort, 'jobs'>): object {
  const matching = (action: MatchRequest['action']): object =>
    unary(
      (caller, request: wire.JobServiceRetryMatchingRequest, done: Done<Matched>) => {
        const [state, filter] = [JOB_STATES[request.state - 1], request.filter]
        return state === undefined || filter === undefined
          ? 'a state and a filter are required. An empty filter fits all jobs'
          : jobs.changeMatching(caller, { ...request, action, state, filter }, done)
      },
      page => page,
    )
  return {
    listTenants: unary(
      (caller, request: wire.JobServiceListTenantsRequest, done: Done<TenantList>) =>
        jobs.listTenants(caller, request, done),
      page => ({ ...page, tenants: page.tenants.map(tenantMessageOf) }),
    ),
    retryMatching: matching('RETRY'),
    removeMatching: matching('REMOVE'),
  }
}

function queueHandlers({ jobs }: Pick<BrokerPort, 'jobs'>): object {
  return {
    locate: unary(
      (caller, request: wire.JobServiceLocateRequest, done) => jobs.locate(caller, request, done),
      (keys: string[]) => ({ keys }),
    ),
    redrive: unary(
      (caller, request: wire.JobServiceRedriveRequest, done) => jobs.redrive(caller, request, done),
      (page: Redriven) => page,
    ),
    seek: unary(
      (caller, { time, ...request }: wire.JobServiceSeekRequest, done: Done<null>) =>
        time === undefined
          ? 'time is required'
          : jobs.seek(caller, { ...request, time: msOf(time) ?? 0 }, done),
      () => ({}),
    ),
    shorten: unary(
      (caller, { queue, remember }: wire.JobServiceShortenRequest, done: Done<null>) =>
        remember === undefined
          ? 'remember is required'
          : jobs.shorten(caller, { queue, rememberMs: msOf(remember) ?? 0 }, done),
      () => ({}),
    ),
    delete: unary(
      (caller, request: wire.JobServiceDeleteRequest, done) => jobs.delete(caller, request, done),
      (deleted: boolean) => ({ deleted }),
    ),
    configure: unary(
      (caller, { settings, ...request }: wire.JobServiceConfigureRequest, done: Done<null>) =>
        jobs.configure(caller, { ...request, settings: settingsOf(settings) }, done),
      () => ({}),
    ),
    configureTenant: unary(
      (caller, { settings, ...request }: wire.JobServiceConfigureTenantRequest, done: Done<null>) =>
        jobs.configureTenant(caller, { ...request, settings: tenantSettingsOf(settings) }, done),
      () => ({}),
    ),
    describe: unary(
      (caller, request: wire.JobServiceDescribeRequest, done) =>
        jobs.describe(caller, request, done),
      descriptionMessageOf,
    ),
  }
}
