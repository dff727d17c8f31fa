// Lets a blocking write wait at once if running it would only find that it has to. That saves a log entry.
//
// This leader may be deposed without knowing it. The entry that serves the command proves that it is not. At a timeout
// a linearizable read does.

import type { Argv } from '../../base/argv.ts'
import type { Index, Term } from '../../base/types.ts'
import type { Wait } from '../../base/wait.ts'
import type { Raft } from '../../raft/raft.ts'
import type { Host } from '../loop/host.ts'
import type { BlockingCommands, Requester } from '../ports.ts'
import type { Reads } from '../reads.ts'
import type { BlockedWrite } from './blocked-write.ts'
import type { Hints } from './hints.ts'
import type { Waiter, Waiters } from './waiters.ts'

type Ports<R> = {
  readonly host: Pick<Host, 'clock' | 'schedule'>
  readonly blocking: BlockingCommands<R>
  readonly raft: Pick<Raft, 'applied' | 'committed' | 'lastIndex' | 'term'>
  readonly buffer: { readonly size: number }
  readonly waiters: Waiters<R>
  readonly hints: Hints<R> | null
  readonly reads: Pick<Reads<R>, 'add'>
  propose(waiter: Waiter<R>): void
}

/** A longer command is not kept beyond its wait. */
const KEPT_BYTES_MAX = 512

export class UntriedWaits<R> {
  /** The term of the last entry that was applied. */
  appliedTerm: Term = 0
  readonly #ports: Ports<R>
  /** The last entry that may add data; infinite until it is in the log. */
  #growsAt: Index = 0
  /** What each client last waited with. */
  readonly #lastWrites = new WeakMap<Requester<R>, BlockedWrite>()

  constructor(ports: Ports<R>) {
    this.#ports = ports
  }

  /** A command that may add data joins the batch. */
  grows(): void {
    this.#growsAt = Number.POSITIVE_INFINITY
  }

  /** All commands are in the log. */
  proposed(): void {
    this.#growsAt = Math.min(this.#growsAt, this.#ports.raft.lastIndex)
  }

  /** A command that asks for a hint always waits at once, and never runs. @returns false: it has to run */
  take(requester: Requester<R>, tag: number, argv: Argv): boolean {
    const { host, blocking, raft, buffer, waiters, hints } = this.#ports
    const asker = blocking.asksHint(argv)
    const isFree = asker !== null || (buffer.size === 0 && raft.applied === raft.lastIndex)
    if (!isFree && !this.#mayOvertake(requester)) return false
    const wait = blocking.waits(argv, host.clock)
    if (wait === null || (!isFree && this.#mayBeFed(wait))) return false
    const waiter = waiters.add(requester, tag, wait, this.#writeOf(requester, argv))
    if (waiter === null) return true
    if (asker !== null) hints?.arrived(waiter, asker === 'local')
    else waiter.isUntried = true
    return true
  }

  /** A consumer repeats its command, and a copy takes two buffers outside the heap. */
  #writeOf(requester: Requester<R>, argv: Argv): BlockedWrite {
    const last = this.#lastWrites.get(requester)
    if (last?.argv.equals(argv)) return last
    const write = { argv: argv.copy(), producer: null }
    if (argv.end - argv.start <= KEPT_BYTES_MAX) this.#lastWrites.set(requester, write)
    return write
  }

  /** Whether the writes in flight are those of other clients, and nobody can have seen their effect. */
  #mayOvertake({ unanswered }: Requester<R>): boolean {
    const { raft } = this.#ports
    return unanswered === 1 && this.appliedTerm === raft.term && raft.applied === raft.committed
  }

  /** Whether data may be in flight that no waiter follows. The command gets it sooner by joining the batch. */
  #mayBeFed({ keys, queue }: Wait): boolean {
    const { raft, waiters } = this.#ports
    if (this.#growsAt <= raft.applied) return false
    return keys.some(key => !waiters.queues.find(key, queue)?.firstIdle())
  }

  /** The time of a command that has not run is over. */
  timeOut(waiter: Waiter<R>): void {
    const { host, blocking, waiters, reads, propose } = this.#ports
    const end = (mayFind: boolean): void => {
      if (waiter.queues.length === 0) return
      if (mayFind) propose(waiter)
      waiters.expire(waiter)
    }
    const isServable = (): boolean =>
      waiter.queues.some(
        ({ key, name }) => blocking.servable(key, name ?? '', host.clock.now()) > 0,
      )
    const requester = { closed: false, answer: () => end(isServable()), fail: () => end(true) }
    reads.add({ requester, tag: 0, query: { run: () => null as R } }, false)
    host.schedule()
  }
}
