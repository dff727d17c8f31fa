// Decides which streams a worker reads next: earlier queues first, and the partitions of a queue in turn.
//
// Each read reserves places of the worker, so it never leases more than its concurrency.

import type { Ms } from '../../../base/types.ts'
import type { JobCommands } from '../commands.ts'
import type { HeldJobs } from './held-jobs.ts'
import type { ReadEntry } from './job-reader.ts'
import type { WorkedQueue, WorkedStream } from './worked-queue.ts'

/** An estimate may be out of date, so a read asks for at least this part of the free places. */
const SHARE_MIN = 1 / 4
/** How often a worker that makes room for a last attempt looks whether another has taken it. */
const RECHECK_MS: Ms = 1_000

export class ReadScheduler {
  isDraining = false
  readonly #commands: JobCommands
  readonly #concurrency: number
  readonly #queues: readonly WorkedQueue[]
  readonly #held: HeldJobs
  /** The stream whose last attempt the worker had to give back, because it had other jobs. */
  #awaited: { readonly stream: WorkedStream; isDue: boolean } | null = null

  constructor(
    commands: JobCommands,
    concurrency: number,
    queues: readonly WorkedQueue[],
    held: HeldJobs,
  ) {
    this.#commands = commands
    this.#concurrency = concurrency
    this.#queues = queues
    this.#held = held
  }

  get #room(): number {
    if (this.isDraining || this.#held.hasLastAttempt) return 0
    let room = this.#concurrency - this.#held.byToken.size
    for (const { reserved } of this.#queues) room -= reserved
    return room
  }

  read(): void {
    if (this.#room <= 0 || this.#makesRoom()) return
    for (const queue of this.#queues) {
      const isLast = queue === this.#queues.at(-1)
      // Later queues get the places that a read has left, so it takes all, and no other read overlaps it.
      if (isLast || queue.reserved === 0) this.#readInTurn(queue, isLast ? SHARE_MIN : 1)
      if (isLast || queue.reserved > 0 || queue.isPreparing) return
    }
  }

  deliver(stream: WorkedStream, entries: readonly ReadEntry[]): void {
    const held = this.#held
    let room = this.#room
    for (const entry of entries) {
      const mustWait = entry.runsAlone && held.byToken.size > 0
      if (mustWait) this.#await(stream)
      if (held.deliver(stream, entry, room > 0 && !mustWait)) room -= 1
    }
  }

  #readInTurn(queue: WorkedQueue, share: number): void {
    const { streams } = queue
    for (let left = streams.length, room = this.#room; left > 0 && room > 0; left -= 1) {
      queue.turn = (queue.turn + 1) % streams.length
      const { reader, link, sender } = streams[queue.turn] as WorkedStream
      const { available } = reader
      if (available === 0 || sender.count > (link.isFailing ? 0 : this.#concurrency)) continue
      reader.read(Math.min(room, Math.max(available, Math.ceil(room * share))))
      room = this.#room
    }
  }

  #await(stream: WorkedStream): void {
    const awaited = { stream, isDue: false }
    this.#awaited = awaited
    this.#commands.after(RECHECK_MS, () => {
      awaited.isDue = true
      stream.link.host.proceed()
    })
  }

  /** Whether the worker takes nothing else for now. If the attempt is still there, the read finds it again. */
  #makesRoom(): boolean {
    if (this.#awaited === null) return false
    const { stream, isDue } = this.#awaited
    const isFree = this.#room === this.#concurrency && stream.sender.count === 0
    if (!isFree && !isDue) return true
    this.#awaited = null
    if (stream.reader.mayRead) stream.reader.read(this.#room)
    return false
  }
}
