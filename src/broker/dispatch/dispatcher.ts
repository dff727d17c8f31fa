// Sends each command to what carries it out: this node, a shard's log, or a shard's state.
//
//   find the command -> admit (gate.ts) -> wait for earlier ones? -> route (router.ts) -> memory, pause (gate.ts)
//     -> parse -> propose or read
//
// The order of refusals is that of semantics.md 1. For a write with one key, only its `parse` allocates.

import type { Argv } from '../../base/argv.ts'
import { LEVELS } from '../../base/level.ts'
import type { Counter } from '../../base/metrics.ts'
import type { ProducerMark } from '../../base/producer-mark.ts'
import { Wait } from '../../base/wait.ts'
import { type CommandInfo, isError } from '../../machine/command.ts'
import { wrongArity } from '../../machine/commands/table.ts'
import { copiedBytes } from '../../machine/cost/work.ts'
import type { Keyspace } from '../../machine/keys/keyspace.ts'
import { Machine } from '../../machine/machine.ts'
import {
  type ErrorReply,
  NULL_ARRAY,
  OK,
  type Reply,
  syntaxError,
} from '../../machine/replies/reply.ts'
import { isFcall } from '../../machine/scripts/commands/scripts.ts'
import { countOf, predecessorOf, xaddmany } from '../../machine/stream/commands/xaddmany.ts'
import type { Announcement } from '../../machine/stream/jobs/commands/xjob-definition.ts'
import type { Query } from '../../replica/ports.ts'
import { NO_KEYS } from '../../topology/route.ts'
import type { BrokerContext } from '../broker-context.ts'
import { ListenerContexts } from '../listener-contexts.ts'
import { FollowerDispatcher, HERE } from '../no-slots/follower-dispatcher.ts'
import { SentinelPort } from '../no-slots/sentinel-port.ts'
import { LATER, NO_POSITION, type NodeCommand } from '../node-command.ts'
import type { Shard } from '../ports.ts'
import * as refusals from '../refusals.ts'
import { ReplayPacer } from '../replays/replay-pacer.ts'
import { AUDITED, SILENT } from '../sessions/reply-queue.ts'
import type { Session } from '../sessions/session.ts'
import { textsOf } from '../stats/slow-log.ts'
import { mustHoldExec, TransactionDispatcher } from '../transactions/transaction-dispatcher.ts'
import { watchQuery } from '../transactions/watch-query.ts'
import { type Command, type CommandIndex, mayWait } from './command-index.ts'
import { FanOutDispatcher } from './fan-out-dispatcher.ts'
import type { FanOut } from './fan-out-reply.ts'
import type { Gate } from './gate.ts'
import type { HeldCommands } from './held-commands.ts'
import type { Parking } from './parking.ts'
import { ReadQuery } from './read-query.ts'
import type { Request } from './request.ts'
import type { Router } from './router.ts'
import { WritePacer } from './write-pacer.ts'

/** The reply to one write may take this part of `unreadMax`, unless the command has a lower limit. */
const REPLY_SHARE = 4

export class Dispatcher {
  readonly #context: BrokerContext
  readonly #contexts: ListenerContexts<BrokerContext>
  readonly #commands: CommandIndex
  readonly #router: Router
  readonly #gate: Gate
  readonly #parking: Parking
  readonly #held: HeldCommands
  readonly #pacer: WritePacer
  readonly #transactions: TransactionDispatcher
  readonly #fanOut: FanOutDispatcher
  /** Null: there are slots, or the node is standalone. */
  readonly #follower: FollowerDispatcher | null
  readonly sentinel: SentinelPort | null
  readonly replays: ReplayPacer
  readonly #refusals: Counter
  /** Answers the commands without keys. */
  #emptyMachine: Machine | null = null
  /** The command that is being dispatched. Null once it runs and counts as a call. */
  #found: CommandInfo | null = null

  constructor(
    context: BrokerContext,
    commands: CommandIndex,
    router: Router,
    gate: Gate,
    parking: Parking,
    held: HeldCommands,
  ) {
    this.#context = context
    this.#contexts = new ListenerContexts(context)
    this.#commands = commands
    this.#router = router
    this.#gate = gate
    this.#parking = parking
    this.#held = held
    this.#pacer = new WritePacer(context.ports, context.wake)
    this.#transactions = new TransactionDispatcher(
      context,
      commands,
      router,
      gate,
      parking,
      held,
      (session, argv, command) => this.#runHere(session, argv, command),
    )
    this.replays = new ReplayPacer(context.ports, context.settings, context.intake, context.wake)
    this.#fanOut = new FanOutDispatcher(context)
    this.#follower =
      context.noSlots && new FollowerDispatcher(context.noSlots, gate, router, context.scripts)
    this.sentinel = context.noSlots && new SentinelPort(context, context.noSlots, commands)
    this.#refusals = context.ports.metrics.counter(
      'broker_refused_total',
      'Commands that the broker refused',
    )
  }

  /**
   * Dispatches a command. The reply comes by `session.answer(position, …)`, perhaps at once. A command that has to wait
   * for earlier ones, or for a leader, is held (`session.held`).
   */
  take(request: Request): void {
    const { session } = request
    this.#found = null
    let reply: Reply | null
    try {
      reply = this.#dispatch(request)
    } catch (error) {
      reply = session.fault(error)
      // The transaction now lacks this command.
      if (session.transaction !== null) session.transaction.abort()
    }
    if (reply === null) return
    if (reply.kind === 'error') {
      // It was refused before it ran.
      if (this.#found !== null) this.#context.meter.rejected(this.#found)
      this.#refusals.add()
      this.#context.tally.refused += 1
    }
    session.answer(request.position, reply)
    if (session.holdsMessages) session.releaseMessages()
    // QUIT, or CLIENT KILL of itself: closed after its own reply.
    if (session.closing !== null) session.close(session.closing)
  }

  /** @returns the reply, or null: it comes later, or the request is held */
  #dispatch(request: Request): Reply | null {
    const { session, argv } = request
    const { transaction } = session
    if (argv.count === 0) return refusals.emptyCommand
    const sentinel = session.options.isSentinel ? this.sentinel : null
    const command = (sentinel ?? this.#commands).find(argv)
    if ('kind' in command) return this.#unknown(request, command)
    request.command = command
    this.#found = command.spec
    session.lastCommand = command.spec.name
    const denied = this.#gate.admit(request)
    if (denied !== null) return this.#denied(request, denied)
    const barred = this.#gate.barred(request) ?? this.#follower?.barred(request) ?? null
    if (barred !== null) return this.#barred(request, barred)
    if (transaction !== null && command.nodeCommand?.immediate !== true) {
      if (command.grows && this.#isPaced(request, this.#router.slotOf(command, argv), 0))
        return null
      this.#audit(request)
      if (this.#gate.isPaused(request)) return null
      this.replays.others.note(request)
      const queued = this.#follower?.queue(request, transaction) ?? HERE
      return queued === HERE ? this.#transactions.queue(request, transaction) : queued
    }
    if (mustHold(session, command) && !this.#isFollowerScript(request)) {
      request.hold()
      return null
    }
    if (sentinel !== null) return this.#atSentinel(request, sentinel)
    if (session.tracker !== null) this.#context.tracking.expect(request, session.tracker)
    const elsewhere = this.#follower === null ? HERE : this.#follower.take(request)
    if (elsewhere !== HERE) return elsewhere
    const shardWork = command.nodeCommand?.shardWork
    if (shardWork === 'exec') return this.#exec(request)
    if (shardWork === 'watch') {
      if (transaction !== null) return refusals.watchInsideMulti
      if (!session.ordered) return refusals.needsOrder
    } else if (command.nodeCommand !== null) {
      return this.#toNode(request, command.nodeCommand)
    }
    const overload = this.#gate.overload(request)
    if (overload !== null) return overload
    return command.fanOut === null ? this.#toShard(request) : this.#toAll(request, command.fanOut)
  }

  /** A command about all keys of this node. */
  #toAll(request: Request, fanOut: FanOut): Reply | null {
    const { command } = request
    const wrong = this.#gate.needsDatabases(request)
    if (wrong !== null) return this.#badArguments(command, wrong)
    const tooNew = this.#gate.tooNew(request)
    if (tooNew !== null) return tooNew
    if (command.writes && this.#router.isMoving(NO_KEYS)) return this.#hold(request, NO_KEYS)
    this.#audit(request)
    if (this.#gate.isPaused(request)) return null
    this.#show(request)
    return this.#fanOut.take(request, fanOut)
  }

  /** The log tells how the command ends, if it is one of those that are audited. */
  #audit({ session, position, command, argv }: Request): void {
    if (argv.count < command.auditedFrom) return
    session.replies.mark(position, AUDITED)
    this.#context.audit.begin(session, position, command.spec, argv)
  }

  /** Shows the monitors a command that runs here, or goes to its shard now. */
  #show({ session, command, argv }: Request): void {
    const { monitors } = this.#context
    if (monitors.isWatched) monitors.show(session, command.spec, argv)
  }

  /** Shows a command that has run to the monitors. A monitor gets the reply to its own command before the line. */
  #showDone(request: Request, isAnswered: boolean): void {
    if (request.session.isMonitor && isAnswered) request.session.holdMessages()
    this.#show(request)
  }

  #barred(request: Request, barred: ErrorReply): Reply {
    const { transaction } = request.session
    if (transaction !== null) transaction.abort()
    return this.#redirect(request) ?? barred
  }

  /** The client may not run this command, or not now. A transaction cannot go on without it. */
  #denied(request: Request, denied: ErrorReply): Reply {
    const { session, command } = request
    this.#audit(request)
    if (denied === refusals.protectedMode) return shutOut(session)
    if (command.nodeCommand?.shardWork === 'exec') {
      session.dropTransaction()
      return refusals.abortedBy(denied)
    }
    if (session.transaction !== null) session.transaction.abort()
    return denied
  }

  /** The redirect of a command that may not run now, if another node leads its slot, or null. */
  #redirect({ session, argv, command }: Request): Reply | null {
    const { mode } = this.#context.ports.options
    if (mode !== 'cluster' || command.nodeCommand !== null || command.fanOut !== null) return null
    return this.#router.refusalFor(this.#router.slotOf(command, argv), session, !command.writes)
  }

  /** No command has this name, or it does not take this number of arguments. */
  #unknown(request: Request, error: ErrorReply): Reply {
    const { session, argv } = request
    const { users } = this.#context
    if (session.account.user === null && users.isClosedTo(session.address)) return shutOut(session)
    this.#found = session.options.isSentinel ? null : this.#commands.table.named(argv.latin1(0))
    // EXEC with too many arguments still ends the transaction.
    if (this.#found?.name === 'exec') {
      session.dropTransaction()
      return refusals.abortedBy(error)
    }
    if (session.transaction !== null) session.transaction.abort()
    // A flood of them costs as much as one of commands.
    const { hasQuotas } = session.account
    return (hasQuotas ? this.#gate.throttle.refuse(session, argv, false) : null) ?? error
  }

  /** For the commands of a transaction, which are not routed yet. @returns whether the request is held */
  #isPaced(request: Request, slot: number, bytes: number): boolean {
    const replica = this.#router.replicaOf(Math.max(0, slot))?.replica
    return replica?.isLeader === true && this.#pacer.holds(request, replica.shard, bytes)
  }

  #exec(request: Request): Reply | null {
    if (this.#gate.isPaused(request)) return null
    const queued = request.session.transaction
    const adds = queued !== null && (queued.grows || queued.hasScripts)
    if (adds && this.#isPaced(request, queued.slot, queued.bytes)) return null
    if (request.session.transaction?.needsLibraries === true) {
      const admitted = this.#context.scripts.functions.admit(request)
      if (admitted !== true) return admitted === false ? null : this.#denied(request, admitted)
    }
    this.#found = null
    const reply = this.#transactions.exec(request)
    // The commands of the transaction are measured where they run.
    if (request.session.held !== null) return reply
    this.#context.meter.stop(request.command.spec, -1, reply)
    this.#showDone(request, reply !== null)
    return reply
  }

  /** A command that this node answers itself. Sharded channels are served by the leader of their slot. */
  #toNode(request: Request, command: NodeCommand): Reply | null {
    const { session, argv, position } = request
    const shard = command.addsTo?.(argv) ?? null
    if (shard !== null && this.#pacer.holds(request, shard, argv.end - argv.start)) return null
    this.#audit(request)
    if (request.command.sharded) {
      const slot = this.#router.slotOf(request.command, argv)
      const route = this.#router.routeChannel(slot, session.options)
      if (route?.kind === 'moving')
        return session.ordered
          ? this.#hold(request, slot)
          : this.#router.redirect(slot, session.options)
      if (route !== null)
        return route.kind === 'refused' ? route.reply : this.#parking.park(request)
    }
    if (this.#gate.isPaused(request)) return null
    if (command.run === undefined) return wrongArity(command)
    this.replays.others.note(request)
    const reply = this.#run(session, argv, request.command, command, position)
    this.#showDone(request, reply !== LATER)
    return replyOfNode(request, reply)
  }

  /** A command at the Sentinel port. CLIENT PAUSE, MONITOR and the statistics of commands concern the data port. */
  #atSentinel(request: Request, sentinel: SentinelPort): Reply | null {
    this.#found = null
    this.#audit(request)
    return replyOfNode(request, sentinel.run(request))
  }

  /** Runs a command of the node and measures it. */
  #run(
    session: Session,
    argv: Argv,
    { grows, argsMax }: Command,
    command: NodeCommand,
    position: number,
  ): Reply | null | typeof LATER {
    this.#found = null
    const { meter } = this.#context
    const since = meter.start(command)
    const reply =
      argv.count > argsMax
        ? refusals.tooManyArguments(command.name, argsMax)
        : (this.#gate.memory(grows, null) ??
          command.run?.(this.#contexts.of(session.listener), session, argv, position) ??
          null)
    const tooLong = meter.stop(command, since, reply === LATER ? null : reply)
    if (tooLong >= 0) meter.note(command, tooLong, textsOf(argv), argv.count, session)
    return reply
  }

  /** Runs a queued command that needs no shard in particular. It has to answer at once. */
  #runHere(session: Session, argv: Argv, command: Command): Reply {
    if (command.nodeCommand === null) return this.#keyless(session, argv, command)
    const result = this.#run(session, argv, command, command.nodeCommand, NO_POSITION)
    const reply = result === LATER ? OK : (result ?? OK)
    if (argv.count >= command.auditedFrom)
      this.#context.audit.ran(session, command.spec, argv, reply)
    return reply
  }

  #toShard(request: Request): Reply | null {
    const { session, argv, command, position } = request
    if (command.isScript && isFcall(command.spec)) {
      const admitted = this.#gate.tooNew(request) ?? this.#context.scripts.functions.admit(request)
      if (admitted !== true) return admitted === false ? null : admitted
    }
    const slot = this.#router.slotOf(command, argv)
    if (slot === NO_KEYS && command.isScript) {
      if (this.#context.ports.options.mode === 'cluster') return this.#scriptHere(request)
    } else if (slot === NO_KEYS) {
      this.#show(request)
      return this.#keyless(session, argv, command)
    }
    if (slot >= 0) session.replies.markSlot(position, slot)
    const route = this.#router.route(slot, session, !command.writes || this.#mayLag(request, slot))
    if (route.kind === 'moving' || (!session.ordered && this.#held.has(slot)))
      return this.#hold(request, slot)
    if (route.kind === 'refused') return route.reply
    if (route.kind === 'wait') return this.#parking.park(request)
    const { shard } = route
    const wrong = this.#gate.needsDatabases(request)
    if (wrong !== null) return this.#badArguments(command, wrong)
    const tooNew = this.#gate.tooNew(request)
    if (tooNew !== null) return tooNew
    if (route.kind === 'follower') {
      if (this.#gate.isPaused(request) || this.replays.holds(request, shard)) return null
      this.#show(request)
      return this.#read(request, shard, true)
    }
    const grows =
      command.grows &&
      command.spec.isThere?.(
        keyspaceOf(shard, argv),
        argv,
        this.#context.ports.directory.map().level,
      ) !== true
    const adds = grows || (command.isScript && !command.spec.flags.includes('readonly'))
    if (adds && this.#pacer.holds(request, shard.replica.shard, argv.end - argv.start)) return null
    const full = this.#gate.memory(grows, shard.replica.shard)
    if (full !== null) return full
    if (this.#gate.isPaused(request) || this.replays.holds(request, shard)) return null
    if (command.isScript && this.#context.scripts.timeBudget.holds(request)) return null
    if (command.copies || command.spec.expands !== undefined) {
      const bytes =
        command.spec.expands?.(argv, LEVELS.max) ??
        copiedBytes(keyspaceOf(shard, argv), command.spec, argv)
      const refusal = this.#gate.adds(session, position, bytes)
      if (refusal !== null) return refusal
    }
    this.#audit(request)
    this.#show(request)
    if (command.writes) return this.#propose(request, shard, grows)
    return command.announces ? this.#announce(request) : this.#read(request, shard, false)
  }

  /** XJOB RUNNING needs no majority, so it lets an idle shard sleep. */
  #announce({ command, argv }: Request): Reply {
    const parsed = command.spec.parse?.(argv)
    if (isError(parsed)) return this.#badArguments(command, parsed)
    const reply = this.#context.runningWorkers.announce(argv.database, parsed as Announcement)
    this.#found = null
    this.#context.meter.stop(command.spec, -1, reply)
    return reply
  }

  /** Whether it is a script that a follower's copy may run. */
  #mayLag({ session, command, argv }: Request, slot: number): boolean {
    if (!command.isScript || !session.readonly) return false
    const shard = this.#router.replicaOf(Math.max(0, slot))
    return this.#context.scripts.onlyReads(command.spec, argv, shard)
  }

  /** Whether it is a script that a follower's copy will run. It is a read then, and queues up behind earlier ones. */
  #isFollowerScript(request: Request): boolean {
    const { session, command, argv } = request
    if (!command.isScript || !session.readonly) return false
    const slot = Math.max(0, this.#router.slotOf(command, argv))
    const route = this.#router.routeHere(slot, session, this.#mayLag(request, slot))
    return route?.kind === 'follower'
  }

  /** A script without keys, which runs outside the log. */
  #scriptHere(request: Request): Reply | null {
    const { session, argv, command } = request
    if (this.#gate.isPaused(request) || this.#context.scripts.timeBudget.holds(request)) return null
    // It may publish, and subscribers can read what was written before.
    if (session.ordered && session.unanswered > 1) {
      request.hold()
      return null
    }
    this.#show(request)
    const parsed = command.spec.parse?.(argv)
    if (isError(parsed)) return this.#badArguments(command, parsed)
    this.#found = null
    return this.#context.scripts.runAlone(request, command.spec, this.#withoutKeys)
  }

  /** The machine for commands that need no replica. */
  get #withoutKeys(): Machine {
    this.#emptyMachine ??= new Machine()
    this.#emptyMachine.scriptPorts = this.#context.scripts.ports
    return this.#emptyMachine
  }

  /** The command waits until its slot has changed its shard. */
  #hold(request: Request, slot: number): Reply | null {
    return this.#gate.isPaused(request) ? null : this.#held.hold(request, slot)
  }

  #lean({ command, argv }: Request, shard: Shard): Argv {
    return command.spec.lean?.(argv, () => this.#context.shortageOf(shard)) ?? argv
  }

  #propose(request: Request, shard: Shard, grows: boolean): Reply | null {
    const { session, argv, command, position } = request
    const { writeRefusal } = shard.machine.load
    if (writeRefusal !== null) return writeRefusal
    // Parsing here saves a log entry for wrong arguments. Replicas parse again when they apply the entry.
    const parsed = command.spec.parse?.(argv)
    if (isError(parsed)) return this.#badArguments(command, parsed)
    const isBatch = command.spec === xaddmany
    if (isBatch && request.producer === null && predecessorOf(argv) > 0)
      return this.#badArguments(command, refusals.needsProducer)
    let bounded = command.isScript
      ? this.#context.scripts.proposal(session, command.spec, argv, shard)
      : this.#gate.prepared(command.spec, parsed, argv)
    if (isError(bounded)) return this.#badArguments(command, bounded)
    if (command.spec.lean !== undefined) bounded = this.#lean(request, shard)
    if (command.announces)
      bounded = this.#context.runningWorkers.join(argv, parsed as Announcement, shard.replica)
    if (command.spec.bounded !== undefined) {
      const share = Math.ceil(this.#context.settings.unreadMax / REPLY_SHARE)
      const bytes = Math.min(share, session.pacedReads?.get(position)?.bytesMax ?? share)
      bounded = command.spec.bounded(parsed, argv, bytes) ?? argv
    }
    bounded.database = argv.database
    // A read that was shortened must not load all that its client has asked for.
    const args = command.spec.bounded && bounded !== argv ? command.spec.parse?.(bounded) : parsed
    shard.machine.prefetch(command.spec, argv, args, this.#context.ports.clock)
    if (mayWait(command, argv)) session.markWait(position, shard.replica.requests, command.spec)
    const producer = session.account.owned(request.producer)
    const more = isBatch ? furtherCommands(request, shard, producer) : 0
    this.#context.writeTimes.begin(session.replies, position)
    const { requests } = shard.replica
    const { stores } = command.spec
    const stored = stores && (() => stores(keyspaceOf(shard, argv), argv))
    const refusal = requests.propose(session, position, bounded, producer, grows, stored)
    if (refusal !== null) return this.#router.replicaRefusal(request, refusal)
    if (more > 0) this.#countMore(session, more)
    return null
  }

  #countMore({ account: { user, usage } }: Session, commands: number): void {
    this.#context.tally.commands += commands
    if (user !== null) usage.takeMore(user.quotas, commands)
  }

  #read(request: Request, shard: Shard, atFollower: boolean): Reply | null {
    const { replica } = shard
    const { session, argv, command, position } = request
    const query = this.#query(request, shard)
    if (isError(query)) return this.#badArguments(command, query)
    query.slot = session.replies.slot(position)
    // A read has to see the earlier writes of its session.
    const afterWrites = session.ordered && session.unanswered - 1 > session.reads
    session.markRead(position)
    if (mayWait(command, argv)) session.markWait(position, replica.requests, command.spec)
    this.#context.readTimes.begin(session.replies, position)
    const refusal = atFollower
      ? replica.requests.readStale(session, position, query)
      : replica.requests.read(session, position, query, afterWrites)
    return refusal === null ? null : this.#router.replicaRefusal(request, refusal)
  }

  #query(request: Request, shard: Shard): Query<Reply> | ErrorReply {
    const { session, argv } = request
    const { spec, nodeCommand } = request.command
    if (nodeCommand?.shardWork === 'watch') return watchQuery(request, shard, this.#context.meter)
    const parsed = spec.parse?.(argv)
    if (isError(parsed)) return parsed
    if (request.command.isScript) return this.#scriptQuery(request, shard)
    if (spec.query === undefined) return syntaxError
    const bytes = session.pacedReads?.get(request.position)?.bytesMax
    const bounded = bytes === undefined ? null : spec.bounded?.(parsed, argv, bytes)
    const args = bounded ? spec.parse?.(bounded) : parsed
    return new ReadQuery(spec, shard.machine, args, this.#context, session, argv)
  }

  /** A script that only reads, for a follower's copy. */
  #scriptQuery({ session, command, argv }: Request, { machine }: Shard): Query<Reply> {
    const { scripts } = this.#context
    const kept = argv.copy()
    return {
      run: () => session.replyOf(() => scripts.runOnCopy(session, command.spec, kept, machine)),
    }
  }

  /** A command without keys (HELP), or with wrong arguments. It needs no replica, unless it is a script. */
  #keyless(session: Session, argv: Argv, command: Command): Reply {
    const { spec } = command
    const parsed = spec.parse?.(argv)
    if (isError(parsed)) return this.#badArguments(command, parsed)
    if (command.isScript) {
      this.#found = null
      return this.#context.scripts.runHere(session, spec, argv, this.#withoutKeys)
    }
    if (spec.query === undefined) return syntaxError
    const query = new ReadQuery(spec, this.#withoutKeys, parsed, this.#context, session, argv)
    this.#found = null
    const reply = query.run(this.#context.ports.clock.now())
    return reply instanceof Wait ? NULL_ARRAY : reply
  }

  #badArguments(command: Command, error: ErrorReply): Reply {
    this.#found = null
    this.#context.meter.badArguments(command.spec)
    return error
  }
}

/**
 * Whether a command of an ordered session has to wait for earlier ones. A write waits for unanswered reads, which must
 * not see it. A barrier waits for all commands. A copy waits for all, because its size is
 * known only when its source exists.
 */
function mustHold(session: Session, command: Command): boolean {
  if (!session.ordered || session.unanswered <= 1) return false
  if (command.nodeCommand?.shardWork === 'exec') return mustHoldExec(session)
  if (command.writes) return session.reads > 0 || command.fanOut !== null || command.copies
  return command.barrier
}

/** What a command of the node has returned, as the dispatcher's result. */
function replyOfNode(
  { session, command, position }: Request,
  reply: Reply | null | typeof LATER,
): Reply | null {
  if (reply === LATER) return null
  if (reply === null) session.replies.mark(position, SILENT)
  else if (command.alwaysReplies) session.replies.unmark(position, SILENT)
  return reply ?? OK
}

/**
 * How many commands a batch stands for beyond the one that the gate has counted. A repetition adds nothing, and must
 * not use up the quota that the batches after it need.
 */
function furtherCommands(
  { session, position, argv }: Request,
  { machine }: Shard,
  producer: ProducerMark | null,
): number {
  const slot = session.replies.slot(position)
  return producer !== null && machine.isRepeat(producer, slot) ? 0 : countOf(argv) - 1
}

function keyspaceOf({ machine }: Shard, { database }: Argv): Keyspace {
  return machine.keyspace.database(database)
}

/** Nothing else is read from a client whom protected mode shuts out, as in Redis. */
function shutOut(session: Session): Reply {
  session.closing = 'protected mode'
  return refusals.protectedMode
}
