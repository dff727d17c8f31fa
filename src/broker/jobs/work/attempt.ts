// One delivery of a job to a worker. Its token has all that a later call needs, at whichever node.
//
//   token := number of the queue / ID of the entry / delivery / deadline / what makes it unique

import type { Ms } from '../../../base/types.ts'
import type { Cancel } from '../../forwarding/port.ts'

export type CancelReason = 'timeout' | 'removed' | 'lost'

const TOKEN = /^(\d{1,3})\/(\d{1,20}-\d{1,20})\/(\d{1,19})\/(\d{1,15})\/(\w{1,32})$/

export class Attempt {
  readonly token: string
  readonly queue: number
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
  /** An attempt from an earlier call does not know. */
  mayKeepResult = true

  /** @param queues how many the worker has */
  static of(token: string, queues: number): Attempt | null {
    const [, queue, entry = '', delivery = '', deadline, mark = ''] = TOKEN.exec(token) ?? []
    const attempt = new Attempt(Number(queue), entry, delivery, Number(deadline), mark)
    return attempt.queue < queues && attempt.token === token ? attempt : null
  }

  constructor(queue: number, entry: string, delivery: string, deadline: Ms, mark: string) {
    this.token = `${queue}/${entry}/${delivery}/${deadline}/${mark}`
    this.queue = queue
    this.entry = entry
    this.delivery = delivery
    this.deadline = deadline
  }
}
