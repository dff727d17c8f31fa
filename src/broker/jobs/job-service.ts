// The calls on queues of jobs, for all servers (docs/reference/job-service.md). Each runs commands as its caller.

import { isUtf8 } from 'node:buffer'
import { NOT_UPGRADED } from '../../base/error-texts.ts'
import {
  BATCH_LEVEL,
  JOBS_LEVEL,
  JOURNAL_LEVEL,
  PARTITIONS_LEVEL,
  SHARED_QUEUES_LEVEL,
  TABLE_LEVEL,
  TENANTS_LEVEL,
} from '../../base/level.ts'
import { limits } from '../../base/limits.ts'
import type { Ms } from '../../base/types.ts'
import { isError } from '../../machine/command.ts'
import { type ErrorReply, fail, wrongType } from '../../machine/replies/reply.ts'
import { TIME_MAX } from '../../machine/stream/delivery/recurrence.ts'
import { WORKERS } from '../../machine/stream/jobs/format.ts'
import { PAGE_JOBS_MAX } from '../../machine/stream/jobs/listing.ts'
import { otherCount } from '../../machine/stream/jobs/partition-list.ts'
import {
  groupFault,
  needsTenantsLevel,
  rangeFault,
  settingsFault,
} from '../../machine/stream/jobs/queue-settings.ts'
import { valueFault } from '../../machine/stream/journal/errors.ts'
import type { SignalOutcome } from '../../machine/stream/journal/signals.ts'
import { tenantSettingsFault } from '../../machine/stream/tenants/limits.ts'
import type { Cancel } from '../forwarding/port.ts'
import { type AddedJob, type AddRequest, addJobs } from './adding.ts'
import { type Done, type JobCaller, JobCommands, type JobPorts } from './commands.ts'
import {
  type ConfigureRequest,
  type ConfigureTenantRequest,
  configure,
  configureTenant,
  type LocateRequest,
  locate,
} from './configuring.ts'
import { deleteQueue } from './deletion.ts'
import { describe, type QueueDescription } from './description.ts'
import { filterFault } from './filters.ts'
import { deleteGroup, type Redriven, redrive, seek } from './groups.ts'
import { Courier } from './journal/courier.ts'
import type { Layout } from './layout.ts'
import { explained, Locator } from './locator.ts'
import { type JobList, type JobName, Lookups, type PageRequest } from './lookups.ts'
import { changeMatching, type Matched, type MatchRequest, matchFault } from './matching.ts'
import { Outage } from './outage.ts'
import type { JobInfo } from './replies.ts'
import { countFault, levelFault, nameFault, tenantNameFault } from './settings.ts'
import { shortenIds } from './shortening.ts'
import { listTenants, type TenantList, type TenantsRequest } from './tenant-list.ts'
import { Announcers } from './work/announcer.ts'
import { Backlogs } from './work/backlog.ts'
import { openFault, type WorkClient, type WorkOpen } from './work/frames.ts'
import { ResentJobs } from './work/large-jobs.ts'
import { type LastAttemptWait, type Overrun, WorkSession } from './work/work-session.ts'

export type { Done, JobList, QueueDescription, Redriven }

const REDRIVE_JOBS_DEFAULT = 100

const tooLong = fail(`ERR an id, a name or a page token has at most ${limits.keyBytesMax} bytes`)
const badSignalValue = fail('ERR the value of a signal must be JSON in UTF-8')
const keepsWorkers = fail(`ERR the group ${WORKERS} is deleted only with its queue`)
const cancelsForAll = fail(
  'ERR a job that has not arrived is cancelled for all groups, so name none',
)

export type OfQueue = { readonly queue: string }
export type OfJob = OfGroup & JobName
type OfGroup = OfQueue & { readonly group?: string | undefined }
type DeleteRequest = OfGroup & { readonly partitions?: number | undefined }
export type WaitRequest = OfQueue & {
  readonly id: string
  readonly tenant?: string | undefined
  readonly timeoutMs?: Ms | undefined
}
export type SignalRequest = OfQueue &
  JobName & { readonly signal: string; readonly value: Uint8Array }
export type ListRequest = OfGroup & PageRequest
/** With a `pageToken`, which is empty at first, the calls come to an end although jobs die again. */
type RedriveRequest = OfGroup & {
  readonly count?: number | undefined
  readonly pageToken?: string | undefined
}

export class JobService {
  readonly #ports: JobPorts
  readonly #workers = new Set<WorkSession>()
  readonly #backlogs = new Backlogs()
  readonly #announcers = new Announcers()
  readonly #resent = new ResentJobs()
  readonly courier: Courier

  /** @param node stands for this node, when it acts on its own */
  constructor(
    ports: Omit<JobPorts, 'forwardedWaits' | 'layouts' | 'searching' | 'node'>,
    node: Omit<JobCaller, 'database'>,
  ) {
    this.#ports = {
      ...ports,
      node,
      forwardedWaits: new Set(),
      layouts: new Map(),
      searching: { count: 0 },
    }
    this.courier = new Courier(this.#ports, node)
  }

  get #level(): number {
    return this.#ports.directory.map().level
  }

  work(caller: JobCaller, open: WorkOpen, client: WorkClient): WorkSession | ErrorReply {
    const shared = {
      sessions: this.#workers,
      backlogs: this.#backlogs,
      announcers: this.#announcers,
      resent: this.#resent,
    }
    const fault = openFault(open, this.#level)
    if (fault !== null) return this.#unlessStarting(fault)
    return new WorkSession(this.#ports, caller, open, client, shared)
  }

  /** To be called when the map or a leader has changed. */
  followTopology(): void {
    this.#announcers.followLeaders()
    for (const worker of this.#workers) worker.followLevel()
  }

  /** A node that is starting may not know the cluster's version yet. */
  #unlessStarting(fault: ErrorReply): ErrorReply {
    const why = NOT_UPGRADED.matches(fault.text) ? this.#ports.health() : null
    return why === null
      ? fault
      : fail(`CLUSTERDOWN Try another node, because ${why} (${fault.text})`)
  }

  /** The handlers of this node's workers that still run after they were cancelled. */
  *overruns(): Generator<Overrun> {
    for (const worker of this.#workers) yield* worker.overruns()
  }

  /** The last attempts that wait until a worker of this node has no other job. */
  *lastAttemptWaits(): Generator<LastAttemptWait> {
    for (const worker of this.#workers) yield* worker.lastAttemptWaits()
  }

  add(caller: JobCaller, request: AddRequest, done: Done<AddedJob[]>): Cancel {
    const refusal =
      (request.isBatch ? levelFault(this.#level, BATCH_LEVEL) : null) ??
      countFault(request.queue, request.partitions, this.#level)
    return this.#call(caller, request, refusal, done, (commands, end) => {
      const fault = addJobs(commands, request, end)
      if (fault !== null) commands.soon(() => end(fault))
    })
  }

  /** Null: its state is unknown. */
  get(caller: JobCaller, job: OfJob, done: Done<JobInfo | null>): Cancel {
    return this.#onLayout(caller, job, this.#jobFault(job), done, (commands, layout, end) =>
      new Lookups(commands, layout, job.group).get(job, end),
    )
  }

  /** After the timeout the job may have any state. */
  wait(caller: JobCaller, request: WaitRequest, done: Done<JobInfo | null>): Cancel {
    const { id: name, tenant, timeoutMs } = request
    const job: JobName = { by: 'id', name, tenant }
    const endsAt = this.#ports.clock.monotonic() + (timeoutMs ?? Number.POSITIVE_INFINITY)
    const fault = this.#nameFault(job) ?? rangeFault('the timeout in ms', timeoutMs, 0)
    return this.#onLayout(caller, request, fault, done, (commands, layout, end) =>
      new Lookups(commands, layout).wait(job, endsAt, end),
    )
  }

  list(caller: JobCaller, request: ListRequest, done: Done<JobList>): Cancel {
    const fault =
      lengthFault(request.pageToken ?? '') ??
      this.#viewFault(request) ??
      filterFault(request.filter, this.#level) ??
      (request.newestFirst === true
        ? (levelFault(this.#level, SHARED_QUEUES_LEVEL) ??
          rangeFault('the size of a page', request.pageSize, 0, PAGE_JOBS_MAX))
        : null)
    return this.#onLayout(caller, request, fault, done, (commands, layout, end) => {
      const outage = new Outage(commands)
      const attempt = (tried: Layout, then: Done<JobList>): void =>
        new Lookups(commands, tried, request.group).list(request, then, outage)
      if (request.allowPartial === true) outage.onPartitions(layout, attempt, end)
      else attempt(layout, end)
    })
  }

  listTenants(
    caller: JobCaller,
    request: OfQueue & TenantsRequest,
    done: Done<TenantList>,
  ): Cancel {
    const fault =
      rangeFault('the size of a page', request.pageSize, 0, PAGE_JOBS_MAX) ??
      this.#pageFault(request)
    return this.#onLayout(caller, request, fault, done, (commands, layout, end) =>
      listTenants(commands, layout, request, end),
    )
  }

  changeMatching(caller: JobCaller, request: OfQueue & MatchRequest, done: Done<Matched>): Cancel {
    const fault =
      matchFault(request) ?? filterFault(request.filter, this.#level) ?? this.#pageFault(request)
    return this.#onLayout(caller, request, fault, done, (commands, layout, end) =>
      changeMatching(commands, layout, request, end),
    )
  }

  #pageFault(request: OfGroup & { readonly pageToken?: string | undefined }): ErrorReply | null {
    const fault = lengthFault(request.pageToken ?? '') ?? levelFault(this.#level, TENANTS_LEVEL)
    return fault ?? this.#viewFault(request)
  }

  retry(caller: JobCaller, job: OfJob, done: Done<boolean>): Cancel {
    return this.#onLayout(caller, job, this.#jobFault(job), done, (commands, layout, end) =>
      new Lookups(commands, layout, job.group).change('RETRY', job, end),
    )
  }

  remove(caller: JobCaller, job: OfJob, done: Done<boolean>): Cancel {
    return this.#onLayout(caller, job, this.#jobFault(job), done, (commands, layout, end) =>
      new Lookups(commands, layout, job.group).change('REMOVE', job, end),
    )
  }

  signal(caller: JobCaller, request: SignalRequest, done: Done<SignalOutcome>): Cancel {
    const { signal, value } = request
    const fault =
      this.#nameFault(request) ??
      levelFault(this.#level, JOURNAL_LEVEL) ??
      valueFault(value.length) ??
      (isUtf8(value) ? null : badSignalValue)
    return this.#onLayout(caller, request, fault, done, (commands, layout, end) =>
      new Lookups(commands, layout).signal(request, signal, value, end),
    )
  }

  cancel(caller: JobCaller, job: OfJob, done: Done<boolean>): Cancel {
    const fault = isFurther(job.group) ? cancelsForAll : this.#nameFault(job)
    return this.#onLayout(caller, job, fault, done, (commands, layout, end) =>
      new Lookups(commands, layout).cancel(job, end),
    )
  }

  configure(caller: JobCaller, request: ConfigureRequest, done: Done<null>): Cancel {
    const { queue, settings, partitions } = request
    const fault =
      settingsFault(settings) ??
      (needsTenantsLevel(settings) ? levelFault(this.#level, TENANTS_LEVEL) : null) ??
      (settings.groups?.length ? levelFault(this.#level, PARTITIONS_LEVEL) : null) ??
      countFault(queue, partitions, this.#level)
    return this.#call(caller, request, fault, done, (commands, end) =>
      configure(commands, request, end),
    )
  }

  configureTenant(caller: JobCaller, request: ConfigureTenantRequest, done: Done<null>): Cancel {
    const { queue, tenant, settings, partitions } = request
    const fault =
      tenantSettingsFault(settings) ??
      tenantNameFault(tenant, this.#level) ??
      levelFault(this.#level, TENANTS_LEVEL) ??
      countFault(queue, partitions, this.#level)
    return this.#call(caller, request, fault, done, (commands, end) =>
      configureTenant(commands, request, end),
    )
  }

  describe(
    caller: JobCaller,
    request: OfQueue & { readonly allowPartial?: boolean | undefined },
    done: Done<QueueDescription>,
  ): Cancel {
    return this.#onLayout(caller, request, null, done, (commands, layout, end) => {
      const outage = request.allowPartial === true ? new Outage(commands) : null
      const attempt = (tried: Layout, then: Done<QueueDescription>): void =>
        describe(commands, tried, outage, then)
      if (outage === null) attempt(layout, end)
      else outage.onPartitions(layout, attempt, end)
    })
  }

  /** Libraries ask after WRONGTYPE, which must remain the answer at any level and with any rights. */
  locate(caller: JobCaller, request: LocateRequest, done: Done<string[]>): Cancel {
    const { queue, partitions } = request
    const fault =
      nameFault(queue) ??
      countFault(queue, partitions, this.#level) ??
      (this.#ports.health() === null ? null : levelFault(this.#level, PARTITIONS_LEVEL))
    return this.#begin(caller, fault, done, (commands, end) =>
      locate(commands, request, found => {
        if (!isError(found)) end(found?.keys.slice(0, found.partitions) ?? [])
        else end(partitions === undefined ? explained(wrongType, found) : found)
      }),
    )
  }

  redrive(caller: JobCaller, request: RedriveRequest, done: Done<Redriven>): Cancel {
    const { pageToken } = request
    const [group, most] = [request.group || WORKERS, request.count || REDRIVE_JOBS_DEFAULT]
    const fault =
      groupFault(group) ??
      rangeFault('the count', most, 1, limits.deliveryTasksMax) ??
      (pageToken === undefined
        ? null
        : (lengthFault(pageToken) ?? levelFault(this.#level, SHARED_QUEUES_LEVEL)))
    return this.#onAskedLayout(caller, request, fault, done, (commands, layout, end) =>
      redrive(commands, layout, { group, most, pageToken }, end),
    )
  }

  seek(caller: JobCaller, request: OfGroup & { readonly time: Ms }, done: Done<null>): Cancel {
    const { group = '', time } = request
    const fault =
      groupFault(group) ??
      rangeFault('the time in Unix ms', time, 0, TIME_MAX) ??
      levelFault(this.#level, PARTITIONS_LEVEL)
    return this.#onAskedLayout(caller, request, fault, done, (commands, layout, end) =>
      seek(commands, layout, group, time, end),
    )
  }

  shorten(
    caller: JobCaller,
    request: OfQueue & { readonly rememberMs: Ms },
    done: Done<null>,
  ): Cancel {
    const { rememberMs } = request
    const fault =
      rangeFault('the time to remember in ms', rememberMs, 1) ??
      levelFault(this.#level, TABLE_LEVEL)
    return this.#onAskedLayout(caller, request, fault, done, (commands, layout, end) =>
      shortenIds(commands, layout, rememberMs, end),
    )
  }

  delete(caller: JobCaller, request: DeleteRequest, done: Done<boolean>): Cancel {
    const { queue, group, partitions } = request
    const fault =
      countFault(queue, partitions, this.#level) ??
      (group === WORKERS ? keepsWorkers : null) ??
      (group === undefined ? levelFault(this.#level, PARTITIONS_LEVEL) : groupFault(group))
    const attempt: typeof deleteQueue = (commands, layout, end) =>
      group === undefined
        ? deleteQueue(commands, layout, end)
        : deleteGroup(commands, layout, group, end)
    if (partitions === undefined) return this.#onAskedLayout(caller, request, fault, done, attempt)
    return this.#call(caller, request, fault, done, (commands, end) =>
      new Locator(commands, queue).read(found => {
        if (found === null || isError(found)) end(found ?? false)
        else if (found.partitions === partitions) attempt(commands, found, end)
        else end(otherCount(found.partitions, partitions))
      }),
    )
  }

  #jobFault(job: OfJob): ErrorReply | null {
    return this.#nameFault(job) ?? this.#viewFault(job)
  }

  #nameFault({ name, tenant }: JobName): ErrorReply | null {
    return lengthFault(name) ?? tenantNameFault(tenant, this.#level)
  }

  #viewFault({ group = '' }: OfGroup): ErrorReply | null {
    return isFurther(group)
      ? (groupFault(group) ?? levelFault(this.#level, SHARED_QUEUES_LEVEL))
      : null
  }

  #onLayout<T>(
    caller: JobCaller,
    request: OfQueue & { readonly allowPartial?: boolean | undefined },
    fault: ErrorReply | null,
    done: Done<T>,
    attempt: (commands: JobCommands, layout: Layout, end: Done<T>) => void,
  ): Cancel {
    return this.#call(caller, request, fault, done, (commands, end) =>
      new Locator(commands, request.queue, request.allowPartial).using(
        attempt.bind(null, commands),
        end,
      ),
    )
  }

  /** The commands of groups get no WRONGTYPE from partitions that have lost their list, so the node asks first. */
  #onAskedLayout<T>(
    caller: JobCaller,
    request: OfQueue,
    fault: ErrorReply | null,
    done: Done<T>,
    attempt: (commands: JobCommands, layout: Layout, end: Done<T>) => void,
  ): Cancel {
    return this.#call(caller, request, fault, done, (commands, end) =>
      new Locator(commands, request.queue).using(attempt.bind(null, commands), end, true),
    )
  }

  #call<T>(
    caller: JobCaller,
    { queue }: OfQueue,
    fault: ErrorReply | null,
    done: Done<T>,
    begin: Begin<T>,
  ): Cancel {
    const refusal = nameFault(queue) ?? fault ?? levelFault(this.#level, JOBS_LEVEL)
    return this.#begin(caller, refusal, done, begin)
  }

  #begin<T>(caller: JobCaller, refusal: ErrorReply | null, done: Done<T>, begin: Begin<T>): Cancel {
    const end: Done<T> = outcome => {
      commands.close()
      done(outcome)
    }
    const commands = new JobCommands(this.#ports, caller, end)
    if (refusal === null) begin(commands, end)
    else {
      const fault = this.#unlessStarting(refusal)
      commands.soon(() => end(fault))
    }
    return () => commands.close()
  }
}

type Begin<T> = (commands: JobCommands, end: Done<T>) => void

function isFurther(group = ''): boolean {
  return group !== '' && group !== WORKERS
}

function lengthFault(text: string): ErrorReply | null {
  return text.length > limits.keyBytesMax ? tooLong : null
}
