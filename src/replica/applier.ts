// Applies committed entries to the machine, in order, and as many in a turn as the shard's share of time allows.
//
// One entry may have hundreds of thousands of commands. Its shard waits until all of them are applied. Heartbeats,
// other shards and the sockets of this node do not wait: the rest of the entry is applied in later turns.

import type { Clock } from '../base/clock.ts'
import { fatal } from '../base/faults.ts'
import type { Index, Ms, ShardId } from '../base/types.ts'
import type { Wait } from '../base/wait.ts'
import type { Entry, Message } from '../raft/message.ts'
import type { SealedBatch } from './batch.ts'
import type { Requester, StateMachine } from './ports.ts'
import { failBatch } from './proposals.ts'

/** What the replica does around each entry. */
export interface ApplierHost<R> {
  readonly shard: ShardId
  /** `entry` is applied next. @returns its commands, with the batch if they were proposed here; null: it has none */
  begin(entry: Entry): { readonly payload: Buffer; readonly batch: SealedBatch<R> | null } | null
  /** All commands of an entry that was proposed here are applied. */
  settle(batch: SealedBatch<R>, outcomes: readonly (R | Wait)[]): void
  /** Entry `index` is applied as a whole. */
  applied(index: Index): void
  /** Tells Raft that a message's entries are applied. */
  respond(message: Message): void
}

type Open<R> = { readonly batch: SealedBatch<R> | null; readonly outcomes: (R | Wait)[] | null }

/** Commands between two looks at the clock, for each ms that may be used: about a tenth of what fits. */
const COMMANDS_A_MS = 50

export class Applier<R> {
  readonly #machine: StateMachine<R>
  readonly #clock: Pick<Clock, 'monotonic'>
  readonly #msMax: Ms
  readonly #host: ApplierHost<R>
  /** Raft's messages with entries to apply, in order of index. */
  #work: Message[] = []
  /** Position of the next entry in the first message. Range: 0 to its number of entries. */
  #nextEntry = 0
  /** The entry that is applied in part; null: there is none. */
  #open: Open<R> | null = null
  /** The time that `run` has taken since the start. */
  spentMs: Ms = 0

  constructor(
    machine: StateMachine<R>,
    clock: Pick<Clock, 'monotonic'>,
    msMax: Ms,
    host: ApplierHost<R>,
  ) {
    this.#machine = machine
    this.#clock = clock
    this.#msMax = msMax
    this.#host = host
  }

  /** Whether an entry is applied in part: then the state is that of no index. */
  get isApplying(): boolean {
    return this.#open !== null
  }

  /** The requester of the command that is being applied; null: it has none on this node. */
  get author(): Requester<R> | null {
    const open = this.#open
    return open?.batch?.requesters[open.outcomes?.length ?? 0] ?? null
  }

  get hasWork(): boolean {
    return this.#work.length > 0
  }

  /** Whether there is work that does not wait for the disk. */
  get isReady(): boolean {
    return this.#work.length > 0 && this.#machine.isStalled !== true
  }

  add(work: Message): void {
    this.#work.push(work)
  }

  /** Applies entries until none is left or the time is over. @returns whether none is left */
  run(): boolean {
    const start = this.#clock.monotonic()
    const isDone = this.#run(() => this.#clock.monotonic() < start + this.#msMax, false)
    this.spentMs += this.#clock.monotonic() - start
    return isDone
  }

  /**
   * Applies all entries that are left, because a snapshot is about to replace the state. From one that waits for the
   * disk on they are dropped, and Raft does not hear of them.
   */
  finish(): void {
    if (this.#run(() => true, true)) return
    this.fail()
    this.#work = []
    this.#nextEntry = 0
  }

  #run(hasTime: () => boolean, isAlone: boolean): boolean {
    for (let work = this.#work[0]; work !== undefined; work = this.#work[0]) {
      while (this.#nextEntry < work.entries.length) {
        if (this.#machine.isStalled === true) return false
        const entry = work.entries[this.#nextEntry] as Entry
        if (this.#advance(entry, isAlone)) {
          this.#settle()
          this.#nextEntry += 1
          this.#host.applied(entry.index)
        }
        if (this.#nextEntry < work.entries.length && !hasTime()) return false
      }
      this.#nextEntry = 0
      this.#work.shift()
      for (const response of work.responses) this.#host.respond(response)
      if (this.#work.length > 0 && !hasTime()) return false
    }
    return true
  }

  /** `#resume` with errors that name the entry, because it may end the node again at each start. */
  #advance(entry: Entry, isAlone: boolean): boolean {
    try {
      return this.#resume(entry, isAlone)
    } catch (error) {
      const name = `${this.#host.shard}/${entry.index}`
      throw fatal(error, `entry ${name} of the log cannot be applied (docs/recovery.md)`)
    }
  }

  /** Applies the next commands of `entry`. @returns whether it is done */
  #resume(entry: Entry, isAlone: boolean): boolean {
    if (this.#open === null) {
      const next = this.#host.begin(entry)
      if (next === null) return true
      const { payload, batch } = next
      this.#open = { batch, outcomes: batch === null ? null : [] }
      this.#machine.begin(payload, entry.index, this.#open.outcomes, entry.term)
    }
    return this.#machine.resume(Math.max(1, this.#msMax * COMMANDS_A_MS), isAlone)
  }

  /** Answers the clients of the entry that is done. An error here must not be blamed on the entry. */
  #settle(): void {
    if (this.#open === null) return
    const { batch, outcomes } = this.#open
    this.#open = null
    if (batch !== null && outcomes !== null) this.#host.settle(batch, outcomes)
  }

  /** Fails the requests of the entry that is applied in part. */
  fail(): void {
    const batch = this.#open?.batch ?? null
    this.#open = null
    this.#machine.abandon?.()
    if (batch !== null) failBatch(batch, 'in-doubt')
  }
}
