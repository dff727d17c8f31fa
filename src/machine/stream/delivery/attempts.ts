// How the deliveries of a managed group's entries ended: the last failures of entries that are still pending, and with
// HISTORY the whole story of the last finished ones. An entry that succeeds at once costs nothing without HISTORY.

import type { Reader, Writer } from '../../../base/bytes.ts'
import { LinkedMap } from '../../../base/linked-map.ts'
import type { Ms } from '../../../base/types.ts'
import { readId, writeId } from '../../encoding/tagged-parts.ts'
import { DELIVERIES_MAX } from '../groups/pending.ts'
import { formatId, type Half, type StreamId } from '../stream-id.ts'

/** A consumer's name and a reason are cut at this length. */
export const ATTEMPT_TEXT_MAX = 256
const FAILURES_MAX = 8
/** Of each of both lists. Beyond it further failures are not recorded, and the oldest finished entries are dropped. */
const BYTES_MAX = 16 * 1024 * 1024
/** Approximate memory besides the texts. */
const ATTEMPT_BYTES = 64
const STORY_BYTES = 192

/** The end of one delivery. Texts are latin1. */
export type DeliveryAttempt = {
  readonly consumer: string
  readonly at: Ms
  readonly reason: string
}

/** The attempts of one entry, oldest first. It never changes, so cuts share it. */
export type AttemptHistory = {
  readonly id: StreamId
  readonly attempts: readonly DeliveryAttempt[]
  /** The deliveries that counted. */
  readonly deliveries: Half
}

/** A copy, because a slice of a string keeps the whole string in memory. */
function shortened(text: string): string {
  if (text.length <= ATTEMPT_TEXT_MAX) return text
  return Buffer.from(text.slice(0, ATTEMPT_TEXT_MAX), 'latin1').latin1Slice()
}

export function attemptOf(consumer: string, at: Ms, reason: string): DeliveryAttempt {
  return { consumer: shortened(consumer), at, reason: shortened(reason) }
}

/** The most memory that recording `attempt` adds. */
export function attemptBytes(attempt: DeliveryAttempt): number {
  return bytesOf({ attempts: [attempt] })
}

function bytesOf({ attempts }: Pick<AttemptHistory, 'attempts'>): number {
  let bytes = STORY_BYTES
  for (const { consumer, reason } of attempts)
    bytes += ATTEMPT_BYTES + consumer.length + reason.length
  return bytes
}

/** Stories by ID, in the order of their last change. */
export class AttemptHistories {
  readonly #byId = new LinkedMap<string, AttemptHistory>()
  bytes = 0

  get size(): number {
    return this.#byId.size
  }

  get(id: StreamId): AttemptHistory | undefined {
    return this.size === 0 ? undefined : this.#byId.get(formatId(id))
  }

  of(id: StreamId): readonly DeliveryAttempt[] {
    return this.get(id)?.attempts ?? NONE
  }

  set(story: AttemptHistory): void {
    this.delete(story.id)
    this.#byId.setLast(formatId(story.id), story)
    this.bytes += bytesOf(story)
  }

  delete(id: StreamId): void {
    const story = this.get(id)
    if (story === undefined) return
    this.#byId.delete(formatId(id))
    this.bytes -= bytesOf(story)
  }

  /** Drops the oldest stories beyond `count`. */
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

  get bytes(): number {
    return this.failing.bytes + this.finished.bytes
  }

  /** Records a failure, if there is room. @returns the last failures of the entry, with this one */
  fail(
    id: StreamId,
    deliveries: Half,
    attempt: DeliveryAttempt,
    hasRoom: boolean,
  ): readonly DeliveryAttempt[] {
    const before = this.failing.of(id)
    const attempts = [...before, attempt].slice(-FAILURES_MAX)
    if (hasRoom && this.failing.bytes < BYTES_MAX) this.failing.set({ id, attempts, deliveries })
    return attempts
  }

  /** Records how the entry left the group. @param kept how many finished entries are remembered */
  finish(id: StreamId, deliveries: Half, attempt: DeliveryAttempt, kept: number): void {
    // A client's dump may have one failure more.
    const attempts = [...this.failing.of(id).slice(-FAILURES_MAX), attempt]
    this.finished.set({ id, attempts, deliveries })
    this.finished.keep(kept)
  }

  copy(): Attempts {
    const copy = new Attempts()
    for (const story of this.failing.all()) copy.failing.set(story)
    for (const story of this.finished.all()) copy.finished.set(story)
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

/** Reads a story into `stories`. @returns what is wrong with it, or null */
export function readHistory(reader: Reader, stories: AttemptHistories): string | null {
  const id = readId(reader)
  const deliveries = reader.varint()
  if (deliveries > DELIVERIES_MAX) return 'a delivery count is within its limit'
  const count = reader.count()
  if (count < 1 || count > FAILURES_MAX + 1) return 'an entry has a few attempts'
  const attempts = Array.from({ length: count }, () =>
    attemptOf(reader.latin1(), reader.count(), reader.latin1()),
  )
  stories.set({ id, attempts, deliveries })
  return null
}
