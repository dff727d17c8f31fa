// A broker over shards that apply commands at once: real machines, no Raft, no disk.
//
// By default a shard answers within the call. A `manual` shard keeps its commands until `run`, so that a test decides
// when and how they end.

import { Argv } from '../../../src/base/argv.ts'
import type { Clock, Timer } from '../../../src/base/clock.ts'
import { parseMarked } from '../../../src/base/database.ts'
import type { Faults } from '../../../src/base/faults.ts'
import { FIRST_LEVEL, type Level } from '../../../src/base/level.ts'
import type { Logger } from '../../../src/base/log.ts'
import { Metrics } from '../../../src/base/metrics.ts'
import { fitsEntry } from '../../../src/base/multibulk.ts'
import type { NodeId, ShardId } from '../../../src/base/types.ts'
import { Wait } from '../../../src/base/wait.ts'
import { Broker } from '../../../src/broker/broker.ts'
import type {
  BrokerOptions,
  BrokerPorts,
  NoSlotsOptions,
  ProducerMark,
  ReplicaPort,
  SnapshotsPort,
} from '../../../src/broker/ports.ts'
import type { Session } from '../../../src/broker/sessions/session.ts'
import type { SessionClient } from '../../../src/broker/sessions/session-client.ts'
import { Machine } from '../../../src/machine/machine.ts'
import type { Reply } from '../../../src/machine/replies/reply.ts'
import { ProposalBatch } from '../../../src/replica/batch.ts'
import type { WaitingCommand } from '../../../src/replica/open-requests.ts'
import type { FailureReason, Query, ReplicaRefusal, Requester } from '../../../src/replica/ports.ts'
import { calendar } from '../../../src/system/calendar.ts'
import { luaPort } from '../../../src/system/lua.ts'
import { sha256 } from '../../../src/system/sha256.ts'
import { type NodeInfo, type ShardInfo, SlotMap } from '../../../src/topology/slot-map.ts'
import { FakeClock } from '../../support/clock.ts'
import { idleProcess } from '../../support/idle-process.ts'
import { quiet } from '../../support/logger.ts'
import { MemoryUsers } from '../../support/memory-users.ts'
import { strictFaults } from '../../support/strict-faults.ts'

type Work = {
  readonly requester: Requester<Reply>
  readonly tag: number
  readonly query: Query<Reply> | null
  readonly payload: Buffer | null
  /** Where in `payload` the command begins. */
  readonly start: number
  readonly afterWrites: boolean
  timer?: Timer
  keys?: readonly string[]
}

export class RigShard implements ReplicaPort {
  readonly shard: ShardId
  readonly machine = new Machine()
  readonly clock: Clock
  isLeader = true
  isCutOff = false
  hearsLeader = true
  author: Requester<Reply> | null = null
  isDamaged = false
  isVoter = true
  leader: NodeId = 1
  term = 1
  manual = false
  refusal: ReplicaRefusal | null = null
  applied = 0
  level = FIRST_LEVEL
  /** Commands that have not run yet. */
  queue: Work[] = []
  readonly #batch = new ProposalBatch<Reply>()
  waiting: Work[] = []
  forgotten: Requester<Reply>[] = []
  /** Other voters that have all entries. */
  followers = 1

  constructor(shard: ShardId, clock: Clock) {
    this.shard = shard
    this.clock = clock
  }

  get commit(): number {
    return this.applied
  }

  get requests(): this {
    return this
  }

  waitOf(requester: Requester<Reply>, tag: number): WaitingCommand | null {
    const work = this.waiting.find(other => other.requester === requester && other.tag === tag)
    if (work === undefined) return null
    const argv = new Argv()
    if (work.payload !== null) parseMarked(argv, work.payload, work.start, work.payload.length)
    return { argv: work.payload === null ? null : argv, keys: work.keys ?? [] }
  }

  blockedOn(key: string): readonly Argv[] {
    const waits = this.waiting.map(({ requester, tag }) => this.waitOf(requester, tag))
    return waits.flatMap(wait => (wait?.keys.includes(key) ? (wait.argv ?? []) : []))
  }

  blockingKeys(): { readonly all: number; readonly onNoKey: number } {
    return { all: 0, onNoKey: 0 }
  }

  followersAt(): number {
    return this.followers
  }

  propose(
    requester: Requester<Reply>,
    tag: number,
    argv: Argv,
    producer: ProducerMark | null,
    _grows: boolean,
  ): ReplicaRefusal | null {
    if (this.refusal !== null) return this.refusal
    if (!fitsEntry(argv)) return 'too-large'
    this.#batch.add(requester, tag, argv, producer)
    const { payload, starts } = this.#batch.seal(this.clock.now(), 0, this.level)
    const start = starts[0] as number
    return this.#take({ requester, tag, query: null, payload, start, afterWrites: false })
  }

  read(
    requester: Requester<Reply>,
    tag: number,
    query: Query<Reply>,
    afterWrites: boolean,
  ): ReplicaRefusal | null {
    if (this.refusal !== null) return this.refusal
    return this.#take({ requester, tag, query, payload: null, start: 0, afterWrites })
  }

  readStale(requester: Requester<Reply>, tag: number, query: Query<Reply>): ReplicaRefusal | null {
    return this.read(requester, tag, query, false)
  }

  forget(requester: Requester<Reply>): void {
    this.forgotten.push(requester)
    this.waiting = this.waiting.filter(work => work.requester !== requester)
  }

  unblock(requester: Requester<Reply>, tag: number): boolean {
    const work = this.waiting.find(other => other.requester === requester && other.tag === tag)
    if (work === undefined) return false
    this.#end(work, 'timeout')
    return true
  }

  /** Runs the first `count` commands of the queue. */
  run(count = this.queue.length): void {
    for (const work of this.queue.splice(0, count)) this.#settle(work)
  }

  /** Fails the first command of the queue. */
  fail(why: FailureReason): void {
    const work = this.queue.shift()
    work?.requester.fail(work.tag, why)
  }

  #take(work: Work): null {
    if (this.manual) this.queue.push(work)
    else this.#settle(work)
    return null
  }

  #settle(work: Work): void {
    let outcome: Reply | Wait | undefined
    if (work.payload !== null) {
      const outcomes: (Reply | Wait)[] = []
      this.applied += 1
      this.author = work.requester
      this.machine.apply(work.payload, this.applied, outcomes)
      this.author = null
      this.machine.settling([work.requester])
      outcome = outcomes[0]
    } else outcome = work.query?.run(this.clock.now())
    if (outcome instanceof Wait) {
      work.keys = outcome.keys
      this.waiting.push(work)
      work.requester.blocks?.(work.tag)
      if (outcome.timeout > 0 && work.timer === undefined)
        work.timer = this.clock.after(outcome.timeout, () => this.#end(work, 'timeout'))
    } else if (outcome !== undefined) {
      work.timer?.cancel()
      work.requester.answer(work.tag, outcome)
    }
    if (work.payload === null || this.machine.blocking.takeReadyKeys().length === 0) return
    for (const other of this.waiting.splice(0)) this.#settle(other)
  }

  #end(work: Work, why: FailureReason): void {
    this.waiting = this.waiting.filter(other => other !== work)
    work.timer?.cancel()
    work.requester.fail(work.tag, why)
  }
}

/** Snapshots. They are on disk at once, or when the test says so if it holds them. */
export class RigSnapshots implements SnapshotsPort {
  held = false
  #done: ((ok: boolean) => void) | null = null
  lastAt = 1_700_000_000_000
  taken = 0
  lastOk = true
  bytesSince = 0

  get running(): boolean {
    return this.#done !== null
  }

  take(done: (ok: boolean) => void): boolean {
    if (this.#done !== null) return false
    this.#done = done
    if (!this.held) this.end(true)
    return true
  }

  end(ok: boolean): void {
    const done = this.#done
    this.#done = null
    this.lastOk = ok
    done?.(ok)
  }
}

export function nodeFacts(id: NodeId): NodeInfo {
  const at = (port: number) => ({ host: '127.0.0.1', port: port + id })
  return {
    id,
    name: `n${id}`,
    incarnation: String(id).repeat(32),
    hostLabel: `h${id}`,
    resp: at(7000),
    grpc: at(7100),
    peer: at(7200),
    admin: at(7300),
  }
}

/** Three shards with a third of the slots each, on three nodes. Node i leads shard i. */
export function threeShards(homes: readonly NodeId[] = [1, 2, 3]): SlotMap {
  const bounds = [0, 5461, 10_923, 16_384]
  const shards: ShardInfo[] = [1, 2, 3].map(id => ({
    id,
    voters: [homes[id - 1] ?? id, ...[1, 2, 3].filter(other => other !== (homes[id - 1] ?? id))],
    ranges: [{ first: bounds[id - 1] ?? 0, last: (bounds[id] ?? 0) - 1 }],
  }))
  return new SlotMap(7, 'c'.repeat(32), [1, 2, 3].map(nodeFacts), shards)
}

export type RigSettings = Partial<Exclude<BrokerOptions, NoSlotsOptions>> & {
  readonly clock?: Clock
  readonly logger?: Logger
  /** Absent: a bug fails the test. */
  readonly faults?: Faults
  /** The first voters of the three shards. */
  readonly homes?: readonly NodeId[]
  /** Of the cluster. Absent: the first. */
  readonly level?: Level
}

/** The broker of node 1, which leads shard 1 and follows the others. */
export class Rig {
  readonly clock = new FakeClock()
  readonly map: SlotMap
  readonly leaders = new Map<ShardId, NodeId>([
    [1, 1],
    [2, 2],
    [3, 3],
  ])
  /** Nodes that are down. */
  readonly down = new Set<NodeId>()
  readonly shards = new Map<ShardId, RigShard>()
  readonly metrics = new Metrics()
  readonly ports: BrokerPorts
  readonly broker: Broker
  memoryFull = false
  stopped = false
  /** What a recovery may have lost. */
  notice: string | null = null
  readonly snapshots = new RigSnapshots()
  readonly users = new MemoryUsers()

  constructor(settings: RigSettings = {}) {
    const clock = settings.clock ?? this.clock
    const { mode = 'cluster', level = FIRST_LEVEL } = settings
    const map =
      mode === 'cluster'
        ? threeShards(settings.homes)
        : new SlotMap(
            1,
            'c'.repeat(32),
            [nodeFacts(1)],
            [{ id: 1, voters: [1], ranges: [{ first: 0, last: 16_383 }] }],
          )
    this.map = map.with({ level })
    for (const id of this.map.shards.keys()) {
      const shard = new RigShard(id, clock)
      shard.isLeader = id === 1
      shard.level = level
      this.shards.set(id, shard)
    }
    this.ports = {
      clock,
      random: { below: bound => bound - 1, bytes: count => new Uint8Array(count) },
      logger: settings.logger ?? quiet,
      metrics: this.metrics,
      self: 1,
      directory: {
        map: () => this.map,
        leaderOf: id => this.leaders.get(id) ?? 0,
        isDown: id => this.down.has(id),
      },
      options: {
        mode,
        replicaPortOffset: settings.replicaPortOffset ?? 0,
        version: '0.0.0',
        sessionInFlightMax: settings.sessionInFlightMax ?? 1000,
        nodeInFlightMax: settings.nodeInFlightMax ?? 10_000,
        debugCommands: settings.debugCommands ?? 'no',
      },
      shard: id => {
        const shard = this.shards.get(id)
        return shard === undefined ? undefined : { replica: shard, machine: shard.machine }
      },
      health: () => null,
      memoryFull: () => this.memoryFull,
      snapshots: this.snapshots,
      shutdown: () => {
        this.stopped = true
      },
      recovery: {
        notice: () => this.notice,
        acknowledge: done => {
          const refusal = this.notice === null ? 'there is none' : null
          this.notice = null
          done(refusal)
        },
      },
      calendar,
      process: idleProcess,
      users: this.users,
      sha256,
      lua: luaPort,
      faults: settings.faults ?? strictFaults,
    }
    this.broker = new Broker(this.ports)
    for (const shard of this.shards.values()) this.#watch(shard)
  }

  #watch(shard: RigShard): void {
    shard.machine.keyspace.shared.lookups = this.broker.lookups
    shard.machine.observer = this.broker.makeObserver()
    shard.machine.scriptPorts = this.broker.scriptPorts
    this.broker.keyspaceEvents.attach({ replica: shard, machine: shard.machine })
  }

  shard(id: ShardId = 1): RigShard {
    return this.shards.get(id) as RigShard
  }

  client(
    ordered = true,
    server: 'resp' | 'grpc' = 'resp',
    address?: string,
    certificateUser?: string,
  ): RigClient {
    return new RigClient(this.broker, ordered, server, this.clock, address, certificateUser)
  }
}

export class RigClient implements SessionClient {
  readonly #broker: Broker
  readonly #clock: FakeClock
  readonly session: Session
  readonly answers: { readonly tag: number; readonly reply: Reply }[] = []
  closed: string | null = null
  resumed = 0
  #tag = 0

  constructor(
    broker: Broker,
    ordered: boolean,
    server: 'resp' | 'grpc',
    clock: FakeClock,
    address = '10.0.0.1:5000',
    certificateUser?: string,
  ) {
    this.#broker = broker
    this.#clock = clock
    this.session = broker.connect(this, {
      server,
      ordered,
      address,
      localAddress: '10.0.0.2:7001',
      ...(certificateUser === undefined ? {} : { certificateUser }),
    })
  }

  answer(tag: number, reply: Reply): void {
    this.answers.push({ tag, reply })
  }

  resume(): void {
    this.resumed += 1
  }

  close(reason: string): void {
    this.closed = reason
    this.#broker.disconnect(this.session)
  }

  /** @returns whether the session takes more commands */
  send(...args: readonly (string | Uint8Array)[]): boolean {
    this.#tag += 1
    return this.#broker.execute(this.session, Argv.of(...args), this.#tag, null)
  }

  /** Sends a command and returns its reply, which must be there at once. */
  ask(...args: readonly (string | Uint8Array)[]): Reply {
    const before = this.answers.length
    this.send(...args)
    const answer = this.answers[before]
    if (answer === undefined) throw new Error(`no answer to ${args.join(' ')}`)
    return answer.reply
  }

  /** The same for a command whose reply may come late, as that to a wrong login. */
  await(...args: readonly (string | Uint8Array)[]): Reply {
    const before = this.answers.length
    this.send(...args)
    if (this.answers.length === before) this.#clock.advance(1_000)
    const answer = this.answers[before]
    if (answer === undefined) throw new Error(`no answer to ${args.join(' ')}`)
    return answer.reply
  }

  /** The text of error replies, the kind of others. */
  get heard(): string[] {
    return this.answers.map(({ reply }) => ('text' in reply ? reply.text : reply.kind))
  }
}
