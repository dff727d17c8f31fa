// The jobs with an `id` that were done last, from SHARED_QUEUES_LEVEL on. Their records are in the order of their
// creation, so no bounded scan could find them. In snapshots:
//
//   job := time of its end, ID of its entry, `id`      (the first has no `id` if it stands for those that were dropped)

import type { Reader, Writer } from '../../../base/bytes.ts'
import type { Ms } from '../../../base/types.ts'
import { readId, writeId } from '../../encoding/tagged-parts.ts'
import { compareIds, type Half, type StreamId } from '../stream-id.ts'

/** These bounds decide the state, so they change only with a level. */
export const LATEST_DONE_MAX = 256
const ID_BYTES_MAX = 64 * 1024
/** Approximate memory of a job, beside its `id`. */
const JOB_BYTES = 64
const NUMBERS = 3

/** The place of a done job in the order of their ends. */
export type JobEnd = { readonly endedAt: Ms; readonly entryId: StreamId }
export type DoneJob = JobEnd & { readonly id: string }

export function compareEnds(a: JobEnd, b: JobEnd): number {
  return a.endedAt - b.endedAt || compareIds(a.entryId, b.entryId)
}

function endAt(numbers: readonly Half[], at: number): JobEnd {
  const entryId = { ms: numbers[at + 1] as Half, seq: numbers[at + 2] as Half }
  return { endedAt: numbers[at] as Ms, entryId }
}

export function doneJobBytes(id: string): number {
  return JOB_BYTES + id.length
}

/** A ring in plain arrays. An object for each job would outlive a collection, which slows acknowledgements down. */
export class LatestDone {
  /** At each place: the end, and both halves of the entry's ID. */
  #numbers: Half[] = []
  #ids: string[] = []
  #first = 0
  #count = 0
  #idBytes = 0
  /** The latest end among the jobs that were dropped, as in `#numbers`. Empty: none was. */
  #dropped: Half[] = []

  get dropped(): JobEnd | null {
    return this.#dropped.length === 0 ? null : endAt(this.#dropped, 0)
  }

  /** Oldest first. */
  get jobs(): DoneJob[] {
    return Array.from({ length: this.#count }, (_, i) => {
      const place = (this.#first + i) % LATEST_DONE_MAX
      return { ...endAt(this.#numbers, place * NUMBERS), id: this.#ids[place] as string }
    })
  }

  get isFull(): boolean {
    return this.#count >= LATEST_DONE_MAX
  }

  /** @param mayGrow false: the job takes the place of the oldest */
  add(id: string, endedAt: Ms, entryId: StreamId, mayGrow: boolean): void {
    const most = this.#count + Number(mayGrow)
    if (this.isFull) this.#dropOldest()
    const place = (this.#first + this.#count) % LATEST_DONE_MAX
    this.#numbers[place * NUMBERS] = endedAt
    this.#numbers[place * NUMBERS + 1] = entryId.ms
    this.#numbers[place * NUMBERS + 2] = entryId.seq
    this.#ids[place] = id
    this.#count += 1
    this.#idBytes += id.length
    while (this.#count > most || this.#idBytes > ID_BYTES_MAX) this.#dropOldest()
  }

  #dropOldest(): void {
    const numbers = this.#numbers
    const dropped = this.#dropped
    const at = this.#first * NUMBERS
    let k = 0
    while (k < NUMBERS - 1 && numbers[at + k] === dropped[k]) k += 1
    if (dropped.length === 0 || (numbers[at + k] as Half) > (dropped[k] as Half))
      for (; k < NUMBERS; k += 1) dropped[k] = numbers[at + k] as Half
    this.#idBytes -= (this.#ids[this.#first] as string).length
    this.#ids[this.#first] = ''
    this.#count -= 1
    this.#first = this.#count === 0 ? 0 : (this.#first + 1) % LATEST_DONE_MAX
  }

  memoryBytes(): number {
    return this.#count * JOB_BYTES + this.#idBytes
  }

  copy(): LatestDone {
    const copy = new LatestDone()
    copy.#numbers = this.#numbers.slice()
    copy.#ids = this.#ids.slice()
    copy.#first = this.#first
    copy.#count = this.#count
    copy.#idBytes = this.#idBytes
    copy.#dropped = this.#dropped.slice()
    return copy
  }

  /** The items of a snapshot. */
  items(): DoneJob[] {
    const { dropped, jobs } = this
    return dropped === null ? jobs : [{ ...dropped, id: '' }, ...jobs]
  }

  static write(writer: Writer, { endedAt, entryId, id }: DoneJob): void {
    writer.varint(endedAt)
    writeId(writer, entryId)
    writer.latin1(id)
  }

  /** Reads one item. @returns what is wrong, or null */
  read(reader: Reader): string | null {
    const [endedAt, entryId, id] = [reader.count(), readId(reader), reader.latin1()]
    if (this.isFull || this.#idBytes + id.length > ID_BYTES_MAX)
      return 'the latest done jobs are within their limits'
    if (id === '') this.#dropped = [endedAt, entryId.ms, entryId.seq]
    else this.add(id, endedAt, entryId, true)
    return null
  }
}
