// Lets a blocking read that would find nothing wait at once. That saves the round that confirms the leader.
//
// The whole log must be applied. Then any entry that serves the read was proposed after it came, and its commit proves
// that this replica still led. A timeout has no such entry, so it takes the round.

import { Wait } from '../../base/wait.ts'
import type { Raft } from '../../raft/raft.ts'
import type { Host } from '../loop/host.ts'
import type { Query, Requester } from '../ports.ts'
import type { ReplicaQueries } from '../queries.ts'
import type { Waiter, Waiters } from './waiters.ts'

type Ports<R> = {
  readonly host: Pick<Host, 'clock' | 'schedule'>
  readonly raft: Pick<Raft, 'applied' | 'lastIndex' | 'role'>
  readonly waiters: Waiters<R>
  readonly queries: Pick<ReplicaQueries<R>, 'isCrowded' | 'rounds'>
}

export class EarlyReads<R> {
  readonly #ports: Ports<R>

  constructor(ports: Ports<R>) {
    this.#ports = ports
  }

  /** The caller has checked the slot. @returns false: it needs a round */
  take(requester: Requester<R>, tag: number, query: Query<R>): boolean {
    const { host, raft, waiters, queries } = this.#ports
    // It must not overtake a command of its own client.
    if (requester.unanswered !== 1) return false
    if (raft.role !== 'leader' || raft.applied !== raft.lastIndex) return false
    if (query.wouldWait?.() !== true || queries.isCrowded) return false
    const wait = query.run(host.clock.now())
    if (!(wait instanceof Wait)) return false
    const waiter = waiters.add(requester, tag, wait, query)
    if (waiter !== null) waiter.isUntried = true
    return true
  }

  /** Until the round ends, an entry may still serve it. */
  timeOut(waiter: Waiter<R>): void {
    const { host, waiters, queries } = this.#ports
    const requester: Requester<R> = {
      closed: false,
      answer: () => {
        if (waiter.queues.length > 0) waiters.expire(waiter)
      },
      fail: (tag, why) => {
        if (waiter.queues.length > 0) waiter.fail(tag, why)
      },
    }
    queries.rounds.add({ requester, tag: waiter.tag, query: { run: () => null as R } }, false)
    host.schedule()
  }
}
