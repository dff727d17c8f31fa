// The broker: takes the commands of all clients and answers them.
//
// `execute` gives a command its position among the session's replies and hands it to the dispatcher (dispatcher.ts).
// The session returns the replies in order. At the end of the turn, `flush` lets paused sessions continue, and the
// servers write.

import type { Argv } from '../base/argv.ts'
import { assert } from '../base/assert.ts'
import type { Database } from '../base/database.ts'
import { Faults } from '../base/faults.ts'
import type { ListenerName } from '../base/listener.ts'
import type { Mode } from '../base/mode.ts'
import { slotOfKey } from '../base/slot.ts'
import type { Tracer } from '../base/tracing.ts'
import type { Ms, NodeId, ShardId } from '../base/types.ts'
import type { CommandSpec } from '../machine/command.ts'
import { COMMANDS } from '../machine/commands/table.ts'
import type { Keyspace } from '../machine/keys/keyspace.ts'
import type { Lookups } from '../machine/keys/keyspace-shared.ts'
import type { Observer } from '../machine/observer.ts'
import type { Reply } from '../machine/replies/reply.ts'
import type { ScriptPorts } from '../machine/scripts/ports.ts'
import { mapFor } from '../topology/listeners.ts'
import type { SlotMap } from '../topology/slot-map.ts'
import type { Account } from './acl/account.ts'
import { AclLog } from './acl/acl-log.ts'
import { Logins } from './acl/logins.ts'
import { RequestAuth } from './acl/request-auth.ts'
import { AclRevoker } from './acl/revoker.ts'
import { Rights } from './acl/rights.ts'
import { Throttle } from './acl/throttle.ts'
import { UserEditor } from './acl/user-editor.ts'
import { Users } from './acl/users.ts'
import { Audit } from './audit.ts'
import { type BrokerContext, newServerStats } from './broker-context.ts'
import { clientLine } from './commands/client-line.ts'
import { NODE_COMMANDS } from './commands/table.ts'
import { CommandIndex } from './dispatch/command-index.ts'
import { Dispatcher } from './dispatch/dispatcher.ts'
import { Gate } from './dispatch/gate.ts'
import { HeldCommands } from './dispatch/held-commands.ts'
import { Parking } from './dispatch/parking.ts'
import { Pause } from './dispatch/pause.ts'
import { Request } from './dispatch/request.ts'
import { Router } from './dispatch/router.ts'
import { Forwarder } from './forwarding/forwarder.ts'
import { JobService } from './jobs/job-service.ts'
import { RunningWorkers } from './jobs/running-workers.ts'
import { type ManagedGroup, managedGroupIn } from './managed-group.ts'
import type { Census } from './memory/data-census.ts'
import { memoryParts, nodeCensus } from './memory/memory-parts.ts'
import { shortages } from './memory/shortage.ts'
import { NoSlots } from './no-slots/no-slots.ts'
import type { BrokerPorts, ProducerMark, Shard } from './ports.ts'
import { ChannelOwners } from './pubsub/channel-owners.ts'
import type { PeerWait } from './pubsub/confirmations.ts'
import { KeyspaceEvents } from './pubsub/keyspace-events.ts'
import { PubSub } from './pubsub/pubsub.ts'
import { Queues, type QueuesPorts } from './queue-monitor/queues.ts'
import { RuntimeSettings } from './runtime-settings.ts'
import { Scripts } from './scripts/scripts.ts'
import type { ByteBudget } from './sessions/byte-budget.ts'
import { Intake } from './sessions/intake.ts'
import { SILENT } from './sessions/reply-queue.ts'
import type { Session } from './sessions/session.ts'
import type { SessionClient } from './sessions/session-client.ts'
import type { SessionOptions } from './sessions/session-options.ts'
import { Sessions } from './sessions/sessions.ts'
import { ArgumentRing } from './stats/argument-ring.ts'
import { exposeMetrics } from './stats/broker-metrics.ts'
import { EntryMeter } from './stats/entry-meter.ts'
import { ErrorCounts } from './stats/error-counts.ts'
import { GuardedObserver } from './stats/guarded-observer.ts'
import { Monitors } from './stats/monitors.ts'
import { Rate } from './stats/rates.ts'
import { ReplyTimeMetrics } from './stats/reply-time-metrics.ts'
import { Tracing } from './stats/tracing.ts'
import { WorkMeter } from './stats/work-meter.ts'
import { Tracking } from './tracking/tracking.ts'

/** Larger commands count among the bytes that the node keeps for clients, until they are answered. */
const SMALL_COMMAND_BYTES = 1024
/** What logs show as the client of a node's own commands. Protected mode takes it for a local one. */
const NODE_ADDRESS = '127.0.0.1:0'
/** Memory for an argument of a large command beside its bytes, roughly. */
const ARGUMENT_BYTES = 32

export class Broker {
  readonly #context: BrokerContext
  readonly #router: Router
  readonly #parking: Parking
  readonly #channels: ChannelOwners
  readonly #held: HeldCommands
  readonly #dispatcher: Dispatcher
  readonly #sessions: Sessions
  readonly #users: Users
  readonly #revoker: AclRevoker
  readonly #tracing: Tracing | null
  /** Logins and rights, for servers whose clients log in with each request. */
  readonly access: RequestAuth
  /** What CONFIG SET changes. Servers read it too. */
  readonly settings: RuntimeSettings
  /** Admits long commands. Servers ask it before they read one. */
  readonly intake: Intake
  /** Counts the keys of all replicas on this node. */
  readonly census: () => Census
  /** Takes what the work for one client throws. Servers use it too. */
  readonly faults: Faults
  /** Measures commands. The machines report to it as well. */
  readonly meter: WorkMeter
  /** Publish and subscribe. The node connects it with its peers. */
  readonly pubsub: PubSub
  /** Keyspace notifications. The node connects them with its shards. */
  readonly keyspaceEvents: KeyspaceEvents
  /** Runs commands on any node. The node connects it with its peers. */
  readonly forwarder: Forwarder
  readonly jobs: JobService
  /** The queue monitor. The node starts and stops its history. */
  readonly queues: Queues
  readonly #flushListeners: (() => void)[] = []
  readonly #topologyListeners = new Set<() => void>()
  readonly #userListeners = new Set<() => void>()
  readonly #refreshUsers = () => {
    const { isLoading } = this.#users
    const changed = this.#users.refresh()
    this.#revoker.changed(changed)
    if (changed.size > 0) this.#context.throttle.usersChanged()
    if (changed.size > 0 && !this.#users.isLoading) this.#sessions.reassignAnonymous(isLoading)
  }
  readonly #onUsers = () => {
    // The reply to a change comes before it ends the client's own session.
    this.#context.ports.users.settle()
    this.#refreshUsers()
    if (!this.#revoker.flush()) return
    this.#context.monitors.closeRevoked()
    for (const listener of this.#userListeners) this.#guard(listener, 'users')
  }
  readonly #onKeyspaceEvents = () => this.keyspaceEvents.flush()
  readonly #onTraces = () => this.#tracing?.flush()
  readonly #onTracking = () => this.#context.tracking.flush()
  readonly #onScripts = () => this.#context.scripts.observer.flush()
  readonly #onFunctions = () => this.#context.scripts.functions.settle()
  readonly #ledShards = () => this.#shards().filter(({ replica }) => replica.isLeader)
  readonly #onLeader = () => this.#context.noSlots?.followLeader()
  readonly #wake = (session: Session) => this.#sessions.wake(session)
  readonly #describe = (session: Session): string => clientLine(this.#context, session)
  readonly #onHeld = () => this.#held.release()
  readonly #dispatch = (request: Request) => this.#dispatcher.take(request)
  /**
   * The request to reuse for the next command. Null while a command is dispatched, or when it was held with its
   * request.
   */
  #request: Request | null = null

  constructor(ports: BrokerPorts, commands: Iterable<CommandSpec> = COMMANDS) {
    const { clock, metrics, logger, random, self, schedule = () => {} } = ports
    this.faults = ports.faults ?? new Faults(ports)
    this.settings = ports.settings ?? new RuntimeSettings()
    this.census = nodeCensus(clock, () => this.#shards())
    this.intake = new Intake(ports, this.settings)
    this.meter = new WorkMeter(clock, this.settings)
    this.pubsub = new PubSub({ clock, logger, metrics, random, schedule, self })
    const isWithoutSlots = ports.options.mode === 'no-slots'
    this.keyspaceEvents = new KeyspaceEvents(this.pubsub, this.settings, isWithoutSlots)
    const index = new CommandIndex(commands, NODE_COMMANDS)
    this.#tracing = ports.tracer ? this.#makeTracing(ports, ports.tracer, index) : null
    const maps = { byId: new Map<number, Session>(), clients: new Map<number, Session>() }
    const router = new Router(ports)
    const { faults, settings } = this
    const startedAt = clock.monotonic()
    const aclLog = this.#makeAclLog()
    const users = new Users({ ...ports, store: ports.users, commands: index.acl, settings })
    this.#users = users
    this.forwarder = new Forwarder({ ...ports, faults, index, router, users, broker: this })
    const audit = new Audit(clock, logger)
    this.jobs = this.#makeJobs(ports, audit)
    const logins = new Logins(clock, metrics, users, aclLog, audit, this.#wake)
    const throttle = this.#throttle(ports, users, logins, maps.byId)
    const rights = new Rights(clock, metrics, users, aclLog, this.#describe)
    this.access = new RequestAuth(users, logins, rights, throttle, index)
    const counts = { tally: newServerStats(), writeTimes: new ReplyTimeMetrics(ports, 'write') }
    this.queues = new Queues({ ...counts, ...this.#monitored(), ports, settings, faults })
    const parts = {
      ...counts,
      ports,
      sessions: maps.clients,
      commands: index.table,
      aclCommands: index.acl,
      errorCounts: new ErrorCounts(),
      ...{ users, logins, throttle, audit, rights },
      userEditor: new UserEditor({ clock, store: ports.users, users, refresh: this.#refreshUsers }),
      aclLog,
      ...{ settings, meter: this.meter },
      readTimes: new ReplyTimeMetrics(ports, 'read'),
      args: new ArgumentRing(),
      pause: new Pause(clock, this.#wake),
      monitors: this.#makeMonitors(ports),
      pubsub: this.pubsub,
      keyspaceEvents: this.keyspaceEvents,
      tracking: this.#makeTracking(ports, router, maps.clients),
      forwarder: this.forwarder,
      noSlots: this.#makeNoSlots(ports, maps.clients),
      commandRate: new Rate(startedAt),
      exports: { current: null },
      lastTime: { micros: 0 },
      startedAt,
      shards: () => this.#shards(),
      ledShards: this.#ledShards,
      memoryParts: memoryParts(ports, this.census),
      shortageOf: shortages(ports, settings, this.census),
      ...{ queues: this.queues, runningWorkers: new RunningWorkers(ports) },
      kill: (session: Session, reason: string) => this.#sessions.kill(session, reason),
      wake: this.#wake,
      intake: this.intake,
    }
    this.#context = { ...parts, scripts: new Scripts({ ...parts, faults }, index, this.#wake) }
    const gate = new Gate(ports, rights, throttle, parts.pause, settings, this.#context.scripts)
    this.#router = router
    this.#channels = new ChannelOwners(ports, router, this.pubsub)
    this.#parking = new Parking(clock, this.#wake)
    this.#held = new HeldCommands({ clock, wake: this.#wake, isMoving: s => router.isMoving(s) })
    this.#dispatcher = new Dispatcher(this.#context, index, router, gate, this.#parking, this.#held)
    this.#revoker = new AclRevoker({ sessions: maps.byId, index, rights, kill: parts.kill })
    const flush = (): void => this.flush()
    this.#sessions = new Sessions(this.#context, maps, gate, router, faults, this.#revoker, flush)
    exposeMetrics(this.#context, this.#sessions, gate)
  }

  /** Makes the ACL log, and lets its length and that of the slow log follow the settings. */
  #makeAclLog(): AclLog {
    const aclLog = new AclLog(this.settings.aclLogLengthMax)
    this.settings.onChange(() => {
      this.meter.slowLog.lengthMax = this.settings.slowLogLengthMax
      aclLog.lengthMax = this.settings.aclLogLengthMax
    })
    return aclLog
  }

  #monitored(): Pick<QueuesPorts, 'ledShards' | 'overruns' | 'lastAttemptWaits'> {
    return {
      ledShards: this.#ledShards,
      overruns: () => this.jobs.overruns(),
      lastAttemptWaits: () => this.jobs.lastAttemptWaits(),
    }
  }

  #makeJobs(ports: BrokerPorts, audit: Audit): JobService {
    const { faults, forwarder } = this
    const node = { account: this.#users.node, address: NODE_ADDRESS }
    return new JobService(
      {
        ...ports,
        faults,
        forwarder,
        managedGroup: this.managedGroup.bind(this),
        audit: audit.changed.bind(audit),
        ownerOf: slot => this.#router.ownerOf(slot),
        denial: ({ account, address }, words) =>
          this.access.refusal(account, words, `addr=${address}`),
        allows: ({ account }, words) => this.access.allows(account, words),
        localValue: (key, database) => this.#keyspaceOf(key, database)?.inspect(key) ?? null,
      },
      node,
    )
  }

  #makeNoSlots(ports: BrokerPorts, sessions: ReadonlyMap<number, Session>): NoSlots | null {
    const { options } = ports
    if (options.mode !== 'no-slots') return null
    const kill = (session: Session, reason: string): void => this.#sessions.kill(session, reason)
    const { pubsub, forwarder } = this
    return new NoSlots({ ports, pubsub, forwarder, sessions, kill, wake: this.#wake }, options)
  }

  /** Null: there are slots, or the node is standalone. */
  get noSlots(): NoSlots | null {
    return this.#context.noSlots
  }

  /** The workers of the streams that this node leads. Servers add their calls of Consume. */
  get runningWorkers(): RunningWorkers {
    return this.#context.runningWorkers
  }

  #makeMonitors({ clock }: BrokerPorts): Monitors {
    return new Monitors({
      clock,
      allows: (account, args) => this.access.allows(account, args),
      kill: (session, reason) => this.#sessions.kill(session, reason),
      flush: () => this.#sessions.wantFlush(),
    })
  }

  #makeTracking(ports: BrokerPorts, router: Router, sessions: Map<number, Session>): Tracking {
    const wantFlush = (): void => this.#sessions.wantFlush()
    return new Tracking({ ...ports, router, sessions, events: this.keyspaceEvents, wantFlush })
  }

  #makeTracing({ clock, random }: BrokerPorts, tracer: Tracer, index: CommandIndex): Tracing {
    const wantFlush = (): void => this.#sessions.wantFlush()
    return new Tracing({ clock, random, tracer, index, wantFlush, faults: this.faults })
  }

  #throttle(
    { clock, metrics }: BrokerPorts,
    users: Users,
    logins: Logins,
    sessions: ReadonlyMap<number, Session>,
  ): Throttle {
    return new Throttle({
      ...{ clock, metrics, users, sessions },
      pause: (session, ms) => logins.penalize(session, ms),
      cut: (session, reason) => this.#sessions.cut(session, reason),
    })
  }

  /** Makes the meter for the machine of one shard. */
  makeObserver(): Observer {
    return new GuardedObserver(new EntryMeter(this.#context.ports.clock, this.meter), this.faults)
  }

  /** The counters of key hits and misses, which the machines raise. */
  get lookups(): Lookups {
    return this.#context.tally
  }

  /** What the machines of this node need to run scripts. */
  get scriptPorts(): ScriptPorts {
    return this.#context.scripts.ports
  }

  /** Whether this node has clients to which replays give way. */
  get hasClients(): boolean {
    return this.#dispatcher.replays.others.areHere
  }

  /** Bytes that clients sent and the node keeps. */
  get received(): ByteBudget {
    return this.#sessions.received
  }

  /** Bytes of replies and messages that clients have not read yet. */
  get unread(): ByteBudget {
    return this.#sessions.unread
  }

  connect(client: SessionClient, options: SessionOptions): Session {
    const { sentinel } = this.#dispatcher
    const account = options.isSentinel ? sentinel?.login.accountOf(options) : undefined
    return this.#sessions.open(client, account === undefined ? options : { ...options, account })
  }

  /** `session` acts for `account` from now on, whose client is at `address`. */
  assume(
    session: Session,
    account: Account,
    address: string,
    traceparent = '',
    database: Database = 0,
  ): void {
    session.database = database
    session.account = account
    if (address !== session.address) session.replayedAt = Number.NEGATIVE_INFINITY
    session.address = address
    session.traceparent = traceparent
  }

  /**
   * Takes one command. What is kept of `argv` is copied.
   *
   * @param tag      the caller's own number for the command, returned in `answer`
   * @param producer makes the command safe to repeat; null: it is done as often as it comes
   * @returns false: take no more commands of this session until `client.resume()`
   */
  execute(session: Session, argv: Argv, tag: number, producer: ProducerMark | null): boolean {
    assert(!session.ordered || !session.paused, 'a command came from a paused session')
    const position = this.#sessions.enqueue(session, tag)
    this.#tracing?.begin(session, position, argv)
    const bytes = argv.end - argv.start
    if (bytes > SMALL_COMMAND_BYTES) {
      session.charge(position, bytes + argv.count * ARGUMENT_BYTES)
      if (session.closed) return false
    }
    if (session.silence !== 'none') {
      session.replies.mark(position, SILENT)
      if (session.silence === 'next') session.silence = 'none'
    }
    session.tracker?.begin(argv)
    const request = this.#request ?? new Request(this.#dispatch)
    this.#request = null
    request.begin(session, argv, position, producer)
    if (this.#sessions.callbacks.depth > 0) {
      // A server calls from within a callback, so a replica or another command is at work.
      request.hold()
      this.#sessions.wake(session)
    } else {
      this.#dispatcher.take(request)
    }
    if (!request.isRetry) this.#request = request
    if (session.keeps) session.recount()
    return this.#sessions.mayContinue(session)
  }

  /** Gives a reply of the server itself, such as a protocol error, its place among the others. */
  refuse(session: Session, tag: number, reply: Reply): void {
    this.#context.tally.refused += 1
    session.answer(this.#sessions.enqueue(session, tag), reply)
  }

  /** For servers: `bytes` wait now for the session's client to read them. The client may be cut off for it. */
  setUnreadBytes(session: Session, bytes: number): void {
    session.unread.hold(bytes)
  }

  /** For servers: see `PubSub.untilKnown`. */
  untilSubscriptionsKnown(): PeerWait | null {
    return this.pubsub.untilKnown()
  }

  /** The client is gone: its waits end, and it gets no more replies. */
  disconnect(session: Session): void {
    this.#sessions.disconnect(session)
  }

  /** A group with settings, from this node's replica. Names are latin1 text. @returns null: there is none here */
  managedGroup(key: string, group: string, database: Database): ManagedGroup | null {
    const state = this.#keyspaceOf(key, database)
    return state === undefined ? null : managedGroupIn(state, key, group)
  }

  #keyspaceOf(key: string, database: Database): Keyspace | undefined {
    return this.#router.replicaOf(slotOfKey(key))?.machine.keyspace.database(database)
  }

  /** Calls `listener` at the end of each turn: servers write what they gathered, once a socket. */
  onFlush(listener: () => void): void {
    this.#flushListeners.push(listener)
  }

  /**
   * The end of a turn: paused sessions go on, and the servers write.
   *
   * The node calls it after each turn. After replies outside of a turn, the broker calls it itself, once the input that
   * has already come is handled.
   */
  flush(): void {
    const now = this.#context.ports.clock.monotonic()
    this.#guard(this.#onUsers, 'users')
    this.#guard(this.#onKeyspaceEvents, 'keyspace events')
    this.#guard(this.#onTracking, 'invalidations')
    this.#guard(this.#onLeader, 'a change of the leader')
    this.#guard(this.#onScripts, 'messages of scripts')
    this.#guard(this.#onFunctions, 'functions')
    this.#flushMeters(now)
    this.#guard(this.#onHeld, 'held commands')
    this.#sessions.flush(now)
    for (const listener of this.#flushListeners) this.#guard(listener, 'flush')
    this.#guard(this.#onTraces, 'traces')
  }

  #flushMeters(now: Ms): void {
    try {
      this.#context.commandRate.sample(now, this.#context.tally.commands)
      this.#context.readTimes.flush()
      this.#context.writeTimes.flush()
    } catch (error) {
      this.faults.survive(error, 'meters')
    }
  }

  /** Calls code that works for clients. A bug in it does not end the turn. */
  #guard(listener: () => void, where: string): void {
    try {
      listener()
    } catch (error) {
      this.faults.survive(error, where)
    }
  }

  /** Bytes that one reply may take: half of what all clients may leave unread. */
  get replyBytesMax(): number {
    return this.unread.max / 2
  }

  get self(): { readonly id: NodeId; readonly mode: Mode } {
    const { self, options } = this.#context.ports
    return { id: self, mode: options.mode }
  }

  map(listener?: ListenerName): SlotMap {
    return mapFor(this.#context.ports.directory.map(), listener)
  }

  /** 0: unknown. */
  leaderOf(shard: ShardId): NodeId {
    return this.#context.ports.directory.leaderOf(shard)
  }

  /** Null: the node serves; otherwise why not. */
  health(): string | null {
    return this.#context.ports.health()
  }

  /** @returns the unsubscribe */
  watchTopology(listener: () => void): () => void {
    this.#topologyListeners.add(listener)
    return () => this.#topologyListeners.delete(listener)
  }

  /** Calls `listener` when users or their rights have changed. @returns ends that */
  watchUsers(listener: () => void): () => void {
    this.#userListeners.add(listener)
    return () => this.#userListeners.delete(listener)
  }

  /** The node calls it when the slot map or a leader changed. */
  topologyChanged(): void {
    this.#parking.changed()
    this.#guard(() => this.queues.trackers(), 'queues')
    this.#guard(() => {
      this.runningWorkers.follow(this.#ledShards().map(({ replica }) => replica))
      this.jobs.followTopology()
    }, 'workers')
    this.#guard(() => this.#channels.changed(), 'sharded channels')
    for (const listener of this.#topologyListeners) this.#guard(listener, 'topology')
  }

  /** This node has no replica of `shard` any more. */
  dropped(shard: Shard): void {
    this.keyspaceEvents.detach(shard)
    this.#context.tracking.dropped(shard)
    this.#router.forgetRoutes()
  }

  /** The shards with a replica here, by number. */
  #shards(): readonly Shard[] {
    const ids = [...this.map().shards.keys()].sort((a, b) => a - b)
    return ids.map(id => this.#context.ports.shard(id)).filter(shard => shard !== undefined)
  }
}
