// Runs a forwarded pipeline on this node, in a session of its own that passes the gate like that of any client.

import { Argv } from '../../base/argv.ts'
import type { Clock } from '../../base/clock.ts'
import { isDatabase, parseMarked } from '../../base/database.ts'
import type { Faults } from '../../base/faults.ts'
import { limits } from '../../base/limits.ts'
import { ProtobufError } from '../../base/protobuf-reader.ts'
import { readTransaction, type Watched } from '../../base/transaction.ts'
import type { NodeId } from '../../base/types.ts'
import type { ErrorReply, Reply } from '../../machine/replies/reply.ts'
import { replyBytes } from '../../machine/replies/reply-room.ts'
import { NO_KEYS } from '../../topology/route.ts'
import type { CommandIndex } from '../dispatch/command-index.ts'
import type { Router } from '../dispatch/router.ts'
import { clusterDown, inDoubt, leaderChanged, unblocked } from '../refusals.ts'
import type { Session } from '../sessions/session.ts'
import type { SessionClient } from '../sessions/session-client.ts'
import { Transaction } from '../transactions/transaction.ts'
import { Watch } from '../transactions/watch.ts'
import { isRefusal, outcomeReply, type Pipeline } from './pipeline.ts'
import type { ForwardCaller } from './port.ts'
import { notInPipeline, replyTooLarge } from './refusals.ts'
import type { SessionPort } from './runner.ts'

export type PipelinePorts = {
  readonly clock: Clock
  readonly faults: Faults
  readonly index: CommandIndex
  readonly router: Router
  readonly broker: SessionPort
}

const EXEC = Argv.of('EXEC')
/** Commands that begin before other work of the node gets its turn. */
const SLICE = 1024
/** Bytes of all replies. The rest of a forwarded reply is for the watched keys. */
const REPLIES_BYTES_MAX = limits.forwardedBytesMax - limits.watchedBytesMax

export class PipelineRun implements SessionClient {
  readonly #ports: PipelinePorts
  readonly #pipeline: Pipeline
  readonly #done: (reply: Reply) => void
  readonly #session: Session
  readonly #argv = new Argv()
  /** Where the next command begins, and where the last one ends. */
  #at: number
  readonly #end: number
  /** Whether each command that has begun may change something. A transaction counts as one. */
  readonly #writes: boolean[] = []
  readonly #replies: Reply[] = []
  #isExecDue: boolean
  /** No further command begins: this node does not lead, or the pipeline stops at a refusal. */
  #isStopped = false

  /**
   * @param via  the node that the client is connected to
   * @param done gets the outcome (pipeline.ts) once, and not after a cancel
   */
  constructor(
    ports: PipelinePorts,
    { account, address, listener }: ForwardCaller,
    via: NodeId,
    pipeline: Pipeline,
    done: (reply: Reply) => void,
  ) {
    const { watches, start, end } = readTransaction(pipeline.commands, 0)
    this.#ports = ports
    this.#pipeline = pipeline
    this.#done = done
    this.#at = start
    this.#end = end
    this.#isExecDue = pipeline.isTransaction
    const client = { address, listener, localAddress: '', account, via, isPipeline: true }
    this.#session = ports.broker.connect(this, { server: 'admin', ordered: true, ...client })
    this.#session.protocol = pipeline.protocol
    // If MULTI were sent and refused, the commands would run one by one.
    if (pipeline.isTransaction) this.#session.transaction = new Transaction()
    if (watches.length > 0) this.#watch(watches)
  }

  #watch(watches: readonly Watched[]): void {
    const watch = new Watch()
    watch.expect(0, this.#ports.router.ownerOf(NO_KEYS))
    watch.note(watches)
    this.#session.watch = watch
  }

  cancel(): void {
    this.#ports.broker.disconnect(this.#session)
  }

  /** Begins commands until the session pauses. */
  resume(): void {
    try {
      this.#begin()
    } catch (error) {
      this.#ports.faults.survive(error, 'a forwarded pipeline')
      this.broken()
    }
  }

  #begin(): void {
    const { broker, clock } = this.#ports
    const session = this.#session
    for (let begun = 0; this.#hasMore && !session.closed && !session.paused; begun += 1) {
      if (begun === SLICE) {
        clock.soon(() => this.resume())
        return
      }
      const isQueued = this.#isExecDue && this.#at < this.#end
      const { producer, offsets } = this.#pipeline
      const number = this.#writes.length
      const mark = producer
        ? { ...producer, sequence: producer.sequence + (offsets?.[number] ?? number) }
        : null
      broker.execute(session, this.#next(), isQueued ? 0 : 1, mark)
    }
  }

  get #hasMore(): boolean {
    return !this.#isStopped && (this.#at < this.#end || this.#isExecDue)
  }

  #next(): Argv {
    if (this.#at === this.#end) {
      this.#isExecDue = false
      this.#writes.push(this.#session.transaction?.writes === true)
      return EXEC
    }
    const argv = this.#argv
    const session = this.#session
    this.#at = parseMarked(argv, this.#pipeline.commands, this.#at, this.#end)
    const command = this.#at > 0 ? this.#ports.index.find(argv) : null
    if (command === null || !isDatabase(argv.database))
      throw new ProtobufError('a forwarded pipeline without whole commands')
    const isKnown = !('kind' in command)
    if (isKnown && notInPipeline(command) !== null)
      throw new ProtobufError('a forwarded pipeline with a command about its connection')
    session.database = argv.database
    if (!this.#isExecDue) this.#writes.push(isKnown && !command.spec.flags.includes('readonly'))
    return argv
  }

  commandFailed(error: ErrorReply): void {
    if (this.#pipeline.stopsAtRefusal === true && isRefusal(error)) this.#isStopped = true
  }

  /** @param tag 0: the command was to be queued, and EXEC tells if it was not */
  answer(tag: number, reply: Reply): void {
    if (hasNotRun(reply) || isUnknown(reply)) this.#isStopped = true
    if (tag !== 0) this.#replies.push(reply)
    if (!this.#hasMore && this.#replies.length === this.#writes.length) this.#finish(false)
  }

  close(): void {
    this.broken()
  }

  broken(): void {
    this.#finish(true)
  }

  /** @param isBroken commands without a reply will get none */
  #finish(isBroken: boolean): void {
    const session = this.#session
    if (session.closed) return
    const all = this.#replies
    // Reads may be repeated, and so may commands that did not run.
    const lastEffect = all.findLastIndex((reply, i) => this.#writes[i] && !hasNotRun(reply))
    const replies: Reply[] = []
    let room = REPLIES_BYTES_MAX
    for (const [i, reply] of all.entries()) {
      const bytes = replyBytes(reply)
      if (hasNotRun(reply) || isUnknown(reply) || (bytes > room && i > Math.max(lastEffect, 0)))
        break
      replies.push(bytes > room ? replyTooLarge : reply)
      if (bytes <= room) room -= bytes
    }
    const isInDoubt = isBroken || replies.length <= lastEffect
    const { database } = session
    const outcome = { replies, isInDoubt, database, watched: session.watch?.all ?? [] }
    this.cancel()
    this.#done(outcomeReply(outcome))
  }
}

/** Whether the command was refused before it ran. Compares objects, because a script could return the same text. */
function hasNotRun(reply: Reply): boolean {
  if (reply.kind !== 'error') return false
  return reply.redirect !== undefined || reply === leaderChanged || reply === clusterDown
}

function isUnknown(reply: Reply): boolean {
  return reply === inDoubt || reply === unblocked
}
