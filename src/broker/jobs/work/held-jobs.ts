// The jobs that a worker runs: their time limits, their cancellations, and what their outcomes mean.

import { fillPattern, idIn, seriesOfOne, type TokenSeries } from '../../../base/id-series.ts'
import { entryIn } from '../../../base/partitions.ts'
import { TurnoverMap } from '../../../base/turnover-map.ts'
import type { Ms } from '../../../base/types.ts'
import { fail } from '../../../machine/replies/reply.ts'
import {
  JOB_FIELDS,
  PROGRESS_BYTES_MAX,
  RESULT_BYTES_MAX,
} from '../../../machine/stream/jobs/format.ts'
import { keyMakerOf, originOf } from '../../../machine/stream/jobs/origins.ts'
import { latin1Of } from '../../../machine/stream/jobs/queue-settings.ts'
import { compareIds, MIN_ID } from '../../../machine/stream/stream-id.ts'
import type { JobCommands } from '../commands.ts'
import { isWorthRecap } from '../journal/recap.ts'
import { fieldsIn, NO_BYTES, tenantIn } from '../replies.ts'
import { Attempt, type CancelReason, markOf, oldestFirst } from './attempt.ts'
import type { NodeFrame, Outcome } from './frames.ts'
import type { ReadEntry, ReadSlice } from './job-reader.ts'
import { JobSeries, splitToken } from './job-series.ts'
import { bytesOfJob, LARGE_JOB_BYTES, type ResentJobs, undelivered } from './large-jobs.ts'
import type { LinkHost } from './link.ts'
import { isAck } from './outcome-sender.ts'
import { sharedLimitOf, timeoutIn } from './series-fit.ts'
import type { WorkedQueue, WorkedStream } from './worked-queue.ts'

const TIMER_MS_MAX: Ms = 2 ** 31 - 1
/** A job from an earlier call may have ended in time, so its outcome gets this long to follow. */
const ADOPTED_GRACE_MS: Ms = 1_000
const DELIVERY_MAX = 0xffff_ffff
/** Each job that comes again is searched for in all series. */
const SERIES_MAX = 1_024

const DONE: Outcome = { kind: 'done', result: NO_BYTES }
const RELEASED: Outcome = { kind: 'released', delayMs: 0 }
/** The delay gives the other workers their chance. */
const FOR_ANOTHER: Outcome = { kind: 'released', delayMs: 1_000 }
const NO_DATA: Outcome = { kind: 'rejected', reason: 'the entry has no field data' }
const TIMED_OUT: Outcome = { kind: 'failed', reason: 'timeout' }
/** A failure settles an entry that was deleted. */
const REMOVED: Outcome = { kind: 'failed', reason: 'removed' }

const needsCells = fail(
  'A job has steps or signals, so it waits for a worker whose library is of release 0.6 or later',
)

const needsStepErrors = fail(
  'A job has the recorded error of a step, so it waits for a worker whose library is of release 0.7 or later',
)

/** The way to the worker. */
export type Outbox = {
  /** The next frame. */
  frame(): NodeFrame
  send(): void
  readonly resent: ResentJobs
}

export class HeldJobs {
  /** A job is missing from this map while it belongs to a series. */
  readonly byToken = new TurnoverMap<string, Attempt>()
  /** How many of them earlier calls have delivered. Only those may exceed the concurrency. */
  adoptedCount = 0
  readonly #commands: JobCommands
  readonly #reportsStarts: boolean
  readonly #queues: readonly WorkedQueue[]
  readonly #outbox: Outbox
  readonly #keyOf: (origin: string) => string
  readonly #takesSeries: boolean
  readonly #takesFullSeries: boolean
  /** The key of a series is the pattern of its tokens. */
  readonly #series = new TurnoverMap<string, JobSeries>()
  #inSeries = 0
  #marks: number
  #lastAttempt: Attempt | null = null
  #hasSentLarge = false

  constructor({ commands, open }: LinkHost, queues: readonly WorkedQueue[], outbox: Outbox) {
    this.#reportsStarts = open.reportsStarts === true
    this.#takesSeries = open.takesSeries === true
    this.#takesFullSeries = open.takesFullSeries === true
    this.#keyOf = keyMakerOf(latin1Of(open.group), commands.caller.database)
    this.#commands = commands
    this.#queues = queues
    this.#outbox = outbox
    this.#marks = commands.ports.random.below(2 ** 30)
  }

  get count(): number {
    return this.byToken.size + this.#inSeries
  }

  /** Whether the worker must get no other job. */
  get hasLastAttempt(): boolean {
    return this.#lastAttempt?.isLeased === true
  }

  #queueOf({ location }: Attempt): WorkedQueue {
    return this.#queues[location.queue] as WorkedQueue
  }

  #streamOf(attempt: Attempt): WorkedStream {
    return this.#queueOf(attempt).streamAt(attempt.location)
  }

  /** Takes over the attempts of earlier calls. */
  adopt(tokens: readonly string[]): void {
    const attempts = [...new Set(tokens)].flatMap(
      token => Attempt.of(token, this.#queues.length) ?? [],
    )
    const now = this.#commands.ports.clock.now()
    for (const attempt of oldestFirst(attempts)) {
      this.#note(attempt)
      attempt.isAdopted = true
      this.adoptedCount += 1
      this.#hold(attempt, attempt.deadline - now)
      this.#streamOf(attempt).renewals.add(attempt)
    }
  }

  /** @param hasCapacity false: the job goes back @returns whether the worker gets it */
  deliver(
    { location, link, sender, reader }: WorkedStream,
    read: ReadEntry,
    hasCapacity: boolean,
  ): boolean {
    const { clock } = this.#commands.ports
    const known = fieldsIn(read.fields)
    const { data, others: fields } = known
    const timeoutMs = timeoutIn(known.timeout) ?? read.timeoutMs
    const deadline = this.#deadlineOf(timeoutMs)
    const keepResult = known.keepResult !== undefined
    const limitMs = this.#reportsStarts ? timeoutMs : 0
    this.#marks += 1
    const attempt = new Attempt(
      location,
      read.entry,
      read.delivery,
      deadline,
      markOf(this.#marks, read.runsAlone, limitMs, keepResult),
    )
    attempt.serial = this.#marks
    this.#note(attempt)
    if (data === undefined || !hasCapacity) {
      sender.add(attempt, data === undefined ? NO_DATA : RELEASED, () => {})
      return false
    }
    const { takesCells, takesStepErrors } = link.host.open
    if ((read.hasJournal && !takesCells) || (read.hasErrors && !takesStepErrors)) {
      link.warnOf(read.hasErrors ? needsStepErrors : needsCells)
      sender.add(attempt, FOR_ANOTHER, () => {})
      return false
    }
    const bytes = bytesOfJob(read.fields)
    const isLarge = bytes > LARGE_JOB_BYTES
    // Only the first large job of a call is to blame, since the later ones are lost with it.
    const isSuspect = isLarge && reader.phase === 'resume' && !this.#hasSentLarge
    if (isSuspect && !this.#outbox.resent.mayResend(link, read)) {
      const outcome = undelivered(bytes)
      link.warn(`job ${attempt.entry} has failed: ${outcome.reason}`)
      sender.add(attempt, outcome, () => {})
      return false
    }
    attempt.renewedAt = clock.monotonic()
    this.#hold(attempt, timeoutMs)
    const { token, entry } = attempt
    const tenant = tenantIn(known.tenant)
    if (tenant !== '') this.#queueOf(attempt).hasTenants = true
    const id = known.id?.toString() ?? ''
    if (known.id !== undefined && id.includes('\ufffd'))
      fields.push({ name: Buffer.from(JOB_FIELDS.id), value: known.id })
    const delivery = Math.min(Number(read.delivery), DELIVERY_MAX)
    if (isLarge) this.#outbox.send()
    this.#outbox.frame().jobs.push({
      token,
      queue: link.name,
      entry: entryIn(link.partition, entry),
      id,
      tenant,
      idempotencyKey: this.#keyOf(originOf(read.origin, entry, known.origin?.latin1Slice())),
      data,
      delivery,
      keepResult,
      fields,
      timeoutMs: limitMs,
      hasRecap:
        read.hasJournal &&
        takesStepErrors === true &&
        isWorthRecap(this.#commands, link.key, entry),
    })
    if (isLarge) this.#outbox.send()
    this.#hasSentLarge ||= isLarge
    return true
  }

  /** @returns false: the jobs have to be delivered one by one */
  deliverSeries({ location, link, sender }: WorkedStream, read: ReadSlice): boolean {
    const { slice } = read
    if (!this.#takesSeries || !this.#commands.knowsSeries || this.#series.size >= SERIES_MAX)
      return false
    const timeoutMs = sharedLimitOf(slice, read.timeoutMs, this.#takesFullSeries)
    if (timeoutMs === null || read.runsAlone || slice.to - slice.lastAt > LARGE_JOB_BYTES)
      return false
    if (this.count + sender.count === 0) link.newestHeld = MIN_ID
    // After a seek, the worker may still have earlier attempts of these jobs.
    if (compareIds(idIn(slice, 0), link.newestHeld) <= 0) return false
    link.newestHeld = idIn(slice, slice.count - 1)
    const { clock } = this.#commands.ports
    const deliveredAt = clock.monotonic()
    const deadline = this.#deadlineOf(timeoutMs)
    const limitMs = this.#reportsStarts ? timeoutMs : 0
    const serial = this.#marks + 1
    const series = new JobSeries(location, slice, { serial, deliveredAt, deadline, limitMs })
    if (timeoutMs > 0 && !this.#reportsStarts)
      for (let i = 0; i < slice.count; i += 1) this.#limitIn(series, i, deliveredAt + timeoutMs)
    this.#marks += slice.count
    this.#series.set(series.pattern, series)
    this.#inSeries += slice.count
    const entry = entryIn(link.partition, `${slice.ms}-*`)
    this.#outbox.frame().jobs.push({
      token: series.pattern,
      queue: link.name,
      entry,
      idempotencyKey: this.#keyOf(originOf(read.origin, `${slice.ms}-*`)),
      slice,
      timeoutMs: limitMs,
    })
    return true
  }

  #deadlineOf(timeoutMs: Ms): Ms {
    return timeoutMs === 0 ? 0 : Math.floor(this.#commands.ports.clock.now()) + timeoutMs
  }

  dissolveSeries(): void {
    for (const series of this.#series.values()) this.#dissolve(series)
  }

  #dissolve(series: JobSeries): void {
    for (let i = 0; i < series.count; i += 1) this.#detach(series, series.seq + i)
  }

  /** See `JobSeries.take`. */
  #take(series: JobSeries, seq: number, count: number): Attempt {
    const first = series.take(seq, count)
    this.#inSeries -= count
    if (series.left > 0) return first
    this.#series.delete(series.pattern)
    series.timer?.cancel()
    return first
  }

  /** Makes an ordinary attempt of a job, if `series` has it. */
  #detach(series: JobSeries, seq: number): void {
    if (series.countFrom(seq, 1) === 0) return
    const attempt = this.#take(series, seq, 1)
    this.#streamOf(attempt).link.attempts.set(attempt.entry, attempt)
    this.#keep(attempt)
    const endsAt = series.endsAt[seq - series.seq]
    if (endsAt !== undefined) this.#limit(attempt, endsAt - this.#commands.ports.clock.monotonic())
  }

  /** Null: no series has the job. */
  #placeOf(token: string): { series: JobSeries; seq: number } | null {
    const split = this.#inSeries === 0 || this.byToken.has(token) ? null : splitToken(token)
    const series = split && this.#series.get(split.pattern)
    return split && series?.countFrom(split.seq, 1) ? { series, seq: split.seq } : null
  }

  /** A job of a series gets an attempt of its own. */
  heldJob(token: string): { readonly attempt: Attempt; readonly stream: WorkedStream } | undefined {
    const attempt = this.#find(token)
    return attempt && { attempt, stream: this.#streamOf(attempt) }
  }

  #find(token: string, place = this.#placeOf(token)): Attempt | undefined {
    if (place !== null) this.#detach(place.series, place.seq)
    return this.byToken.get(token)
  }

  #note(attempt: Attempt): void {
    const { link, location } = this.#streamOf(attempt)
    const { attempts } = link
    const id = this.#takesSeries ? seriesOfOne(attempt.entry) : null
    if (id !== null && compareIds(idIn(id, 0), link.newestHeld) > 0) link.newestHeld = idIn(id, 0)
    else if (id !== null)
      for (const series of this.#series.values())
        if (series.location === location && series.ms === id.ms) this.#detach(series, id.seq)
    const earlier = attempts.get(attempt.entry)
    if (earlier?.isLeased === true) this.cancel(earlier, 'lost')
    else if (earlier !== undefined) earlier.noteLoss()
    attempts.set(attempt.entry, attempt)
  }

  #keep(attempt: Attempt): void {
    this.byToken.set(attempt.token, attempt)
    this.#streamOf(attempt).heldCount += 1
  }

  /** @param leftMs the time until its deadline */
  #hold(attempt: Attempt, leftMs: Ms): void {
    this.#keep(attempt)
    if (attempt.runsAlone) this.#lastAttempt = attempt
    const awaitsStart = this.#reportsStarts && attempt.limitMs > 0
    if (attempt.deadline > 0 && !awaitsStart) this.#limit(attempt, leftMs)
  }

  /** The handler began `elapsedMs` ago. A repeated start gives the job no more time. */
  noteStart(token: string, elapsedMs: Ms): void {
    const place = this.#placeOf(token)
    if (place !== null && elapsedMs <= place.series.delivery.limitMs) {
      const { series, seq } = place
      const { limitMs } = series.delivery
      const now = this.#commands.ports.clock.monotonic()
      if (limitMs > 0) this.#limitIn(series, seq - series.seq, now + limitMs - elapsedMs)
      return
    }
    const attempt = this.#find(token, place)
    if (attempt === undefined || attempt.limitMs === 0) return
    const leftMs = attempt.limitMs - elapsedMs
    if (leftMs < 0 && !attempt.isAdopted) this.#timeOut(attempt)
    else if (attempt.stopTimer === null) this.#limit(attempt, leftMs)
  }

  /** Starts the time limit of job number `i`. Once the series' timer fires, each job that is left has its own. */
  #limitIn(series: JobSeries, i: number, endsAt: Ms): void {
    if (series.endsAt[i] !== undefined) return
    series.endsAt[i] = endsAt
    if (series.timer !== null && series.timer.at <= endsAt) return
    series.timer?.cancel()
    const ms = Math.min(endsAt - this.#commands.ports.clock.monotonic(), TIMER_MS_MAX)
    const cancel = this.#commands.after(Math.max(ms, 0), () => this.#dissolve(series))
    series.timer = { at: endsAt, cancel }
  }

  #limit(attempt: Attempt, leftMs: Ms): void {
    const ms = Math.max(leftMs, attempt.isAdopted ? ADOPTED_GRACE_MS : 0)
    attempt.stopTimer = this.#commands.after(Math.min(ms, TIMER_MS_MAX), () => {
      if (ms > TIMER_MS_MAX) return this.#limit(attempt, ms - TIMER_MS_MAX)
      this.#timeOut(attempt)
      this.#streamOf(attempt).link.host.proceed()
    })
  }

  /** The failure is stored first, or the worker could release the job by a later call, and it would not count. */
  #timeOut(attempt: Attempt): void {
    if (!attempt.isLeased) return
    attempt.isLeased = false
    this.#streamOf(attempt).sender.add(attempt, TIMED_OUT, () => this.cancel(attempt, 'timeout'))
  }

  cancel(attempt: Attempt, reason: CancelReason): void {
    const { token, entry } = attempt
    const { attempts } = this.#streamOf(attempt).link
    if (reason === 'lost') {
      attempt.noteLoss()
      if (attempts.get(entry) === attempt) attempts.delete(entry)
    }
    if (attempt.cancelled !== null || !this.byToken.has(token)) return
    attempt.cancelled = { reason, at: this.#commands.ports.clock.monotonic() }
    this.#outbox.frame().cancelled.push({ token, reason })
  }

  /** @param freshMs a younger lease is left alone */
  renew(token: string, freshMs: Ms): void {
    const now = this.#commands.ports.clock.monotonic()
    const place = this.#placeOf(token)
    if (place !== null && now - place.series.delivery.deliveredAt < freshMs) return
    const attempt = this.#find(token, place)
    if (attempt === undefined || now - attempt.renewedAt < freshMs) return
    attempt.renewedAt = now
    this.#streamOf(attempt).renewals.add(attempt)
  }

  noteProgress(token: string, value: Uint8Array): void {
    const attempt = this.#find(token)
    if (attempt === undefined) return
    const { link, renewals } = this.#streamOf(attempt)
    // The value is copied, or it would keep its whole frame in memory.
    if (value.length <= PROGRESS_BYTES_MAX) renewals.add(attempt, Buffer.from(value))
    else
      link.warn(
        `the progress of job ${attempt.entry} is dropped: it has over ${PROGRESS_BYTES_MAX} bytes`,
      )
  }

  /** @returns false: the worker does not hold this job */
  finish(token: string, given: Outcome): boolean {
    const attempt = this.#find(token)
    if (attempt === undefined) return false
    const confirm = (): void => void this.#outbox.frame().confirmed.push(token)
    const reason = attempt.cancelled?.reason
    // Work that was done counts even after its lease, unless the job runs again (delivery/fence.ts).
    const counts = attempt.isLeased || (reason === 'lost' && isAck(given) && !attempt.lacksCell)
    this.byToken.delete(token)
    this.#streamOf(attempt).heldCount -= 1
    if (attempt.isAdopted) this.adoptedCount -= 1
    attempt.stopTimer?.()
    attempt.isLeased = false
    const outcome = reason === 'removed' ? REMOVED : this.#fitting(attempt, given)
    if (counts) this.#streamOf(attempt).sender.add(attempt, outcome, confirm)
    else confirm()
    return true
  }

  /** Like `finish` for each of the tokens, whose jobs are done. */
  finishSeries({ pattern, first, count }: TokenSeries): boolean {
    const series = this.#series.get(pattern)
    for (let seq = first; seq < first + count;) {
      const taken = series?.countFrom(seq, first + count - seq) ?? 0
      const tokens = { pattern, first: seq, count: taken || 1 }
      const confirm = (): void => void this.#outbox.frame().confirmedSeries.push(tokens)
      if (series !== undefined && taken > 0) {
        const attempt = this.#take(series, seq, taken)
        this.#streamOf(attempt).sender.add(attempt, DONE, confirm, taken)
      } else if (!this.finish(fillPattern(pattern, seq), DONE)) return false
      seq += tokens.count
    }
    return count > 0
  }

  #fitting(attempt: Attempt, outcome: Outcome): Outcome {
    if (outcome.kind !== 'done' || outcome.result.length === 0) return outcome
    if (!attempt.keepsResult) return DONE
    const { length } = outcome.result
    if (length <= RESULT_BYTES_MAX) return { kind: 'done', result: Buffer.from(outcome.result) }
    const reason = `it has ${length} bytes, and the limit is ${RESULT_BYTES_MAX}`
    this.#streamOf(attempt).link.warn(
      `job ${attempt.entry} is done, but its result is dropped: ${reason}`,
    )
    return { kind: 'doneWithoutResult', reason }
  }
}
