// The commands of one RESP client on their way from a follower to the leader (docs/internals/decisions/0028).
//
// One pipeline is under way at a time, which keeps the order. Commands gather meanwhile. A command is sent again only
// if it has had no effect. If that is unknown, its reply is INDOUBT, for which the server closes the connection.

import type { Clock, Timer } from '../../base/clock.ts'
import { writeTransaction } from '../../base/transaction.ts'
import { type Ms, NO_NODE, type NodeId } from '../../base/types.ts'
import type { ErrorReply, Reply } from '../../machine/replies/reply.ts'
import type { Account } from '../acl/account.ts'
import { LeaderRetry } from '../forwarding/leader-retry.ts'
import { outcomeOf, type PipelineOutcome, type PipelinePort } from '../forwarding/pipeline.ts'
import type { Cancel } from '../forwarding/port.ts'
import { unanswered } from '../forwarding/refusals.ts'
import { inDoubt, leaderDown } from '../refusals.ts'
import type { Session } from '../sessions/session.ts'
import type { LeaderView } from './leader-view.ts'

/** How long a former leader may still answer. If it hangs, its link stays up. */
const FORMER_LEADER_MS: Ms = 1_000
const PIPELINE_COMMANDS_MAX = 1024
/** A larger command travels alone. */
const PIPELINE_BYTES_MAX = 1024 * 1024

export type QueuedCommand = {
  readonly position: number
  readonly account: Account
  /** The command with the mark of its database, or a sealed transaction. */
  readonly bytes: Buffer
  readonly onlyReads: boolean
  /** `alone`: no other command shares its pipeline, because it may wait, or because its outcome changes the session. */
  readonly kind: 'plain' | 'alone' | 'transaction'
  /** Called before the reply is given, unless that is an error. */
  readonly succeeded?: (outcome: PipelineOutcome) => void
}

export type QueuePorts = {
  readonly clock: Clock
  readonly view: LeaderView
  readonly forwarder: PipelinePort
  /** The queue has no more commands, and is not used again. */
  readonly ended: (session: Session) => void
}

type Call = { readonly node: NodeId; readonly onlyReads: boolean; cancel: Cancel | null }

export class PipelineQueue {
  readonly #ports: QueuePorts
  readonly #session: Session
  /** Commands without a reply, the oldest first. */
  #commands: QueuedCommand[] = []
  #call: Call | null = null
  /** Ends a call to a former leader. */
  #callTimer: Timer | null = null
  readonly #leaderRetry: LeaderRetry
  #isOver = false

  /** The first pipeline leaves once the input that has arrived is handled. */
  constructor(ports: QueuePorts, session: Session) {
    this.#ports = ports
    this.#session = session
    this.#leaderRetry = new LeaderRetry(ports.clock)
    this.#sendSoon()
  }

  get count(): number {
    return this.#commands.length
  }

  add(queued: QueuedCommand): void {
    this.#commands.push(queued)
  }

  /** The client is gone. A wait ends on the leader too. */
  end(): void {
    if (this.#isOver) return
    this.#isOver = true
    this.#stopTimers()
    this.#call?.cancel?.()
    this.#call = null
    this.#ports.ended(this.#session)
  }

  /** `leader` leads from now on. */
  follow(leader: NodeId): void {
    const call = this.#call
    if (call === null) this.#sendSoon()
    else if (call.node !== leader)
      this.#callTimer ??= this.#ports.clock.after(FORMER_LEADER_MS, () => {
        call.cancel?.()
        this.#answered(call, unanswered(`n${call.node} does not answer`, call.onlyReads))
      })
  }

  #sendSoon(): void {
    this.#ports.clock.soon(() => this.#guarded(() => this.#send()))
  }

  #send(): void {
    if (this.#call !== null || this.#isOver) return
    this.#stopTimers()
    const session = this.#session
    const [first] = this.#commands
    if (first === undefined || session.closed) {
      this.end()
      return
    }
    const node = this.#ports.view.leader
    if (node === NO_NODE) {
      this.#retry(leaderDown)
      return
    }
    const taken = this.#leading(first)
    const isTransaction = first.kind === 'transaction'
    const commands = isTransaction
      ? first.bytes
      : writeTransaction([], taken.length, Buffer.concat(taken.map(({ bytes }) => bytes)))
    const call: Call = { node, onlyReads: taken.every(each => each.onlyReads), cancel: null }
    this.#call = call
    call.cancel = this.#ports.forwarder.pipeline(
      { account: first.account, address: session.address, listener: session.listener },
      node,
      { commands, isTransaction, protocol: session.protocol },
      call.onlyReads,
      reply => this.#answered(call, reply),
    )
  }

  /** The commands at the head of the queue that share a pipeline. */
  #leading(first: QueuedCommand): readonly QueuedCommand[] {
    let count = 1
    let bytes = first.bytes.length
    for (; first.kind === 'plain' && count < PIPELINE_COMMANDS_MAX; count += 1) {
      const next = this.#commands[count]
      if (next?.kind !== 'plain' || next.account !== first.account) break
      bytes += next.bytes.length
      if (bytes > PIPELINE_BYTES_MAX) break
    }
    return this.#commands.slice(0, count)
  }

  #answered(call: Call, reply: Reply): void {
    if (this.#call !== call) return
    this.#call = null
    this.#stopTimers()
    this.#guarded(() => {
      if (reply.kind !== 'error') this.#settle(outcomeOf(reply))
      else if (reply.text.startsWith('TRYAGAIN ')) this.#retry(reply)
      // Nobody knows how many commands have run. Other errors are about the user, and hold for all.
      else this.#failAll(call.onlyReads || reply.text.startsWith('NOAUTH ') ? reply : inDoubt)
    })
  }

  #settle(outcome: PipelineOutcome): void {
    const { replies, isInDoubt } = outcome
    for (const [i, { position, succeeded }] of this.#commands.splice(0, replies.length).entries()) {
      const reply = replies[i] as Reply
      if (reply.kind !== 'error') succeeded?.(outcome)
      this.#session.answer(position, reply)
    }
    if (replies.length > 0) this.#leaderRetry.reset()
    if (isInDoubt) this.#failAll(inDoubt)
    else if (replies.length === 0) this.#retry(leaderDown)
    else if (this.#commands.length === 0) this.end()
    else this.#sendSoon()
  }

  /** No command has had an effect. @param refusal their reply if they have waited long enough */
  #retry(refusal: ErrorReply): void {
    const retry = this.#leaderRetry
    if (retry.isStale) retry.reset()
    if (!retry.schedule(() => this.#sendSoon())) this.#failAll(refusal)
  }

  #failAll(reply: ErrorReply): void {
    const failed = this.#commands
    this.#commands = []
    this.end()
    for (const { position } of failed) this.#session.answer(position, reply)
  }

  #stopTimers(): void {
    this.#leaderRetry.cancel()
    this.#callTimer?.cancel()
    this.#callTimer = null
  }

  /** A bug in the work for this client ends its connection and nothing else. */
  #guarded(work: () => void): void {
    try {
      work()
    } catch (error) {
      this.#session.fault(error)
      this.#failAll(inDoubt)
    }
  }
}
