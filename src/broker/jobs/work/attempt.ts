// One delivery of a job to a worker. Its token has all that a later call needs, at whichever node.
//
//   token  := stream / ID of the entry / delivery / deadline / mark
//   stream := number of the queue, and with partitions: . index . count
//   mark   := what makes it unique, after _ if it runs alone, and before N if the job keeps no result

import { PARTITIONS_MAX } from '../../../base/partitions.ts'
import type { Ms } from '../../../base/types.ts'
import type { Cancel } from '../../forwarding/port.ts'

export type CancelReason = 'timeout' | 'removed' | 'lost'

/** `count` is 0 in a queue without partitions. */
export type StreamLocation = Readonly<Record<'queue' | 'index' | 'count', number>>

const TOKEN =
  /^(\d{1,3})(?:\.(\d\d?)\.(\d\d?))?\/(\d{1,20}-\d{1,20})\/(\d{1,19})\/(\d{1,15})\/(\w{1,32})$/

export class Attempt {
  readonly token: string
  readonly location: StreamLocation
  readonly runsAlone: boolean
  readonly keepsResult: boolean
  readonly entry: string
  /** Digits, since a count may be too large for a number. */
  readonly delivery: string
  /** Unix ms; 0: it has no time limit. */
  readonly deadline: Ms
  /** Monotonic. */
  renewedAt: Ms = Number.NEGATIVE_INFINITY
  /** False: the lease has ended or is being ended, so there is nothing to renew or to fail. */
  isLeased = true
  /** `at` is monotonic. */
  cancelled: { readonly reason: CancelReason; readonly at: Ms } | null = null
  stopTimer: Cancel | null = null

  /** @param queues how many the worker has */
  static of(token: string, queues: number): Attempt | null {
    const [, queue, index = 0, count = 0, entry = '', delivery = '', deadline, mark = ''] =
      TOKEN.exec(token) ?? []
    const location = { queue: Number(queue), index: Number(index), count: Number(count) }
    const fits =
      location.queue < queues &&
      location.index < (location.count || 1) &&
      location.count <= PARTITIONS_MAX
    const attempt = new Attempt(location, entry, delivery, Number(deadline), mark)
    return fits && attempt.token === token ? attempt : null
  }

  constructor(
    location: StreamLocation,
    entry: string,
    delivery: string,
    deadline: Ms,
    mark: string,
  ) {
    const { queue, index, count } = location
    const stream = count === 0 ? queue : `${queue}.${index}.${count}`
    this.token = `${stream}/${entry}/${delivery}/${deadline}/${mark}`
    this.location = location
    this.runsAlone = mark.startsWith('_')
    this.keepsResult = !mark.endsWith('N')
    this.entry = entry
    this.delivery = delivery
    this.deadline = deadline
  }
}
