// The streams whose rows are kept out of the way of all others: a queue, or one partition of a queue.
//
// A stream is `sending` while its shipment is slow, and `held` after a failure, when only its first row is tried. It
// is then `behind`, as is a queue with a backlog. A second cursor reads the streams that are behind, until it has
// caught up. The jobs of one tenant, or else of one ordering key, go to one stream, so they keep their order.

import { crc32 } from 'node:zlib'
import type { Ms } from '../base/types.ts'
import type { RowJob } from './row-job.ts'
import type { QueueFilter, Row } from './table.ts'

export type Stream = {
  readonly queue: string
  readonly queueHash: string
  readonly index: number
  /** How many streams the queue was thought to have. */
  readonly count: number
}

/** A hold has no columns, which could be large, and no error, whose stack would keep its whole shipment in memory. */
export type Hold = {
  readonly row: Row
  /** Whether it has failed without a refusal from a node. */
  readonly isSilent: boolean
  readonly since: Ms
  readonly triedAt: Ms
}

export type Siding = {
  readonly stream: Stream
  readonly state: 'sending' | 'held' | 'behind'
  /** It stays while the first row is being tried. */
  readonly hold: Hold | null
}

type QueueSidings = { readonly count: number; readonly sidings: Map<number, Siding> }

export class Sidings {
  readonly #streamsOf: (queue: string) => number
  readonly #queues = new Map<string, QueueSidings>()

  constructor(streamsOf: (queue: string) => number) {
    this.#streamsOf = streamsOf
  }

  get queues(): number {
    return this.#queues.size
  }

  all(): readonly Siding[] {
    return [...this.#queues.values()].flatMap(({ sidings }) => [...sidings.values()])
  }

  /** A queue keeps its count for as long as it has a siding, so that no key changes its stream. */
  countOf({ row, job }: RowJob): number {
    return this.#queues.get(row.queueHash)?.count ?? this.#streamsOf(job.to.name)
  }

  streamOf(rowJob: RowJob, count = this.countOf(rowJob)): Stream {
    const { row, job } = rowJob
    const index = count === 1 ? 0 : crc32(job.partitionBy ?? '') % count
    return { queue: job.to.name, queueHash: row.queueHash, index, count }
  }

  get({ queueHash, index }: Stream): Siding | undefined {
    return this.#queues.get(queueHash)?.sidings.get(index)
  }

  set(stream: Stream, state: Siding['state'], hold: Hold | null = null): void {
    const queue = this.#queues.get(stream.queueHash) ?? { count: stream.count, sidings: new Map() }
    queue.sidings.set(stream.index, { stream, state, hold })
    this.#queues.set(stream.queueHash, queue)
  }

  /** Makes the streams of a queue that have no siding yet `behind`. */
  setBehind({ queue, queueHash }: Stream): void {
    const count = this.#queues.get(queueHash)?.count ?? this.#streamsOf(queue)
    for (let index = 0; index < count; index += 1) {
      const stream = { queue, queueHash, index, count }
      if (this.get(stream) === undefined) this.set(stream, 'behind')
    }
  }

  /** Begins anew with a queue that has turned out to have another number of partitions. @returns whether it did */
  recount(stream: Stream): boolean {
    const { count, sidings } = this.#queues.get(stream.queueHash) as QueueSidings
    const isSending = [...sidings.values()].some(({ state }) => state === 'sending')
    if (count === this.#streamsOf(stream.queue) || isSending) return false
    this.#queues.delete(stream.queueHash)
    this.setBehind(stream)
    return true
  }

  /** Returns the streams that are `behind` to the main cursor. */
  release(): void {
    for (const [hash, { sidings }] of this.#queues) {
      for (const [index, { state }] of sidings) if (state === 'behind') sidings.delete(index)
      if (sidings.size === 0) this.#queues.delete(hash)
    }
  }

  clear(): void {
    this.#queues.clear()
  }

  /** The queues that have any stream without a siding. */
  get mainFilter(): QueueFilter {
    return this.#filter(false, ({ count, sidings }) => sidings.size === count)
  }

  /** The queues that have any stream that is `behind`. */
  get behindFilter(): QueueFilter {
    return this.#filter(true, ({ sidings }) =>
      [...sidings.values()].some(it => it.state === 'behind'),
    )
  }

  /** The queues that have no siding at all. */
  get clearFilter(): QueueFilter {
    return this.#filter(false, () => true)
  }

  #filter(only: boolean, isListed: (queue: QueueSidings) => boolean): QueueFilter {
    return {
      only,
      hashes: [...this.#queues].filter(([, it]) => isListed(it)).map(([hash]) => hash),
    }
  }
}
