// Consecutive jobs that a worker has got in one piece. The node keeps a flag for each, and no Attempt.
//
// That lasts only while nothing happens to a job but that it is done. For anything else, such as a renewal, a failure
// or another delivery, the job leaves its series and becomes the Attempt that it would have been.

import type { IdSeries } from '../../../base/id-series.ts'
import { FURTHER_FIELDS_MAX } from '../../../base/job-options.ts'
import type { Ms } from '../../../base/types.ts'
import type { BlockSlice } from '../../../machine/stream/block.ts'
import { countNamed } from '../../../machine/stream/delivery/notes.ts'
import { JOB_FIELDS } from '../../../machine/stream/jobs/format.ts'
import { Attempt, markOf, type StreamLocation, tokenOf } from './attempt.ts'

const FIRST_DELIVERY = '1'
const OWN_FIELDS = Object.values(JOB_FIELDS)
/** The sequence of the entry in a token. */
const SEQUENCE = /(?<=^[\d.]{1,9}\/\d{1,20}-)(?:0|[1-9]\d{0,9})(?=\/)/

/** Whether the entries are jobs with data, and with no field that the node has to act on. */
export function hasPlainJobs(slice: BlockSlice): boolean {
  if (slice.names.length / 2 > FURTHER_FIELDS_MAX) return false
  return OWN_FIELDS.every(name => countNamed(slice, name) === Number(name === JOB_FIELDS.data))
}

/** The reverse of `fillPattern`. Null: no series has such a token. */
export function splitToken(token: string): { pattern: string; seq: number } | null {
  const found = SEQUENCE.exec(token)
  return found && { pattern: token.replace(SEQUENCE, '*'), seq: Number(found[0]) }
}

export class JobSeries implements IdSeries {
  readonly location: StreamLocation
  readonly ms: number
  readonly seq: number
  readonly count: number
  readonly pattern: string
  /** How many of its jobs it still has. */
  left: number
  readonly #serial: number
  readonly #mark: string
  readonly #deliveredAt: Ms
  readonly #hasLeft: boolean[]

  /** @param serial that of the first job @param deliveredAt in monotonic time */
  constructor(
    location: StreamLocation,
    { ms, seq, count }: IdSeries,
    serial: number,
    deliveredAt: Ms,
  ) {
    this.location = location
    this.ms = ms
    this.seq = seq
    this.count = count
    this.left = count
    this.#serial = serial
    this.#mark = markOf(serial, false, 0, false)
    this.#deliveredAt = deliveredAt
    this.#hasLeft = new Array<boolean>(count).fill(false)
    this.pattern = tokenOf(location, `${ms}-*`, FIRST_DELIVERY, 0, this.#mark)
  }

  /**
   * Takes out `count` jobs from the sequence `seq` on.
   *
   * @returns the attempt of the first; null: it does not have all of them, and nothing changes
   */
  take(seq: number, count: number): Attempt | null {
    const from = seq - this.seq
    if (from < 0 || count < 1 || from + count > this.count) return null
    for (let i = from; i < from + count; i += 1) if (this.#hasLeft[i]) return null
    this.#hasLeft.fill(true, from, from + count)
    this.left -= count
    const attempt = new Attempt(this.location, `${this.ms}-${seq}`, FIRST_DELIVERY, 0, this.#mark)
    attempt.serial = this.#serial + from
    attempt.renewedAt = this.#deliveredAt
    return attempt
  }
}
