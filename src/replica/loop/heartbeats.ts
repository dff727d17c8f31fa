// Coalesced heartbeats, as in CockroachDB and TiKV: one record between two nodes for all shards at rest.
//
// The leader of a shard uses the record for followers that have all of its entries. There a heartbeat only says that
// the leader is alive and what is committed, and its answer only that the follower is alive. Such answers wait for the
// next whole turn. All other heartbeats are messages of their own, and are answered at once: those that confirm reads
// (raft.md 7), and those to followers that lack entries (raft.md 3.7).
//
// Most nodes of a large cluster are learners of the meta shard. They never campaign, so they get heartbeats only as
// often as in an idle cluster, if possible in the envelope with the leader's status.

import type { Clock } from '../../base/clock.ts'
import { generationOf, nodeOf, type ReplicaId, replicaId } from '../../base/replica-id.ts'
import {
  type Index,
  META_SHARD,
  type Ms,
  type NodeId,
  type ShardId,
  type Term,
} from '../../base/types.ts'
import { makeMessage } from '../../raft/core.ts'
import type { Message } from '../../raft/message.ts'
import type { CoalescedHeartbeats } from '../ports.ts'
import type { Replica } from '../replica.ts'
import type { Outbox } from './outbox.ts'
import { IDLE_TICKS_MAX } from './tick-plan.ts'

type Member = Pick<Replica<unknown>, 'receive' | 'tryIdleHeartbeat' | 'raft'>

const SHARD_SPAN = 2 ** 16
const GENERATION_SPAN = 2 ** 18
/** The part of an election timeout after which a learner of the meta shard gets the next heartbeat. */
const LEARNER_PAUSE = 0.45

/** A shard and the generations of two replicas as one number of 52 bits. Between founders it is the shard. */
function pairOf(shard: ShardId, leader: ReplicaId, follower: ReplicaId): number {
  return shard + SHARD_SPAN * (generationOf(leader) + GENERATION_SPAN * generationOf(follower))
}

function leaderIn(pair: number, node: NodeId): ReplicaId {
  return replicaId(node, Math.floor(pair / SHARD_SPAN) % GENERATION_SPAN)
}

function followerIn(pair: number, node: NodeId): ReplicaId {
  return replicaId(node, Math.floor(pair / (SHARD_SPAN * GENERATION_SPAN)))
}

export class Heartbeats {
  readonly #self: NodeId
  readonly #outbox: Outbox
  readonly #replicas: ReadonlyMap<ShardId, Member>
  /** For each peer whose link works: the pairs whose heartbeats are to be answered, with their terms. */
  readonly #answers = new Map<NodeId, Map<number, Term>>()
  /** For each peer: the last answers, and the tick at which they left. */
  readonly #last = new Map<
    NodeId,
    { readonly answered: readonly number[]; readonly tick: number }
  >()
  /** For each learner of the meta shard: its last heartbeat. */
  readonly #told = new Map<NodeId, { readonly commit: Index; readonly at: Ms }>()
  readonly #clock: Clock
  readonly #electionMs: Ms

  constructor(
    self: NodeId,
    outbox: Outbox,
    replicas: ReadonlyMap<ShardId, Member>,
    clock: Clock,
    electionMs: Ms,
  ) {
    this.#clock = clock
    this.#electionMs = electionMs
    this.#self = self
    this.#outbox = outbox
    this.#replicas = replicas
  }

  linked(peer: NodeId): void {
    this.#answers.set(peer, new Map())
  }

  unlinked(peer: NodeId): void {
    this.#answers.delete(peer)
    this.#last.delete(peer)
    this.#told.delete(peer)
  }

  /** Sends a heartbeat to a follower that has all entries of its leader. */
  send(shard: ShardId, message: Message): void {
    if (shard === META_SHARD && this.#skipsLearner(message)) return
    if (!this.#coalesce(shard, message)) this.#outbox.message(shard, message)
  }

  #skipsLearner({ to, commit }: Message): boolean {
    if (!this.#replicas.get(META_SHARD)?.raft.conf.learners.includes(to)) return false
    const [peer, at] = [nodeOf(to), this.#clock.monotonic()]
    const last = this.#told.get(peer)
    const isRecent = last?.commit === commit && at - last.at < LEARNER_PAUSE * this.#electionMs
    if (isRecent && !this.#outbox.hasStatusFor(peer)) return true
    this.#told.set(peer, { commit, at })
    return false
  }

  /**
   * Sends the commit index of an append without entries, if its receiver has acknowledged all entries.
   *
   * @returns false: nothing was sent
   */
  sendCommit(shard: ShardId, message: Message): boolean {
    if (!this.#replicas.get(shard)?.raft.hasAll(message.to)) return false
    return this.#coalesce(shard, message)
  }

  /** @returns false: the link is down */
  #coalesce(shard: ShardId, { from, to, term, commit }: Message): boolean {
    const peer = nodeOf(to)
    if (!this.#answers.has(peer)) return false
    this.#outbox.heartbeatsTo(peer).sent.push(pairOf(shard, from, to), term, commit)
    return true
  }

  receive(from: NodeId, { sent, answered }: CoalescedHeartbeats): void {
    // After the end of a link its last record may still wait here.
    const answers = this.#answers.get(from)
    for (let i = 0; i + 2 < sent.length; i += 3) {
      const [pair = 0, term = 0, commit = 0] = sent.slice(i, i + 3)
      const replica = this.#replicas.get(pair % SHARD_SPAN)
      const leader = leaderIn(pair, from)
      const to = followerIn(pair, this.#self)
      if (replica?.raft.id !== to) continue
      if (answers !== undefined && replica.tryIdleHeartbeat(leader, term, commit))
        answers.set(pair, term)
      else replica.receive(makeMessage('heartbeat', leader, to, { term, commit }))
    }
    for (let i = 0; i + 1 < answered.length; i += 2) {
      const [pair = 0, term = 0] = answered.slice(i, i + 2)
      const to = leaderIn(pair, this.#self)
      const answer = makeMessage('heartbeat-response', followerIn(pair, from), to, { term })
      this.#replicas.get(pair % SHARD_SPAN)?.receive(answer)
    }
  }

  /**
   * Sends the answers that wait.
   *
   * @param isSleepy this node sleeps from now on. Then recent answers are repeated. Otherwise a heartbeat that comes
   *   just after this call would leave its leader without an answer for two sleeps, and the leader would step down
   */
  answer(tick: number, isSleepy: boolean): void {
    for (const [peer, answers] of this.#answers) {
      const isNew = answers.size > 0
      if (isNew) {
        const answered: number[] = []
        for (const [pair, term] of answers) answered.push(pair, term)
        this.#last.set(peer, { answered, tick })
        answers.clear()
      }
      const last = this.#last.get(peer)
      if (last === undefined || !(isNew || (isSleepy && tick - last.tick <= IDLE_TICKS_MAX)))
        continue
      const { answered } = this.#outbox.heartbeatsTo(peer)
      for (const number of last.answered) answered.push(number)
    }
  }
}
