// Decides which streams a worker reads next: earlier queues first, and the partitions of a queue in turn. With
// tenants, free places go to the partitions of which the worker holds the fewest jobs, so that slow jobs cannot take
// them all.
//
// Each read reserves capacity of the worker, so it never leases more than its concurrency.

import { assert } from '../../../base/assert.ts'
import { type Claim, fairShares } from './fair-shares.ts'
import type { HeldJobs } from './held-jobs.ts'
import type { ReadEntry, ReadJobs } from './job-reader.ts'
import { LastAttempts } from './last-attempts.ts'
import type { LinkHost } from './link.ts'
import { Stagger } from './stagger.ts'
import type { WorkedQueue, WorkedStream } from './worked-queue.ts'

/** An estimate may be out of date, so a read asks for at least this part of the free capacity. */
const SHARE_MIN = 1 / 4

export class ReadScheduler {
  isDraining = false
  readonly lastAttempts: LastAttempts
  readonly #concurrency: number
  readonly #queues: readonly WorkedQueue[]
  readonly #held: HeldJobs
  readonly #stagger: Stagger

  constructor(host: LinkHost, queues: readonly WorkedQueue[], held: HeldJobs) {
    this.lastAttempts = new LastAttempts(host.commands, held, () => host.proceed())
    this.#concurrency = host.open.concurrency
    this.#queues = queues
    this.#held = held
    this.#stagger = new Stagger(host)
  }

  /** How many more jobs the worker may get now. Adopted jobs can make it negative. */
  get #capacity(): number {
    let capacity = this.#concurrency - this.#held.count
    for (const { reserved } of this.#queues) capacity -= reserved
    assert(
      capacity + this.#held.adoptedCount >= 0,
      'held and reserved jobs stay within the concurrency, except adopted ones',
    )
    return this.isDraining || this.#held.hasLastAttempt ? 0 : capacity
  }

  /** The capacity that reads may take now. */
  get #offered(): number {
    return Math.max(0, this.#capacity - this.#stagger.heldBack)
  }

  read(): void {
    if (this.#capacity <= 0) return
    if (this.lastAttempts.awaited.size > 0 && this.#readLastAttempts()) return
    this.#stagger.noteFree(this.#capacity)
    for (const queue of this.#queues) {
      const isLast = queue === this.#queues.at(-1)
      // Later queues get the capacity that a read has left, so it takes all, and no other read overlaps it.
      if ((isLast || queue.reserved === 0) && !this.#readFairly(queue))
        this.#readInTurn(queue, readShareOf(queue, isLast))
      if (isLast || queue.reserved > 0 || queue.isPreparing) return
    }
  }

  deliver(stream: WorkedStream, entries: ReadJobs): void {
    const held = this.#held
    let capacity = this.#capacity
    let awaited: string | null = null
    const deliverOne = (entry: ReadEntry): void => {
      const mustWait = entry.runsAlone && held.count > 0
      if (mustWait) awaited = entry.entry
      if (held.deliver(stream, entry, capacity > 0 && !mustWait)) capacity -= 1
    }
    for (const read of entries) {
      if (!('slice' in read)) deliverOne(read)
      else if (read.slice.count <= capacity && held.deliverSeries(stream, read))
        capacity -= read.slice.count
      else for (const entry of read.entries()) deliverOne(entry)
    }
    this.lastAttempts.noteRead(stream, awaited)
    if (held.count === this.#concurrency && this.#queues.some(queue => queue.hasTenants))
      this.#stagger.noteFull()
  }

  #isHeldUp(stream: WorkedStream): boolean {
    const { link, sender } = stream
    return (
      sender.count > (link.isFailing ? 0 : this.#concurrency) ||
      this.lastAttempts.awaited.has(stream)
    )
  }

  /** @returns false: the queue has no tenants, or its partitions do not compete for the free places */
  #readFairly(queue: WorkedQueue): boolean {
    const { streams, turn } = queue
    if (!queue.hasTenants || streams.length <= 1) return false
    const capacity = this.#offered
    const indexes = streams.map((_, i) => (turn + 1 + i) % streams.length)
    const { isPreparing } = queue
    const claims = indexes.map(index => this.#claimOf(streams[index] as WorkedStream, isPreparing))
    const isWanted = streams.some(({ reader }) => reader.estimate > 0)
    const shares = isWanted ? fairShares(claims, capacity) : null
    for (const [i, index] of indexes.entries()) {
      const [{ reader }, share] = [streams[index] as WorkedStream, shares?.[i] ?? 0]
      // The share of a partition that is being read stays free for its next read.
      if (share === 0 || !reader.mayRead) continue
      queue.turn = index
      reader.read(share)
    }
    return shares !== null
  }

  /** @param isPreparing the worker still waits for the partitions that it is setting up */
  #claimOf(stream: WorkedStream, isPreparing: boolean): Claim {
    const { reader, sender, link, heldCount } = stream
    // The partition that is ready first would otherwise fill a new worker.
    if (isPreparing && reader.isPreparing && !link.isFailing)
      return { has: heldCount, wants: this.#concurrency }
    const mayClaim = (reader.mayRead || reader.reserved > 0) && !this.#isHeldUp(stream)
    // An outcome may free its tenant's next job. A PEEK would tell only after the place has gone to another partition.
    const freed = link.isFailing ? 0 : sender.count
    return {
      has: heldCount + reader.reserved,
      wants: mayClaim ? Math.max(reader.estimate, freed) : 0,
    }
  }

  #readInTurn(queue: WorkedQueue, share: number): void {
    const { streams } = queue
    let capacity = this.#offered
    for (let left = streams.length; left > 0 && capacity > 0; left -= 1) {
      queue.turn = (queue.turn + 1) % streams.length
      const stream = streams[queue.turn] as WorkedStream
      const { reader } = stream
      const { available } = reader
      if (available === 0 || this.#isHeldUp(stream)) continue
      reader.read(Math.min(capacity, Math.max(available, Math.ceil(capacity * share))))
      capacity = this.#offered
    }
  }

  /**
   * Reads the streams whose last attempts have gone back: when the worker is free, and now and then in case another
   * worker has taken the attempt.
   *
   * @returns whether the worker reads no other stream now
   */
  #readLastAttempts(): boolean {
    const { lastAttempts } = this
    const isIdle = this.#held.count === 0
    for (const { stream, isDue } of lastAttempts.awaited.values()) {
      const { reader, link, sender } = stream
      const capacity = this.#capacity
      if (reader.phase !== 'ready' || link.isFailing) lastAttempts.noteRead(stream, null)
      // The attempt must be back in its stream before a read can find it.
      else if (!reader.mayRead || sender.count > 0) continue
      // An idle worker asks with all its capacity, so that no other read brings a job beside the attempt.
      else if (isIdle ? capacity === this.#concurrency : isDue && capacity > 0)
        reader.read(isIdle ? capacity : 1)
    }
    return lastAttempts.awaited.size > 0 && lastAttempts.advance()
  }
}

function readShareOf(queue: WorkedQueue, isLast: boolean): number {
  // A new worker does not know yet whether the queue has tenants, so it leaves places for every partition.
  if (queue.isPreparing && queue.streams.length > 0) return 1 / queue.streams.length
  return isLast ? SHARE_MIN : 1
}
