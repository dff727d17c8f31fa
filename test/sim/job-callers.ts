// Callers of a node's JobService: a unary call, and a worker that follows work.proto.

import { fillPattern } from '../../src/base/id-series.ts'
import { fieldsIn } from '../../src/broker/jobs/replies.ts'
import type {
  NodeFrame,
  Outcome,
  WorkerFrame,
  WorkOpen,
} from '../../src/broker/jobs/work/frames.ts'
import { isError } from '../../src/machine/command.ts'
import { boundsIn } from '../../src/machine/stream/block.ts'
import type { Cluster } from './cluster.ts'
import { SimRecap } from './job-recaps.ts'

const WIRE_US = 300
/** A frame with so many jobs leaves the call full until it is written. */
const FILLING_JOBS = 100
const REOPEN_US = 100_000
const FIRST_SILENCE_MS = 2_000
const NO_NEWS = { confirmed: [], cancelled: [], jobs: [], warnings: [] }

/** The default user, or the refusal that a gRPC call without a login gets. */
function callerAt(broker, database = 0) {
  const address = '127.0.0.1:1'
  const source = { object: 'GRPC', client: `addr=${address}`, address, server: 'grpc' }
  const account = broker.access.identify({ credentials: null, certificateUser: null, ...source })
  return 'kind' in account ? account : { account, address, database }
}

/** `done` is not called if the node is down or dies. */
export function callJobs(cluster: Cluster, node: number, method: string, request, done): void {
  const { process, broker } = cluster.front(node) ?? {}
  const answer = outcome => cluster.scheduler.after(WIRE_US, 0, method, () => done(outcome))
  process?.deliver(WIRE_US, method, () => {
    // A released build has no such service.
    if (broker.jobs === undefined) return
    const caller = callerAt(broker, request.database)
    if (isError(caller)) answer(caller)
    else broker.jobs[method](caller, request, answer)
  })
}

export const done = (result = ''): Outcome => ({ kind: 'done', result: Buffer.from(result) })
export const RELEASED: Outcome = { kind: 'released', delayMs: 0 }

function jobsOf({ token: pattern, queue, entry, idempotencyKey, slice, timeoutMs }) {
  return boundsIn(slice).map((bounds, i) => {
    const {
      data,
      id = '',
      others: fields,
    } = fieldsIn({ kind: 'bulks', bytes: slice.bytes, bounds })
    const number = slice.seq + i
    const names = { token: fillPattern(pattern, number), queue, entry: fillPattern(entry, number) }
    return {
      ...names,
      idempotencyKey: idempotencyKey && fillPattern(idempotencyKey, number),
      id: String(id),
      data,
      fields,
      delivery: 1,
      keepResult: false,
      timeoutMs: timeoutMs ?? 0,
      pattern,
      number,
    }
  })
}

/** The frame with each job and token of its series spelled out. A released build sends none. */
function unfolded({ confirmed, confirmedSeries = [], jobs, ...rest }: NodeFrame) {
  const tokens = confirmedSeries.flatMap(({ pattern, first, count }) =>
    Array.from({ length: count }, (_, i) => fillPattern(pattern, first + i)),
  )
  return {
    ...rest,
    cells: (rest.cells ?? []).map(({ token, call, answer }) => ({ token, call, ...answer })),
    confirmedSeries,
    confirmed: [...confirmed, ...tokens],
    jobs: jobs.flatMap(job => ('slice' in job ? jobsOf(job) : job)),
  }
}

/** Whether a worker asks for the recaps that its node offers, or for that of every job that runs again. */
type Recaps = { recaps?: 'offered' | 'always' }

export class SimWorker {
  /** All that it has got, each with `cancelled` once it is. */
  readonly jobs = []
  readonly running = new Map()
  readonly unconfirmed = new Map<string, Outcome>()
  readonly warnings: string[] = []
  /** How its calls have ended. */
  readonly endings: string[] = []
  onJob = _job => {}
  /** Sees each frame before its jobs begin. */
  onFrame = (_frame: NodeFrame) => {}
  /** Hears how a call has ended after which the worker opens no other. */
  onEnd = (_how: string) => {}
  onRecapped = () => {}
  answersPings = true
  isReady = false
  /** How many requests for cells it has sent, and how many of its jobs are done. */
  requestCount = 0
  doneCount = 0
  /** The number of values in each page of a recap. */
  readonly pages: number[] = []
  readonly #recaps = new Map<string, SimRecap>()
  readonly #cluster: Cluster
  readonly #open: WorkOpen & Recaps & { database?: number }
  readonly #nextNode: () => number
  #call = null

  constructor(cluster: Cluster, open: Partial<WorkOpen> & Recaps, nextNode: () => number) {
    this.#cluster = cluster
    this.#open = {
      queues: [],
      group: '',
      worker: 'w',
      concurrency: 1,
      settings: {},
      held: [],
      resumes: false,
      ...open,
    }
    this.#nextNode = nextNode
    this.reopen()
  }

  /** Frames of the old call that are on their way get lost. */
  reopen(changes: Partial<WorkOpen> = {}): void {
    Object.assign(this.#open, changes)
    this.die()
    const { scheduler } = this.#cluster
    const { process, broker } = this.#cluster.front(this.#nextNode()) ?? {}
    const call = { process, session: null, timer: null }
    const arrive = (work: () => void) =>
      scheduler.after(WIRE_US, 0, 'frame', () => this.#call === call && work())
    const client = {
      isFull: false,
      send: sent => {
        const frame = unfolded(sent)
        arrive(() => {
          this.onFrame({ ...frame, cells: frame.cells.filter(each => this.#isForHandler(each)) })
          this.#receive(frame)
        })
        if (frame.jobs.length < FILLING_JOBS) return
        client.isFull = true
        process.deliver(WIRE_US, 'drain', () => {
          client.isFull = false
          call.session.receive({})
        })
      },
      end: error => arrive(() => this.#ended(error?.text ?? 'OK')),
    }
    const held = [...this.running.keys(), ...this.unconfirmed.keys()]
    this.#call = call
    this.#expect(process ? FIRST_SILENCE_MS * 1000 : REOPEN_US)
    process?.deliver(WIRE_US, 'work', () => {
      const open = { ...this.#open, held, resumes: this.isReady }
      if (broker.jobs === undefined) return
      const caller = callerAt(broker, open.database)
      const session = isError(caller) ? caller : broker.jobs.work(caller, open, client)
      if (isError(session)) client.end(session)
      else call.session = session
    })
    this.send({
      outcomes: Array.from(this.unconfirmed, ([token, outcome]) => ({ token, outcome })),
    })
    for (const recap of this.#recaps.values()) recap.repeat()
  }

  die(): void {
    const call = this.#call
    if (call === null) return
    this.#call = null
    this.#cluster.scheduler.cancel(call.timer)
    call.process?.deliver(WIRE_US, 'hang up', () => call.session?.close())
  }

  send(frame: WorkerFrame): void {
    const { cells = [] } = frame
    for (const request of cells) this.#recaps.get(request.token)?.ask(request)
    this.#transmit({ ...frame, cells: cells.filter(({ token }) => !this.#recaps.has(token)) })
  }

  #beginRecap({ token, delivery, hasRecap }): void {
    const { recaps } = this.#open
    if (recaps === undefined || !(hasRecap || (recaps === 'always' && delivery > 1))) return
    const recap = new SimRecap(token, {
      scheduler: this.#cluster.scheduler,
      send: request => this.running.has(token) && this.#transmit({ cells: [request] }),
      answer: answer => {
        this.onRecapped()
        this.onFrame({ ...NO_NEWS, cells: [answer] })
      },
    })
    this.#recaps.set(token, recap)
  }

  #isForHandler(answer): boolean {
    if (answer.kind === 'recap')
      this.pages.push(answer.cells.filter(each => each.answer?.value).length)
    return this.#recaps.get(answer.token)?.hear(answer) ?? true
  }

  #transmit(frame: WorkerFrame): void {
    const call = this.#call
    this.requestCount += frame.cells?.length ?? 0
    call?.process?.deliver(WIRE_US, 'frame', () => call.session?.receive(frame))
  }

  /** Tells that the handler of a job began `elapsedMs` ago. */
  start({ token }, elapsedMs = 0): void {
    this.send({ started: [{ token, elapsedMs }] })
  }

  finish(job, outcome: Outcome): void {
    this.finishAll([job], outcome)
  }

  finishAll(jobs, outcome: Outcome = done()): void {
    this.report(jobs.map(job => [job, outcome]))
  }

  /** Sends one frame with the outcome of each job. Jobs of a series that are done go in the short form. */
  report(ended): void {
    const frame = { outcomes: [], done: [] }
    for (const [{ token, pattern, number }, given] of ended) {
      const recapped = this.#recaps.get(token)?.used
      const outcome = recapped ? { ...given, recapped } : given
      this.#recaps.delete(token)
      this.doneCount += Number(outcome.kind === 'done')
      this.running.delete(token)
      this.unconfirmed.set(token, outcome)
      const last = frame.done.at(-1)
      if (pattern === undefined || outcome.kind !== 'done') frame.outcomes.push({ token, outcome })
      else if (last?.pattern === pattern && last.first + last.count === number) last.count += 1
      else frame.done.push({ pattern, first: number, count: 1 })
    }
    this.send(frame)
  }

  #expect(us: number): void {
    const { scheduler } = this.#cluster
    if (this.#call.timer !== null) scheduler.cancel(this.#call.timer)
    this.#call.timer = scheduler.after(us, 0, 'silence', () => this.reopen())
  }

  #ended(how: string): void {
    this.endings.push(how)
    if (/^(CLUSTERDOWN|NOAUTH|LOADING|TRYAGAIN)/.test(how)) this.#expect(REOPEN_US)
    else {
      this.die()
      this.onEnd(how)
    }
  }

  #receive({ confirmed, cancelled, jobs, pingMs, ready, warnings, partitions }: NodeFrame): void {
    if (partitions.length > 0) this.#open.partitions = partitions
    for (const token of confirmed) this.unconfirmed.delete(token)
    for (const { token, reason } of cancelled)
      Object.assign(this.running.get(token) ?? {}, { cancelled: reason })
    for (const job of jobs) {
      this.jobs.push(job)
      this.running.set(job.token, job)
      if (this.running.size > this.#open.concurrency) throw new Error('a worker has too many jobs')
      this.#beginRecap(job)
      this.onJob(job)
    }
    this.isReady ||= ready
    this.warnings.push(...warnings)
    if (pingMs === 0) return
    this.#expect(pingMs * 1000)
    if (this.answersPings) this.send({ running: [...this.running.keys()] })
  }
}
