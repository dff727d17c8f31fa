// Consecutive jobs that a worker has got in one piece. The node keeps a flag for each, and no Attempt.
//
// That lasts only while nothing happens to a job but that it starts and is done. For anything else, such as a renewal,
// a failure or another delivery, the job leaves its series and becomes the Attempt that it would have been.

import type { IdSeries } from '../../../base/id-series.ts'
import type { Ms } from '../../../base/types.ts'
import type { Cancel } from '../../forwarding/port.ts'
import { Attempt, markOf, type StreamLocation, tokenOf } from './attempt.ts'

const FIRST_DELIVERY = '1'
/** The sequence of the entry in a token. */
const SEQUENCE = /(?<=^[\d.]{1,9}\/\d{1,20}-)(?:0|[1-9]\d{0,9})(?=\/)/

/** The reverse of `fillPattern`. Null: no series has such a token. */
export function splitToken(token: string): { pattern: string; seq: number } | null {
  const found = SEQUENCE.exec(token)
  if (found === null) return null
  const { 0: digits, index } = found
  return {
    pattern: `${token.slice(0, index)}*${token.slice(index + digits.length)}`,
    seq: Number(digits),
  }
}

/** What the jobs of a series share. `deadline` and `limitMs` mean the same as in `Attempt`. */
type Delivery = {
  /** The `Attempt.serial` of the first job in the series. */
  readonly serial: number
  /** In monotonic time. */
  readonly deliveredAt: Ms
  readonly deadline: Ms
  readonly limitMs: Ms
}

export class JobSeries implements IdSeries {
  readonly location: StreamLocation
  readonly ms: number
  readonly seq: number
  readonly count: number
  readonly pattern: string
  readonly delivery: Delivery
  /** How many of its jobs it still has. */
  left: number
  /** It fires no later than the first time limit of its jobs ends. `at` is monotonic. */
  timer: { readonly at: Ms; readonly cancel: Cancel } | null = null
  /** When the time limit of each job ends, in monotonic time, by the job's place. It has only limits that run. */
  readonly endsAt: (Ms | undefined)[] = []
  readonly #mark: string
  readonly #hasLeft: boolean[]

  constructor(location: StreamLocation, { ms, seq, count }: IdSeries, delivery: Delivery) {
    this.location = location
    this.ms = ms
    this.seq = seq
    this.count = count
    this.left = count
    this.delivery = delivery
    this.#mark = markOf(delivery.serial, false, delivery.limitMs, false)
    this.#hasLeft = new Array<boolean>(count).fill(false)
    this.pattern = tokenOf(location, `${ms}-*`, FIRST_DELIVERY, delivery.deadline, this.#mark)
  }

  /** How many jobs it has without a gap from the sequence `seq` on, up to `most`. */
  countFrom(seq: number, most: number): number {
    let count = 0
    while (count < most && this.#hasLeft[seq - this.seq + count] === false) count += 1
    return count
  }

  /** Takes out `count` jobs that it has, from the sequence `seq` on. @returns the attempt of the first */
  take(seq: number, count: number): Attempt {
    const { serial, deliveredAt, deadline } = this.delivery
    const from = seq - this.seq
    this.#hasLeft.fill(true, from, from + count)
    this.left -= count
    const entry = `${this.ms}-${seq}`
    const attempt = new Attempt(this.location, entry, FIRST_DELIVERY, deadline, this.#mark)
    attempt.serial = serial + from
    attempt.renewedAt = deliveredAt
    return attempt
  }
}
