// One call of JobService.Work: takes the worker's frames, and decides when the call ends.
//
// A call that breaks returns no jobs, since they may still run. The worker names them in its next one.

import type { Database } from '../../../base/database.ts'
import { entryIn } from '../../../base/partitions.ts'
import type { Ms } from '../../../base/types.ts'
import { type ErrorReply, fail } from '../../../machine/replies/reply.ts'
import { WORKERS } from '../../../machine/stream/jobs/format.ts'
import { rangeFault } from '../../../machine/stream/jobs/queue-settings.ts'
import type { Cancel } from '../../forwarding/port.ts'
import { type JobCaller, JobCommands, type JobPorts } from '../commands.ts'
import type { CellHost } from '../journal/cell-call.ts'
import { CellCalls } from '../journal/cell-calls.ts'
import { answerBytes, type CellAnswer } from '../journal/cell-messages.ts'
import type { Announcers } from './announcer.ts'
import { Attempt, type CancelReason, type StreamLocation } from './attempt.ts'
import type { Backlogs } from './backlog.ts'
import {
  type NodeFrame,
  type Outcome,
  outcomeFault,
  type WorkClient,
  type WorkerFrame,
  type WorkOpen,
} from './frames.ts'
import { HeldJobs } from './held-jobs.ts'
import { countOf, type ReadJobs } from './job-reader.ts'
import type { ResentJobs } from './large-jobs.ts'
import { BULK_JOBS } from './link.ts'
import { ReadScheduler } from './read-scheduler.ts'
import { type QueueHost, WorkedQueue, type WorkedStream } from './worked-queue.ts'

/** A worker learns of a removal by a renewal, so long leases are renewed this often too. */
const PING_MS_MAX: Ms = 2_000
const PING_MS_MIN: Ms = 20
const PINGS_PER_LEASE = 4
/** Workers leave a node that is silent for two pings, but not for a pause of its garbage collector. */
const SILENCE_MS_MIN: Ms = 1_500
const WARNINGS_MAX = 8
/** Approximate memory of a job that is held or being settled. */
const ATTEMPT_BYTES = 400
const STREAM_BYTES = 1_500
/** Many gRPC clients accept at most 4 MiB, and a frame may also have the largest answer and a read's jobs. */
const ANSWERS_BYTES_SOFT_MAX = 256 * 1024

const hasPartitions = fail('TRYAGAIN The queue has partitions, so any node will do')
const unknownToken = fail(
  'ERR an outcome needs the token of a job that this call has sent, or that `held` has named, and comes once',
)

type JobOfWorker = Readonly<Record<'queue' | 'group' | 'worker' | 'entry', string>> & {
  readonly database: Database
}
/** A handler that still runs after it was cancelled. */
export type Overrun = JobOfWorker & { readonly reason: CancelReason; readonly overMs: Ms }
/** A last attempt that waits until the worker has no other job. */
export type LastAttemptWait = JobOfWorker & { readonly waitedMs: Ms }

export class WorkSession implements QueueHost, CellHost {
  readonly commands: JobCommands
  readonly open: WorkOpen
  readonly backlogs: Backlogs
  readonly announcers: Announcers
  readonly streams: WorkedStream[] = []
  readonly warned = new Map<string, number>()
  readonly isFirstCall: boolean
  isNameShared = false
  readonly #scheduler: ReadScheduler
  readonly #client: WorkClient
  readonly #all: Set<WorkSession>
  readonly #queues: readonly WorkedQueue[]
  readonly #held: HeldJobs
  readonly #cells = new CellCalls(this)
  /** What waits until the worker has taken its frames. */
  readonly #undrained: (() => void)[] = []
  /** What waits until the worker has answered a ping. */
  readonly #unheard = new Set<() => void>()
  #frame: NodeFrame | null = null
  /** The size of the answers in that frame. */
  #answerBytes = 0
  #ping: { readonly ms: Ms; readonly cancel: Cancel } | null = null
  #isReady = false
  /** The worker sends nothing more. */
  #hasLeft = false
  /** What the call ends with, once the running jobs are settled. */
  #error: ErrorReply | null = null

  /** @param shared has this session until it is closed */
  constructor(
    ports: JobPorts,
    caller: JobCaller,
    open: WorkOpen,
    client: WorkClient,
    shared: {
      readonly sessions: Set<WorkSession>
      readonly backlogs: Backlogs
      readonly announcers: Announcers
      readonly resent: ResentJobs
    },
  ) {
    const worker =
      open.worker || `${caller.address}-${Buffer.from(ports.random.bytes(4)).toString('hex')}`
    this.open = { ...open, group: open.group || WORKERS, worker, held: [], keys: [] }
    this.commands = new JobCommands(ports, caller, error => this.#end(error))
    this.#client = client
    this.#all = shared.sessions.add(this)
    this.backlogs = shared.backlogs
    this.announcers = shared.announcers
    this.#queues = open.queues.map((_, i) => new WorkedQueue(this, i, open.keys?.[i]))
    this.#held = new HeldJobs(this, this.#queues, {
      frame: () => this.#out(),
      send: () => this.#send(),
      resent: shared.resent,
    })
    this.#scheduler = new ReadScheduler(this, this.#queues, this.#held)
    this.#held.adopt(open.held)
    this.isFirstCall = !open.resumes && open.held.length === 0
    if (this.isFirstCall && open.worker !== '') this.#findNamesakes()
    if (open.takesCells === true) this.#out().servesCells = true
    for (const queue of this.#queues) queue.start()
  }

  #findNamesakes(): void {
    const { worker, group, queues } = this.open
    for (const other of this.#all) {
      if (other === this || other.open.worker !== worker || other.open.group !== group) continue
      if (other.commands.caller.database !== this.commands.caller.database) continue
      if (!other.open.queues.some(queue => queues.includes(queue))) continue
      other.noteSharedName()
      this.noteSharedName()
    }
  }

  noteSharedName(): void {
    if (!this.isNameShared)
      this.warn(
        `another worker has or had the name ${this.open.worker}. Its jobs run again when their leases end. Give a worker a new name at each start`,
      )
    this.isNameShared = true
  }

  get isDraining(): boolean {
    return this.#scheduler.isDraining
  }

  /** The size of the results and reasons that are on their way, without those that wait for room. */
  get outcomeBytes(): number {
    return this.streams.reduce((sum, { sender }) => sum + sender.bytes - sender.refusedBytes, 0)
  }

  /** The size of the requests for cells that are being served. */
  get cellBytes(): number {
    return this.#cells.bytes
  }

  get memoryBytes(): number {
    const count = this.streams.reduce((sum, { sender }) => sum + sender.count, this.#held.count)
    return (
      this.streams.reduce((sum, { sender }) => sum + sender.bytes, 0) +
      this.cellBytes +
      count * ATTEMPT_BYTES +
      this.streams.length * STREAM_BYTES
    )
  }

  /** The session begins with the first frame, which may be empty. */
  receive({
    running = [],
    progress = [],
    started = [],
    outcomes = [],
    done = [],
    cells = [],
    late = [],
    drain,
  }: WorkerFrame): void {
    if (!this.#all.has(this)) return
    const held = this.#held
    for (const token of running) held.renew(token, (this.#ping?.ms ?? 0) / 2)
    for (const { token, value } of progress) held.noteProgress(token, value)
    for (const { token, elapsedMs } of started) {
      const fault = rangeFault('the time since a start in ms', elapsedMs, 0)
      if (fault === null) held.noteStart(token, elapsedMs)
      else this.giveUp(fault)
    }
    for (const request of cells) this.#cells.take(request)
    for (const branch of late) this.#cells.noteLate(branch)
    for (const { token, outcome } of outcomes) {
      const fault = outcomeFault(outcome)
      const finish = (stored: Outcome): boolean => held.finish(token, stored)
      if (fault === null && (this.#cells.delays(token, outcome, finish) || finish(outcome)))
        continue
      this.giveUp(fault ?? unknownToken)
      this.#hasLeft = true
    }
    for (const tokens of done) {
      if (held.finishSeries(tokens)) continue
      this.giveUp(unknownToken)
      this.#hasLeft = true
    }
    if (this.#unheard.size > 0 && (running.length > 0 || held.count === 0)) {
      for (const resume of this.#unheard) resume()
      this.#unheard.clear()
    }
    if (drain === true) this.#drain()
    this.proceed()
  }

  /** Ends the call once the outcomes so far have arrived. */
  leave(): void {
    this.#hasLeft = true
    this.receive({ drain: true })
  }

  close(): void {
    this.#all.delete(this)
    this.commands.close()
    for (const queue of this.#queues) queue.close()
  }

  followLevel(): void {
    for (const { membership } of this.#queues) membership.followLevel()
  }

  *overruns(): Generator<Overrun> {
    const now = this.commands.ports.clock.monotonic()
    for (const { cancelled, location, entry } of this.#held.byToken.values())
      if (cancelled !== null)
        yield {
          ...this.#namesOf(location, entry),
          reason: cancelled.reason,
          overMs: now - cancelled.at,
        }
  }

  *lastAttemptWaits(): Generator<LastAttemptWait> {
    const now = this.commands.ports.clock.monotonic()
    if (this.isDraining) return
    for (const { stream, entry, since } of this.#scheduler.lastAttempts.awaited.values())
      yield { ...this.#namesOf(stream.location, entry), waitedMs: now - since }
  }

  #namesOf({ queue, index, count }: StreamLocation, entry: string): JobOfWorker {
    const { group, worker, queues } = this.open
    return {
      database: this.commands.caller.database,
      queue: queues[queue] as string,
      group,
      worker,
      entry: entryIn(count === 0 ? null : index, entry),
    }
  }

  warn(text: string): void {
    if (this.#client.isFull) return
    const { warnings } = this.#out()
    if (warnings.length < WARNINGS_MAX) warnings.push(text)
  }

  giveUp(error: ErrorReply): void {
    this.#error ??= error
    this.#drain()
  }

  /** This node may be the one that is cut off. */
  stalled({ text }: ErrorReply): void {
    const why = this.commands.ports.health()
    if (why !== null && this.#queues.some(({ isUnreachable }) => isUnreachable))
      this.#end(fail(`CLUSTERDOWN Try another node, because ${why} (${text})`))
  }

  proceed(): void {
    if (!this.#all.has(this)) return
    // Outcomes go first, so that they share a log entry with the read that takes the capacity they free.
    for (const { renewals, sender, cells } of this.streams) {
      renewals.flush()
      sender.flush()
      cells.flush(!this.#client.isFull)
    }
    if (!this.#client.isFull) for (const resume of this.#undrained.splice(0)) resume()
    if (!this.#client.isFull) for (const queue of this.#queues) queue.prepare()
    this.offer()
    if (this.#ping === null || this.#pingMs < this.#ping.ms) this.ping()
    if (this.#scheduler.isDraining) {
      const isSettled = this.streams.every(
        ({ reader, sender }) => reader.phase === 'ended' && sender.count === 0,
      )
      const hasLeft = this.#hasLeft && this.#cells.outcomeCount === 0
      if (isSettled && (hasLeft || this.#held.count === 0)) this.#end(this.#error)
    } else if (!this.#isReady && this.#queues.every(({ isSetUp }) => isSetUp)) {
      this.#isReady = true
      this.#out().ready = true
    }
  }

  offer(): void {
    if (!this.#client.isFull) this.#scheduler.read()
  }

  deliver(stream: WorkedStream, entries: ReadJobs): void {
    this.#scheduler.deliver(stream, entries)
    // A large frame leaves the client full until it is written. The next read would miss the log entry of the acks.
    if (countOf(entries) >= BULK_JOBS) this.proceed()
    this.#send()
  }

  dissolveSeries(): void {
    this.#held.dissolveSeries()
  }

  cancel(attempt: Attempt, reason: CancelReason): void {
    this.#held.cancel(attempt, reason)
  }

  heldJob(token: string): ReturnType<CellHost['heldJob']> {
    return this.#held.heldJob(token)
  }

  formerJob(token: string): ReturnType<CellHost['formerJob']> {
    const attempt = Attempt.of(token, this.#queues.length)
    if (attempt === null) return undefined
    const { queue, index, count } = attempt.location
    const stream = this.streams.find(
      ({ location: at }) => at.queue === queue && at.index === index && at.count === count,
    )
    return stream && { attempt, stream }
  }

  answer(answer: CellAnswer): void {
    this.#out().cells.push(answer)
    this.#answerBytes += answerBytes(answer.answer)
    if (this.#answerBytes >= ANSWERS_BYTES_SOFT_MAX) this.#send()
  }

  whenDrained(resume: () => void): void {
    if (this.#client.isFull) this.#undrained.push(resume)
    else resume()
  }

  whenHeard(resume: () => void): Cancel {
    this.#unheard.add(resume)
    this.ping()
    return () => void this.#unheard.delete(resume)
  }

  relocated(queue: WorkedQueue): void {
    const { relocates, partitions: [known = 0] = [] } = this.open
    this.#out().partitions = this.#queues.map(({ partitions }) => partitions)
    // A worker that is ready stays, since its next call would resume and not start in the new partitions.
    if (relocates && !this.#isReady && known === 0 && queue === this.#queues[0])
      this.#end(hasPartitions)
  }

  #drain(): void {
    this.#scheduler.isDraining = true
    for (const queue of this.#queues) queue.drain()
  }

  get #pingMs(): Ms {
    let ms = PING_MS_MAX
    for (const { link } of this.streams)
      if (link.leaseMs > 0) ms = Math.min(ms, link.leaseMs / PINGS_PER_LEASE)
    return Math.max(PING_MS_MIN, Math.floor(ms))
  }

  ping(): void {
    const ms = this.#pingMs
    this.#ping?.cancel()
    this.#ping = { ms, cancel: this.commands.after(ms, () => this.ping()) }
    if (!this.#client.isFull) this.#out().pingMs = Math.max(SILENCE_MS_MIN, 2 * ms)
  }

  #out(): NodeFrame {
    if (this.#frame === null) this.commands.soon(() => this.#send())
    this.#frame ??= {
      confirmed: [],
      confirmedSeries: [],
      cancelled: [],
      jobs: [],
      cells: [],
      servesCells: false,
      pingMs: 0,
      ready: false,
      partitions: [],
      warnings: [],
    }
    return this.#frame
  }

  #send(): void {
    const frame = this.#frame
    this.#frame = null
    this.#answerBytes = 0
    if (frame !== null) this.#client.send(frame)
  }

  #end(error: ErrorReply | null): void {
    if (!this.#all.has(this)) return
    this.close()
    this.#send()
    this.#client.end(error)
  }
}
