// Finds, awaits and lists the jobs of a queue, in whichever of its streams they are.
//
// `add` returns an entry, and callers pass that back as an `id`. So a text that is no job's `id` is tried as an entry.

import { SHARED_QUEUES_LEVEL, TENANTS_LEVEL } from '../../base/level.ts'
import { splitEntry } from '../../base/partitions.ts'
import type { Ms } from '../../base/types.ts'
import { isError } from '../../machine/command.ts'
import { type ErrorReply, fail, type Reply } from '../../machine/replies/reply.ts'
import { replyBytes } from '../../machine/replies/reply-room.ts'
import { laterKeyOf } from '../../machine/stream/delivery/companions.ts'
import { REMOVAL_GOES_ON } from '../../machine/stream/jobs/actions.ts'
import type { Listed } from '../../machine/stream/jobs/filter.ts'
import { lostTrack } from '../../machine/stream/jobs/following.ts'
import { WORKERS } from '../../machine/stream/jobs/format.ts'
import { noSuchJob, type SignalOutcome } from '../../machine/stream/journal/signals.ts'
import { TENANT_BYTES_MAX } from '../../machine/stream/tenants/tenant-name.ts'
import type { Cancel } from '../forwarding/port.ts'
import { type Done, isFailover, type JobCommands, onSuccess, reasonOf } from './commands.ts'
import { failureAmong, inAll, inEach } from './fan-out.ts'
import { type Filter, filterWords, groupWords, streamsFor } from './filters.ts'
import { listCells } from './journal/cell-list.ts'
import type { Layout } from './layout.ts'
import { mergeNewestFirst } from './newest-first.ts'
import type { MissingPartition, Outage } from './outage.ts'
import { PAGE_BYTES_MIN, PAGE_JOBS_DEFAULT, PAGE_READS_MAX } from './paging.ts'
import {
  type CellInfo,
  itemsOf,
  type JobInfo,
  jobIn,
  namedIn,
  numberIn,
  textIn,
} from './replies.ts'
import { askBriefly, isDown } from './schedules.ts'
import { search } from './search.ts'

/** A trim touches no record, so a wait looks again this often. */
const RECHECK_MS: Ms = 3_000
/** An entry without its partition. Longer numbers would not fit an ID. */
const ENTRY = /^(?:later:|dead:)?\d{1,19}-\d{1,19}$/
const BACKLOG_ENTRY = /^tenant:(.+):\d{1,19}-\d{1,19}$/s

const cannotAwait = fail(
  'ERR the job needs an id: a queue notes the outcome only of the job that an id names. Add the job with an id of its own, and wait for that id',
)
const hasEnded = fail(
  'ERR the job needs an id: no unfinished job has this entry, and an outcome is noted only under the id that was given to add. Wait for that id',
)
const ambiguous = fail(
  'ERR the job needs an id: no job has this one, but it is the entry of a job whose id has the same form. Name that job by its id',
)

export type JobName = {
  readonly by: 'id' | 'entry' | 'schedule'
  readonly name: string
  /** The `id` belongs to it. An entry or a schedule of another tenant is not found. Empty: there is none. */
  readonly tenant?: string | undefined
  /** A removal or a signal by `id` spares a job that was added at another time. */
  readonly addedAt?: Ms | undefined
}
export type PageRequest = {
  readonly listed: Listed
  readonly pageSize?: number | undefined
  readonly pageToken?: string | undefined
  readonly allowPartial?: boolean | undefined
  readonly newestFirst?: boolean | undefined
  readonly filter?: Filter | undefined
}
export type JobList = {
  readonly jobs: readonly JobInfo[]
  readonly nextPageToken: string
  readonly missing: readonly MissingPartition[]
}
type Action = 'RETRY' | 'REMOVE'
/** `isIdFree`: the job's `id` is no longer remembered, so a newer job may have it. */
type Found = Readonly<Record<'isIdFree' | 'hasCells', boolean>> & {
  readonly index: number
  readonly job: JobInfo
}

/** Whether it is an entry with a time of this era, as queues give them out. `2027-1` is rather an `id`. */
function isIssuedEntry(text: string): boolean {
  return /^(?:later:|dead:|tenant:.+:)?\d{13}-\d+(?:@\d+)?$/s.test(text)
}

/** The tenant whose backlog has this entry, which lacks its partition; '': it is in no backlog. */
function tenantOfEntry(entry: string): string {
  const [, tenant = ''] = BACKLOG_ENTRY.exec(entry) ?? []
  return Buffer.byteLength(tenant) > TENANT_BYTES_MAX ? '' : tenant
}

/** Older nodes do not know these words, so they are left out unless they matter. */
function tenantWords({ by, tenant }: JobName): string[] {
  return by === 'id' && tenant ? ['TENANT', tenant] : []
}

function needsId(outcome: unknown): boolean {
  return isError(outcome) && reasonOf(outcome) === 'JOB_NEEDS_ID'
}

export class Lookups {
  readonly #commands: JobCommands
  readonly #layout: Layout
  readonly #group: string
  /** The last words of a command. Older nodes know none, so `workers` is not named. */
  readonly #ofGroup: readonly string[]

  /** @param group whose view of the jobs counts; '': `workers` */
  constructor(commands: JobCommands, layout: Layout, group = '') {
    this.#group = group || WORKERS
    this.#ofGroup = groupWords(group)
    this.#commands = commands
    this.#layout = layout
  }

  get(job: JobName, done: Done<JobInfo | null>): void {
    this.#find(
      job,
      onSuccess(done, found => {
        if (!found?.hasCells) return done(found?.job ?? null)
        const { index, job } = found
        const entry = this.#layout.partitions === 0 ? job.entry : splitEntry(job.entry).entry
        const take = onSuccess<CellInfo[]>(done, cells => done({ ...job, cells }))
        listCells(this.#commands, this.#layout.keys[index] as string, entry, take)
      }),
    )
  }

  /** It is safe to repeat, since a cell is written once. */
  signal(job: JobName, name: string, value: Uint8Array, done: Done<SignalOutcome>): void {
    const send = (index: number, own: JobName, end: Done<SignalOutcome>): void =>
      this.#commands.persist(
        [...this.#wordsOn('SIGNAL', index, own), name, value],
        onSuccess(end, reply => end(textIn(reply) as SignalOutcome)),
      )
    const isPlaced = this.#layout.partitions <= 1 || job.tenant
    // The likely partition may know an earlier job with the `id`, and would then refuse this time of the add for ever.
    const isSought = !isPlaced && job.by === 'id' && job.addedAt !== undefined
    const sendToFound = (): void =>
      this.#find(
        job,
        onSuccess(done, found => {
          // Only a shard knows whether a restore may yet bring the job.
          if (found === null && isSought) send(this.#layout.indexOf(job.name), job, done)
          else if (found === null) done(noSuchJob)
          else if (job.by === 'id' && found.job.id === job.name) send(found.index, job, done)
          else
            this.#atEntry({ by: 'entry', name: found.job.entry }, done, (i, own) =>
              send(i, own, done),
            )
        }),
      )
    if (job.by === 'entry' && !job.tenant) this.#atEntry(job, done, (i, own) => send(i, own, done))
    else if (job.by !== 'id' || isSought) sendToFound()
    // A user may have the right to signal jobs, but not to look them up, so the likely stream is tried first.
    else
      send(this.#layout.indexOf(job.tenant || job.name), job, outcome => {
        const isUnknown = isError(outcome) && reasonOf(outcome) === 'NO_SUCH_JOB'
        const mayBeElsewhere = !isPlaced && isError(outcome) && (isUnknown || isFailover(outcome))
        if (mayBeElsewhere || (isUnknown && this.#mayBeEntry(job))) sendToFound()
        else done(outcome)
      })
  }

  /** Deletes a job that has not arrived, and leaves its `id` taken. */
  cancel(job: JobName, done: Done<boolean>): void {
    if (this.#mayHaveNamesakes(job))
      this.#removeNamesakes(job, (found, end) => this.#cancelFound(found, end), done)
    // Wherever a job has gone from its entry, it has arrived.
    else this.#find(job, found => this.#cancelFound(needsId(found) ? null : found, done))
  }

  #cancelFound(found: Found | null | ErrorReply, done: Done<boolean>): void {
    if (isError(found)) {
      done(found)
      return
    }
    const id = /^later:([^@]+)/.exec(found?.job.entry ?? '')?.[1]
    if (found === null || id === undefined) done(false)
    else
      this.#commands.run(
        ['XDEL', laterKeyOf(this.#layout.keys[found.index] as string) as string, id],
        onSuccess(done, reply => done(numberIn(reply) === 1)),
      )
  }

  /** Earlier libraries may have added a schedule to several partitions (schedules.ts). */
  #mayHaveNamesakes({ by, tenant }: JobName): boolean {
    return (
      by === 'schedule' &&
      !tenant &&
      this.#layout.partitions > 1 &&
      this.#commands.hasUniqueSchedules
    )
  }

  /** A name is normally in one partition, so those that are down matter only if no other has it. */
  #removeNamesakes(
    job: JobName,
    remove: (found: Found, end: Done<boolean>) => void,
    done: Done<boolean>,
  ): void {
    const layout = this.#layout
    const down = new Set<number>()
    const step = (_: string, end: Done<boolean>, index: number): void =>
      askBriefly<Found | null>(
        this.#commands,
        take => this.#ask(index, job, take),
        found => {
          if (isDown(found)) down.add(index)
          if (found === null || isError(found)) end(found ?? false)
          else remove(found, end)
        },
      )
    inEach(layout, step, outcomes => {
      const isRemoved = outcomes.includes(true)
      const needed = outcomes.filter((_, index) => !isRemoved || !down.has(index))
      done(failureAmong(layout, needed) ?? isRemoved)
    })
  }

  /** It is not repeated, since the job may have died again, or a new one may have its `id`. */
  change(action: Action, job: JobName, done: Done<boolean>): void {
    const layout = this.#layout
    const orAsEntry = onSuccess<boolean>(done, isChanged =>
      isChanged || !this.#mayBeEntry(job)
        ? done(isChanged)
        : this.#changeAsEntry(action, job, done),
    )
    // The record of a trimmed job is found by no search, and still takes its `id`.
    const everywhere = (): void =>
      inAll<boolean>(
        layout,
        (_, end, index) => this.#changeIn(index, action, job, end),
        onSuccess(done, all => orAsEntry(all.includes(true))),
      )
    if (job.tenant && (job.by === 'schedule' || this.#isEntry(job)))
      this.#changeOwn(action, job, done)
    else if (this.#isEntry(job))
      this.#atEntry(job, done, (index, own) => this.#changeIn(index, action, own, done))
    else if (layout.partitions === 0 || job.tenant)
      this.#changeIn(layout.indexOf(job.tenant ?? ''), action, job, orAsEntry)
    else if (action === 'REMOVE' && this.#mayHaveNamesakes(job))
      this.#removeNamesakes(job, ({ index }, end) => this.#changeIn(index, action, job, end), done)
    else
      this.#search(
        job,
        onSuccess(done, found =>
          found ? this.#changeIn(found.index, action, job, done) : everywhere(),
        ),
      )
  }

  /** The shard would change the entry or the schedule of any tenant, so the job is looked up first. */
  #changeOwn(action: Action, job: JobName, done: Done<boolean>): void {
    this.#find(
      job,
      onSuccess(done, found =>
        found ? this.change(action, { by: 'entry', name: found.job.entry }, done) : done(false),
      ),
    )
  }

  /** @param byId an `id`, or else an entry @param endsAt monotonic */
  wait(byId: JobName, endsAt: Ms, done: Done<JobInfo | null>): void {
    const layout = this.#layout
    if ((layout.partitions === 0 || byId.tenant) && !this.#mayBeEntry(byId))
      this.#waitIn(layout.indexOf(byId.tenant ?? ''), byId, endsAt, done)
    else
      this.#search(
        byId,
        onSuccess(done, found => {
          if (found !== null) this.#waitIn(found.index, byId, endsAt, done)
          else if (this.#mayBeEntry(byId)) this.#waitAtEntry(byId, endsAt, done)
          else done(null)
        }),
      )
  }

  list(request: PageRequest, done: Done<JobList>, outage: Outage): void {
    if (request.newestFirst === true) this.#listNewestFirst(request, done, outage)
    else this.#listByStream(request, done, outage)
  }

  #listNewestFirst(request: PageRequest, done: Done<JobList>, outage: Outage): void {
    const { pageSize, pageToken: token = '', allowPartial = false } = request
    const layout = this.#layout
    const read = (index: number, cursor: string, count: number, end: Done<Reply>): void =>
      this.#readPage(request, outage, index, [cursor, String(count), 'NEWEST'], end)
    mergeNewestFirst(
      {
        layout,
        size: pageSize || PAGE_JOBS_DEFAULT,
        token,
        allowPartial,
        read,
        ...streamsFor(layout, request.filter),
      },
      onSuccess(done, ({ jobs, nextPageToken, missing }) =>
        done({
          jobs: jobs.map(({ index, job }) => this.#jobIn(index, job) as JobInfo),
          nextPageToken,
          missing: missing.map(index => ({
            index,
            shard: outage.shardOf(layout.keys[index] as string),
          })),
        }),
      ),
    )
  }

  /** @param page the words of XJOB LIST from its cursor on */
  #readPage(
    { listed, allowPartial, filter }: PageRequest,
    outage: Outage,
    index: number,
    page: readonly string[],
    done: Done<Reply>,
  ): void {
    const key = this.#layout.keys[index] as string
    const words = ['XJOB', 'LIST', key, listed, ...page, ...filterWords(filter), ...this.#ofGroup]
    if (allowPartial) outage.read(key, words, done)
    else this.#commands.persist(words, reply => done(outage.named(key, reply)))
  }

  #listByStream(request: PageRequest, done: Done<JobList>, outage: Outage): void {
    const { pageSize, pageToken, allowPartial = false } = request
    const layout = this.#layout
    const size = pageSize || PAGE_JOBS_DEFAULT
    const jobs: JobInfo[] = []
    const missing: MissingPartition[] = []
    const { first, end } = streamsFor(layout, request.filter)
    let bytes = 0
    let reads = 0
    const read = (index: number, cursor: string): void => {
      const key = index < end ? layout.keys[index] : undefined
      const isFull = jobs.length >= size || bytes >= PAGE_BYTES_MIN || reads >= PAGE_READS_MAX
      reads += 1
      if (key === undefined) done({ jobs, nextPageToken: '', missing })
      else if (isFull || (jobs.length > 0 && cursor !== '0'))
        done({ jobs, nextPageToken: layout.qualify(index, cursor), missing })
      else
        this.#readPage(request, outage, index, [cursor, String(size - jobs.length)], reply =>
          take(index, key, reply),
        )
    }
    const take = (index: number, key: string, reply: Reply): void => {
      if (!isError(reply)) {
        const [next, found] = itemsOf(reply)
        bytes += replyBytes(reply)
        for (const each of itemsOf(found)) jobs.push(this.#jobIn(index, each) as JobInfo)
        read(textIn(next) === '0' ? index + 1 : index, textIn(next))
      } else if (allowPartial && isFailover(reply) && missing.length + 1 < layout.partitions) {
        missing.push({ index, shard: outage.shardOf(key) })
        read(index + 1, '0')
      } else done(reply)
    }
    if (!pageToken) read(first, '0')
    else this.#atEntry({ by: 'entry', name: pageToken }, done, (i, { name }) => read(i, name))
  }

  #find(job: JobName, done: Done<Found | null>): void {
    if (this.#isEntry(job)) this.#atEntry(job, done, (index, own) => this.#ask(index, own, done))
    else
      this.#search(job, found =>
        found === null && this.#mayBeEntry(job) ? this.#findAsEntry(job, done) : done(found),
      )
  }

  /** A search by `id` in a further group may fail at its bound, so the entry of a dead letter is not tried as one. */
  #isEntry(job: JobName): boolean {
    const isLetter =
      this.#group !== WORKERS && job.name.startsWith('dead:') && isIssuedEntry(job.name)
    return job.by === 'entry' || (isLetter && this.#mayBeEntry(job))
  }

  /** Whether an `id` has the form of an entry of this queue. */
  #mayBeEntry({ by, name }: JobName): boolean {
    const { partitions } = this.#layout
    const { index, entry } = splitEntry(name)
    const fits = index === null ? partitions === 0 : index < partitions
    const knowsBacklogs = this.#commands.ports.directory.map().level >= TENANTS_LEVEL
    const hasForm = ENTRY.test(entry) || (knowsBacklogs && tenantOfEntry(entry) !== '')
    return by === 'id' && fits && hasForm
  }

  /** @param job no job has its name as its `id` */
  #findAsEntry(job: JobName, done: Done<Found | null>): void {
    const isIssued = isIssuedEntry(job.name)
    const follows = this.#commands.ports.directory.map().level >= SHARED_QUEUES_LEVEL
    this.#atEntry({ ...job, by: 'entry' }, done, (index, own) =>
      this.#ask(index, own, found => {
        if (isError(found)) done(needsId(found) && !isIssued ? null : found)
        // A program may use the entries of another stream as ids. An equal entry here is then mere chance.
        else if (found !== null) done(isIssuedEntry(found.job.id) ? ambiguous : found)
        else if (follows || !isIssued) done(null)
        else this.#unlessMoved(index, own.name, done)
      }),
    )
  }

  /** Below SHARED_QUEUES_LEVEL no shard follows a job. It is only known to be gone if no job could be the one. */
  #unlessMoved(index: number, entry: string, done: Done<null>): void {
    const states = entry.includes(':') ? ['delayed', 'waiting', 'running', 'dead'] : ['dead']
    this.#commands.persist(['XJOB', 'DESCRIBE', this.#layout.keys[index] as string], reply => {
      if (isError(reply)) return done(reasonOf(reply) === 'NOPERM' ? null : reply)
      const counts = namedIn(reply)
      done(states.some(state => numberIn(counts.get(state)) > 0) ? lostTrack : null)
    })
  }

  #changeIn(index: number, action: Action, job: JobName, done: Done<boolean>): void {
    this.#commands.run(
      this.#wordsOn(action, index, job),
      onSuccess(done, reply => {
        if (numberIn(reply) !== REMOVAL_GOES_ON) return done(numberIn(reply) === 1)
        this.#changeIn(
          index,
          action,
          job,
          onSuccess(done, () => done(true)),
        )
      }),
    )
  }

  /** Follows a change by `id` that had no effect. A job that is neither dead nor delayed may still have that `id`. */
  #changeAsEntry(action: Action, job: JobName, done: Done<boolean>): void {
    this.#find(job, found => {
      // A user may have the right to change jobs, but not to look them up.
      if (isError(found) && reasonOf(found) === 'NOPERM' && !job.tenant)
        this.change(action, { ...job, by: 'entry' }, done)
      else if (isError(found)) done(found)
      else if (found === null || found.job.id === job.name) done(false)
      else this.change(action, { by: 'entry', name: found.job.entry }, done)
    })
  }

  /** Only a record tells an acknowledgement from a trim, so this waits for the `id` of the job, if that names it. */
  #waitAtEntry(entry: JobName, endsAt: Ms, done: Done<JobInfo | null>): void {
    const take = onSuccess<Found | null>(done, found => {
      if (found === null) return done(isIssuedEntry(entry.name) ? hasEnded : null)
      const { index, job } = found
      if (job.state === 'dead' || job.state === 'done') return done({ ...job, data: undefined })
      if (job.id === '') return done(cannotAwait)
      // The time of the add stays with a job wherever it goes, and tells it from a newer one with its `id`.
      const isSame = (other: JobInfo | undefined): boolean => other?.addedAt === job.addedAt
      const end = onSuccess<JobInfo | null>(done, last => {
        if (last !== null) return done(isSame(last) ? last : cannotAwait)
        // The job that was removed may be a newer one with the same `id`.
        this.#findAsEntry(
          entry,
          onSuccess(done, still => done(still && cannotAwait)),
        )
      })
      const byId: JobName = { by: 'id', name: job.id, tenant: job.tenant }
      this.#ask(
        index,
        byId,
        onSuccess(done, named =>
          isSame(named?.job) ? this.#waitIn(index, byId, endsAt, end) : done(cannotAwait),
        ),
      )
    })
    this.#findAsEntry(entry, take)
  }

  #atEntry(job: JobName, fail: Done<never>, then: (index: number, own: JobName) => void): void {
    const place = this.#layout.resolve(job.name)
    if (isError(place)) fail(place)
    else then(place.index, { by: 'entry', name: place.entry, tenant: job.tenant })
  }

  #wordsOn(action: Action | 'GET' | 'SIGNAL', index: number, job: JobName): string[] {
    const key = this.#layout.keys[index] as string
    const words = ['XJOB', action, key, job.by, job.name, ...tenantWords(job), ...this.#ofGroup]
    const isFenced =
      (action === 'REMOVE' || action === 'SIGNAL') && job.by === 'id' && job.addedAt !== undefined
    if (!isFenced || this.#group !== WORKERS) return words
    const { level } = this.#commands.ports.directory.map()
    return level < TENANTS_LEVEL ? words : [...words, 'ADDED', String(job.addedAt)]
  }

  #ask(index: number, asked: JobName, done: Done<Found | null>): void {
    this.#commands.persist(
      this.#wordsOn('GET', index, asked),
      onSuccess(done, reply => {
        const job = this.#jobIn(index, reply)
        const named = namedIn(reply)
        // A finished job without an `id` has no fields, so only its entry tells its tenant.
        const tenant = job?.tenant || (asked.by === 'entry' ? tenantOfEntry(asked.name) : '')
        if (job === null || (asked.tenant && asked.tenant !== tenant)) done(null)
        else done({ index, job, isIdFree: named.has('id-free'), hasCells: named.has('cells') })
      }),
    )
  }

  #search(job: JobName, done: Done<Found | null>): void {
    const layout = this.#layout
    if (layout.partitions <= 1 || job.tenant) this.#ask(layout.indexOf(job.tenant ?? ''), job, done)
    else
      search<Found>(
        this.#commands,
        layout,
        layout.indexOf(job.name),
        (index, end) => this.#ask(index, job, end),
        onSuccess(done, found => (found?.isIdFree ? this.#newest(job, found, done) : done(found))),
      )
  }

  /** An `id` that is added again with another `order` may be in two partitions. It names the newer job. */
  #newest(job: JobName, first: Found, done: Done<Found | null>): void {
    let newest = first
    const note = (end: Done<null>): Done<Found | null> =>
      onSuccess(end, found => {
        if (found !== null && found.job.addedAt > newest.job.addedAt) newest = found
        end(null)
      })
    // No partition reports a find, so the search asks all of them, within its bound on reads.
    search<never>(
      this.#commands,
      this.#layout,
      first.index,
      (index, end) => this.#ask(index, job, note(end)),
      error => done(error ?? newest),
    )
  }

  #waitIn(index: number, byId: JobName, endsAt: Ms, done: Done<JobInfo | null>): void {
    const commands = this.#commands
    const { clock } = commands.ports
    const key = this.#layout.keys[index] as string
    const wordsOf = (blocks: boolean): string[] => {
      const ms = blocks ? Math.min(RECHECK_MS, Math.ceil(endsAt - clock.monotonic())) : 1
      return ['XJOB', 'WAIT', key, byId.name, String(Math.max(1, ms)), ...tenantWords(byId)]
    }
    const take = onSuccess<Reply>(done, reply => {
      const job = this.#jobIn(index, reply)
      if (reply.kind !== 'null-array') done(job && { ...job, data: undefined })
      else if (clock.monotonic() < endsAt) block()
      else commands.persist(this.#wordsOn('GET', index, byId), take)
    })
    const block = (): Cancel =>
      commands.wait(wordsOf, reply =>
        isError(reply) ? commands.persist(wordsOf(false), take) : take(reply),
      )
    block()
  }

  #jobIn(index: number, reply: Reply): JobInfo | null {
    const job = jobIn(reply)
    return job && { ...job, group: this.#group, entry: this.#layout.qualify(index, job.entry) }
  }
}
