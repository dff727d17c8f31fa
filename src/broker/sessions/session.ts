// One client at the broker: its state, and the replies that it waits for.
//
// Replicas answer the session by position. It passes the replies on to its server, in an ordered session in the order
// of the commands. The broker owns all fields. Servers read `protocol` and count bytes.

import type { Database } from '../../base/database.ts'
import type { ListenerName } from '../../base/listener.ts'
import { SmallMap } from '../../base/small-map.ts'
import type { Ms } from '../../base/types.ts'
import type { CommandInfo } from '../../machine/command.ts'
import type { ErrorReply, Reply } from '../../machine/replies/reply.ts'
import { replyBytes } from '../../machine/replies/reply-room.ts'
import type { FailureReason, MovedWait, Requester } from '../../replica/ports.ts'
import type { Account } from '../acl/account.ts'
import type { ReplicaPort } from '../ports.ts'
import type { Publication } from '../pubsub/publication.ts'
import {
  type Moved,
  type Subscriber,
  type Subscriptions,
  sunsubscribed,
} from '../pubsub/subscriber.ts'
import type { Tracker } from '../tracking/tracker.ts'
import type { Transaction } from '../transactions/transaction.ts'
import type { Watch } from '../transactions/watch.ts'
import type { BudgetShare, ByteBudget } from './byte-budget.ts'
import {
  AUDITED,
  CHARGED,
  EXECS,
  READS,
  ReplyQueue,
  SILENT,
  TIMED,
  TRACED,
  WAITS,
} from './reply-queue.ts'
import type { SessionClient } from './session-client.ts'
import type { SessionOptions } from './session-options.ts'

/** A command that may not run yet. */
export interface HeldCommand {
  /** Dispatches the command again. It may be held again. */
  retry(): void
  /** The command will not run. */
  refuse(reply: ErrorReply): void
}

/** A read of history that gives way to other clients (replays/replay-pacer.ts). */
export type PacedRead = {
  isWaiting: boolean
  readonly replay: { readonly bytes: number }
  /** See `Replay.bytesMax`. */
  readonly bytesMax: number | undefined
  /** @param reply null: it has found nothing, and waits for data */
  end(reply: Reply | null): void
}

/** What can end a command's wait: a replica, or another part of the broker. */
export type WaitEnder = Pick<ReplicaPort['requests'], 'forget' | 'unblock'> &
  Partial<Pick<ReplicaPort['requests'], 'waitOf'>>

/** Callbacks from a session to the broker. */
export interface SessionOwner {
  /** `depth`: calls of `Client` methods that are running now. */
  readonly callbacks: { depth: number }
  /** Bytes that clients sent and the node keeps. */
  readonly received: ByteBudget
  /** Bytes that clients have not read yet. */
  readonly unread: ByteBudget
  /** Bytes that unanswered commands add, counted only for commands that add much. */
  readonly adding: { bytes: number }
  /** A command waits for data although the rights of the session changed while it was on its way. */
  waitsLate(session: Session): void
  /** Cuts off the client, because it holds most of a budget that is exceeded. */
  cut(session: Session, reason: string): void
  /** The audited command at `position` was answered with `reply`. */
  audited(session: Session, position: number, reply: Reply): void
  /** A command was answered with `reply`. */
  settled(session: Session, reply: Reply, isExec: boolean): void
  /** `error` with its cause, if it is an OOM that lacks one. */
  explained(error: ErrorReply, slot: number): ErrorReply
  /** The reply for a command that the replica failed with `why`. */
  failureReply(session: Session, position: number, why: FailureReason): Reply
  /** See `Requester.follows`. */
  follows(session: Session, position: number, moved: MovedWait<Reply>): boolean
  /** Work for the session threw `error`. @returns the reply */
  fault(session: Session, error: unknown): ErrorReply
}

export class Session implements Requester<Reply>, Subscriber {
  /** Rises from 1 since the start of the process. */
  readonly id: number
  readonly client: SessionClient
  readonly options: SessionOptions
  readonly ordered: boolean
  readonly connectedAt: Ms
  readonly #owner: SessionOwner
  /** The replies that the session waits for. */
  readonly replies: ReplyQueue
  /** The client's share of `SessionOwner.received`: incomplete, queued, waiting and running commands. */
  readonly received: BudgetShare
  /** The client's share of `SessionOwner.unread`. The server counts it. */
  readonly unread: BudgetShare
  /** Part of `unread`: replies that came before their turn. */
  earlyBytes = 0
  /** Bytes of large unanswered commands, by position. */
  readonly #charges = new Map<number, number>()
  /** Bytes that unanswered commands add (`SessionOwner.adding`), by position. */
  readonly #additions = new Map<number, number>()
  /** Memory for what the session keeps between commands, as of the last `recount`. */
  #kept = 0
  /** The sum of `#charges`. */
  #chargedBytes = 0
  /** The session's part of `Usage.memory`, when that was last measured. */
  measuredBytes = 0

  /** The user of the client. All sessions of a user share it. `become` changes it for RESP. */
  account: Account
  /** The user has too many connections, and this session does not count as one of them. */
  isSurplus = false
  /** Remote `host:port`. A session that serves many clients has that of the last one. */
  address: string
  readonly listener: ListenerName
  /** The trace context of the client's request, or ''. It changes with `address`. */
  traceparent: string
  /** The version of RESP. A reply is encoded in the version that holds when it is given. */
  protocol: 2 | 3 = 2
  /** Changed by SELECT. A session that serves many clients has that of the last one. */
  database: Database
  name = ''
  libName = ''
  libVersion = ''
  /** READONLY: followers may serve its reads. */
  readonly = false
  noEvict = false
  noTouch = false
  /** The client has sent MONITOR. Set by `Monitors`. */
  isMonitor = false
  /** REPLCONF rdb-only: SYNC may send a file. */
  isRdbOnly = false
  /** CLIENT REPLY: `all` until ON; `next`: for the next command. */
  silence: 'none' | 'next' | 'all' = 'none'
  /** Null: the session is not between MULTI and EXEC. */
  transaction: Transaction | null = null
  watch: Watch | null = null
  /** Null until the first subscription. */
  subscriptions: Subscriptions | null = null
  /** Null: CLIENT TRACKING is off. */
  tracker: Tracker | null = null
  /** Messages are kept until the current command is answered (`Client.holdMessages`). */
  holdsMessages = false
  /** Name of the last command, for CLIENT LIST. */
  lastCommand = 'NULL'
  lastAt: Ms
  commandCount = 0
  /** `commandCount` when RESET last ended a login. */
  commandsBefore = 0
  bytesIn = 0
  bytesOut = 0
  /** The expected size of a reply: the largest of the last ones. The server sets it; 0: unknown. */
  replyBytes = 0

  /** Commands without a reply. */
  unanswered = 0
  /** Reads without a reply. They count in `unanswered` too. */
  reads = 0
  /**
   * Positions of commands that block an ordered session until they are answered, with what can end their wait. Null:
   * nothing can, because the shards or the broker are at work and will answer.
   */
  readonly waits = new SmallMap<number, WaitEnder | null>()
  /** By position in `waits`: the command to count if its wait ends without a reply of a shard. */
  readonly waiting = new SmallMap<number, CommandInfo>()
  /** The positions in `waits` whose commands found no data and wait for it. */
  readonly blocked = new SmallMap<number, true>()
  /** False: its last blocking command found data at once. */
  hasWaited = true
  /** When it last read history. Monotonic. */
  replayedAt: Ms = Number.NEGATIVE_INFINITY
  /** By position. Null until the first one. */
  pacedReads: Map<number, PacedRead> | null = null
  /** Gives back the memory that is set aside for a reply, by position. Null until the first one. */
  permitEnds: Map<number, () => void> | null = null
  /** The user's rights changed while commands were in flight. One that begins to wait is checked again. */
  isJudgedLate = false
  /** Positions whose wait was ended with an error, such as by CLIENT UNBLOCK. */
  readonly unblockErrors = new SmallMap<number, ErrorReply>()
  /** A command that may not run yet. The session is paused until it may. */
  held: HeldCommand | null = null
  /** Until when the held command waits for its shard to have a leader. Monotonic. */
  parkedUntil: Ms | null = null
  /** `execute` returned false, and the client waits for `resume`. */
  paused = false
  /** The broker will check the session at the end of the turn. */
  waking = false
  /** Why the session ends after its replies so far; null: it does not. */
  closing: string | null = null
  closed = false

  constructor(
    id: number,
    client: SessionClient,
    options: SessionOptions,
    account: Account,
    owner: SessionOwner,
    now: Ms,
  ) {
    this.id = id
    this.account = account
    if (options.server === 'resp') account.usage.connections += 1
    this.client = client
    this.options = options
    this.address = options.address
    this.listener = options.listener
    this.traceparent = options.traceparent ?? ''
    this.database = options.database ?? 0
    this.ordered = options.ordered
    this.#owner = owner
    this.replies = new ReplyQueue(options.ordered)
    this.received = owner.received.open(reason => owner.cut(this, reason))
    this.unread = owner.unread.open(reason => owner.cut(this, reason))
    this.connectedAt = now
    this.lastAt = now
  }

  /** Acts for `account` from now on. */
  become(account: Account): void {
    this.#use(-1)
    this.isSurplus = false
    this.account = account
    this.#use(1)
  }

  /** The client is gone: its user has one connection less, and no waits of it. */
  leave(): void {
    this.#use(-1)
  }

  /** Changes what the user uses by what this session does. */
  #use(sign: 1 | -1): void {
    const { usage } = this.account
    if (this.options.server === 'resp' && !this.isSurplus) usage.connections += sign
    for (const [, ender] of this.waits.entries()) if (ender !== null) usage.waits += sign
  }

  setSurplus(isSurplus: boolean): void {
    if (isSurplus === this.isSurplus) return
    this.isSurplus = isSurplus
    this.account.usage.connections += isSurplus ? -1 : 1
  }

  /** Takes a position for the reply to a command. */
  enqueue(tag: number): number {
    this.unanswered += 1
    this.commandCount += 1
    return this.replies.open(tag)
  }

  /** Positions in use: commands without a reply, or with an early one. */
  get queuedCount(): number {
    return this.replies.count
  }

  markRead(position: number): void {
    this.replies.mark(position, READS)
    this.reads += 1
  }

  /** @param command counted when its wait ends without a reply of a shard */
  markWait(position: number, ender: WaitEnder | null, command: CommandInfo | null = null): void {
    this.replies.mark(position, WAITS)
    if (ender !== null) this.account.usage.waits += 1
    this.waits.set(position, ender)
    if (command !== null) this.waiting.set(position, command)
  }

  /** Whether a command may wait for another client, perhaps forever. */
  get waitsForOthers(): boolean {
    return this.waits.some(ender => ender !== null)
  }

  /** Counts `bytes` until the command at `position` is answered. The client may be cut off for it. */
  charge(position: number, bytes: number): void {
    this.replies.mark(position, CHARGED)
    this.#charges.set(position, this.chargeAt(position) + bytes)
    this.#chargedBytes += bytes
    this.received.take(bytes)
  }

  chargeAt(position: number): number {
    return this.#charges.get(position) ?? 0
  }

  /** Bytes of the commands that will be answered without the help of any client. */
  get runningBytes(): number {
    let bytes = this.#chargedBytes
    if (bytes === 0 || this.received.closed) return 0
    for (const [position, ender] of this.waits.entries())
      if (ender !== null) bytes -= this.chargeAt(position)
    return bytes
  }

  /** Bytes of the buffer in which a RESP connection gathers its next commands. */
  get inputBytes(): number {
    return Math.max(0, this.received.bytes - this.#chargedBytes - this.#kept)
  }

  /** The command at `position` adds `bytes`. They count until it is answered. */
  adds(position: number, bytes: number): void {
    this.#additions.set(position, bytes)
    this.#owner.adding.bytes += bytes
  }

  /** The command at `position` has ended, perhaps after its client left. */
  #settleAddition(position: number): void {
    if (this.#additions.size === 0) return
    this.#owner.adding.bytes -= this.#additions.get(position) ?? 0
    this.#additions.delete(position)
  }

  /** Counts the memory that is kept between commands: a transaction, watched keys, subscriptions. */
  recount(): void {
    const { transaction, watch, subscriptions } = this
    const bytes =
      (transaction?.memoryBytes ?? 0) + (watch?.bytes ?? 0) + (subscriptions?.memoryBytes ?? 0)
    const more = bytes - this.#kept
    if (more === 0) return
    this.#kept = bytes
    this.received.take(more)
  }

  /** Whether `recount` has something to count, or had the last time. */
  get keeps(): boolean {
    return (
      this.transaction !== null ||
      this.watch !== null ||
      this.subscriptions !== null ||
      this.#kept > 0
    )
  }

  /** Whether the client has subscriptions. */
  get subscribed(): boolean {
    return this.subscriptions !== null && this.subscriptions.total > 0
  }

  /** The session publishes and may get its own message: keeps messages until `releaseMessages`. */
  holdMessages(): void {
    if (this.holdsMessages) return
    this.holdsMessages = true
    this.client.holdMessages?.()
  }

  /** The command that published was answered. */
  releaseMessages(): void {
    this.holdsMessages = false
    this.client.releaseMessages?.()
  }

  /** Ends MULTI and WATCH. */
  dropTransaction(): void {
    this.transaction = null
    this.watch = null
  }

  answer(position: number, given: Reply): void {
    this.#settleAddition(position)
    if (this.closed) return
    const reply =
      given.kind === 'error' ? this.#owner.explained(given, this.replies.slot(position)) : given
    if (reply.kind === 'error') this.client.commandFailed?.(reply)
    this.#endReplay(position, reply)
    const marks = this.replies.marks(position)
    if ((marks & READS) !== 0) this.reads -= 1
    this.tracker?.reads.get(position)?.answered(reply, (marks & READS) !== 0)
    if ((marks & (AUDITED | TIMED | TRACED)) !== 0) this.#record(position, reply, marks)
    if ((marks & WAITS) !== 0) {
      if (this.waits.get(position)) this.account.usage.waits -= 1
      this.waits.delete(position)
      this.waiting.delete(position)
      this.hasWaited = this.blocked.has(position)
      this.blocked.delete(position)
      this.unblockErrors.delete(position)
    }
    if ((marks & CHARGED) !== 0) {
      const bytes = this.chargeAt(position)
      this.#chargedBytes -= bytes
      this.received.take(-bytes)
      this.#charges.delete(position)
    }
    this.unanswered -= 1
    if (this.replies.isNext(position)) {
      this.#sendReply(position, reply)
      for (let next = this.replies.nextEarly(); next >= 0; next = this.replies.nextEarly())
        this.#sendReply(next, this.#takeEarly(next))
    } else {
      this.#keepEarly(position, reply)
    }
    this.#owner.settled(this, reply, (marks & EXECS) !== 0)
  }

  #endReplay(position: number, reply: Reply | null): void {
    this.pacedReads?.get(position)?.end(reply)
    this.pacedReads?.delete(position)
    this.permitEnds?.get(position)?.()
    this.permitEnds?.delete(position)
  }

  /** Tells the audit log, the meter and the trace of a reply, which leaves even if they fail. */
  #record(position: number, reply: Reply, marks: number): void {
    try {
      if ((marks & AUDITED) !== 0) this.#owner.audited(this, position, reply)
      if ((marks & TIMED) !== 0) this.replies.stopTiming(position, this.blocked.has(position))
      if ((marks & TRACED) !== 0) this.replies.traceAnswer(position, reply)
    } catch (error) {
      this.fault(error)
    }
  }

  /** Early replies count as unread. */
  #keepEarly(position: number, reply: Reply): void {
    this.replies.keep(position, reply)
    if (!('bytes' in reply) && !('items' in reply)) return
    const bytes = replyBytes(reply)
    this.earlyBytes += bytes
    this.unread.take(bytes)
  }

  #takeEarly(position: number): Reply {
    const reply = this.replies.takeEarly(position)
    if (this.earlyBytes === 0 || (!('bytes' in reply) && !('items' in reply))) return reply
    const bytes = replyBytes(reply)
    this.earlyBytes -= bytes
    this.unread.take(-bytes)
    return reply
  }

  /** Work for this session threw `error`. @returns the reply */
  fault(error: unknown): ErrorReply {
    return this.#owner.fault(this, error)
  }

  /** Calls `make`. If that throws, the reply is an internal error. */
  replyOf(make: () => Reply): Reply {
    try {
      return make()
    } catch (error) {
      return this.fault(error)
    }
  }

  /** For replicas: the command at `position` found no data and waits. */
  blocks(position: number): void {
    this.blocked.set(position, true)
    this.#endReplay(position, null)
    this.reaches(position, 'wait')
    if (this.isJudgedLate) this.#owner.waitsLate(this)
  }

  reaches(position: number, stage: 'commit' | 'apply' | 'wait'): void {
    try {
      this.replies.traceOf(position)?.enter(stage)
    } catch (error) {
      this.fault(error)
    }
  }

  follows(position: number, moved: MovedWait<Reply>): boolean {
    return !this.closed && this.#owner.follows(this, position, moved)
  }

  fail(position: number, why: FailureReason): void {
    this.#settleAddition(position)
    if (this.closed) return
    this.answer(
      position,
      this.replyOf(() => this.#owner.failureReply(this, position, why)),
    )
  }

  #sendReply(position: number, reply: Reply): void {
    const tag = this.replies.tag(position)
    const silent = (this.replies.marks(position) & SILENT) !== 0
    this.replies.close(position)
    if (this.closed) return
    const { callbacks } = this.#owner
    callbacks.depth += 1
    try {
      if (silent) this.client.replySuppressed?.()
      else this.client.answer(tag, reply)
      this.tracker?.reads.get(position)?.sent()
    } catch (error) {
      this.fault(error)
      this.client.broken?.()
    } finally {
      callbacks.depth -= 1
    }
  }

  deliver(publication: Publication): void {
    const { callbacks } = this.#owner
    callbacks.depth += 1
    try {
      this.client.deliver?.(publication)
    } catch (error) {
      this.fault(error)
      this.client.broken?.()
    } finally {
      callbacks.depth -= 1
    }
  }

  moved(notice: Moved): void {
    this.withClient(client => {
      if (client.moved === undefined) client.push?.(sunsubscribed(notice))
      else client.moved(notice)
    })
  }

  /** Calls the `SessionClient` for anything but a reply or a message. */
  withClient(callback: (client: SessionClient) => void): void {
    const { callbacks } = this.#owner
    callbacks.depth += 1
    try {
      callback(this.client)
    } finally {
      callbacks.depth -= 1
    }
  }

  /** Closes the client after its replies so far. */
  close(reason: string): void {
    this.withClient(client => client.close(reason))
  }
}
