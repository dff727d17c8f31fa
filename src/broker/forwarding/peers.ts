// Forwarding between this node and its peers: hands messages to what was asked and what is served, and sends theirs.
//
// It works outside of the turn, and has a timer only while commands are open. An exception here loses messages, and
// does not end the node.

import type { Clock, Timer } from '../../base/clock.ts'
import type { Faults } from '../../base/faults.ts'
import { getOrMake } from '../../base/get-or-make.ts'
import { FORWARDING_LEVEL, type LevelRange } from '../../base/level.ts'
import type { Counter, Metrics } from '../../base/metrics.ts'
import type { Random } from '../../base/random.ts'
import type { NodeId } from '../../base/types.ts'
import type { ErrorReply } from '../../machine/replies/reply.ts'
import { decodeBatch, encodeBatch } from './batch.ts'
import { PROBE_MS } from './bounds.ts'
import { PeerFlow } from './flow.ts'
import { IncomingCalls, type RunForwarded } from './incoming-calls.ts'
import { OutgoingCalls, type OutgoingRequest } from './outgoing-calls.ts'
import type { Cancel } from './port.ts'
import { notDone, olderBuild } from './refusals.ts'

/** The links to other nodes. */
export interface PeerLinks {
  /** The levels that the build of `peer` knows. Null: the link is down. */
  levelsOf(peer: NodeId): LevelRange | null
  /** What is sent to one peer arrives in order, or not at all. */
  send(peer: NodeId, batch: Buffer): void
}

export type ForwardingPeersPorts = {
  readonly clock: Clock
  readonly random: Random
  readonly metrics: Metrics
  readonly faults: Faults
  readonly run: RunForwarded
}

/** Of the random number of a process. */
const RUN_BYTES = 6
const NO_LINKS: PeerLinks = { levelsOf: () => null, send() {} }

export class ForwardingPeers {
  /** The node sets it. */
  links = NO_LINKS
  readonly #ports: ForwardingPeersPorts
  readonly #flows = new Map<NodeId, PeerFlow>()
  readonly #sent: Counter
  readonly #failures: Counter
  /** Made with the first command. */
  #sides: {
    readonly run: number
    readonly asked: OutgoingCalls
    readonly served: IncomingCalls
  } | null = null
  #timer: Timer | null = null
  #isFlushDue = false

  constructor(ports: ForwardingPeersPorts) {
    const { metrics } = ports
    this.#ports = ports
    this.#sent = metrics.counter('forwarded_commands_total', 'Commands sent to other nodes')
    this.#failures = metrics.counter(
      'forwarded_unanswered_total',
      'Commands sent to other nodes whose reply did not arrive',
    )
  }

  /** Commands of this node that wait for a peer, and commands of peers that are open here. */
  get open(): { readonly asked: number; readonly served: number } {
    return { asked: this.#sides?.asked.count ?? 0, served: this.#sides?.served.count ?? 0 }
  }

  /** Why no command can be sent to `peer` now, or null. */
  refusal(peer: NodeId): ErrorReply | null {
    const levels = this.links.levelsOf(peer)
    if (levels === null) return notDone(`n${peer} is down or cannot be reached`)
    return levels.max < FORWARDING_LEVEL ? olderBuild(`n${peer}`) : null
  }

  request(question: OutgoingRequest): Cancel {
    this.#sent.add()
    const cancel = this.#made().asked.request(question)
    this.#watch()
    return cancel
  }

  receive(from: NodeId, bytes: Buffer): void {
    this.#soon(() => {
      const { asked, served } = this.#made()
      for (const part of this.#flowTo(from).receive(decodeBatch(bytes))) {
        const { kind } = part
        if (kind === 'request' || kind === 'probe' || kind === 'cancel') served.receive(from, part)
        else asked.receive(from, part)
      }
    })
  }

  /** Sends now what would leave after the turn. */
  flush(): void {
    if (this.#isFlushDue) this.#attempt(() => this.#flush())
  }

  /** The link to `peer` broke, or its process has ended. */
  lost(peer: NodeId): void {
    // Also without a flow: what has arrived just before is not handled yet.
    this.#soon(() => {
      this.#sides?.asked.lost(peer)
      this.#sides?.served.lost(peer)
      this.#flows.get(peer)?.forgetSent()
    })
  }

  #made(): { readonly run: number; readonly asked: OutgoingCalls; readonly served: IncomingCalls } {
    if (this.#sides !== null) return this.#sides
    const run = Buffer.from(this.#ports.random.bytes(RUN_BYTES)).readUIntLE(0, RUN_BYTES)
    const flowTo = (peer: NodeId): PeerFlow => this.#flowTo(peer)
    const asked = new OutgoingCalls(flowTo, run, this.#failures)
    this.#sides = { run, asked, served: new IncomingCalls(flowTo, this.#ports.run) }
    return this.#sides
  }

  #flowTo(peer: NodeId): PeerFlow {
    return getOrMake(
      this.#flows,
      peer,
      () => new PeerFlow(this.#made().run, () => this.#flushSoon()),
    )
  }

  #flushSoon(): void {
    if (this.#isFlushDue) return
    this.#isFlushDue = true
    this.#soon(() => this.#flush())
  }

  #flush(): void {
    this.#isFlushDue = false
    for (const [peer, flow] of this.#flows) {
      const batch = flow.take()
      if (batch !== null && this.refusal(peer) === null) this.links.send(peer, encodeBatch(batch))
    }
  }

  #watch(): void {
    const { asked, served } = this.open
    if (this.#timer !== null || asked + served === 0) return
    this.#timer = this.#ports.clock.after(PROBE_MS, () => {
      this.#timer = null
      this.#attempt(() => {
        this.#sides?.asked.probe()
        this.#sides?.served.expire()
        for (const flow of this.#flows.values()) flow.reopenIfStalled()
      })
    })
  }

  #soon(work: () => void): void {
    this.#ports.clock.soon(() => this.#attempt(work))
  }

  #attempt(work: () => void): void {
    try {
      work()
    } catch (error) {
      this.#ports.faults.survive(error, 'forwarding between nodes')
    }
    this.#watch()
  }
}
