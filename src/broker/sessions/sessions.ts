// All sessions of this node: opens and closes them, and lets the paused ones go on at the end of the turn.
//
// While a server's code runs (`callbacks`), nothing is done to a session from within. What the server asks for waits
// until `flush`.

import type { Timer } from '../../base/clock.ts'
import type { Faults } from '../../base/faults.ts'
import type { Counter } from '../../base/metrics.ts'
import type { Ms } from '../../base/types.ts'
import {
  type ErrorReply,
  internalError,
  NULL_ARRAY,
  type Reply,
} from '../../machine/replies/reply.ts'
import type { FailureReason, MovedWait } from '../../replica/ports.ts'
import type { AclRevoker } from '../acl/revoker.ts'
import type { BrokerContext, ServerStats } from '../broker-context.ts'
import type { Gate } from '../dispatch/gate.ts'
import { ReadQuery } from '../dispatch/read-query.ts'
import type { Router } from '../dispatch/router.ts'
import { closedBefore, inDoubt, unblocked, unblockedByClient } from '../refusals.ts'
import { ByteBudget, RECEIVED_CUTS, UNREAD_CUTS } from './byte-budget.ts'
import { Session, type SessionOwner } from './session.ts'
import type { SessionClient } from './session-client.ts'
import type { SessionOptions } from './session-options.ts'

type SessionsContext = Pick<
  BrokerContext,
  | 'ports'
  | 'settings'
  | 'startedAt'
  | 'users'
  | 'throttle'
  | 'audit'
  | 'pause'
  | 'monitors'
  | 'pubsub'
  | 'tracking'
  | 'noSlots'
  | 'tally'
  | 'errorCounts'
  | 'meter'
>

/** Expected bytes of the replies that a session waits for. Beyond, it is paused. */
const OWED_BYTES_MAX = 4 * 1024 * 1024
/** The interval of the check for idle clients (`timeout`). */
const IDLE_CHECK_MS: Ms = 1_000

export class Sessions implements SessionOwner {
  readonly #context: SessionsContext
  readonly #byId: Map<number, Session>
  readonly #clients: Map<number, Session>
  readonly #gate: Gate
  readonly #router: Router
  readonly #faults: Faults
  readonly #revoker: AclRevoker
  readonly #tally: ServerStats
  readonly #inFlightMax: number
  readonly #inDoubt: Counter
  readonly callbacks = { depth: 0 }
  readonly received: ByteBudget
  readonly unread: ByteBudget
  readonly adding: { bytes: number }
  #lastId = 0
  /** Sessions that were disconnected from within a callback. `flush` cleans them up. */
  #leaving: Session[] = []
  /** Sessions that may be able to continue. `flush` checks them. */
  #waking: Session[] = []
  #idleTimer: Timer | null = null
  /** `flush` was asked for and has not run yet. */
  #isFlushWanted = false
  #isFlushScheduled = false
  readonly #onSoon: () => void
  /** The clock as of the last flush, which is exact enough for `timeout`. */
  #now: Ms

  /**
   * @param maps  all sessions, and those that `context` shows
   * @param flush ends a turn that the node did not begin (`Broker.flush`)
   */
  constructor(
    context: SessionsContext,
    maps: { readonly byId: Map<number, Session>; readonly clients: Map<number, Session> },
    gate: Gate,
    router: Router,
    faults: Faults,
    revoker: AclRevoker,
    flush: () => void,
  ) {
    this.#context = context
    this.#byId = maps.byId
    this.#clients = maps.clients
    this.#gate = gate
    this.adding = gate.adding
    this.#router = router
    this.#faults = faults
    this.#revoker = revoker
    this.#tally = context.tally
    this.#inFlightMax = context.ports.options.sessionInFlightMax
    this.#now = context.startedAt
    this.#onSoon = () => {
      this.#isFlushScheduled = false
      if (this.#isFlushWanted) flush()
    }
    const { settings, ports } = context
    const { metrics } = ports
    this.received = new ByteBudget(
      'clients sent too much',
      settings.receivedMax,
      metrics.counter(
        RECEIVED_CUTS,
        'Clients disconnected because the total input limit was reached',
      ),
    )
    this.unread = new ByteBudget(
      'clients read too little',
      settings.unreadMax,
      metrics.counter(
        UNREAD_CUTS,
        'Clients disconnected because the total limit on unread replies was reached',
      ),
    )
    this.#inDoubt = metrics.counter('broker_in_doubt_total', 'Commands answered with INDOUBT')
    settings.onChange(() => {
      this.received.max = settings.receivedMax
      this.unread.max = settings.unreadMax
      if (this.#idleTimer === null && settings.idleSecondsMax > 0) this.#watchIdle()
    })
  }

  open(client: SessionClient, options: SessionOptions): Session {
    this.#lastId += 1
    this.#now = this.#context.ports.clock.monotonic()
    const { address, certificateUser } = options
    const account = options.account ?? this.#context.users.accountOf(address, certificateUser)
    const session = new Session(this.#lastId, client, options, account, this, this.#now)
    this.#byId.set(session.id, session)
    if (options.via === undefined) {
      this.#clients.set(session.id, session)
      this.#tally.connections += 1
    }
    if (account.hasQuotas) this.#context.throttle.connected(session)
    return session
  }

  /**
   * Users have changed: clients that were let in as nobody get the accounts that they would get now.
   *
   * @param all the users were unknown before; false: only certificates may let somebody in
   */
  reassignAnonymous(all: boolean): void {
    const { users, throttle } = this.#context
    for (const session of this.#byId.values()) {
      const { address, certificateUser = null } = session.options
      const isNamed = certificateUser !== null && session.account.user === null
      if (!users.isNobody(session.account) || !(all || isNamed)) continue
      session.become(users.accountOf(address, certificateUser))
      if (session.account.hasQuotas) throttle.connected(session)
    }
  }

  /** The client is gone: its waits end, and it gets no more replies. */
  disconnect(session: Session): void {
    if (session.closed) return
    session.closed = true
    session.leave()
    this.#byId.delete(session.id)
    this.#clients.delete(session.id)
    if (this.callbacks.depth === 0) {
      this.#cleanUp(session)
      return
    }
    this.#leaving.push(session)
    this.wantFlush()
  }

  #cleanUp(session: Session): void {
    const { pause, noSlots, audit, monitors } = this.#context
    const pubsub = session.options.isSentinel ? noSlots?.portPubsub : this.#context.pubsub
    if (session.isMonitor) monitors.remove(session)
    this.#context.tracking.stop(session)
    audit.left(session)
    session.replies.endTraces()
    session.received.close()
    session.unread.close()
    session.held = null
    pause.remove(session)
    this.#tally.bytesIn += session.bytesIn
    this.#tally.bytesOut += session.bytesOut
    session.dropTransaction()
    if (session.subscriptions !== null) pubsub?.subscriptions.leave(session.subscriptions)
    this.#gate.inFlight -= session.unanswered
    const enders = new Set(session.waits.entries().map(([, ender]) => ender))
    for (const ender of enders) ender?.forget(session)
    session.waits.clear()
    session.waiting.clear()
    session.blocked.clear()
  }

  /** Takes a place for the reply to a command. */
  enqueue(session: Session, tag: number): number {
    session.lastAt = this.#now
    this.#gate.inFlight += 1
    this.#tally.commands += 1
    return session.enqueue(tag)
  }

  /** Whether `session` takes another command. If not, it is paused. */
  mayContinue(session: Session): boolean {
    session.paused =
      session.held !== null ||
      session.closing !== null ||
      (session.ordered && session.waits.size > 0) ||
      session.queuedCount >= this.#inFlightMax ||
      session.queuedCount * session.replyBytes > OWED_BYTES_MAX
    return !session.paused
  }

  /** Checks at the end of the turn whether `session` may continue. */
  wake(session: Session): void {
    if (!session.waking) {
      session.waking = true
      this.#waking.push(session)
    }
    this.wantFlush()
  }

  /** The end of a turn. */
  flush(now: Ms): void {
    this.#isFlushWanted = false
    this.#now = now
    if (this.#leaving.length > 0) {
      const leaving = this.#leaving
      this.#leaving = []
      for (const session of leaving) this.#cleanUp(session)
    }
    if (this.#waking.length === 0) return
    const waking = this.#waking
    this.#waking = []
    for (const session of waking) {
      session.waking = false
      try {
        this.#continue(session)
      } catch (error) {
        this.fault(session, error)
        session.client.broken?.()
      }
    }
  }

  #continue(session: Session): void {
    if (session.closed) return
    const { held } = session
    if (session.closing !== null) {
      session.held = null
      held?.refuse(closedBefore)
      return
    }
    if (held !== null) {
      session.held = null
      // If the command is answered at once, that must not wake the session again.
      session.paused = false
      held.retry()
      if (session.held === null) session.parkedUntil = null
      if (session.keeps) session.recount()
    }
    if (this.mayContinue(session)) session.client.resume()
  }

  /** Lets the servers write soon, also if no turn runs. */
  wantFlush(): void {
    if (this.#isFlushWanted) return
    this.#isFlushWanted = true
    if (this.#isFlushScheduled) return
    this.#isFlushScheduled = true
    this.#context.ports.clock.soon(this.#onSoon)
  }

  /** Ends `session` after the replies that it has got. If its command runs now, the dispatcher closes it after that. */
  kill(session: Session, reason: string): void {
    if (session.closing !== null) return
    session.closing = reason
    session.close(reason)
    // Its server may wait for all answers.
    if (session.held !== null) this.wake(session)
  }

  waitsLate(session: Session): void {
    this.#revoker.waitsLate(session)
    this.wantFlush()
  }

  cut(session: Session, reason: string): void {
    const { server } = session.options
    const { address } = session
    this.#context.ports.logger.warn({ address, door: server, reason }, 'client cut off')
    session.withClient(client => {
      if (client.cut !== undefined) {
        client.cut(reason)
        return
      }
      this.kill(session, reason)
      this.disconnect(session)
    })
  }

  audited(session: Session, position: number, reply: Reply): void {
    this.#context.audit.end(session, position, reply)
  }

  settled(session: Session, reply: Reply, isExec: boolean): void {
    this.#gate.inFlight -= 1
    if (reply.kind === 'error') this.#countError(reply)
    else if (isExec && reply.kind === 'array') {
      for (const item of reply.items) if (item.kind === 'error') this.#countError(item)
    }
    if (session.paused) this.wake(session)
    else if (!this.#isFlushWanted) this.wantFlush()
  }

  #countError(reply: ErrorReply): void {
    this.#tally.errors += 1
    this.#context.errorCounts.add(reply)
  }

  explained(error: ErrorReply, slot: number): ErrorReply {
    const { oomReplies } = this.#context.ports
    if (oomReplies === undefined || !error.text.startsWith('OOM')) return error
    return oomReplies.explained(error, this.#router.ownerOf(Math.max(0, slot)))
  }

  failureReply(session: Session, position: number, why: FailureReason): Reply {
    switch (why) {
      case 'timeout': {
        const error = session.unblockErrors.get(position)
        if (error !== undefined && error !== unblockedByClient) {
          // It lost its rights while it waited, so it never ran.
          const command = session.waiting.get(position)
          if (command !== undefined) this.#context.meter.rejected(command)
          return error
        }
        return this.#endWait(session, position, error ?? NULL_ARRAY)
      }
      case 'unblocked':
        return this.#endWait(session, position, unblocked)
      case 'in-doubt':
        this.#inDoubt.add()
        return inDoubt
      case 'moved':
        return this.#router.redirect(session.replies.slot(position), session.options)
      case 'lagging':
        return this.#router.pastFollower(session.replies.slot(position), session.options)
      case 'slot-moved':
        return this.#router.afterMove(session.replies.slot(position), session.options)
    }
  }

  /** A command waits on at the new shard of its slot, if this node serves it. */
  follows(session: Session, position: number, moved: MovedWait<Reply>): boolean {
    const read = moved.work instanceof ReadQuery ? moved.work : null
    const route = this.#router.routeHere(session.replies.slot(position), session, read !== null)
    if (route?.kind !== 'leader' && route?.kind !== 'follower') return false
    const { requests } = route.shard.replica
    if (requests.adopt === undefined) return false
    read?.follow(route.shard.machine)
    session.waits.set(position, requests)
    requests.adopt(session, position, moved, route.kind === 'follower')
    return true
  }

  /** Counts the call, which no shard has counted. */
  #endWait(session: Session, position: number, reply: Reply): Reply {
    const command = session.waiting.get(position)
    if (command !== undefined) this.#context.meter.stop(command, -1, reply)
    return reply
  }

  fault(session: Session, error: unknown): ErrorReply {
    this.#faults.survive(error, session.lastCommand)
    return internalError
  }

  /** Closes RESP clients that were silent for too long, except those that wait for something. */
  #watchIdle(): void {
    const { clock } = this.#context.ports
    this.#idleTimer = clock.after(IDLE_CHECK_MS, () => {
      this.#idleTimer = null
      const { idleSecondsMax } = this.#context.settings
      if (idleSecondsMax === 0) return
      const lastAt = clock.monotonic() - idleSecondsMax * 1000
      for (const session of [...this.#byId.values()]) {
        const listens = session.subscribed || session.isMonitor
        const isIdle = session.unanswered === 0 && !listens && session.lastAt < lastAt
        if (isIdle && session.options.server === 'resp') this.kill(session, 'idle for too long')
      }
      this.#watchIdle()
    })
  }
}
