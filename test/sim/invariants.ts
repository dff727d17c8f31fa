// The invariants of Raft, checked after every event on the nodes, their logs and their messages.
//
// A node is looked at after each of its own events, and only what changed is
// checked, so that the cost of an event stays small. What a ShardLog shows is
// what its node believes to be durable; whether that is true shows at the next
// restart, when the recovered log is compared with what was believed. Numbers in
// comments are those of raft.md 9. 12 is in member-invariants.ts; 15 to 17 are the
// checkers' part. Votes and promises belong to a replica id, not to a node.

import { crc32c } from '../../src/base/crc32c.ts'
import { payloadLevel } from '../../src/base/payload.ts'
import { nodeOf, type ReplicaId } from '../../src/base/replica-id.ts'
import {
  type Index,
  META_SHARD,
  type NodeId,
  type ShardId,
  type Term,
} from '../../src/base/types.ts'
import type { Hello } from '../../src/gen/slotcast/peer/v1/peer.ts'
import { Machine } from '../../src/machine/machine.ts'
import type { Node } from '../../src/node/node.ts'
import type { Message } from '../../src/raft/message.ts'
import type { RaftStatus } from '../../src/raft/status.ts'
import type { Envelope } from '../../src/replica/ports.ts'
import type { Replica } from '../../src/replica/replica.ts'
import type { ShardLog } from '../../src/storage/shard-log.ts'
import type { MetaMachine } from '../../src/topology/meta-machine.ts'
import { levelsOf } from '../../src/transport/hello.ts'
import { BacklogInvariant } from './backlog-invariant.ts'
import { formatConf, hasQuorum } from './conf-history.ts'
import { Counts, fail } from './findings.ts'
import { Ledger } from './ledger.ts'
import { MapInvariants } from './map-invariants.ts'
import { MemberInvariants } from './member-invariants.ts'
import { QueueInvariants } from './queue-invariants.ts'
import type { Scheduler, Us } from './scheduler.ts'
import { SlotInvariants } from './slot-invariants.ts'

/** States are compared behind each so manieth entry: it takes time that grows with the state. */
const STATES_EVERY = 32
const CHUNK_BYTES = 128 * 1024
/** Longer than a pause of a leader, a clogged link and an election timeout together. */
const LONG_DEAD: Us = 10_000_000

/** What was last seen of one replica in one life of its node. */
class View {
  readonly replica: Replica<unknown>
  readonly log: ShardLog
  commit: Index = 0
  /** Up to where the log was compared with what others committed. */
  checked: Index
  applied: Index
  term: Term = 0
  role = 'follower'
  durable: Index = 0
  snapshot: Index = 0
  /** A leader whose log could not be compared yet up to this index: it is not on its disk. */
  completeness: Index = 0
  /** For a leader: what it knew of each peer. Only grows within a term. */
  readonly matches = new Map<ReplicaId, Index>()
  /** For a leader: its commit index when it was elected. */
  commitAtElection: Index = 0

  constructor(replica: Replica<unknown>, log: ShardLog) {
    this.replica = replica
    this.log = log
    this.applied = replica.applied
    this.checked = log.firstIndex() - 1
  }
}

/** What one replica's disk promises, over the lives of its node. */
class Promise_ {
  /** The committed entries it holds durably: it must hold them for ever. */
  held: Index = 0
  term: Term = 0
  vote: ReplicaId = 0
  /** The replica left its shard. A leader that does not know yet may still count what it had. */
  isDropped = false
  /** The replica's log; of a node that is down, as it was when it died. */
  log: ShardLog | null = null
}

export class Invariants {
  readonly #ledgers = new Map<ShardId, Ledger>()
  readonly #views = new Map<NodeId, Map<ShardId, View>>()
  readonly #promises = new Map<string, Promise_>()
  readonly #downSince = new Map<NodeId, Us>()
  readonly #scheduler: Scheduler
  readonly #nodes = new Map<NodeId, Node>()
  /** Nodes whose disks were damaged or emptied. They may lack what they acknowledged, and must know it. */
  readonly #worn = new Set<NodeId>()
  readonly #backlogs = new BacklogInvariant()
  #isMute = false
  readonly counts = new Counts()
  readonly members = new MemberInvariants({
    counts: this.counts,
    stepped: node => this.onStep?.(node),
    isMute: () => this.#isMute,
    isLongDead: node => this.#scheduler.now - (this.#downSince.get(node) ?? Infinity) > LONG_DEAD,
    durable: (replica, shard) =>
      this.#worn.has(nodeOf(replica))
        ? Infinity
        : (this.#promise(replica, shard).log?.lastIndex() ?? 0),
  })
  readonly maps = new MapInvariants(this.counts, this.members)
  readonly queues = new QueueInvariants(this.counts)
  readonly #slots = new SlotInvariants(this.counts, this.maps)
  /** Is told which node is the first to apply a step of a move or of a change of members. */
  onStep: ((node: NodeId) => void) | null = null

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler
  }

  #ledger(shard: ShardId): Ledger {
    let ledger = this.#ledgers.get(shard)
    if (ledger === undefined) {
      ledger = new Ledger()
      this.#ledgers.set(shard, ledger)
    }
    return ledger
  }

  #promise(replica: ReplicaId, shard: ShardId): Promise_ {
    const key = `${nodeOf(replica)}/${shard}/${replica}`
    let promise = this.#promises.get(key)
    if (promise === undefined) {
      promise = new Promise_()
      this.#promises.set(key, promise)
    }
    return promise
  }

  #expect(fault: string | null, node: NodeId, shard: ShardId): void {
    if (fault !== null) fail(node, shard, fault)
  }

  /** A node was started. */
  began(id: NodeId, node: Node): void {
    this.#backlogs.began(id, [...this.#nodes.values()])
    this.#nodes.set(id, node)
    this.#downSince.delete(id)
    this.#views.set(id, new Map())
    this.checkNode(id)
  }

  ended(id: NodeId): void {
    if (this.#nodes.delete(id)) this.#downSince.set(id, this.#scheduler.now)
    this.#views.delete(id)
  }

  /** A node's disk was damaged or emptied: it is released from what it promised. */
  damaged(id: NodeId): void {
    this.#worn.add(id)
    for (const [key, promise] of this.#promises) {
      if (!key.startsWith(`${id}/`)) continue
      promise.held = 0
      promise.log = null
    }
  }

  isWorn(id: NodeId): boolean {
    return this.#worn.has(id)
  }

  get isMute(): boolean {
    return this.#isMute
  }

  /** From now on nothing is looked at: for what happens once promises were broken from outside. */
  mute(): void {
    this.#isMute = true
  }

  /** Looks at everything that an event of node `id` may have changed. */
  checkNode(id: NodeId): void {
    if (this.#isMute) return
    const node = this.#nodes.get(id)
    const views = this.#views.get(id)
    if (node === undefined || views === undefined) return
    let count = 0
    for (const replica of node.replicas()) {
      count += 1
      let view = views.get(replica.shard)
      if (view?.replica !== replica) {
        if (view !== undefined) this.#dropped(view)
        view = new View(replica, node.storage.shard(replica.shard))
        views.set(replica.shard, view)
        this.#watchApply(id, view)
        this.members.watch(replica)
        this.#recovered(id, view)
      }
      this.#lookAt(id, view)
    }
    if (count === views.size) return
    const hosted = new Set(node.replicas())
    for (const [shard, view] of views) {
      if (hosted.has(view.replica)) continue
      views.delete(shard)
      this.#dropped(view)
    }
  }

  #dropped({ replica }: View): void {
    // It comes back, and has to keep all its promises.
    if (replica.machine instanceof Machine && replica.machine.isBroken) {
      this.counts.add('replicas reloaded')
      return
    }
    this.members.dropped(replica)
    this.#promise(replica.raft.id, replica.shard).isDropped = true
  }

  #lookAt(id: NodeId, view: View): void {
    const { replica, log } = view
    const { raft, shard } = replica
    const { term, role, committed, applied } = raft
    const ledger = this.#ledger(shard)
    if (term < view.term) fail(id, shard, `term ${view.term} went back to ${term}`)
    if (committed < view.commit) fail(id, shard, `commit ${view.commit} went back to ${committed}`)
    if (applied > committed || committed > raft.lastIndex)
      fail(id, shard, `applied ${applied}, commit ${committed}, last ${raft.lastIndex}`)
    const durable = log.lastIndex()
    const changed =
      committed !== view.commit || durable !== view.durable || replica.applied !== view.applied
    if (role === 'leader' && (view.role !== 'leader' || view.term !== term))
      this.#elected(id, view, term)
    view.term = term
    view.role = role
    view.commit = committed
    view.durable = durable
    if (!changed) return
    this.members.history(shard).committed(committed, view.applied)
    const snapshot = log.snapshot()
    if (typeof snapshot !== 'string' && snapshot.index !== view.snapshot) {
      view.snapshot = snapshot.index
      this.members.compare(replica, snapshot.index, snapshot.conf)
    }
    this.#checkCounting(id, view, committed)
    this.#learnCommitted(id, view, ledger)
    this.#checkApplied(id, view, ledger)
    this.#checkCompleteness(id, view)
    if (role === 'leader') this.#checkProgress(id, view, raft.status())
  }

  /** 1 and 4: one leader a term, and it has everything that was committed before. */
  #elected(id: NodeId, view: View, term: Term): void {
    const { shard, raft } = view.replica
    const ledger = this.#ledger(shard)
    this.counts.add('elections')
    this.#expect(ledger.lead(term, raft.id), id, shard)
    let last = ledger.last
    while (last > 0 && ledger.committedIn(last) >= term) last -= 1
    if (raft.lastIndex < last)
      fail(id, shard, `leads term ${term} with ${raft.lastIndex} of ${last} committed entries`)
    view.completeness = last
    view.matches.clear()
    view.commitAtElection = raft.committed
  }

  /** Only entries of the leader's own term commit by counting (figure 8). */
  #checkCounting(id: NodeId, view: View, committed: Index): void {
    if (view.role !== 'leader' || committed <= view.commitAtElection) return
    const term = view.log.term(committed)
    if (typeof term !== 'number') return
    this.counts.add('own term')
    if (term !== view.term)
      fail(id, view.replica.shard, `commits ${committed} of term ${term} in ${view.term}`)
  }

  #checkCompleteness(id: NodeId, view: View): void {
    const { shard } = view.replica
    const index = view.completeness
    if (index === 0 || view.role !== 'leader') return
    const expected = this.#ledger(shard).termAt(index)
    if (view.log.term(index) === expected) {
      this.counts.add('completeness')
      view.completeness = 0
    } else if (view.replica.applied >= index && view.log.firstIndex() <= index) {
      fail(id, shard, `leads without committed ${index} of term ${expected}`)
    }
  }

  /** 3, 5, 9: what this node takes for committed is what all others do, and a majority has it. */
  #learnCommitted(id: NodeId, view: View, ledger: Ledger): void {
    const { shard } = view.replica
    const { log } = view
    const promise = this.#promise(view.replica.raft.id, shard)
    promise.log = log
    const hard = log.initialState().hardState
    promise.term = hard.term
    promise.vote = hard.vote
    // The log may still show what an entry or a snapshot that is being written replaces;
    // what is applied, and fits the newest snapshot, is settled.
    const upTo = view.replica.applied
    if (!this.#isSettled(id, shard, log)) return
    if (view.checked < log.firstIndex() - 1) view.checked = log.firstIndex() - 1
    while (view.checked < upTo) {
      const index = view.checked + 1
      const term = log.term(index)
      if (typeof term !== 'number') break
      const isNew = index > ledger.last
      // A commit that this node learned before a snapshot was installed elsewhere shows first here.
      if (index > ledger.last + 1) break
      this.#expect(ledger.commit(index, term, view.term, id), id, shard)
      this.#checkChain(id, shard, log, index, term, ledger)
      if (isNew) this.#checkQuorum(id, shard, index, term)
      view.checked = index
    }
    if (promise.held < view.checked) promise.held = view.checked
  }

  /** Whether the log has taken note of the newest snapshot: one that was received is a file first. */
  #isSettled(id: NodeId, shard: ShardId, log: ShardLog): boolean {
    const newest = this.#nodes.get(id)?.storage.snapshots.newest(shard) ?? null
    return newest === null || log.term(newest.index) === newest.term
  }

  /** 3: the entry below is the one that its leader had below. */
  #checkChain(
    id: NodeId,
    shard: ShardId,
    log: ShardLog,
    index: Index,
    term: Term,
    ledger: Ledger,
  ): void {
    const expected = ledger.previousTermOf(index, term)
    const below = log.term(index - 1)
    if (expected === null || typeof below !== 'number') return
    this.counts.add('log matching')
    if (below !== expected)
      fail(id, shard, `has term ${below} below ${index}:${term}, its leader had ${expected}`)
  }

  /** 9: what is committed is on the disks of a majority. */
  #checkQuorum(id: NodeId, shard: ShardId, index: Index, term: Term): void {
    const holds = (voter: ReplicaId): boolean => {
      if (this.#worn.has(nodeOf(voter))) return true
      const own = this.#promise(voter, shard).log?.term(index)
      return own === term || own === 'compacted'
    }
    const confs = this.members.history(shard).deciding(index)
    this.counts.add('quorum durability')
    if (!confs.some(conf => hasQuorum(conf, holds)))
      fail(id, shard, `took ${index} for committed without a majority of ${confs.map(formatConf)}`)
  }

  /** 5 and 14: equal states at equal indexes, from durable entries only. */
  #checkApplied(id: NodeId, view: View, ledger: Ledger): void {
    const { replica } = view
    if (replica.applied === view.applied || replica.isApplying) return
    if (replica.applied < view.applied)
      fail(id, replica.shard, `applied ${view.applied} went back to ${replica.applied}`)
    view.applied = replica.applied
    // A received snapshot is on disk as a file before the log says so.
    const installed = this.#nodes.get(id)?.storage.snapshots.newest(replica.shard)?.index ?? 0
    if (replica.applied > Math.max(view.log.lastIndex(), installed))
      fail(id, replica.shard, `applied ${replica.applied}, durable ${view.log.lastIndex()}`)
    this.counts.add('digests')
    this.#expect(ledger.digest(replica.applied, replica.machine.digest(), id), id, replica.shard)
  }

  /** 10 and 11: what a leader believes of its followers. */
  #checkProgress(id: NodeId, view: View, status: RaftStatus): void {
    const { shard } = view.replica
    for (const [peer, progress] of status.progress) {
      const { match, next, state, pendingSnapshot } = progress
      const before = view.matches.get(peer) ?? 0
      if (match < before) fail(id, shard, `match of n${peer} went from ${before} to ${match}`)
      view.matches.set(peer, match)
      if (match >= next) fail(id, shard, `n${peer} has match ${match}, next ${next}`)
      if (state === 'snapshot' && pendingSnapshot === 0)
        fail(id, shard, `n${peer} waits for no snapshot`)
      const other = this.#promise(peer, shard)
      if (other.log === null || this.#worn.has(nodeOf(peer)) || other.term > status.term) continue
      if (other.isDropped || !this.#isSettled(nodeOf(peer), shard, other.log)) continue
      this.counts.add('match')
      if (match > other.log.lastIndex() && match >= other.log.firstIndex())
        fail(id, shard, `match ${match} of n${peer}, who has ${other.log.lastIndex()}`)
    }
  }

  /** 5: the same commands at the same indexes. */
  #watchApply(id: NodeId, view: View): void {
    const { machine, shard } = view.replica
    const ledger = this.#ledger(shard)
    const begin = machine.begin.bind(machine)
    const resume = machine.resume.bind(machine)
    let last = view.replica.applied
    machine.begin = (payload, index, outcomes, term) => {
      // 14: in order, once.
      if (index <= last) fail(id, shard, `applies ${index} after ${last}`)
      last = index
      this.counts.add('applied')
      this.#expect(ledger.payload(index, crc32c(payload), id), id, shard)
      if (!this.#isMute && payloadLevel(payload) > this.maps.newest.level)
        fail(id, shard, `level-kept: entry ${index} has level ${payloadLevel(payload)}`)
      begin(payload, index, outcomes, term)
    }
    machine.resume = (most, isAlone) => {
      const isDone = resume(most, isAlone)
      if (isDone) this.#afterEntry(id, view.replica, last)
      return isDone
    }
  }

  #afterEntry(id: NodeId, replica: Replica<unknown>, index: Index): void {
    const { shard, machine } = replica
    if (index % STATES_EVERY === 0) this.#compareState(id, replica, index)
    if (this.#isMute) return
    if (machine instanceof Machine) this.queues.applied(id, shard, index, machine, this.maps.newest)
    const isStep =
      machine instanceof Machine
        ? this.#slots.applied(id, shard, index, machine)
        : shard === META_SHARD && this.maps.applied(id, index, (machine as MetaMachine).map)
    if (isStep) this.onStep?.(id)
  }

  /** 5: the digest is of what was applied; this is of what it came to, the bytes of a snapshot. */
  #compareState(id: NodeId, { shard, machine }: Replica<unknown>, index: Index): void {
    const cut = machine.snapshot()
    let checksum = 0
    for (let chunk = cut.next(CHUNK_BYTES); chunk !== null; chunk = cut.next(CHUNK_BYTES))
      checksum = crc32c(chunk, checksum)
    cut.close()
    this.counts.add('states')
    this.#expect(this.#ledger(shard).state(index, checksum, id), id, shard)
  }

  /** The states of `nodes`, wherever they are. */
  compareStates(nodes: readonly NodeId[]): void {
    for (const id of nodes)
      for (const { replica } of this.#views.get(id)?.values() ?? [])
        this.#compareState(id, replica, replica.applied)
  }

  /** 7 and 8: what a node's disk held when it died is there when it comes back. */
  #recovered(id: NodeId, view: View): void {
    const { shard, raft } = view.replica
    const { log } = view
    const promise = this.#promise(raft.id, shard)
    const ledger = this.#ledger(shard)
    const hard = log.initialState().hardState
    if (promise.log !== null && log.damaged === null) {
      this.counts.add('recoveries')
      if (hard.term < promise.term)
        fail(id, shard, `came back in term ${hard.term}, was in ${promise.term}`)
      if (log.lastIndex() < promise.held)
        fail(id, shard, `came back with ${log.lastIndex()} of ${promise.held} entries`)
      const term = log.term(promise.held)
      const expected = ledger.termAt(promise.held)
      if (typeof term === 'number' && expected !== null && term !== expected)
        fail(id, shard, `came back with term ${term} at ${promise.held}, not ${expected}`)
      const voted = ledger.votedFor(raft.id, hard.term)
      // A vote for itself is how a node withholds it.
      if (voted !== null && hard.vote !== voted && hard.vote !== raft.id)
        fail(id, shard, `came back with a vote for n${hard.vote}, had voted for n${voted}`)
    }
    if (log.damaged !== null) {
      promise.held = 0
      ledger.forget(raft.id, hard.term)
    }
    promise.log = log
    promise.term = hard.term
    promise.vote = hard.vote
  }

  /** No link is made to a removed node, or to one that does not know the level. */
  accepted(id: NodeId, hello: Hello): void {
    const map = this.#nodes.get(id)?.map()
    if (this.#isMute || map?.level === undefined) return
    if (map.removed.has(hello.node))
      fail(id, META_SHARD, `strangers-silent: accepts removed n${hello.node}`)
    if (levelsOf(hello).max < map.level)
      fail(id, META_SHARD, `level-kept: accepts the build of n${hello.node}`)
  }

  /** Looks at what a node says to another. */
  sent(from: NodeId, to: NodeId, envelope: Envelope): void {
    if (this.#isMute) return
    if (envelope.status) this.#backlogs.announced(from, this.#nodes.get(from), envelope.status)
    for (const { shard, message } of envelope.messages) {
      if (nodeOf(message.to) !== to) fail(from, shard, `sends n${to} what is for ${message.to}`)
      this.#sentMessage(from, shard, message)
    }
  }

  #sentMessage(from: NodeId, shard: ShardId, message: Message): void {
    const ledger = this.#ledger(shard)
    switch (message.type) {
      case 'append': {
        let previousTerm = message.logTerm
        for (const entry of message.entries) {
          const { index, term, data } = entry
          this.#expect(ledger.send(index, term, previousTerm, crc32c(data)), from, shard)
          previousTerm = term
        }
        return
      }
      case 'vote':
        // 7: a candidate has voted for itself, durably, before it asks.
        this.#expect(ledger.vote(message.from, message.term, message.from), from, shard)
        this.#checkVote(from, shard, message.term, message.from)
        return
      case 'vote-response':
        if (message.reject) return
        this.#expect(ledger.vote(message.from, message.term, message.to), from, shard)
        this.#checkVote(from, shard, message.term, message.to)
        return
      case 'append-response':
        if (!message.reject) this.#checkAck(from, shard, message)
        return
    }
  }

  /** 8: a vote is on disk before it is told. */
  #checkVote(from: NodeId, shard: ShardId, term: Term, candidate: ReplicaId): void {
    const log = this.#views.get(from)?.get(shard)?.log
    if (log === undefined) return
    const { hardState } = log.initialState()
    this.counts.add('votes')
    if (hardState.term < term || (hardState.term === term && hardState.vote !== candidate))
      fail(from, shard, `tells a vote in term ${term} that is not on its disk`)
  }

  /** 8: what is acknowledged is on disk. */
  #checkAck(from: NodeId, shard: ShardId, message: Message): void {
    const view = this.#views.get(from)?.get(shard)
    if (view === undefined) return
    const { hardState } = view.log.initialState()
    // Late: a leader of a later term has replaced what this speaks of, and with it the one it speaks to.
    if (hardState.term > message.term) return
    this.counts.add('acks')
    const durable = view.log.lastIndex()
    if (message.index > durable)
      fail(from, shard, `acknowledges ${message.index}, its disk has ${durable}`)
    // An old one may tell its leader how far it is on its way to that leader's first entry. Nothing
    // is acknowledged with 0: it tells a leader of an older term of the newer one.
    const { damage } = view.replica
    const isOnItsWay = damage === 'old' && view.log.term(message.index) !== message.term
    if (damage !== null && !isOnItsWay && message.index > 0)
      fail(from, shard, `acknowledges ${message.index} with a damaged log`)
    if (hardState.term < message.term)
      fail(from, shard, `acknowledges in term ${message.term}, which is not on its disk`)
  }
}
