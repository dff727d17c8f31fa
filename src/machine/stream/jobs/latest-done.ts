// The jobs with an `id` that were done last, from SHARED_QUEUES_LEVEL on. Their records are in the order of their
// creation, so no bounded scan could find them. In snapshots:
//
//   job := time of its end, ID of its entry, `id`      (the first has no `id` if it stands for those that were dropped)

import type { Reader, Writer } from '../../../base/bytes.ts'
import type { Ms } from '../../../base/types.ts'
import { readId, writeId } from '../../encoding/tagged-parts.ts'
import { compareIds, type StreamId } from '../stream-id.ts'

/** These bounds decide the state, so they change only with a level. */
export const LATEST_DONE_MAX = 256
const ID_BYTES_MAX = 64 * 1024
/** Approximate memory of a job, beside its `id`. */
const JOB_BYTES = 160

/** The place of a done job in the order of their ends. */
export type JobEnd = { readonly endedAt: Ms; readonly entryId: StreamId }
export type DoneJob = JobEnd & { readonly id: string }

export function compareEnds(a: JobEnd, b: JobEnd): number {
  return a.endedAt - b.endedAt || compareIds(a.entryId, b.entryId)
}

export function doneJobBytes(id: string): number {
  return JOB_BYTES + id.length
}

export class LatestDone {
  /** The latest end among the jobs that were dropped; null: none was. */
  dropped: JobEnd | null = null
  /** Oldest first. */
  #jobs: DoneJob[] = []
  #idBytes = 0

  get jobs(): readonly DoneJob[] {
    return this.#jobs
  }

  get isFull(): boolean {
    return this.#jobs.length >= LATEST_DONE_MAX
  }

  /** @param mayGrow false: the job takes the place of the oldest */
  add(job: DoneJob, mayGrow: boolean): void {
    const most = Math.min(LATEST_DONE_MAX, this.#jobs.length + Number(mayGrow))
    this.#jobs.push(job)
    this.#idBytes += job.id.length
    while (this.#jobs.length > most || this.#idBytes > ID_BYTES_MAX) {
      const oldest = this.#jobs.shift() as DoneJob
      this.#idBytes -= oldest.id.length
      if (this.dropped === null || compareEnds(oldest, this.dropped) > 0) this.dropped = oldest
    }
  }

  memoryBytes(): number {
    return this.#jobs.length * JOB_BYTES + this.#idBytes
  }

  copy(): LatestDone {
    const copy = new LatestDone()
    copy.dropped = this.dropped
    copy.#jobs = this.#jobs.slice()
    copy.#idBytes = this.#idBytes
    return copy
  }

  /** The items of a snapshot. Later changes leave them alone. */
  items(): DoneJob[] {
    return this.dropped === null ? this.#jobs.slice() : [{ ...this.dropped, id: '' }, ...this.#jobs]
  }

  static write(writer: Writer, { endedAt, entryId, id }: DoneJob): void {
    writer.varint(endedAt)
    writeId(writer, entryId)
    writer.latin1(id)
  }

  /** Reads one item. @returns what is wrong, or null */
  read(reader: Reader): string | null {
    const job = { endedAt: reader.count(), entryId: readId(reader), id: reader.latin1() }
    if (this.isFull || this.#idBytes + job.id.length > ID_BYTES_MAX)
      return 'the latest done jobs are within their limits'
    if (job.id === '') this.dropped = job
    else this.add(job, true)
    return null
  }
}
