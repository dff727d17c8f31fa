// Gathers what leaves in this turn: one envelope for each peer, whatever the number of shards.
//
// An append without entries tells a follower the commit index only. It is delayed for a moment. Under load the next
// append with entries tells the same, which saves a message and its answer. At rest a coalesced heartbeat tells it,
// which needs no answer of its own (heartbeats.ts).

import type { Clock } from '../../base/clock.ts'
import { getOrMake } from '../../base/get-or-make.ts'
import { nodeOf } from '../../base/replica-id.ts'
import { META_SHARD, type Ms, type NodeId, type ShardId } from '../../base/types.ts'
import type { Message } from '../../raft/message.ts'
import type { Condition } from '../conditions.ts'
import type {
  Envelope,
  Lead,
  Network,
  ReplicaLogState,
  SnapshotAck,
  SnapshotChunk,
} from '../ports.ts'

/** An envelope that is being filled. */
type Draft = {
  messages: { shard: ShardId; message: Message }[]
  chunks: SnapshotChunk[]
  acks: SnapshotAck[]
  leads: readonly Lead[]
  standings: readonly ReplicaLogState[]
  facts: Uint8Array
  /** Set at most once between two calls of `flush`. */
  pubsub: Uint8Array
  condition: Condition | null
  wall: Ms
  freeBytes: number | undefined
  heartbeats: { readonly sent: number[]; readonly answered: number[] } | null
  moves?: Uint8Array[]
}

const NONE = new Uint8Array(0)
/** How long a commit index is delayed. While nothing else is sent, followers apply that much later. */
const LINGER_MS: Ms = 2
/** The same while entries keep coming. The next ones will probably tell it, so fewer timers and messages are needed. */
const BUSY_LINGER_MS: Ms = 10

export class Outbox {
  readonly #drafts = new Map<NodeId, Draft>()
  /** By peer and shard: the newest append without entries, which is delayed. */
  readonly #lingering = new Map<NodeId, Map<ShardId, Message>>()
  readonly #network: Network
  readonly #clock: Clock
  readonly #lost: (peer: NodeId, envelope: Envelope) => void
  readonly #isToldByHeartbeat: (shard: ShardId, message: Message) => boolean
  /** The timer for delayed appends is running. */
  #timed = false
  /** Entries have replaced a delayed append since that timer was last set. */
  #isBusy = false

  /**
   * @param lost is called with each envelope that the network did not take
   * @param isToldByHeartbeat gets each delayed append. If a heartbeat took its commit index, it is not sent
   */
  constructor(
    network: Network,
    clock: Clock,
    lost: (peer: NodeId, envelope: Envelope) => void,
    isToldByHeartbeat: (shard: ShardId, message: Message) => boolean = () => false,
  ) {
    this.#network = network
    this.#clock = clock
    this.#lost = lost
    this.#isToldByHeartbeat = isToldByHeartbeat
  }

  message(shard: ShardId, message: Message): void {
    if (message.type !== 'append') {
      this.to(nodeOf(message.to)).messages.push({ shard, message })
      return
    }
    if (message.entries.length === 0) {
      this.#linger(shard, message)
      return
    }
    // This append has a commit index itself, which is no older than that of the delayed one.
    const isReplaced = this.#lingering.get(nodeOf(message.to))?.delete(shard)
    // Each step of a move waits until other nodes have applied the map, so changes of the map are no load.
    if (isReplaced && shard !== META_SHARD) this.#isBusy = true
    this.to(nodeOf(message.to)).messages.push({ shard, message })
  }

  /** The envelope that the next `flush` sends to `peer`. */
  to(peer: NodeId): Draft {
    return getOrMake(this.#drafts, peer, newDraft)
  }

  /** The coalesced heartbeats in that envelope. */
  heartbeatsTo(peer: NodeId): NonNullable<Draft['heartbeats']> {
    const draft = this.to(peer)
    draft.heartbeats ??= { sent: [], answered: [] }
    return draft.heartbeats
  }

  /** Bytes that the link to a peer has left for pub/sub. */
  room(to: NodeId): number {
    return this.#network.room?.(to) ?? Number.POSITIVE_INFINITY
  }

  /** Sends all envelopes and the delayed commit indexes, and has them leave before this turn goes on. */
  flushAll(): void {
    this.#flushLingering()
    this.#network.flush?.()
  }

  /** Sends all envelopes. They leave after this turn. */
  flush(): void {
    if (this.#drafts.size === 0) return
    for (const [peer, draft] of this.#drafts) this.#join(peer, draft)
    const drafts = [...this.#drafts]
    this.#drafts.clear()
    for (const [peer, draft] of drafts) {
      if (!this.#network.send(peer, draft)) this.#lost(peer, draft)
    }
  }

  #linger(shard: ShardId, message: Message): void {
    getOrMake(this.#lingering, nodeOf(message.to), () => new Map()).set(shard, message)
    if (this.#timed) return
    this.#timed = true
    const delay = this.#isBusy ? BUSY_LINGER_MS : LINGER_MS
    this.#isBusy = false
    this.#clock.after(delay, () => {
      this.#timed = false
      this.#flushLingering()
    })
  }

  #flushLingering(): void {
    for (const [peer, messages] of this.#lingering) if (messages.size > 0) this.to(peer)
    this.flush()
  }

  #join(peer: NodeId, draft: Draft): void {
    const lingering = this.#lingering.get(peer)
    if (lingering === undefined || lingering.size === 0) return
    for (const [shard, message] of lingering)
      if (!this.#isToldByHeartbeat(shard, message)) draft.messages.push({ shard, message })
    lingering.clear()
  }
}

function newDraft(): Draft {
  return {
    messages: [],
    chunks: [],
    acks: [],
    leads: [],
    standings: [],
    facts: NONE,
    pubsub: NONE,
    condition: null,
    wall: 0,
    freeBytes: undefined,
    heartbeats: null,
  }
}
