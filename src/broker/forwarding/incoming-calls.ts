// The commands that peers have forwarded to this node, until their replies have left.

import { limits } from '../../base/limits.ts'
import type { NodeId } from '../../base/types.ts'
import type { Reply } from '../../machine/replies/reply.ts'
import { replyBytes } from '../../machine/replies/reply-room.ts'
import { Assembly } from './assembly.ts'
import type { ForwardPart } from './batch.ts'
import { BYTES_MAX, COMMANDS_MAX, SILENT_PROBES_MAX } from './bounds.ts'
import type { Outgoing, PeerFlow } from './flow.ts'
import type { Cancel } from './port.ts'
import { replyTooLarge } from './refusals.ts'
import { encodeReply } from './reply-codec.ts'
import { decodeRequest, type ForwardedRequest } from './request-codec.ts'

/** Runs a command for a client of `peer`. `done` may be called at once. */
export type RunForwarded = (
  peer: NodeId,
  request: ForwardedRequest,
  done: (reply: Reply) => void,
) => Cancel

type Job = {
  readonly peer: NodeId
  readonly id: number
  /** The request while its parts arrive; null: it is complete. */
  request: Assembly | null
  cancel: Cancel | null
  reply: Outgoing | null
  /** The size of the request, and later that of the reply. */
  bytes: number
  /** Intervals since the peer last mentioned it. */
  silence: number
}

export class IncomingCalls {
  readonly #flowTo: (peer: NodeId) => PeerFlow
  readonly #run: RunForwarded
  readonly #jobs = new Map<string, Job>()
  #bytes = 0

  constructor(flowTo: (peer: NodeId) => PeerFlow, run: RunForwarded) {
    this.#flowTo = flowTo
    this.#run = run
  }

  get count(): number {
    return this.#jobs.size
  }

  receive(from: NodeId, part: ForwardPart): void {
    const isFirst = part.kind === 'request' && part.offset === 0
    const job = this.#jobs.get(keyOf(from, part.id)) ?? (isFirst ? this.#open(from, part) : null)
    if (part.kind === 'probe') this.#flowTo(from).signal(job === null ? 'unknown' : 'open', part.id)
    if (job === null) return
    // Probes must not keep a request open whose last parts were lost.
    if (job.request === null || part.kind !== 'probe') job.silence = 0
    if (part.kind === 'cancel') this.#remove(job)
    else if (part.kind === 'request') this.#takeRequest(job, part)
  }

  #open(peer: NodeId, part: ForwardPart): Job | null {
    const { id, size } = part
    const isFull = this.#jobs.size >= COMMANDS_MAX || this.#bytes + size > BYTES_MAX
    if (isFull || size > limits.forwardedBytesMax) {
      this.#flowTo(peer).signal('busy', id)
      return null
    }
    const request = new Assembly(part)
    const job: Job = { peer, id, request, cancel: null, reply: null, bytes: size, silence: 0 }
    this.#jobs.set(keyOf(peer, id), job)
    this.#bytes += size
    return job
  }

  #takeRequest(job: Job, part: ForwardPart): void {
    const { request } = job
    if (request === null) return
    if (!request.add(part)) this.#giveUp(job)
    else if (request.isComplete) {
      job.request = null
      const done = (reply: Reply): void => this.#attempt(job, () => this.#answer(job, reply))
      this.#attempt(job, () => {
        job.cancel = this.#run(job.peer, decodeRequest(request.body), done)
      })
    }
  }

  /** After an exception the peer must not wait for a reply. */
  #attempt(job: Job, work: () => void): void {
    try {
      work()
    } catch (error) {
      this.#giveUp(job)
      throw error
    }
  }

  #answer(job: Job, reply: Reply): void {
    let body = encodeReply(replyBytes(reply) > limits.forwardedBytesMax ? replyTooLarge : reply)
    // The estimate counts characters, and not their bytes.
    if (body.length > limits.forwardedBytesMax) body = encodeReply(replyTooLarge)
    this.#bytes += body.length - job.bytes
    job.bytes = body.length
    if (this.#bytes > BYTES_MAX) {
      this.#giveUp(job)
      return
    }
    job.reply = { kind: 'reply', id: job.id, body, offset: 0, left: () => this.#remove(job) }
    this.#flowTo(job.peer).send(job.reply)
  }

  /** Call it every PROBE_MS. It ends the commands of a peer that has died, or whose cancel was lost. */
  expire(): void {
    for (const job of this.#jobs.values()) {
      job.silence += 1
      if (job.silence > SILENT_PROBES_MAX) this.#remove(job)
    }
  }

  /** The link to `peer` broke. */
  lost(peer: NodeId): void {
    for (const job of this.#jobs.values()) if (job.peer === peer) this.#giveUp(job)
  }

  #giveUp(job: Job): void {
    this.#remove(job)
    this.#flowTo(job.peer).signal('unknown', job.id)
  }

  #remove({ peer, id, bytes, reply, cancel }: Job): void {
    if (!this.#jobs.delete(keyOf(peer, id))) return
    this.#bytes -= bytes
    if (reply !== null) this.#flowTo(peer).withdraw(reply)
    cancel?.()
  }
}

function keyOf(peer: NodeId, id: number): string {
  return `${peer}/${id}`
}
