// The calls on queues of jobs, for all servers (docs/job-service.md). Each runs commands as its caller.

import { limits } from '../../base/limits.ts'
import type { Ms } from '../../base/types.ts'
import { isError } from '../../machine/command.ts'
import { type ErrorReply, fail, type Reply } from '../../machine/replies/reply.ts'
import { JOB_STATES, type JobState, WORKERS } from '../../machine/stream/jobs/format.ts'
import type { Listed } from '../../machine/stream/jobs/listing.ts'
import type { Cancel } from '../forwarding/port.ts'
import { type AddedJob, type AddRequest, addJobs } from './adding.ts'
import { type JobCaller, JobCommands, type JobPorts } from './commands.ts'
import { itemsOf, type JobInfo, jobIn, namedIn, numberIn, textIn } from './replies.ts'
import {
  nameFault,
  needsUpgrade,
  type QueueSettings,
  rangeFault,
  settingsFault,
  setUp,
} from './settings.ts'
import { openFault, type WorkClient, type WorkOpen } from './work/frames.ts'
import { type Overrun, WorkSession } from './work/work-session.ts'

/** A trim touches no record, so a wait looks again this often. */
const RECHECK_MS: Ms = 3_000
const PAGE_JOBS_DEFAULT = 100
/** Empty pages that one call of `list` passes over. */
const EMPTY_PAGES_MAX = 50

const tooLong = fail(`ERR an id, a name or a page token has at most ${limits.keyBytesMax} bytes`)

/** Is called once, never within the call, and not after a cancel. */
export type Done<T> = (outcome: T | ErrorReply) => void
export type OfQueue = { readonly queue: string }
export type OfJob = OfQueue & { readonly by: 'id' | 'entry' | 'schedule'; readonly name: string }
export type WaitRequest = OfQueue & { readonly id: string; readonly timeoutMs?: Ms | undefined }
export type ListRequest = OfQueue & {
  readonly listed: Listed
  readonly pageSize?: number | undefined
  readonly pageToken?: string | undefined
}
export type JobList = { readonly jobs: readonly JobInfo[]; readonly nextPageToken: string }
export type QueueDescription = {
  readonly counts: Readonly<Record<JobState | 'schedules', number>>
  /** Null: nobody has set the queue up. */
  readonly settings:
    | { readonly [Name in keyof QueueSettings]-?: NonNullable<QueueSettings[Name]> }
    | null
}

export class JobService {
  readonly #ports: JobPorts
  readonly #workers = new Set<WorkSession>()

  constructor(ports: Omit<JobPorts, 'forwardedWaits'>) {
    this.#ports = { ...ports, forwardedWaits: new Set() }
  }

  work(caller: JobCaller, open: WorkOpen, client: WorkClient): WorkSession | ErrorReply {
    const fault = openFault(open, this.#ports.directory.map().level)
    return fault ?? new WorkSession(this.#ports, caller, open, client, this.#workers)
  }

  /** The handlers of this node's workers that still run after they were cancelled. */
  *overruns(): Generator<Overrun> {
    for (const worker of this.#workers) yield* worker.overruns()
  }

  add(caller: JobCaller, request: AddRequest, done: Done<AddedJob[]>): Cancel {
    return this.#call(caller, request, null, done, (commands, end) => {
      const fault = addJobs(commands, request, end)
      if (fault !== null) commands.soon(() => end(fault))
    })
  }

  /** Null: its state is unknown. */
  get(caller: JobCaller, { queue, by, name }: OfJob, done: Done<JobInfo | null>): Cancel {
    return this.#call(caller, { queue }, lengthFault(name), done, (commands, end) =>
      commands.persist(['XJOB', 'GET', queue, by, name], reply =>
        end(isError(reply) ? reply : jobIn(reply)),
      ),
    )
  }

  /** After the timeout the job may have any state. */
  wait(caller: JobCaller, request: WaitRequest, done: Done<JobInfo | null>): Cancel {
    const { queue, id, timeoutMs } = request
    const { clock } = this.#ports
    const endsAt = clock.monotonic() + (timeoutMs ?? Number.POSITIVE_INFINITY)
    const fault = lengthFault(id) ?? rangeFault('the timeout in ms', timeoutMs, 0)
    return this.#call(caller, request, fault, done, (commands, end) => {
      const wordsOf = (blocks: boolean): string[] => {
        const ms = blocks ? Math.min(RECHECK_MS, Math.ceil(endsAt - clock.monotonic())) : 1
        return ['XJOB', 'WAIT', queue, id, String(Math.max(1, ms))]
      }
      const take = (reply: Reply): void => {
        if (reply.kind !== 'null-array') end(isError(reply) ? reply : withoutData(jobIn(reply)))
        else if (clock.monotonic() < endsAt) block()
        else commands.persist(['XJOB', 'GET', queue, 'ID', id], take)
      }
      const block = (): Cancel =>
        commands.wait(wordsOf, reply =>
          isError(reply) ? commands.persist(wordsOf(false), take) : take(reply),
        )
      block()
    })
  }

  list(caller: JobCaller, request: ListRequest, done: Done<JobList>): Cancel {
    const { queue, listed, pageSize, pageToken = '' } = request
    const count = String(pageSize || PAGE_JOBS_DEFAULT)
    return this.#call(caller, request, lengthFault(pageToken), done, (commands, end) => {
      const read = (cursor: string, left: number): void =>
        commands.persist(['XJOB', 'LIST', queue, listed, cursor || '0', count], reply => {
          const [next, found] = itemsOf(reply)
          const jobs = itemsOf(found).flatMap(each => jobIn(each) ?? [])
          const nextPageToken = textIn(next) === '0' ? '' : textIn(next)
          if (jobs.length === 0 && nextPageToken !== '' && left > 0) read(nextPageToken, left - 1)
          else end(isError(reply) ? reply : { jobs, nextPageToken })
        })
      read(pageToken, EMPTY_PAGES_MAX)
    })
  }

  retry(caller: JobCaller, job: OfJob, done: Done<boolean>): Cancel {
    return this.#change('RETRY', caller, job, done)
  }

  remove(caller: JobCaller, job: OfJob, done: Done<boolean>): Cancel {
    return this.#change('REMOVE', caller, job, done)
  }

  /** It is not repeated, since the job may have died again, or a new one may have its `id`. */
  #change(action: string, caller: JobCaller, job: OfJob, done: Done<boolean>): Cancel {
    return this.#call(caller, job, lengthFault(job.name), done, (commands, end) =>
      commands.run(['XJOB', action, job.queue, job.by, job.name], reply =>
        end(isError(reply) ? reply : numberIn(reply) === 1),
      ),
    )
  }

  configure(
    caller: JobCaller,
    request: OfQueue & { readonly settings: QueueSettings },
    done: Done<null>,
  ): Cancel {
    return this.#call(caller, request, settingsFault(request.settings), done, (commands, end) =>
      commands.persist(['XJOB', 'DESCRIBE', request.queue], reply => {
        const hasDefaults = descriptionIn(reply).settings === null
        const plan = { ...request, group: WORKERS, pins: true, hasDefaults }
        if (isError(reply)) end(reply)
        else setUp(commands, plan, outcome => end(isError(outcome) ? outcome : null))
      }),
    )
  }

  describe(caller: JobCaller, request: OfQueue, done: Done<QueueDescription>): Cancel {
    return this.#call(caller, request, null, done, (commands, end) =>
      commands.persist(['XJOB', 'DESCRIBE', request.queue], reply =>
        end(isError(reply) ? reply : descriptionIn(reply)),
      ),
    )
  }

  #call<T>(
    caller: JobCaller,
    { queue }: OfQueue,
    fault: ErrorReply | null,
    done: Done<T>,
    begin: (commands: JobCommands, end: Done<T>) => void,
  ): Cancel {
    const end: Done<T> = outcome => {
      commands.close()
      done(outcome)
    }
    const commands = new JobCommands(this.#ports, caller, end)
    const refusal = nameFault(queue) ?? fault ?? (commands.isUpgraded ? null : needsUpgrade)
    if (refusal === null) begin(commands, end)
    else commands.soon(() => end(refusal))
    return () => commands.close()
  }
}

function lengthFault(text: string): ErrorReply | null {
  return text.length > limits.keyBytesMax ? tooLong : null
}

function withoutData(job: JobInfo | null): JobInfo | null {
  return job && { ...job, data: undefined }
}

function descriptionIn(reply: Reply): QueueDescription {
  const named = namedIn(reply)
  const number = (name: string): number => numberIn(named.get(name))
  const byState = Object.fromEntries(JOB_STATES.map(state => [state, number(state)]))
  const settings = {
    leaseMs: number('lease'),
    maxDeliveries: number('maxdeliveries'),
    backoffMs: [number('backoff-min'), number('backoff-max')],
    rate: [number('rate-count'), number('rate-ms')],
    keepFinished: number('maxlen'),
    timeoutMs: number('timeout'),
    paused: number('paused') === 1,
  } as const
  return {
    counts: { ...(byState as Record<JobState, number>), schedules: number('recurring') },
    settings: number('managed') === 1 ? settings : null,
  }
}
