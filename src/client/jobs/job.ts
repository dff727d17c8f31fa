// A job, as its handler sees it.

import type { Delivery } from '../consume/delivery.ts'

/** The group that all workers of a queue share. */
export const GROUP = 'workers'

export class Job<Data> {
  readonly data: Data
  /** The `id` that the job was added with, or else `entryId`. */
  readonly id: string
  /** The ID of its entry in the queue's stream. A delayed job gets it on arrival. */
  readonly entryId: string
  /** 1 at the first attempt. */
  readonly delivery: number
  /** The trace context that the client's propagator found. */
  readonly context: unknown
  readonly #source: Delivery

  /** Made by a worker. */
  constructor(source: Delivery, data: Data) {
    this.data = data
    this.id = source.entry.get('id') || source.id
    this.entryId = source.id
    this.delivery = (source.deliveriesBefore ?? 0) + 1
    this.context = source.context
    this.#source = source
  }

  /** Fires when the lease is lost, or `close` has run out of time. The handler's result then does not count. */
  get signal(): AbortSignal {
    return this.#source.signal
  }
}

/** Returning acknowledges the job, and throwing fails it. */
export type JobHandler<Data> = (job: Job<Data>) => unknown
