// Decides what becomes of the commands of RESP clients at a node that does not lead, in a cluster without slots.
//
// Reads go to the leader, unless the client has sent READONLY. Writes are refused as by a Redis replica, or go to the
// leader too (`cluster.forward_writes`).

import { DATABASE_MARK_BYTES, writeDatabaseMark } from '../../base/database.ts'
import { getOrMake } from '../../base/get-or-make.ts'
import { NO_NODE, type NodeId } from '../../base/types.ts'
import { type ErrorReply, NULL_ARRAY, QUEUED, type Reply } from '../../machine/replies/reply.ts'
import { NO_KEYS } from '../../topology/route.ts'
import { type Command, mayWait } from '../dispatch/command-index.ts'
import type { Gate } from '../dispatch/gate.ts'
import type { Request } from '../dispatch/request.ts'
import type { Router } from '../dispatch/router.ts'
import type { PipelineOutcome } from '../forwarding/pipeline.ts'
import { notInPipeline } from '../forwarding/refusals.ts'
import * as refusals from '../refusals.ts'
import type { Scripts } from '../scripts/scripts.ts'
import { EXECS } from '../sessions/reply-queue.ts'
import type { Session } from '../sessions/session.ts'
import type { Transaction } from '../transactions/transaction.ts'
import { Watch } from '../transactions/watch.ts'
import type { NoSlots } from './no-slots.ts'
import { PipelineQueue, type QueuedCommand, type QueuePorts } from './pipeline-queue.ts'

/** The command takes the path that it takes on a leader. */
export const HERE = Symbol('here')

/** The broker counts the bytes of larger commands itself. */
const UNCOUNTED_BYTES_MAX = 1024

export class FollowerDispatcher {
  readonly #noSlots: NoSlots
  readonly #gate: Gate
  readonly #router: Router
  readonly #scripts: Scripts
  readonly #queuePorts: QueuePorts
  /** One queue for each session that has commands on their way to the leader. */
  readonly #queues = new Map<Session, PipelineQueue>()

  constructor(noSlots: NoSlots, gate: Gate, router: Router, scripts: Scripts) {
    this.#noSlots = noSlots
    this.#gate = gate
    this.#router = router
    this.#scripts = scripts
    const { ports, forwarder } = noSlots.context
    const ended = (session: Session): void => void this.#queues.delete(session)
    this.#queuePorts = { clock: ports.clock, forwarder, view: noSlots.view, ended }
    noSlots.onLeader = leader => this.#follow(leader)
  }

  #follow(leader: NodeId): void {
    if (leader !== NO_NODE) for (const queue of this.#queues.values()) queue.follow(leader)
  }

  /** The refusal if the command may neither run nor be queued, or null. */
  barred({ session }: Request): ErrorReply | null {
    const { former, leads } = this.#noSlots
    const isLate = former.has(session) || (!leads && session.options.isPipeline === true)
    return isLate ? refusals.leaderChanged : null
  }

  /** Whether the commands of `session` that need the shard are forwarded. After an election that may lead here. */
  #isForwarded(session: Session): boolean {
    if (session.options.server !== 'resp') return false
    return !this.#noSlots.leads || (this.#queues.size > 0 && this.#queues.has(session))
  }

  /** Whether the client has asked for reads from this node's copy, and there is one. */
  #readsHere(session: Session): boolean {
    if (!session.readonly || this.#queues.has(session)) return false
    return this.#router.routeHere(NO_KEYS, session, true) !== null
  }

  /** Whether a follower refuses it, unless it forwards writes. */
  #isWrite({ command: { isScript, writes, spec, nodeCommand }, argv }: Request): boolean {
    if (isScript) return !this.#scripts.onlyReads(spec, argv, this.#router.replicaOf(NO_KEYS))
    return writes || nodeCommand?.atLeader === 'write'
  }

  /** Takes a command between MULTI and EXEC. The first one decides where the transaction runs. */
  queue(request: Request, transaction: Transaction): Reply | typeof HERE {
    const { session, command, argv } = request
    const { forwardsWrites, leads } = this.#noSlots
    if (transaction.steps.length === 0)
      transaction.isForwarded =
        this.#isForwarded(session) && (forwardsWrites || !this.#readsHere(session))
    // A follower's own copy runs no transaction with scripts.
    const writes = this.#isWrite(request) || (command.isScript && !transaction.isForwarded)
    const isRefused = writes && !forwardsWrites && !leads && session.options.server === 'resp'
    let refusal = isRefused ? refusals.readOnlyReplica : null
    if (refusal === null) {
      if (!transaction.isForwarded) return HERE
      refusal = command.noMulti ? refusals.notInsideMulti : notInPipeline(command)
      if (transaction.isFull(argv.end - argv.start)) refusal = refusals.transactionTooLarge
      refusal ??= this.#gate.queuing(request, transaction)
    }
    if (refusal !== null) {
      transaction.abort()
      return refusal
    }
    transaction.add({ ...command, writes: !onlyReads(command) }, argv, NO_KEYS)
    return QUEUED
  }

  /**
   * Takes a command that has passed the gate and is not queued.
   *
   * @returns the reply, or null: it comes later, or the request is held
   */
  take(request: Request): Reply | null | typeof HERE {
    const { session, command } = request
    const { transaction } = session
    if (transaction !== null) {
      if (command.nodeCommand?.shardWork !== 'exec' || transaction.dirty) return HERE
      const onlyWatches = transaction.steps.length === 0 && this.#isForwarded(session)
      if (!transaction.isForwarded && !onlyWatches) return HERE
      return this.#mustWait(request) ? null : this.#exec(request, transaction)
    }
    if (!this.#isForwarded(session)) return this.#redirect(request) ?? HERE
    const { nodeCommand, sharded, fanOut } = command
    if (nodeCommand !== null && nodeCommand.atLeader === undefined)
      return sharded ? this.#refuse(request) : HERE
    if (this.#isWrite(request)) {
      if (!this.#noSlots.forwardsWrites && !this.#noSlots.leads) return this.#refuse(request)
    } else if (nodeCommand === null && fanOut === null && this.#readsHere(session)) return HERE
    if (this.#mustWait(request)) return null
    return this.#gate.overload(request) ?? this.#forward(request)
  }

  /** For gRPC clients the router redirects commands with keys. Those about all keys would find none here. */
  #redirect({ session, command: { fanOut, spec } }: Request): ErrorReply | null {
    if (this.#noSlots.leads || session.options.server !== 'grpc') return null
    const isForLeader = fanOut !== null || spec.name.startsWith('script|')
    return isForLeader ? this.#router.redirect(NO_KEYS, session.options) : null
  }

  /** Only a leader takes the command. During an election this node may still become it. */
  #refuse(request: Request): Reply | null | typeof HERE {
    const { view, leads } = this.#noSlots
    if (leads) return HERE
    if (!view.isElecting)
      return isWait(request.command) ? refusals.waitAtFollower : refusals.readOnlyReplica
    request.hold()
    view.afterElection(() => this.#noSlots.context.wake(request.session))
    return null
  }

  /** Holds the request during CLIENT PAUSE, and until the earlier commands that run on this node are answered. */
  #mustWait(request: Request): boolean {
    const { session } = request
    if (session.unanswered - 1 <= (this.#queues.get(session)?.count ?? 0))
      return this.#gate.isPaused(request)
    request.hold()
    return true
  }

  #forward({ session, command, argv, position }: Request): null {
    const buffer = Buffer.allocUnsafe(DATABASE_MARK_BYTES + argv.end - argv.start)
    const at = writeDatabaseMark(buffer, 0, argv.database)
    const bytes = buffer.subarray(0, at + argv.buffer.copy(buffer, at, argv.start, argv.end))
    const plain = { position, account: session.account, bytes, onlyReads: onlyReads(command) }
    const queue = this.#queueOf(session)
    if (command.nodeCommand?.shardWork === 'watch') {
      session.markWait(position, null)
      queue.add({ ...plain, kind: 'alone', succeeded: outcome => this.#watched(session, outcome) })
    } else if (mayWait(command, argv)) {
      session.markWait(position, { forget: () => queue.end(), unblock: () => false })
      queue.add({ ...plain, kind: 'alone' })
    } else queue.add({ ...plain, kind: 'plain' })
    session.charge(position, Math.min(bytes.length, UNCOUNTED_BYTES_MAX))
    return null
  }

  /** What WATCH has found holds on every replica, so EXEC may meet another leader. */
  #watched(session: Session, { watched }: PipelineOutcome): void {
    const shard = this.#router.ownerOf(NO_KEYS)
    session.watch ??= new Watch()
    session.watch.expect(0, shard)
    // With too many keys EXEC fails, as after a WATCH that was lost.
    if (!session.watch.note(watched)) session.watch.expect(0, shard)
    session.recount()
  }

  #exec({ session, position }: Request, transaction: Transaction): Reply | null {
    const { watch, account } = session
    session.dropTransaction()
    if (watch?.isSure === false) return NULL_ARRAY
    const selects = transaction.steps.some(({ spec }) => spec.name === 'select')
    const queued: QueuedCommand = {
      position,
      account,
      bytes: transaction.sealed(watch).buffer,
      onlyReads: !transaction.writes,
      kind: 'transaction',
      succeeded: ({ database }) => {
        if (selects) session.database = database
      },
    }
    session.replies.mark(position, EXECS)
    // A SELECT in it changes the database of the next command.
    if (selects) session.markWait(position, null)
    this.#queueOf(session).add(queued)
    session.recount()
    session.charge(position, queued.bytes.length)
    return null
  }

  #queueOf(session: Session): PipelineQueue {
    return getOrMake(this.#queues, session, () => new PipelineQueue(this.#queuePorts, session))
  }
}

/** Whether it may run twice. */
function onlyReads({ spec, nodeCommand }: Command): boolean {
  return spec.flags.includes('readonly') || nodeCommand?.atLeader === 'read'
}

/** Whether the command is WAIT or WAITAOF, the node's only commands that block. */
function isWait({ nodeCommand, blocks }: Command): boolean {
  return nodeCommand !== null && blocks !== 'never'
}
