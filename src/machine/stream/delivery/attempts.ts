// How the deliveries of a managed group's entries ended: the last failures of entries that are still pending, and with
// HISTORY all attempts of the last finished ones. An entry that succeeds at once costs nothing without HISTORY.

import type { Reader, Writer } from '../../../base/bytes.ts'
import { type IdSeries, idIn } from '../../../base/id-series.ts'
import { LinkedMap } from '../../../base/linked-map.ts'
import type { Ms } from '../../../base/types.ts'
import { readId, writeId } from '../../encoding/tagged-parts.ts'
import { DELIVERIES_MAX } from '../groups/pending.ts'
import { formatId, type Half, type StreamId } from '../stream-id.ts'
import { FAILURE_BYTES_MAX } from './failure.ts'

/** A consumer's name and a reason are cut at this length. */
export const ATTEMPT_TEXT_MAX = 256
export const FAILURES_MAX = 8
/** Bytes of each of the two lists. Beyond it no failures are recorded, and the oldest finished entries are dropped. */
const BYTES_MAX = 16 * 1024 * 1024
/** The errors of a group's pending entries have a bound of their own, so that they never displace attempts. */
const ERRORS_BYTES_MAX = 16 * 1024 * 1024
/** Approximate memory besides the texts. */
const ATTEMPT_BYTES = 64
const HISTORY_BYTES = 192

/** The end of one delivery. Texts are latin1. */
export type DeliveryAttempt = {
  readonly consumer: string
  /** 0: unknown. */
  readonly startedAt: Ms
  readonly at: Ms
  readonly reason: string
}

/** The attempts of one entry, oldest first. It never changes, so cuts share it. */
export type AttemptHistory = {
  readonly id: StreamId
  readonly attempts: readonly DeliveryAttempt[]
  /** The deliveries that counted. */
  readonly deliveries: Half
  /** The error of the last attempt (failure.ts), as latin1 text; empty: none is kept. */
  readonly failure: string
}

/** A copy, because a slice of a string keeps the whole string in memory. */
function shortened(text: string): string {
  if (text.length <= ATTEMPT_TEXT_MAX) return text
  return Buffer.from(text.slice(0, ATTEMPT_TEXT_MAX), 'latin1').latin1Slice()
}

export function attemptOf(
  consumer: string,
  at: Ms,
  reason: string,
  startedAt: Ms = 0,
): DeliveryAttempt {
  return { consumer: shortened(consumer), startedAt, at, reason: shortened(reason) }
}

/** The most memory that recording `attempt` adds. */
export function attemptBytes(attempt: DeliveryAttempt): number {
  return bytesOf({ attempts: [attempt] })
}

function bytesOf({ attempts }: Pick<AttemptHistory, 'attempts'>): number {
  let bytes = HISTORY_BYTES
  for (const { consumer, reason } of attempts)
    bytes += ATTEMPT_BYTES + consumer.length + reason.length
  return bytes
}

/** Histories by ID, in the order of their last change. */
export class AttemptHistories {
  readonly #byId = new LinkedMap<string, AttemptHistory>()
  /** Without the errors. */
  bytes = 0
  errorBytes = 0

  get size(): number {
    return this.#byId.size
  }

  get(id: StreamId): AttemptHistory | undefined {
    return this.size === 0 ? undefined : this.#byId.get(formatId(id))
  }

  of(id: StreamId): readonly DeliveryAttempt[] {
    return this.get(id)?.attempts ?? NONE
  }

  hasAnyOf(series: IdSeries): boolean {
    if (this.size === 0) return false
    for (let i = 0; i < series.count; i += 1) if (this.get(idIn(series, i))) return true
    return false
  }

  set(history: AttemptHistory): void {
    this.delete(history.id)
    this.#byId.setLast(formatId(history.id), history)
    this.bytes += bytesOf(history)
    this.errorBytes += history.failure.length
  }

  delete(id: StreamId): void {
    const history = this.get(id)
    if (history === undefined) return
    this.#byId.delete(formatId(id))
    this.bytes -= bytesOf(history)
    this.errorBytes -= history.failure.length
  }

  /** Drops the oldest histories beyond `count`. */
  keep(count: number): void {
    for (const { id } of this.#byId.values()) {
      if (this.size <= count && this.bytes <= BYTES_MAX) return
      this.delete(id)
    }
  }

  all(): AttemptHistory[] {
    return [...this.#byId.values()]
  }
}

const NONE: readonly DeliveryAttempt[] = []

export class Attempts {
  readonly failing = new AttemptHistories()
  readonly finished = new AttemptHistories()

  /** Without the errors. */
  get bytes(): number {
    return this.failing.bytes + this.finished.bytes
  }

  /** Records a failure if there is room, and forgets the error before. @returns the last failures, with this one */
  fail(
    id: StreamId,
    deliveries: Half,
    attempt: DeliveryAttempt,
    hasRoom: boolean,
  ): readonly DeliveryAttempt[] {
    const before = this.failing.get(id)
    const attempts = [...(before?.attempts ?? NONE), attempt].slice(-FAILURES_MAX)
    if (hasRoom && this.failing.bytes < BYTES_MAX)
      this.failing.set({ id, attempts, deliveries, failure: '' })
    else if (before?.failure) this.failing.set({ ...before, failure: '' })
    return attempts
  }

  /** Whether `attempt` was recorded, and the group has room for its error. */
  canExplain(id: StreamId, attempt: DeliveryAttempt, failure: string): boolean {
    const { failing } = this
    const fits = failing.errorBytes + failure.length <= ERRORS_BYTES_MAX
    return fits && failing.of(id).at(-1) === attempt
  }

  /** Keeps the error of the entry's last attempt. */
  explain(id: StreamId, failure: string): void {
    const history = this.failing.get(id)
    if (history !== undefined) this.failing.set({ ...history, failure })
  }

  /** Records how the entry left the group. @param kept how many finished entries are remembered */
  finish(id: StreamId, deliveries: Half, attempt: DeliveryAttempt, kept: number): void {
    // A client's dump may have one failure more.
    const failures = this.failing.of(id).slice(-FAILURES_MAX)
    const attempts = [...failures.map(each => ({ ...each, startedAt: 0 })), attempt]
    this.finished.set({ id, attempts, deliveries, failure: '' })
    this.finished.keep(kept)
  }

  copy(): Attempts {
    const copy = new Attempts()
    for (const history of this.failing.all()) copy.failing.set(history)
    for (const history of this.finished.all()) copy.finished.set(history)
    return copy
  }
}

export function writeHistory(writer: Writer, { id, attempts, deliveries }: AttemptHistory): void {
  writeId(writer, id)
  writer.varint(deliveries)
  writer.varint(attempts.length)
  for (const { consumer, at, reason } of attempts) {
    writer.latin1(consumer)
    writer.varint(at)
    writer.latin1(reason)
  }
}

/** Whether a history has what only FAILURES_LEVEL knows. */
export function hasDetails({ attempts, failure }: AttemptHistory): boolean {
  return failure !== '' || attempts.some(({ startedAt }) => startedAt > 0)
}

export function writeDetailedHistory(writer: Writer, history: AttemptHistory): void {
  writeHistory(writer, history)
  for (const { startedAt } of history.attempts) writer.varint(startedAt)
  writer.latin1(history.failure)
}

/** Reads a history into `histories`. @returns what is wrong with it, or null */
export function readHistory(
  reader: Reader,
  histories: AttemptHistories,
  isDetailed: boolean,
): string | null {
  const id = readId(reader)
  const deliveries = reader.varint()
  if (deliveries > DELIVERIES_MAX) return 'a delivery count is within its limit'
  const count = reader.count()
  if (count < 1 || count > FAILURES_MAX + 1) return 'an entry has a few attempts'
  const ends = Array.from({ length: count }, () =>
    attemptOf(reader.latin1(), reader.count(), reader.latin1()),
  )
  const attempts = isDetailed ? ends.map(end => ({ ...end, startedAt: reader.count() })) : ends
  const failure = isDetailed ? reader.latin1() : ''
  if (
    failure.length > FAILURE_BYTES_MAX ||
    histories.errorBytes + failure.length > ERRORS_BYTES_MAX
  )
    return 'the errors of attempts are within their limits'
  histories.set({ id, attempts, deliveries, failure })
  return null
}
