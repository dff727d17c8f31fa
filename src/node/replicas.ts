// The replicas on this node: the meta shard's, and one for each shard that the map places here.

import type { Argv } from '../base/argv.ts'
import { assert } from '../base/assert.ts'
import type { Logger } from '../base/log.ts'
import type { ReplicaId } from '../base/replica-id.ts'
import { type Index, META_SHARD, type Ms, type NodeId, type ShardId } from '../base/types.ts'
import { Hosting } from '../control/hosting.ts'
import { Machine } from '../machine/machine.ts'
import type { Reply } from '../machine/replies/reply.ts'
import type { SnapshotMeta } from '../raft/message.ts'
import { LogView, plainConf } from '../replica/log-view.ts'
import type { Turn } from '../replica/loop/turn.ts'
import type { Requester, SnapshotWriter, StateMachine } from '../replica/ports.ts'
import { Replica } from '../replica/replica.ts'
import type { ReplicaOptions } from '../replica/replica-options.ts'
import type { DiskError } from '../storage/disk.ts'
import type { Storage } from '../storage/storage.ts'
import { MetaMachine, type MetaReply } from '../topology/meta-machine.ts'
import type { ReplicaSet, ShardRecord } from '../topology/slot-map.ts'
import { META_VOTERS_MAX } from '../topology/slot-map.ts'

export type HostedShard = { readonly replica: Replica<Reply>; readonly machine: Machine }

export type NodeReplicasPorts = {
  readonly storage: Storage
  /** The turn is made later: it needs the map, which is here. */
  readonly turn: () => Turn
  readonly logger: Logger
  readonly options: ReplicaOptions
  /** Prepares the machine of a shard, before it gets its state. */
  readonly prepare: (machine: Machine, shard: ShardId) => void
  readonly hosted: (shard: HostedShard) => void
  readonly dropped: (shard: HostedShard) => void
  /** Ends the work on the snapshots of a dropped replica. @returns false: ask again */
  readonly forget: (shard: ShardId) => boolean
  /** Ends the process. */
  readonly exit: (code: number, reason: string) => void
}

/** The requester of a command whose sender finds the outcome in the state. */
const NOBODY: Requester<MetaReply> = { closed: false, answer: () => {}, fail: () => {} }
/** After a start, nodes that are not a shard's home wait so much longer before they campaign. */
const SEEK_LATER_MS: Ms = 300
/** sysexits.h: an input/output error. */
const EXIT_DISK = 74

export class NodeReplicas {
  readonly meta = new MetaMachine()
  /** The hosted shards, without the meta shard. */
  readonly shards = new Map<ShardId, HostedShard>()
  /** All replicas, the meta shard's included. */
  readonly all = new Map<ShardId, Replica<unknown>>()
  readonly #ports: NodeReplicasPorts
  readonly #hosting: Hosting
  #metaReplica: Replica<MetaReply> | null = null
  /** The last entry of the meta shard at the start; 0: it is applied, or there was none. */
  #metaAtStart: Index = 0

  constructor(ports: NodeReplicasPorts) {
    this.#ports = ports
    this.#hosting = new Hosting({
      self: ports.options.self,
      storage: ports.storage,
      map: () => this.meta.map,
      replicas: this.all,
      start: (shard, id) => this.#start(shard, id),
      stop: shard => this.#stop(shard),
      forget: ports.forget,
      schedule: () => ports.turn().schedule(),
      afterWrites: done => {
        ports.turn().persist({ write: null, done })
        ports.turn().schedule()
      },
    })
  }

  get leadsMeta(): boolean {
    return this.#metaReplica?.isLeader === true
  }

  /** Proposal time of the newest entry applied here. */
  get logTime(): Ms {
    let newest = 0
    for (const { machine } of this.shards.values()) newest = Math.max(newest, machine.time)
    return newest
  }

  /**
   * @param members the founders of the cluster, which need not include this node; the first ones vote
   * @param isEmptied this node waits to be readmitted. If it was the only founder, it must not elect itself
   */
  hostMeta(members: readonly NodeId[], isEmptied: boolean): void {
    const voters = members.slice(0, META_VOTERS_MAX)
    const founders = { voters, learners: members.slice(META_VOTERS_MAX) }
    this.#metaReplica = this.#load(META_SHARD, this.#ports.options.self, this.meta, founders)
    this.#metaAtStart = this.#metaReplica.raft.lastIndex
    if (isEmptied) this.#metaReplica.onDamaged('lost')
    else this.#seekLeader(this.#metaReplica, members[0])
  }

  /** Makes and drops replicas as the map says. Runs at the start, and at the end of every turn. */
  reconcile(): void {
    this.#hosting.reconcile()
  }

  /** Lets the logs' caches drop the entries that are applied here, and that no follower lacks. */
  releaseEntries(): void {
    for (const { shard, applied, raft } of this.all.values())
      this.#ports.storage.shard(shard).stored.release(Math.min(applied, raft.matchMin))
  }

  #start(shard: ShardRecord, id: ReplicaId): void {
    const machine = new Machine()
    machine.onBroken = ({ message }) => {
      const fields = { shard: shard.id, reason: message }
      this.#ports.logger.warn(fields, 'a write cannot be finished: the replica is loaded again')
      if (this.shards.get(shard.id)?.machine === machine) this.#hosting.reload(shard.id)
    }
    this.#ports.prepare(machine, shard.id)
    const replica = this.#load(shard.id, id, machine, shard.founders)
    replica.repairState.listed = () => {
      const members = this.meta.map.shard(shard.id)?.members
      return members && this.#hosting.isCurrent ? [...members.voters, ...members.learners] : null
    }
    const hosted = { replica, machine }
    this.shards.set(shard.id, hosted)
    this.#ports.hosted(hosted)
    this.#seekLeader(replica, shard.voters[0])
  }

  #stop(shard: ShardId): void {
    const hosted = this.shards.get(shard)
    if (hosted?.machine.isBroken !== true)
      this.#ports.logger.info({ shard }, 'the replica on this node is dropped')
    if (hosted === undefined) return
    this.shards.delete(shard)
    this.all.delete(shard)
    this.#ports.turn().remove(shard)
    hosted.replica.remove()
    this.#ports.dropped(hosted)
  }

  /** @param done gets null once the command was applied, or why it was not */
  proposeToMeta(command: Argv, done: (refusal: string | null) => void): void {
    const requester: Requester<MetaReply> = {
      closed: false,
      answer: (_tag, { refused }) => {
        if (refused !== null)
          this.#ports.logger.warn({ reason: refused }, 'the meta shard refused a change')
        done(refused)
      },
      fail: (_tag, why) => done(`the map's leader changed (${why}): ask again`),
    }
    const refusal = this.#metaReplica?.requests.propose(requester, 0, command, null, false)
    if (refusal === 'too-large') done('the change is too large')
    else if (refusal !== null) requester.fail(0, 'moved')
  }

  /** Hands a command to the leader of the meta shard, as `Replica.forward` does. @returns false: none is known */
  sendToMetaLeader(command: Argv): boolean {
    const replica = this.#metaReplica
    if (replica?.isLeader !== true) return replica?.forward(command) === true
    return replica.requests.propose(NOBODY, 0, command, null, false) === null
  }

  /** Calls `done` once this node has applied all that the meta shard has committed by now, or with false. */
  catchUpWithMeta(done: (isCurrent: boolean) => void): void {
    const replica = this.#metaReplica
    if (replica === null || replica.isDamaged) {
      done(false)
      return
    }
    const requester = { closed: false, answer: () => done(true), fail: () => done(false) }
    const query = { run: () => ({ refused: null }), needsLeader: true }
    const refusal = replica.isLeader
      ? replica.requests.read(requester, 0, query, false)
      : replica.requests.readStale(requester, 0, query)
    if (refusal !== null) done(false)
  }

  /**
   * Whether this node knows the users of its cluster, perhaps not the newest ones.
   *
   * It does not before it has applied what its own disk had at the start, nor if its log has lost entries. And not
   * before the map counts its data directory: an empty one looks like a new cluster, which has no passwords.
   */
  get knowsUsers(): boolean {
    const replica = this.#metaReplica
    if (replica === null || replica.damage === 'lost') return false
    if (replica.applied < Math.min(this.#metaAtStart, replica.raft.lastIndex)) return false
    this.#metaAtStart = 0
    const { storage, options } = this.#ports
    return this.meta.map.nodes.get(options.self)?.incarnation === storage.dataDir.incarnation
  }

  #seekLeader(replica: Pick<Replica<unknown>, 'seekLeader'>, home: NodeId | undefined): void {
    replica.seekLeader(home === this.#ports.options.self ? 0 : SEEK_LATER_MS)
  }

  /** Makes a replica from what the disk holds: the newest snapshot or else the founders, then the log. */
  #load<R>(
    id: ShardId,
    self: ReplicaId,
    machine: StateMachine<R>,
    { voters, learners }: ReplicaSet,
  ): Replica<R> {
    const { storage, turn, options } = this.#ports
    const log = storage.shard(id)
    const newest = log.snapshot()
    if (typeof newest !== 'string') this.#restore(id, newest, machine.restore())
    const view = new LogView(log, plainConf(voters, learners), error => {
      if (storage.find(id) === log) this.#fetched(id, error)
    })
    const applied = typeof newest === 'string' ? 0 : newest.index
    const replica = new Replica(
      turn(),
      { ...options, self },
      id,
      machine,
      view,
      applied,
      log.damage,
    )
    this.all.set(id, replica as unknown as Replica<unknown>)
    turn().add(replica)
    return replica
  }

  #fetched(id: ShardId, error: DiskError | null): void {
    // An acknowledged entry cannot be read any more. A restart checks the whole log.
    if (error !== null) this.#ports.exit(EXIT_DISK, error.message)
    else this.all.get(id)?.entriesFetched()
  }

  #restore(id: ShardId, meta: SnapshotMeta, writer: SnapshotWriter): void {
    const file = this.#ports.storage.snapshots.open(id, meta)
    assert(
      file !== null,
      () => `shard ${id}: the snapshot at ${meta.index} is recorded and not there`,
    )
    file.readAll(writer)
    file.close()
    writer.finish()
  }
}
