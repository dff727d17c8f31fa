// The composition root of a node: makes all its parts but the servers (servers.ts), and joins them.
//
// Everything that a node needs of the outside world comes in by ports (ports.ts), so the same function starts a
// production process (serve.ts) and a node of the simulator. Once it runs, the turn calls its parts in two places:
// channels.ts hands them data from peers, and after-turn.ts lets them work at the end of each turn.

import { Faults, fatalClock } from '../base/faults.ts'
import { PACED_REPLAYS_LEVEL, TABLE_LEVEL } from '../base/level.ts'
import type { NodeStatus } from '../base/node-status.ts'
import type { JoinAnswer, JoinRequest } from '../base/roster.ts'
import { META_SHARD, type NodeId, type ShardId } from '../base/types.ts'
import { firstUserRules } from '../broker/acl/first-user.ts'
import { Broker } from '../broker/broker.ts'
import { IdLoad } from '../broker/memory/id-load.ts'
import { NodeMemory } from '../broker/memory/node-memory.ts'
import { OomReplies } from '../broker/memory/oom-replies.ts'
import { producerShare } from '../broker/memory/producer-share.ts'
import { SmallNodes } from '../broker/memory/small-nodes.ts'
import { tooManyStreams } from '../broker/memory/stream-limit.ts'
import { YoungCollection } from '../broker/memory/young-collection.ts'
import type { RuntimeSettings } from '../broker/runtime-settings.ts'
import type { NodeConfig } from '../config/config.ts'
import { exposedAddress, isOpenToNodes } from '../config/exposure.ts'
import { CatchUp } from '../control/catch-up.ts'
import { NodeExtents } from '../control/extents/node-extents.ts'
import type { ExtentPorts, MemoryUse } from '../control/extents/ports.ts'
import { Health } from '../control/health.ts'
import { Balancer } from '../control/leadership/balancer.ts'
import { Handover } from '../control/leadership/handover.ts'
import { LeaderChangeLogger } from '../control/leadership/leader-change-logger.ts'
import { Loads } from '../control/loads.ts'
import type { MapPorts } from '../control/map-leader.ts'
import { Moves } from '../control/moves/moves.ts'
import { NodeProblems, type Symptoms } from '../control/node-problems.ts'
import { type Applicant, readmit } from '../control/readmission.ts'
import { encodeNodeInfo, nodeInfoAt, Reconciler } from '../control/reconciler.ts'
import { acknowledgeRecovery, noticeOf } from '../control/recovery-mark.ts'
import { SentinelPorts } from '../control/sentinel-ports.ts'
import { SlowApplyLogger } from '../control/slow-apply-logger.ts'
import { StopWait } from '../control/stop-wait.ts'
import { ClusterClock } from '../replica/cluster-clock.ts'
import { Conditions } from '../replica/conditions.ts'
import { KnownLeaders } from '../replica/known-leaders.ts'
import { EMPTY_ENVELOPE } from '../replica/loop/envelope.ts'
import { Turn } from '../replica/loop/turn.ts'
import type { Network } from '../replica/ports.ts'
import type { Replica } from '../replica/replica.ts'
import { Storage } from '../storage/storage.ts'
import { calendar } from '../system/calendar.ts'
import { luaPort } from '../system/lua.ts'
import { sha256 } from '../system/sha256.ts'
import { stopRefusals } from '../topology/can-stop.ts'
import type { ClusterView } from '../topology/cluster-view.ts'
import type { NodeInfo, SlotMap } from '../topology/slot-map.ts'
import { afterTurn } from './after-turn.ts'
import { peerChannels } from './channels.ts'
import { NodeControl } from './control.ts'
import { deliveryMetrics } from './delivery-metrics.ts'
import { addExtentMetrics } from './extent-metrics.ts'
import { type Identified, identify } from './identity.ts'
import { libraryStoreOf } from './libraries.ts'
import { joinMembers, type NodeMembers } from './members.ts'
import { brokerOptionsOf, nodeInfoOf, replicaOptionsOf, settingsOf } from './options.ts'
import type { NodeParts } from './parts.ts'
import { NodePeers } from './peers.ts'
import type { NodePorts } from './ports.ts'
import { NodeReplicas } from './replicas.ts'
import { NodeReplyMarks } from './reply-marks.ts'
import { userStoreOf } from './users.ts'

/** Most ticks between two announcements of what this node leads. */
const ANNOUNCE_TICKS = 10

export function startNode(ports: NodePorts, config: NodeConfig): Node {
  return new Node(ports, config)
}

export class Node {
  readonly broker: Broker
  readonly storage: Storage
  readonly turn: Turn
  readonly leaders: KnownLeaders
  readonly leaderChanges: LeaderChangeLogger
  /** What other nodes and clients learn of this node. */
  readonly facts: NodeInfo
  readonly moves: Moves
  readonly control: NodeControl
  readonly extents: NodeExtents
  readonly stopWait: StopWait
  readonly #ports: NodePorts
  /** The broker's clock. A bug in a timer of `#ports.clock` ends the process; one in the broker's does not. */
  readonly #clock: ClusterClock
  readonly #faults: Faults
  readonly #config: NodeConfig
  readonly #replicas: NodeReplicas
  readonly #peers: NodePeers
  /** Null until the turn is made, which asks for it. */
  #network: Network | null = null
  readonly #reconciler: Reconciler
  readonly #balancer: Balancer
  readonly #handover: Handover
  readonly #conditions: Conditions
  readonly #catchUp: CatchUp
  readonly #members: NodeMembers
  readonly #memory: NodeMemory
  readonly #smallNodes: SmallNodes
  readonly #idLoad: IdLoad
  readonly #sentinelPorts: SentinelPorts
  readonly #health: Health
  readonly #slowApplies: SlowApplyLogger
  readonly #marks: NodeReplyMarks
  readonly #parts: NodeParts
  #stopping = false

  /** Parts need each other in cycles. An earlier part gets a later one through a function, which it calls later. */
  constructor(ports: NodePorts, given: NodeConfig) {
    const { config, roster } = identify(ports.disk, given)
    const logTime = (): number => this.#replicas.logTime
    this.#clock = new ClusterClock(ports.clock, ports.logger, ports.metrics, logTime)
    this.#ports = { ...ports, clock: fatalClock(this.#clock) }
    this.#faults = ports.faults ?? new Faults({ ...ports, clock: this.#clock })
    this.#config = config
    const { node, cluster } = config
    const { clock, logger } = this.#ports

    // What the node stores, and whom it knows.
    this.storage = this.#openStorage()
    this.#replicas = this.#makeReplicas()
    this.#marks = new NodeReplyMarks(this.#ports, this.#replicas.shards, this.storage)
    this.facts = nodeInfoOf(config, this.storage.dataDir.incarnation)
    this.#sentinelPorts = new SentinelPorts(this.facts, cluster.sentinelPortOffset)
    this.control = this.#makeControl()
    this.#peers = this.#makePeers({ config, roster })

    // The loop that drives the replicas, and what watches them.
    this.leaderChanges = this.#makeLeaderChangeLogger()
    this.leaders = this.#makeKnownLeaders()
    this.#catchUp = this.#makeCatchUp()
    this.#conditions = this.#makeConditions(ports)
    this.turn = this.#makeTurn()
    this.#slowApplies = new SlowApplyLogger(clock, logger, this.#replicas.all)
    const settings = settingsOf(config, ports.process, level => ports.setLogLevel?.(level))
    this.extents = this.#makeExtents(settings)
    addExtentMetrics(ports.metrics, this.extents)
    this.#health = this.#makeHealth(this.#slowApplies)
    this.stopWait = this.#makeStopWait()
    this.#members = this.#joinMembers(this.#makeStatus(settings))

    // What serves clients.
    this.#memory = this.#makeMemory(settings)
    this.#smallNodes = this.#makeSmallNodes()
    this.#idLoad = new IdLoad(this.#ports.clock, settings, () => this.#replicas.shards.values())
    this.broker = this.#makeBroker(settings)
    this.broker.forwarder.peers.links = {
      levelsOf: this.control.levelsOf,
      send: (peer, forwarding) => this.#network?.send(peer, { ...EMPTY_ENVELOPE, forwarding }),
    }

    // The meta shard, and what makes the cluster match its map.
    const members = roster.founders
    this.#replicas.hostMeta(members, this.#peers.runs.isEmptied)
    this.#reconciler = this.#makeReconciler(members)
    const leading = {
      clock,
      self: node.id,
      isUp: (peer: NodeId) => this.turn.isUp(peer),
      map: () => this.map(),
      conditions: this.#conditions,
    }
    this.#balancer = new Balancer({
      ...leading,
      replica: id => this.#replicas.all.get(id),
      isSteady: !cluster.enabled,
    })
    this.#handover = new Handover({
      ...leading,
      logger,
      replicas: () => this.replicas(),
      catchUp: this.#catchUp,
      transferTimeoutMs: cluster.raft.electionTicks * cluster.raft.tickMs,
    })
    this.moves = this.#makeMoves()

    // Joins the parts with the turn, and starts the replicas that the stored map places here.
    this.leaders.onChange(() => this.broker.topologyChanged())
    this.leaders.onChange(() => this.moves.leadersChanged())
    this.#parts = this.#listParts(this.#slowApplies)
    this.turn.useChannels(peerChannels(this.#parts))
    for (const part of [this.#replicas, this.#reconciler, this.#catchUp]) part.reconcile()
    this.broker.queues.start()
  }

  /** Answers a node that asks to join (control/admissions.ts). */
  admit(request: JoinRequest, done: (answer: JoinAnswer) => void, from = ''): void {
    this.#peers.admissions.admit(request, from, done)
  }

  get isRemoved(): boolean {
    return this.#peers.runs.roster.isDismissed
  }

  /** The data directory with which `node` asked lately to be let in, or null. */
  applicant(node: NodeId): Applicant | null {
    return this.#peers.runs.applicant(node)
  }

  /** Takes back a node that lost its data directory (control/readmission.ts). */
  readmit(name: string, done: (refusal: string | null) => void): void {
    const ports = {
      ...this.#mapPorts(),
      isUp: (node: NodeId) => node === this.facts.id || this.turn.isUp(node),
      applicant: (node: NodeId) => this.applicant(node),
    }
    readmit(ports, name, done)
  }

  /** Why this node does not serve; null: it does. */
  ready(): string | null {
    return this.#health.refusal
  }

  /** What this node still waits for; null: it serves, and knows a leader of every shard. */
  awaited(): string | null {
    return this.#health.awaited
  }

  /** Without slots: tells whether this node serves and leads, once a majority has confirmed it. */
  leads(done: (leads: boolean) => void): void {
    const view = this.broker.noSlots?.view
    if (view === undefined) done(this.ready() === null)
    else if (!this.#health.servesAsLeader) done(false)
    else view.confirm(leader => done(leader === this.facts.id))
  }

  view(): ClusterView {
    return this.#members.reports.view()
  }

  /** Why `node` must not stop now, one sentence for each shard that needs it. Empty: it can. */
  canStop(node: NodeId = this.facts.id): readonly string[] {
    return stopRefusals(this.map(), this.view(), node)
  }

  /** Problems of a node that serves all the same, one sentence each. */
  warnings(): readonly string[] {
    return this.#health.warnings
  }

  map(): SlotMap {
    return this.#replicas.meta.map
  }

  /** All replicas, the meta shard's included. */
  replicas(): IterableIterator<Replica<unknown>> {
    return this.#replicas.all.values()
  }

  /**
   * Stops in order. Leaderships go to other nodes first, so that clients see only redirects.
   * Commands that are still open then are answered INDOUBT.
   */
  stop(done: () => void): void {
    if (this.#stopping) return
    this.#stopping = true
    this.stopWait.end()
    this.#balancer.stop()
    this.control.stop()
    this.broker.queues.stop()
    const isBusy = (): boolean => [...this.replicas()].some(replica => replica.open > 0)
    this.#handover.stop(isBusy, () => {
      this.turn.stop()
      this.#marks.stop()
      this.storage.close()
      done()
    })
  }

  #mapPorts(): MapPorts {
    return {
      map: () => this.map(),
      leadsMeta: () => this.#replicas.leadsMeta,
      metaLeader: () => this.leaders.of(META_SHARD),
      propose: (command, done) => this.#replicas.proposeToMeta(command, done),
    }
  }

  // ── the parts, in the order in which they are made ──────────────────────────

  #openStorage(): Storage {
    const { disk, clock, random, logger, metrics, processes } = this.#ports
    const { node, cluster, fingerprint } = this.#config
    return Storage.open(
      disk,
      {
        directory: node.dataDir,
        segmentBytes: cluster.storage.segmentBytes,
        cacheBytesPerShard: cluster.storage.cacheBytes,
        reserveBytes: cluster.storage.diskReserveBytes,
        nodeId: node.id,
        cluster: fingerprint,
        processes,
        random,
        monotonic: () => clock.monotonic(),
      },
      logger,
      metrics,
    )
  }

  #makeReplicas(): NodeReplicas {
    const { logger, exit, tracer } = this.#ports
    const counters = deliveryMetrics(this.#ports.metrics)
    const shareOf = producerShare({
      map: () => this.map(),
      limitOf: node => this.#members.reports.lastStatusOf(node)?.memoryBytesMax,
    })
    return new NodeReplicas({
      storage: this.storage,
      turn: () => this.turn,
      logger,
      exit,
      options: {
        ...replicaOptionsOf(this.#config),
        level: () => this.map().level,
        isTraced: Boolean(tracer),
      },
      prepare: (machine, shard) => {
        machine.counters = counters
        machine.calendar = calendar
        machine.onLetters = (database, queue, routes) =>
          this.broker.jobs.courier.noteLetters(database, queue, routes)
        machine.scriptPorts = this.broker.scriptPorts
        this.#memory.bound(machine, shard, () => this.turn.diskFull)
        machine.keyspace.shared.lookups = this.broker.lookups
        machine.observer = this.broker.makeObserver()
        machine.replyBytesMax = () => this.broker.replyBytesMax
        machine.clusterLevel = () => this.map().level
        machine.producerShare = () => shareOf(shard)
        machine.faults = this.broker.faults
        this.extents.prepare(machine, shard)
      },
      hosted: shard => {
        this.broker.keyspaceEvents.attach(shard)
        this.#marks.restore(shard)
        this.extents.hosted(shard)
      },
      dropped: shard => {
        this.broker.dropped(shard)
        this.#marks.dropped(shard)
        this.extents.dropped(shard)
      },
      forget: shard => this.#members.snapshots.forget(shard),
    })
  }

  #makeControl(): NodeControl {
    return new NodeControl({
      ...this.#ports,
      self: this.facts.id,
      replicas: this.#replicas,
      view: () => this.view(),
      peerLevels: peer => (this.turn.isUp(peer) ? this.#peers.runs.levelsOf(peer) : null),
    })
  }

  #makePeers(identified: Identified): NodePeers {
    const { logger, exit, dismissed = exit } = this.#ports
    return new NodePeers(
      {
        clock: this.#clock,
        logger,
        storage: this.storage,
        replicas: this.#replicas,
        network: () => this.#network,
        isUp: peer => this.turn.isUp(peer),
        ask: this.control.requestMeta,
        end: dismissed,
      },
      identified,
    )
  }

  #makeLeaderChangeLogger(): LeaderChangeLogger {
    const { clock, logger } = this.#ports
    return new LeaderChangeLogger({
      clock,
      logger,
      self: this.facts.id,
      lastHeard: peer => this.turn.lastHeard(peer),
      takeover: shard => this.#replicas.all.get(shard)?.takeover,
    })
  }

  #makeKnownLeaders(): KnownLeaders {
    const log = this.leaderChanges.changed.bind(this.leaderChanges)
    return new KnownLeaders(this.#faults.guarded(log, 'the log of leader changes'))
  }

  #makeCatchUp(): CatchUp {
    return new CatchUp({
      clock: this.#ports.clock,
      self: this.facts.id,
      map: () => this.map(),
      replicas: this.#replicas.all,
      reports: () => this.#members.reports,
      isUp: peer => this.turn.isUp(peer),
      isHalfUp: peer => this.#network?.isHalfUp?.(peer) === true,
      announce: () => this.turn.announceAtNextTick(),
    })
  }

  #makeConditions(ports: NodePorts): Conditions {
    const { storage } = this
    const signs = {
      writing: () => storage.writing,
      written: () => storage.written,
      busy: () => this.#slowApplies.isBusy,
      replaying: () => this.#catchUp.lagging.length > 0,
      diskFull: () => storage.full,
      shut: () => this.#health.isShut || this.extents.obstacle !== null,
    }
    return new Conditions(ports, signs, this.#config.cluster.raft.electionTicks)
  }

  #makeTurn(): Turn {
    const { clock, random, logger, metrics, exit, network } = this.#ports
    const { node, cluster } = this.#config
    return new Turn(
      {
        clock,
        random,
        logger,
        metrics,
        exit,
        clocks: this.#clock,
        storage: this.storage,
        leaders: this.leaders,
        conditions: this.#conditions,
        reports: () => this.#members.reports,
        factsFor: (peer, facts) => nodeInfoAt(this.#peers.runs.levelsOf(peer)?.max ?? 0, facts),
        statusFor: (peer, status) =>
          this.#catchUp.statusAt(this.#peers.runs.levelsOf(peer)?.max ?? 0, status),
        yields: shard => this.#catchUp.yields(shard),
        afterTurn: () => afterTurn(this.#parts),
        network: listener => {
          this.#network = network(listener, this.#peers.runs)
          return this.#network
        },
      },
      {
        self: node.id,
        tickMs: cluster.raft.tickMs,
        electionTicks: cluster.raft.electionTicks,
        announceTicks: ANNOUNCE_TICKS,
      },
    )
  }

  #makeExtents(settings: RuntimeSettings): NodeExtents {
    const { storage, turn } = this
    const ports: ExtentPorts = {
      ...this.#ports,
      storage,
      self: this.facts.id,
      map: () => this.map(),
      isUp: peer => turn.isUp(peer),
      conditionOf: peer => this.#conditions.of(peer),
      memoryOf: node => this.#memoryOf(node, settings),
      isMemoryFull: shard => this.#memory.isFull(shard),
      isDiskFull: (peer, shard) => this.#members.disks.holdsUp(peer, shard),
      send: (peer, message) => this.#network?.send(peer, { ...EMPTY_ENVELOPE, extents: [message] }),
      admits: (shard, peer, bytes) => this.#members.sender.admitsExtent(shard, peer, bytes),
      wantSnapshot: shard => this.#members.taker.want(shard),
      schedule: () => turn.schedule(),
    }
    return new NodeExtents(ports, this.#config.cluster.storage)
  }

  #memoryOf(node: NodeId, { memoryBytesMax }: RuntimeSettings): MemoryUse {
    const memory = this.#memory
    if (node === this.facts.id)
      return { bytesMax: memoryBytesMax, usedShare: memory.usedShare, isFull: memory.isFull(null) }
    const { reports } = this.#members
    return {
      // Below cluster version 10 peers do not tell their limit.
      bytesMax: reports.statusOf(node)?.memoryBytesMax ?? memoryBytesMax,
      usedShare: reports.usedShareOf(node),
      isFull: memory.isPeerFull(node),
    }
  }

  #makeHealth(slowApplies: SlowApplyLogger): Health {
    return new Health({
      isStopping: () => this.#stopping,
      peerRuns: this.#peers.runs,
      replicas: () => this.replicas(),
      map: () => this.map(),
      leaderOf: shard => this.leaders.of(shard),
      conditions: this.#conditions,
      slowApplies,
      catchUp: this.#catchUp,
      extents: this.extents,
      networkWarnings: () => this.#network?.warnings ?? [],
      // Without slots, load balancers must go on finding the leader, or nobody could delete data.
      lackOfMemory: () =>
        !this.#config.cluster.enabled &&
        [...this.#replicas.shards.values()].some(({ replica }) => replica.isLeader)
          ? null
          : this.#smallNodes.obstacle,
      problems: () =>
        (this.#members.reports.statusOf(this.facts.id)?.problems ?? [])
          .filter(({ kind }) => kind === 'paused' || kind === 'small-memory')
          .map(({ text, cure }) => `${text}. ${cure}`),
      lacksUsers: () => this.broker.access.isLoading,
      openTo: () => this.broker.access.openTo,
      isExposed: exposedAddress(this.#config) !== null,
      isOpenToNodes: isOpenToNodes(this.#config),
    })
  }

  #makeStopWait(): StopWait {
    const { tickMs, electionTicks } = this.#config.cluster.raft
    const { runs } = this.#peers
    return new StopWait({
      ...this.#ports,
      self: this.facts.id,
      map: () => this.map(),
      view: () => this.view(),
      isMember: () =>
        runs.knowsCluster &&
        runs.holdsData &&
        !runs.roster.isUnlisted &&
        runs.estrangement === null,
      lastStatusOf: peer => this.#members.reports.lastStatusOf(peer),
      announce: () => this.turn.announce(),
      announceMs: ANNOUNCE_TICKS * tickMs,
      electionMs: electionTicks * tickMs,
    })
  }

  #makeStatus(settings: RuntimeSettings): () => NodeStatus {
    const shardsWhere = (holds: (replica: Replica<unknown>) => boolean): ShardId[] =>
      [...this.replicas()].filter(holds).map(({ shard }) => shard)
    const symptoms: Symptoms = {
      isDiskFull: () => this.storage.full,
      pausedShards: () => shardsWhere(({ requests }) => requests.isPaused),
      stopNotice: () => this.stopWait.notice,
      warnings: {
        'memory-full': () => [this.#fullCause ?? []].flat(),
        // Earlier builds would take this warning for a sickness, which holds up their upgrade.
        ids: () =>
          this.map().level < TABLE_LEVEL ? [] : this.#idLoad.warnings(this.#memory.isFull(null)),
        'small-memory': () => this.#smallNodes.warnings,
        slow: () => this.#conditions.slowness,
        applying: () =>
          (this.#catchUp.lagging.length > 0 ? this.#catchUp : this.#slowApplies).sentences,
        extents: () => [this.extents.obstacle ?? [], this.extents.warnings].flat(),
        resolver: () => this.#network?.warnings ?? [],
      },
    }
    const problems = new NodeProblems(this.facts.name, symptoms, this.#ports.metrics)
    return () => ({
      ...this.#members.disks.diskStatus,
      replicas: this.#members.disks.replicaStatuses,
      memoryBytesMax: Math.floor(Math.min(settings.memoryBytesMax, Number.MAX_SAFE_INTEGER)),
      problems: problems.all,
      unrepaired: shardsWhere(({ shard }) => this.extents.awaitsRepair(shard)),
      behind: this.#catchUp.behind,
      hasClients: this.map().level >= PACED_REPLAYS_LEVEL && this.broker.hasClients,
    })
  }

  #joinMembers(ownStatus: () => NodeStatus): NodeMembers {
    const { storage, turn, leaders } = this
    const { clock, logger, metrics } = this.#ports
    const announceMs = ANNOUNCE_TICKS * this.#config.cluster.raft.tickMs
    const ports = { clock, logger, storage, turn, leaders, announceMs, replicas: this.#replicas }
    const memory = {
      freeMemory: () => this.#memory.freeBytes,
      collectGarbage: () => this.#ports.process.collect(),
      restoreMemory: () => this.#memory.forRestores,
    }
    const own = {
      conditions: this.#conditions,
      ownStatus,
      behind: () => this.#catchUp.behind,
      level: () => Math.max(this.map().level, this.#peers.runs.roster.level),
    }
    return joinMembers(
      { ...ports, ...memory, ...own, metrics, ask: this.control.requestMeta },
      this.#config,
    )
  }

  #makeMemory(settings: RuntimeSettings): NodeMemory {
    return new NodeMemory(this.#ports, settings, encodeNodeInfo(this.facts), {
      votersOf: shard => this.map().shards.get(shard)?.voters ?? [],
      isUp: peer => this.turn.isUp(peer),
      isTakingSnapshot: () => this.#members.snapshots.isTaking,
      send: facts => this.turn.setFacts(facts),
    })
  }

  #makeSmallNodes(): SmallNodes {
    const self = this.facts.id
    return new SmallNodes({
      self,
      process: this.#ports.process,
      map: () => this.map(),
      isFull: node => (node === self ? this.#memory.isFull(null) : this.#memory.isPeerFull(node)),
      limitOf: node => this.#members.reports.statusOf(node)?.memoryBytesMax,
    })
  }

  get #fullCause(): string | null {
    const { cause } = this.#memory
    if (cause === null) return null
    const { census, settings } = this.broker
    const limit =
      this.extents.closers.reachedLimit ??
      tooManyStreams(census(), settings.memoryBytesMax) ??
      this.#idLoad.cause
    return limit === null ? cause : `${cause}, and ${limit}`
  }

  #makeOomReplies(): OomReplies {
    const self = this.facts.id
    return new OomReplies({
      self,
      fullNode: shard => (this.#memory.isFull(null) ? self : this.#memory.fullPeer(shard)),
      ownCause: () => this.#fullCause,
      statusOf: node => this.#members.reports.statusOf(node),
      smallness: node => this.#smallNodes.advice(node),
    })
  }

  #makeBroker(settings: RuntimeSettings): Broker {
    const { random, logger, metrics, process, shutdown, tracer = null } = this.#ports
    const self = this.#config.node.id
    return new Broker({
      clock: this.#clock,
      random,
      logger,
      metrics,
      self,
      directory: {
        // The broker is made before the reconciler.
        map: () => this.#reconciler?.mapWithListeners ?? this.map(),
        leaderOf: shard => this.leaders.of(shard),
        isDown: peer => peer !== self && !this.turn.isUp(peer),
        sentinelPortOf: node => this.#sentinelPorts.of(node),
      },
      options: brokerOptionsOf(this.#config),
      shard: id => this.#replicas.shards.get(id),
      health: () => this.ready(),
      memoryFull: shard => this.#memory.isFull(shard),
      oomReplies: this.#makeOomReplies(),
      expectMemory: bytes => this.#memory.expect(bytes),
      writeBytesPerMs: shard => this.extents.closers.bytesPerMs(shard),
      process,
      sha256,
      lua: luaPort,
      calendar,
      tracer,
      users: userStoreOf({ clock: this.#clock, random }, this.#replicas),
      libraries: libraryStoreOf({ clock: this.#clock, random }, this.#replicas),
      settings,
      snapshots: this.#members.rounds,
      backups: this.#members.backups,
      schedule: () => this.turn.schedule(),
      peersHaveClients: () => this.#members.reports.peersHaveClients,
      tellCommits: () => this.turn.outbox.flushAll(),
      ...(shutdown === undefined ? {} : { shutdown }),
      faults: this.#faults,
      disk: this.storage,
      operations: this,
      readmit: (name, done) => this.readmit(name, done),
      recovery: {
        notice: () => noticeOf(this.map()),
        acknowledge: done => acknowledgeRecovery(this.#mapPorts(), done),
      },
    })
  }

  #makeReconciler(members: readonly NodeId[]): Reconciler {
    const { random, logger } = this.#ports
    const { shards: shardCount, replicasPerShard } = this.#config.cluster
    const { password } = this.#config.node.security
    return new Reconciler({
      random,
      logger,
      meta: this.#replicas.meta,
      self: this.facts,
      members,
      levelsOf: node => this.control.levelsOf(node) ?? this.#peers.runs.levelsOf(node),
      shardCount,
      replicasPerShard,
      defaultRules: password === null ? null : firstUserRules(password, sha256),
      leadsMeta: () => this.#replicas.leadsMeta,
      propose: (command, done) => this.#replicas.proposeToMeta(command, () => done()),
      mapChanged: map => {
        this.#peers.follow(map)
        this.broker.topologyChanged()
      },
    })
  }

  #makeMoves(): Moves {
    const { clock, logger, metrics } = this.#ports
    const { turn } = this
    return new Moves({
      clock,
      logger,
      metrics,
      shards: this.#replicas.shards,
      self: this.facts.id,
      map: () => this.map(),
      isMemoryFull: shard => this.#memory.isFull(shard),
      askMeta: this.control.requestMeta,
      leaderOf: shard => this.leaders.of(shard),
      isUp: peer => turn.isUp(peer),
      load: () => [...this.view().shards.values()].reduce((sum, { load }) => sum + load, 0),
      transmit: (peer, messages) => {
        turn.outbox.to(peer).moves = messages
        turn.outbox.flush()
      },
      schedule: () => turn.schedule(),
    })
  }

  #listParts(slowApplies: SlowApplyLogger): NodeParts {
    return {
      replicas: this.#replicas,
      memberChanges: this.#members.changes,
      reconciler: this.#reconciler,
      roster: this.#peers.runs.roster,
      control: this.control,
      sentinelPorts: this.#sentinelPorts,
      moves: this.moves,
      loads: new Loads({
        clock: this.#ports.clock,
        hasSlots: this.#config.cluster.enabled,
        shards: this.#replicas.shards,
        map: () => this.map(),
        askMeta: this.control.requestMeta,
        schedule: () => this.turn.schedule(),
      }),
      extents: this.extents,
      disks: this.#members.disks,
      broker: this.broker,
      replyMarks: this.#config.cluster.enabled ? null : this.#marks,
      network: this.#network,
      memory: this.#memory,
      youngCollection: new YoungCollection(this.#ports, {
        writtenBytes: () => this.storage.writtenBytes,
        releaseEntries: () => this.#replicas.releaseEntries(),
      }),
      logSlowApplies: this.#faults.guarded(() => slowApplies.flush(), 'the log of slow entries'),
      catchUp: this.#catchUp,
      handover: this.#handover,
      balancer: this.#balancer,
    }
  }
}
