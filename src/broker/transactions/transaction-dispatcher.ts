// Queues the commands between MULTI and EXEC, and dispatches EXEC to its shard.
//
// The order of refusals is that of Redis (semantics.md 1). A command that is refused while it is queued makes the
// transaction dirty. A redirect of EXEC is answered as it is, any other refusal of EXEC as an EXECABORT.

import type { Argv } from '../../base/argv.ts'
import { isError } from '../../machine/command.ts'
import { wrongArity } from '../../machine/commands/table.ts'
import { parseSelect } from '../../machine/keys/commands/databases.ts'
import {
  EMPTY_ARRAY,
  type ErrorReply,
  NULL_ARRAY,
  QUEUED,
  type Reply,
} from '../../machine/replies/reply.ts'
import type { Query, ReplicaRefusal } from '../../replica/ports.ts'
import { joinSlots, NO_KEYS } from '../../topology/route.ts'
import { UNASSIGNED } from '../../topology/slot-map.ts'
import type { User } from '../acl/user.ts'
import type { BrokerContext } from '../broker-context.ts'
import type { Command, CommandIndex } from '../dispatch/command-index.ts'
import type { Gate } from '../dispatch/gate.ts'
import type { HeldCommands } from '../dispatch/held-commands.ts'
import type { Parking } from '../dispatch/parking.ts'
import type { Request } from '../dispatch/request.ts'
import type { Router } from '../dispatch/router.ts'
import { shardCursor } from '../dispatch/scan-cursor.ts'
import type { Shard } from '../ports.ts'
import * as refusals from '../refusals.ts'
import { EXECS } from '../sessions/reply-queue.ts'
import type { Session } from '../sessions/session.ts'
import type { Transaction } from './transaction.ts'
import { transactionQuery } from './transaction-query.ts'
import { TransactionReply } from './transaction-reply.ts'
import type { Watch } from './watch.ts'

type TransactionContext = Pick<
  BrokerContext,
  'ports' | 'scripts' | 'monitors' | 'meter' | 'readTimes' | 'writeTimes' | 'shortageOf'
>

/** Whether EXEC has to wait for the replies to earlier commands. */
export function mustHoldExec(session: Session): boolean {
  const { transaction, watch } = session
  if (transaction === null || session.unanswered <= 1) return false
  if (transaction.hereCount > 0) return true
  return (transaction.writes || watch !== null) && session.reads > 0
}

/** Runs a command that needs no shard in particular. */
export type RunHere = (session: Session, argv: Argv, command: Command) => Reply

export class TransactionDispatcher {
  readonly #context: TransactionContext
  readonly #commands: CommandIndex
  readonly #router: Router
  readonly #gate: Gate
  readonly #parking: Parking
  readonly #held: HeldCommands
  readonly #runHere: RunHere
  readonly #hasSlots: boolean

  constructor(
    context: TransactionContext,
    commands: CommandIndex,
    router: Router,
    gate: Gate,
    parking: Parking,
    held: HeldCommands,
    runHere: RunHere,
  ) {
    this.#context = context
    this.#commands = commands
    this.#router = router
    this.#gate = gate
    this.#parking = parking
    this.#held = held
    this.#runHere = runHere
    this.#hasSlots = context.ports.options.mode === 'cluster'
  }

  /** Takes a command between MULTI and EXEC. */
  queue(request: Request, transaction: Transaction): Reply {
    const { user } = request.session.account
    if (transaction.steps.length === 0) transaction.judgedFor = user
    else if (transaction.judgedFor !== user) transaction.judgedFor = null
    const refusal = this.#queue(request, transaction)
    if (refusal === null) return QUEUED
    transaction.abort()
    return refusal
  }

  /** @returns why the command is not queued, or null */
  #queue(request: Request, transaction: Transaction): Reply | null {
    const { session, argv, command } = request
    const { nodeCommand, fanOut, spec } = command
    if (nodeCommand !== null && nodeCommand.run === undefined) return wrongArity(nodeCommand)
    if (command.noMulti) return refusals.notInsideMulti
    const wrong = this.#gate.needsDatabases(request)
    if (this.#hasSlots && fanOut !== null && wrong === null) return refusals.notInOneSlot(spec.name)
    const hasSlot = nodeCommand === null || nodeCommand.sharded === true
    const slot = hasSlot ? this.#router.slotOf(command, argv) : NO_KEYS
    const misrouted =
      this.#router.refusalFor(slot, session, !command.writes) ??
      (wrong === null && nodeCommand === null ? this.#gate.tooNew(request) : null)
    if (misrouted !== null) return misrouted
    // Redis refuses every command here. We let those that free memory pass.
    const full = this.#gate.queuing(request, transaction)
    if (full !== null) return full
    // EXEC answers wrong arguments. The parser runs here too, so that a bug in it does not strike
    // every replica when the transaction is applied.
    const parsed = nodeCommand === null ? spec.parse?.(argv) : undefined
    const isWrong = isError(parsed)
    const lean = spec.lean?.(argv, () =>
      this.#context.shortageOf(this.#router.replicaOf(Math.max(0, slot))),
    )
    const prepared = lean ?? (isWrong ? argv : this.#gate.prepared(spec, parsed, argv))
    if (isError(prepared)) return prepared
    if (transaction.isFull(prepared.end - prepared.start)) return refusals.transactionTooLarge
    // No replica parses the words of EVAL.
    const error = wrong ?? (isWrong && command.isScript ? parsed : null)
    if (nodeCommand !== null || error !== null || (this.#hasSlots && slot === NO_KEYS)) {
      const kept = argv.copy()
      const { user } = session.account
      const selected = spec.name === 'select' ? parseSelect(argv, this.#hasSlots) : null
      transaction.addHere(
        spec,
        kept,
        slot,
        () =>
          this.#lostRight(session, kept, command, user) ??
          error ??
          this.#runHere(session, kept, command),
        isError(selected) ? null : selected,
      )
      return null
    }
    const queued = fanOut === 'scan' && !isWrong ? shardCursor(argv) : prepared
    queued.database = argv.database
    transaction.add(command, queued, slot)
    return null
  }

  /** The refusal if the client may not run a queued command any more, or null. @param judgedFor who might run it */
  #lostRight(
    session: Session,
    argv: Argv,
    command: Command,
    judgedFor: User | null,
  ): ErrorReply | null {
    const { user, isUnrestricted } = session.account
    if (isUnrestricted || (user !== null && user === judgedFor)) return null
    // Commands of the node run later, one by one.
    return this.#gate.rights.refuseQueued(session, command, argv, command.nodeCommand === null)
  }

  /** @returns the reply, or null: it comes later, or the request is held */
  exec(request: Request): Reply | null {
    const { session, position } = request
    const { transaction, watch } = session
    if (transaction === null) return refusals.execWithoutMulti
    session.dropTransaction()
    session.replies.mark(position, EXECS)
    const { judgedFor, dirty } = transaction
    const { user, isUnrestricted } = session.account
    const isAsked = !dirty && !isUnrestricted && user !== judgedFor
    const allowed = isAsked
      ? transaction.without(session.database, (spec, argv) =>
          this.#lostRight(session, argv, this.#commands.of(spec), judgedFor),
        )
      : transaction
    const reply = this.#exec(request, allowed, watch)
    if (session.held !== null) {
      // EXEC is tried again.
      session.transaction = transaction
      session.watch = watch
    }
    return reply
  }

  #exec(request: Request, transaction: Transaction, watch: Watch | null): Reply | null {
    const { session, position } = request
    if (transaction.dirty) return refusals.execAborted
    if (watch !== null && !watch.isSure) return NULL_ARRAY
    const overload = this.#gate.overload(request)
    if (overload !== null) return refusals.abortedBy(overload)
    const slot = joinSlots(transaction.slot, watch?.slot ?? NO_KEYS)
    const fault = this.#router.misplaced(slot)
    if (fault !== null) return fault
    if (slot >= 0) session.replies.markSlot(position, slot)
    const route =
      transaction.shardCount > 0 || watch !== null
        ? this.#router.route(slot, session, !transaction.writes)
        : this.#router.routeChannel(slot, session.options)
    if (route === null) {
      this.#show(session, transaction)
      return new TransactionReply(session, transaction.steps, UNASSIGNED).complete(EMPTY_ARRAY)
    }
    if (route.kind === 'refused')
      return route.reply === refusals.loading ? refusals.abortedBy(route.reply) : route.reply
    if (route.kind === 'wait') return this.#parking.park(request)
    if (route.kind === 'moving') return this.#held.hold(request, slot)
    const { shard } = route
    if (watch !== null && !watch.isOf(shard.replica.shard)) return NULL_ARRAY
    if (transaction.isTooLong(shard.machine)) return refusals.abortedBy(refusals.transactionTooLong)
    if (route.kind === 'follower') return this.#toShard(request, transaction, watch, shard, true)
    const full =
      this.#gate.memory(transaction.grows, shard.replica.shard) ??
      this.#gate.adds(
        session,
        position,
        transaction.addedBytes(shard.machine, bytes => this.#gate.hasRoom(bytes)),
      )
    if (full !== null) return refusals.abortedBy(full)
    return this.#toShard(request, transaction, watch, shard, false)
  }

  #show(session: Session, transaction: Transaction): void {
    const { monitors } = this.#context
    if (monitors.isWatched) monitors.showQueued(session, transaction)
  }

  #toShard(
    request: Request,
    transaction: Transaction,
    watch: Watch | null,
    shard: Shard,
    atFollower: boolean,
  ): Reply | null {
    const { session, position } = request
    const producer = session.account.owned(request.producer)
    const { replica } = shard
    const { steps, writes, grows, hereCount } = transaction
    const sealed = writes ? this.#sealed(session, transaction, watch, shard) : null
    if (writes && sealed === null) return refusals.abortedBy(refusals.transactionTooLarge)
    const isMixed = hereCount > 0 || steps.some(({ spec }) => spec.name === 'scan')
    const requester = isMixed ? new TransactionReply(session, steps, replica.shard) : session
    // The node's own commands may change the session, so it takes no other command until they have run.
    if (hereCount > 0) session.markWait(position, null)
    const afterWrites = session.unanswered - 1 > session.reads
    if (!writes) session.markRead(position)
    // The session has dropped the commands, but the node keeps them until they are answered.
    session.recount()
    session.charge(position, transaction.memoryBytes)
    if (session.closed) return EMPTY_ARRAY
    this.#show(session, transaction)
    const times = writes ? this.#context.writeTimes : this.#context.readTimes
    times.begin(session.replies, position)
    const query = (): Query<Reply> => ({
      ...transactionQuery(session, transaction, watch, shard.machine, this.#context.meter),
      slot: session.replies.slot(position),
    })
    const { requests } = replica
    let refusal: ReplicaRefusal | null
    if (sealed !== null) refusal = requests.propose(requester, position, sealed, producer, grows)
    else if (atFollower) refusal = requests.readStale(requester, position, query())
    else refusal = requests.read(requester, position, query(), afterWrites)
    if (refusal === null) return null
    const reply = this.#router.replicaRefusal(request, refusal)
    const isRedirect = refusal === 'not-leader' && reply !== refusals.loading
    return isRedirect ? reply : refusals.abortedBy(reply)
  }

  /** The transaction as a command of the log; null: its scripts make it too large. */
  #sealed(
    session: Session,
    transaction: Transaction,
    watch: Watch | null,
    shard: Shard,
  ): Argv | null {
    if (!transaction.hasScripts) return transaction.sealed(watch)
    return this.#context.scripts.runsOf(session, transaction, shard)?.sealed(watch) ?? null
  }
}
