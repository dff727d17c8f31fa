// What a stream has as a queue of jobs, from JOBS_LEVEL on. In snapshots:
//
//   head     := 0, time limit, pinned settings, count of finished jobs
//   renewals := 1, rows

import type { Reader } from '../../../base/bytes.ts'
import { limits } from '../../../base/limits.ts'
import type { Ms } from '../../../base/types.ts'
import { type Cut, cutOf, type SnapshotParts } from '../../encoding/part.ts'
import { partsOfRows, readRows } from '../../encoding/tagged-parts.ts'
import type { Group } from '../groups/group.ts'
import { ID_WORDS, Rows, rowsBytes } from '../rows.ts'
import type { StreamId } from '../stream-id.ts'

/** The settings of the group for which workers have defaults. */
export const WORKER_SETTINGS = [
  'lease',
  'maxDeliveries',
  'backoffMin',
  'backoffMax',
  'rateCount',
  'rateMs',
  'consumerTtl',
  'orderBy',
] as const
/** As in snapshots. Values that are only valid together share a bit. */
const PIN_BITS: Readonly<Record<string, number>> = {
  ...{ lease: 1, maxDeliveries: 2, backoffMin: 4, backoffMax: 4, rateCount: 8, rateMs: 8 },
  ...{ consumerTtl: 16, orderBy: 32, maxLength: 64 },
}
const PINNED_MAX = 127

const STARTED_AT = ID_WORDS
const RENEWED_AT = ID_WORDS + 2
const IS_REMOVED = ID_WORDS + 4
const WORDS = ID_WORDS + 5
/** Rows of jobs that left without an ack are dropped when they outnumber the pending ones by this. */
const STALE_ROWS_MAX = 16
const OVERHEAD_BYTES = 192

const HEAD = 0
const RENEWALS = 1

export class QueueState {
  /** For jobs without a time limit of their own; 0: none. */
  timeout: Ms = 0
  doneCount = 0
  #pinned = 0
  /** A renewal overwrites the time of a delivery, which is kept here. A row holds while `RENEWED_AT` is that time. */
  #renewals = new Rows(WORDS)

  /** Whether a worker's default leaves this setting alone. */
  isPinned(setting: string): boolean {
    return (this.#pinned & bitOf(setting)) !== 0
  }

  pin(setting: string): void {
    this.#pinned |= bitOf(setting)
  }

  unpinGroup(): void {
    for (const setting of WORKER_SETTINGS) this.#pinned &= ~bitOf(setting)
  }

  /** When the leased entry `id`, which is under the cursor of `group`, was delivered. */
  startedAt(group: Group, id: StreamId): Ms {
    const rows = this.#renewals
    const time = group.timeHere()
    return rows.seek(id) && rows.wide(RENEWED_AT) === time ? Number(rows.wide(STARTED_AT)) : time
  }

  /** To be called before the lease of `id`, which is under the cursor, begins again at `time`. */
  noteRenewal(group: Group, id: StreamId, time: Ms): void {
    const rows = this.#renewals
    const startedAt = this.startedAt(group, id)
    if (rows.size > 2 * group.pending.size + STALE_ROWS_MAX) {
      for (rows.first(); rows.valid; )
        if (group.pending.seek(rows.id())) rows.next()
        else rows.remove()
      group.pending.seek(id)
    }
    if (rows.place(id)) rows.setWord(IS_REMOVED, 0)
    rows.setWide(STARTED_AT, startedAt)
    rows.setWide(RENEWED_AT, time)
  }

  /** The job under the cursor was removed while it ran. Its worker may finish one that was only trimmed. */
  noteRemoval(group: Group, id: StreamId): void {
    this.noteRenewal(group, id, group.timeHere())
    this.#renewals.setWord(IS_REMOVED, 1)
  }

  isRemoved(id: StreamId): boolean {
    return this.#renewals.seek(id) && this.#renewals.word(IS_REMOVED) === 1
  }

  noteDone(id: StreamId): void {
    this.doneCount = Math.min(this.doneCount + 1, Number.MAX_SAFE_INTEGER)
    if (this.#renewals.seek(id)) this.#renewals.remove()
  }

  memoryBytes(): number {
    return OVERHEAD_BYTES + rowsBytes(this.#renewals.size, WORDS)
  }

  copy(): QueueState {
    const copy = new QueueState()
    copy.timeout = this.timeout
    copy.doneCount = this.doneCount
    copy.#pinned = this.#pinned
    copy.#renewals = this.#renewals.copy()
    return copy
  }

  cut(): Cut {
    return cutOf(this.#parts())
  }

  *#parts(): SnapshotParts {
    const head = [this.timeout, this.#pinned, this.doneCount]
    const rows = this.#renewals.cut()
    const { writer } = yield
    writer.u8(HEAD)
    for (const value of head) writer.varint(value)
    yield* partsOfRows(RENEWALS, rows)
  }

  /** Reads one part. @param before the result for the part before @returns what was read so far, or what is wrong */
  static read(reader: Reader, before: QueueState | null): QueueState | string {
    if (reader.u8() !== (before === null ? HEAD : RENEWALS)) return 'a queue begins with its head'
    if (before !== null)
      return readRows(reader, WORDS, (id, words) => before.#adopt(id, words)) ?? before
    const queue = new QueueState()
    queue.timeout = reader.count()
    queue.#pinned = reader.count()
    queue.doneCount = reader.count()
    const fits = queue.timeout <= limits.durationMsMax && queue.#pinned <= PINNED_MAX
    return fits ? queue : 'the settings of a queue are in their limits'
  }

  #adopt(id: StreamId, words: readonly number[]): string | null {
    const rows = this.#renewals
    rows.place(id)
    for (const [i, word] of words.entries()) rows.setWord(ID_WORDS + i, word)
    return typeof rows.wide(STARTED_AT) === 'number' ? null : 'a job has started at a time'
  }
}

function bitOf(setting: string): number {
  return PIN_BITS[setting] ?? 0
}

export function queueStateOf(stream: { queue: QueueState | null }): QueueState {
  stream.queue ??= new QueueState()
  return stream.queue
}
