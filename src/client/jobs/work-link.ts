// A worker's call of JobService.Work. After a break it opens another, which takes over the jobs and their outcomes.

import { JOURNAL_LEVEL } from '../../base/level.ts'
import { JobServiceService } from '../../gen/slotcast/v1/job_service.ts'
import {
  JobServiceWorkRequest,
  type LateBranch,
  ParkedJob,
  type WorkOpen,
} from '../../gen/slotcast/v1/work.ts'
import { durationOf, msOf } from '../consume/duration.ts'
import { ReplyError } from '../errors.ts'
import type { ClientSettings } from '../options.ts'
import type { ClusterMap } from '../routes/cluster-map.ts'
import { Refusals } from '../routes/refusals.ts'
import { coalesced } from '../session/end-of-turn.ts'
import { HeartbeatCall } from '../session/heartbeat-call.ts'
import { refusalOf } from '../session/refused.ts'
import { Attempt } from './attempt.ts'
import { HeldAttempts } from './held-attempts.ts'
import { LeasedSeries, SeriesJob } from './leased-job.ts'
import { NodeSearch, type NodeTurns } from './node-search.ts'
import { readWorkFrame, type WorkFrame, writeWorkFrame } from './work-frames.ts'

const METHOD = {
  ...JobServiceService.work,
  requestSerialize: writeWorkFrame,
  responseDeserialize: readWorkFrame,
}

/** One result or request may exceed it. */
const FRAME_BYTES_SOFT_MAX = 1024 * 1024
/** How long progress waits for newer progress. */
const PROGRESS_MS = 100
const WARN_AFTER_MS = 10_000
const WARN_EVERY_MS = 60_000
const NO_CELLS = `ERR steps, sleeps, signals and children need cluster version ${JOURNAL_LEVEL} or later; upgrade all nodes`

/** What the workers of a client share. */
export type LinkSource = {
  readonly clusterMap: ClusterMap
  readonly settings: ClientSettings
  readonly turns: NodeTurns
}

export interface LinkHost {
  arrived(attempts: readonly Attempt[]): void
  /** Called once. @param fault null: it has drained */
  ended(fault: Error | null): void
}

export function warn(text: string): void {
  process.emitWarning(text, { code: 'SLOTCAST_WORKER' })
}

/** Reports a job of a series as done. @returns about how many bytes that adds to the frame */
function addDone({ done }: JobServiceWorkRequest, { series, index }: SeriesJob): number {
  const pattern = series.common.token
  const number = series.first + index
  const last = done.at(-1)
  if (last?.pattern === pattern && last.first + last.count === number) {
    last.count += 1
    return 0
  }
  done.push({ pattern, first: number, count: 1 })
  return pattern.length
}

/** Adds what the present call does not know of `attempt`. @returns about how many bytes that is */
function addNews(frame: JobServiceWorkRequest, attempt: Attempt): number {
  const { leased, progress, outcome, failure } = attempt
  const isShort = leased instanceof SeriesJob && outcome?.$case === 'done' && progress === null
  // The node has nothing to time if the job was done within its limit.
  if (attempt.owesStart && (!isShort || attempt.isOverdue))
    frame.started.push({ token: leased.token, elapsed: durationOf(attempt.elapsedMs ?? 0) })
  attempt.owesStart = false
  if (isShort) return addDone(frame, leased)
  const { token } = leased
  if (progress !== null) frame.progress.push({ token, value: progress })
  const recapped = outcome === null ? [] : (attempt.journal?.recap?.takeUsed() ?? [])
  if (outcome !== null)
    frame.outcomes.push({ token, outcome, failure, rethrown: attempt.rethrown, recapped })
  let bytes = token.length + (progress?.length ?? 0)
  for (const name of recapped) bytes += Buffer.byteLength(name)
  if (outcome?.$case === 'parked') bytes += ParkedJob.encode(outcome.value).finish().length
  else if (outcome !== null && outcome.$case !== 'released') bytes += outcome.value.length
  return failure === undefined ? bytes : bytes + Buffer.byteLength(String(failure))
}

export class WorkLink {
  readonly #settings: ClientSettings
  #open: WorkOpen
  readonly #host: LinkHost
  readonly #search: NodeSearch
  readonly #refusals: Refusals
  readonly #unwatch: () => void
  readonly #held = new HeldAttempts()
  /** The attempts with news for the present call. */
  #unsent: Attempt[] = []
  readonly #late: LateBranch[] = []
  #call: HeartbeatCall<JobServiceWorkRequest, WorkFrame> | null = null
  /** The present call has sent a frame. */
  #isHeard = false
  /** The node ends the present call, because the first queue has turned out to have partitions. */
  #isRelocating = false
  /** The node of the present call would never answer a request for a cell. */
  #lacksCells = false
  #wasReady = false
  #isPinged = false
  #isDraining = false
  #isOver = false
  /** Null: the last call has become ready. */
  #warnAt: number | null = null
  #connectTimer: NodeJS.Timeout | undefined
  #progressTimer: NodeJS.Timeout | undefined

  constructor({ clusterMap, settings, turns }: LinkSource, open: WorkOpen, host: LinkHost) {
    this.#settings = settings
    this.#open = open
    this.#host = host
    this.#search = new NodeSearch(clusterMap, turns, open.queues[0] as string)
    this.#refusals = new Refusals(settings.deadlineMs)
    // Without a listener, an idle client may stop following the slot map.
    this.#unwatch = clusterMap.onTopology(() => {})
    queueMicrotask(() => this.#connect())
  }

  /** Asks for no more jobs, and ends once all outcomes are confirmed. */
  drain(): void {
    this.#isDraining = true
    if (this.#call === null && this.#held.isEmpty) this.end(null)
    else this.#schedule()
  }

  end(fault: Error | null): void {
    if (this.#isOver) return
    this.#isOver = true
    clearTimeout(this.#connectTimer)
    this.#call?.close()
    this.#call = null
    this.#unwatch()
    this.#host.ended(fault)
  }

  get #heldTokens(): string[] {
    return this.#held.all().map(({ leased }) => leased.token)
  }

  #connect(): void {
    if (this.#isOver) return
    const { credentials, silenceMs } = this.#settings
    const address = this.#search.next(Boolean(this.#open.partitions[0]))
    const heartbeatMs = (silenceMs * this.#search.patience) / 2
    this.#isHeard = false
    this.#isRelocating = false
    this.#lacksCells = false
    this.#call = new HeartbeatCall(address, credentials, METHOD, heartbeatMs, {
      received: frame => this.#received(address, frame),
      broke: reason => this.#broke(address, reason),
    })
    for (const attempt of this.#held.all()) {
      attempt.owesStart = attempt.elapsedMs !== null
      attempt.journal?.requests.repeat()
      this.#noteUnsent(attempt)
    }
    this.#flush({ ...this.#open, keys: [], held: this.#heldTokens, resumes: this.#wasReady })
  }

  #received(address: string, frame: WorkFrame): void {
    if (!this.#isHeard) this.#heardFirst(address, frame)
    if (frame.partitions.length > 0) {
      this.#isRelocating ||= !this.#open.partitions[0] && Boolean(frame.partitions[0])
      this.#open = { ...this.#open, partitions: frame.partitions }
    }
    if (frame.ready) {
      this.#wasReady = true
      this.#warnAt = null
      this.#search.succeeded(address)
    }
    if (frame.ping !== undefined) {
      this.#call?.expectWithin(msOf(frame.ping))
      this.#isPinged = true
      this.#schedule()
    }
    for (const text of frame.warnings) warn(text)
    for (const tokens of frame.confirmedSeries) this.#held.confirmSeries(tokens)
    for (const token of frame.confirmed) this.#held.confirm(token)
    const attempts = this.#hold(frame)
    for (const { token, reason } of frame.cancelled) this.#cancel(token, reason)
    for (const answer of frame.cells) this.#held.get(answer.token)?.journal?.requests.take(answer)
    if (attempts.length > 0) this.#host.arrived(attempts)
  }

  #heardFirst(address: string, { servesCells }: WorkFrame): void {
    this.#isHeard = true
    this.#refusals.record(address, null)
    this.#lacksCells = !servesCells
    for (const attempt of this.#held.all()) this.#refuseCells(attempt)
  }

  #refuseCells({ journal }: Attempt): void {
    if (this.#lacksCells) journal?.requests.fail(new ReplyError(NO_CELLS, false, 'NOT_UPGRADED'))
  }

  /** A handler waits for its answers without a limit, so `close` would never end while the cluster is away. */
  #giveUpRequests(): void {
    const since = performance.now() - this.#settings.deadlineMs
    for (const { journal, leased } of this.#held.all())
      if (journal !== null && journal.requests.waitsSince <= since)
        this.#cancel(leased.token, 'lost')
  }

  #hold({ jobs }: WorkFrame): Attempt[] {
    const all: Attempt[] = []
    for (const job of jobs) {
      if (job instanceof LeasedSeries) {
        const attempts = job.jobs().map(each => new Attempt(each, this.#changed))
        for (const attempt of attempts) all.push(attempt)
        this.#held.addSeries(job, attempts)
      } else {
        const attempt = new Attempt(job, this.#changed)
        all.push(attempt)
        this.#held.add(attempt)
      }
    }
    return all
  }

  #cancel(token: string, reason: string): void {
    const attempt = this.#held.get(token)
    if (attempt?.outcome !== null || attempt.isCancelled) return
    if (reason !== 'removed') warn(`${attempt.title} is cancelled: ${reason}`)
    attempt.cancel(reason)
  }

  #broke(address: string, reason: Error): void {
    this.#call = null
    const isDrained = this.#isDraining && this.#held.isEmpty
    if (this.#isRelocating && !isDrained) {
      this.#connect()
      return
    }
    // Only a call that has failed has a status.
    const fault = isDrained && !('code' in reason) ? null : this.#faultOf(address, reason)
    if (fault !== null || isDrained) {
      this.end(fault)
      return
    }
    if (this.#isDraining) this.#giveUpRequests()
    const now = performance.now()
    this.#warnAt ??= now + WARN_AFTER_MS
    if (now >= this.#warnAt) {
      this.#warnAt = now + WARN_EVERY_MS
      const queues = this.#open.queues.join(', ')
      warn(`no node serves the worker of ${queues}. ${address}: ${reason.message} (still trying)`)
    }
    this.#connectTimer = setTimeout(() => this.#connect(), this.#search.pauseMs)
  }

  /** @returns null: another call may succeed */
  #faultOf(address: string, reason: Error): Error | null {
    const reply = this.#search.failed(address, reason)
    const refusal = refusalOf(reason)
    // Another node, or a new password, may cure a refused login.
    if (refusal !== null && !(this.#isHeard && refusal.code === 'NOPERM'))
      return this.#refusals.record(address, refusal)
    return reply?.retryable === false ? reply : null
  }

  readonly #changed = (attempt: Attempt): void => {
    const { journal } = attempt
    // The outcome may be confirmed by now, and must then not be sent again.
    if (journal?.late) {
      this.#late.push(journal.late)
      journal.late = null
      this.#schedule()
      return
    }
    this.#noteUnsent(attempt)
    this.#refuseCells(attempt)
    if (attempt.outcome !== null || attempt.owesStart || attempt.journal?.requests.hasUnsent)
      this.#schedule()
    else this.#progressTimer ??= setTimeout(() => this.#flush(), PROGRESS_MS)
  }

  #noteUnsent(attempt: Attempt): void {
    if (!attempt.isUnsent) this.#unsent.push(attempt)
    attempt.isUnsent = true
  }

  readonly #schedule = coalesced(() => this.#flush())

  #flush(open?: WorkOpen): void {
    clearTimeout(this.#progressTimer)
    this.#progressTimer = undefined
    const call = this.#call
    if (call === null) return
    // The node ignores the tokens whose outcomes it has. Others may still be behind large results.
    const running = this.#isPinged ? this.#heldTokens : []
    let frame = { ...JobServiceWorkRequest.create(), open, running, drain: this.#isDraining }
    frame.late = this.#late.splice(0)
    let bytes = 0
    const beginFrame = (): void => {
      call.write(frame)
      frame = JobServiceWorkRequest.create()
      bytes = 0
    }
    for (const attempt of this.#unsent) {
      if (bytes >= FRAME_BYTES_SOFT_MAX) beginFrame()
      attempt.isUnsent = false
      bytes += addNews(frame, attempt)
      if (attempt.journal === null) continue
      for (const each of attempt.journal.requests.takeUnsent()) {
        // A large request may need a whole frame.
        if (bytes + each.bytes > FRAME_BYTES_SOFT_MAX) beginFrame()
        frame.cells.push(each.request)
        bytes += each.bytes
      }
    }
    call.write(frame)
    this.#unsent = []
    this.#isPinged = false
  }
}
