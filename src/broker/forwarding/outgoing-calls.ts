// The commands that this node has forwarded to peers, until their replies have arrived.

import { limits } from '../../base/limits.ts'
import type { Counter } from '../../base/metrics.ts'
import type { NodeId } from '../../base/types.ts'
import type { Reply } from '../../machine/replies/reply.ts'
import { Assembly } from './assembly.ts'
import type { ForwardPart } from './batch.ts'
import { BYTES_MAX, SILENT_PROBES_MAX } from './bounds.ts'
import type { Outgoing, PeerFlow } from './flow.ts'
import type { Cancel } from './port.ts'
import { tooManyForwarded, unanswered } from './refusals.ts'
import { decodeReply } from './reply-codec.ts'

export type OutgoingRequest = {
  readonly peer: NodeId
  /** The encoded request. */
  readonly body: Buffer
  /** The command has no effect. */
  readonly onlyReads: boolean
  readonly done: (reply: Reply) => void
}

type Call = OutgoingRequest & {
  readonly request: Outgoing
  reply: Assembly | null
  /** Intervals since the peer last mentioned it. */
  silence: number
}

export class OutgoingCalls {
  readonly #flowTo: (peer: NodeId) => PeerFlow
  readonly #failures: Counter
  readonly #calls = new Map<number, Call>()
  #lastId: number
  /** Of the replies that are arriving. */
  #bytes = 0

  /** @param firstId random, so that no reply to an earlier process of this node finds a command */
  constructor(flowTo: (peer: NodeId) => PeerFlow, firstId: number, failures: Counter) {
    this.#flowTo = flowTo
    this.#lastId = firstId
    this.#failures = failures
  }

  get count(): number {
    return this.#calls.size
  }

  request(question: OutgoingRequest): Cancel {
    this.#lastId += 1
    const request: Outgoing = { kind: 'request', id: this.#lastId, body: question.body, offset: 0 }
    const call: Call = { ...question, request, reply: null, silence: 0 }
    this.#calls.set(request.id, call)
    this.#flowTo(call.peer).send(request)
    return () => this.#abandon(call)
  }

  receive(from: NodeId, part: ForwardPart): void {
    const call = this.#calls.get(part.id)
    if (call?.peer !== from) return
    call.silence = 0
    if (part.kind === 'reply') this.#takeReply(call, part)
    else if (part.kind === 'unknown') this.#fail(call, `the reply of n${from} was lost`)
    else if (part.kind === 'busy') this.#end(call, tooManyForwarded)
  }

  #takeReply(call: Call, part: ForwardPart): void {
    if (call.reply === null) {
      if (part.size > limits.forwardedBytesMax || this.#bytes + part.size > BYTES_MAX) {
        this.#fail(call, 'too many large replies to forwarded commands are in flight')
        return
      }
      call.reply = new Assembly(part)
      this.#bytes += part.size
    }
    if (!call.reply.add(part)) this.#fail(call, `the reply of n${call.peer} was lost`)
    else if (call.reply.isComplete) this.#end(call, decodeReply(call.reply.body))
  }

  /** Call it every PROBE_MS. */
  probe(): void {
    for (const call of this.#calls.values()) {
      call.silence += 1
      if (call.silence > SILENT_PROBES_MAX) this.#fail(call, `n${call.peer} does not answer`)
      else if (call.request.offset > 0) this.#flowTo(call.peer).signal('probe', call.request.id)
    }
  }

  /** The link to `peer` broke. */
  lost(peer: NodeId): void {
    for (const call of this.#calls.values())
      if (call.peer === peer) this.#fail(call, `the link to n${peer} broke`)
  }

  #fail(call: Call, why: string): void {
    const { request } = call
    this.#failures.add()
    this.#abandon(call)
    call.done(unanswered(why, call.onlyReads || request.offset < request.body.length))
  }

  #end(call: Call, reply: Reply): void {
    this.#remove(call)
    call.done(reply)
  }

  #abandon(call: Call): void {
    const { id, offset } = call.request
    if (this.#remove(call) && offset > 0) this.#flowTo(call.peer).signal('cancel', id)
  }

  /** @returns whether it was open */
  #remove({ peer, request, reply }: Call): boolean {
    if (!this.#calls.delete(request.id)) return false
    this.#bytes -= reply?.body.length ?? 0
    this.#flowTo(peer).withdraw(request)
    return true
  }
}
