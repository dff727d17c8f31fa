// A cluster of whole nodes on simulated machines: what production starts by main.ts, started here with fakes.
//
// A machine has a disk and clocks that outlive its process. A process ends by a
// kill (what it wrote stays), by a power cut (unsynced sectors go), or by its own
// exit; whoever watches over it starts it again.

import { AssertionFailure } from '../../src/base/assert.ts'
import type { OperationalError } from '../../src/base/errors.ts'
import type { LogFields, Logger } from '../../src/base/log.ts'
import { Metrics } from '../../src/base/metrics.ts'
import { EXIT_REMOVED } from '../../src/base/roster.ts'
import { slotOf } from '../../src/base/slot.ts'
import type { NodeId } from '../../src/base/types.ts'
import { type JoinPorts, joinCluster } from '../../src/node/join.ts'
import type { Node } from '../../src/node/node.ts'
import type { NodePorts } from '../../src/node/ports.ts'
import type { MetaCommand, MetaOutcome } from '../../src/topology/meta-command.ts'
import type { SlotMap } from '../../src/topology/slot-map.ts'
import { strictFaults } from '../support/strict-faults.ts'
import { type Build, PRESENT } from './build.ts'
import type { World } from './client.ts'
import type { ArgvBuilder, Front } from './connection.ts'
import { ExtentInvariants } from './extent-invariants.ts'
import { FakeDisk } from './fake-disk.ts'
import { processWith } from './fake-memory.ts'
import type { InvariantFailure } from './findings.ts'
import { MachineClock, Process } from './host.ts'
import { Invariants } from './invariants.ts'
import type { Knobs } from './knobs.ts'
import { Links } from './links.ts'
import { SimNetwork } from './network.ts'
import { configOf, PEER_PORTS } from './node-config.ts'
import { settingsOf } from './node-settings.ts'
import { formatPlain, type Plain } from './plain.ts'
import type { Prng } from './prng.ts'
import type { Scheduler } from './scheduler.ts'

export const DATA_DIR = '/data'

const RESTART_AFTER_US = 1_000_000
/** What a disk takes for a write and its sync when nothing is wrong with it, in ms. */
const DISK_MS_MEAN = 0.4
/** Now and then a process stalls between two readings of its clock, as for a garbage collection. */
const STALL_CHANCE = 1 / 2_000
const STALL_FACTOR = 1_000

/** What a node did that no node should do. */
export class NodeFault extends Error {
  override readonly name = 'NodeFault'
}

/** Thrown to leave a process that called exit. */
class Exit extends Error {
  readonly code: number
  constructor(code: number, reason: string) {
    super(reason)
    this.code = code
  }
}

/** A machine and what runs on it. */
export class SimNode {
  readonly id: NodeId
  readonly clock = new MachineClock()
  readonly disk: FakeDisk
  readonly #prng: Prng
  /** Operations with an infinite latency. They take place when the disk is mended. */
  readonly #hung: (() => void)[] = []
  process: Process | null = null
  node: Node | null = null
  /** The build that runs, and the one that the next start takes. */
  build: Build = PRESENT
  installed: Build = PRESENT
  lives = 0
  /** Of its last life. */
  metrics = new Metrics()
  /** The node's disk was made to fail or to fill up: it may refuse to run. */
  diskTroubled = false
  /** The node's disk was damaged at rest: it may find itself corrupt. */
  damaged = false
  /** The node lost its data directory: the others do not speak with it any more. */
  wiped = false
  /** Nobody starts it again. */
  abandoned = false
  /** The machine does not exist any more. */
  destroyed = false

  constructor(id: NodeId, prng: Prng) {
    this.id = id
    this.#prng = prng
    this.disk = this.#makeDisk()
  }

  get up(): boolean {
    return this.node !== null
  }

  /** Whether its node serves and knows all leaders. A build of level 1 has one question for both. */
  get isReady(): boolean {
    return this.node?.ready() === null && (this.node.awaited?.() ?? null) === null
  }

  /** An empty disk in place of the old one. */
  wipe(): void {
    this.disk.kill()
    for (const path of this.disk.paths()) this.disk.fail(path)
    this.wiped = true
  }

  /** The disk works at its usual pace. */
  mendDisk(): void {
    const prng = this.#prng.fork(`latency${this.lives}`)
    this.disk.faults.latency = () => 0.02 + prng.exponential(DISK_MS_MEAN)
    this.disk.faults.fails = null
    this.disk.faults.quotaBytes = Number.MAX_SAFE_INTEGER
    for (const release of this.#hung.splice(0)) release()
  }

  #makeDisk(): FakeDisk {
    return new FakeDisk({
      soon: callback => this.process?.deliver(0, 'disk', callback),
      after: (ms, callback) => {
        const { process } = this
        if (ms === Infinity) this.#hung.push(() => process?.deliver(0, 'disk', callback))
        else process?.deliver(ms * 1000, 'disk', callback)
      },
      random: this.#prng.fork('sectors'),
    })
  }
}

export class Cluster implements World {
  readonly scheduler: Scheduler
  readonly links: Links
  readonly network: SimNetwork
  readonly invariants: Invariants
  readonly extents: ExtentInvariants = new ExtentInvariants(this)
  readonly knobs: Knobs
  /** All machines that there ever were. A machine has the number of its node. */
  readonly nodes: NodeId[] = []
  readonly machines: SimNode[] = []
  readonly #prng: Prng
  /** Files of which power cuts left some unsynced sectors and took others. */
  tornFiles = 0
  /** Clients that must hear of a node's death. */
  readonly onDeath: ((node: NodeId) => void)[] = []
  /** The members that a new node was last told to ask. */
  #redirectedTo: NodeId[] = []

  constructor(scheduler: Scheduler, prng: Prng, knobs: Knobs) {
    this.scheduler = scheduler
    this.#prng = prng
    this.knobs = knobs
    this.invariants = new Invariants(scheduler)
    this.links = new Links(scheduler, prng.fork('links'))
    this.network = new SimNetwork(scheduler, this.links, prng.fork('network'), this.nodes)
    this.network.onSend = (from, to, envelope) => this.invariants.sent(from, to, envelope)
    this.network.onAccept = (node, hello) => this.invariants.accepted(node, hello)
    while (this.nodes.length < knobs.nodes) this.addMachine()
    scheduler.afterEvent = node => {
      if (node <= 0 || node > this.nodes.length) return
      this.invariants.checkNode(node)
      this.extents.check(this.machine(node))
    }
  }

  /** One more machine, with an empty disk. Nothing runs on it yet. */
  addMachine(): SimNode {
    const id = this.nodes.length + 1
    const machine = new SimNode(id, this.#prng.fork(`machine${id}`))
    machine.mendDisk()
    const drift = this.#prng.fork(`drift${id}`).float() * 2 - 1
    machine.clock.rate = 1 + drift * this.knobs.drift
    this.nodes.push(id)
    this.machines.push(machine)
    return machine
  }

  /** The newest map that any node has applied. */
  get map(): SlotMap {
    return this.invariants.maps.newest
  }

  /** The nodes that are not removed, with those that have yet to join. */
  get members(): NodeId[] {
    return this.nodes.filter(id => !this.map.removed.has(id))
  }

  /** Clients know the founders, even removed ones, and the nodes that have joined. */
  get advertised(): NodeId[] {
    const hasJoined = (id: NodeId): boolean =>
      (this.map.nodes.get(id)?.state ?? 'joining') !== 'joining'
    return this.nodes.filter(id => id <= this.knobs.nodes || hasJoined(id))
  }

  /** The nodes that vote in the shard that owns `key`. */
  votersOf(key: string): readonly NodeId[] {
    const { map } = this
    return map.shards.get(map.ownerOf(slotOf(Buffer.from(key))))?.voters ?? []
  }

  /** Has node `id` ask the meta shard. `done` is not called if the node is down, or dies first. */
  askMeta(id: NodeId, command: MetaCommand, done: (outcome: MetaOutcome) => void): void {
    const { process, node } = this.machine(id)
    process?.deliver(0, 'operator', () =>
      node?.control.requestMeta(command, outcome => {
        this.scheduler.tell(id, `asked ${JSON.stringify(command)}: ${JSON.stringify(outcome)}`)
        done(outcome)
      }),
    )
  }

  machine(id: NodeId): SimNode {
    const machine = this.machines[id - 1]
    if (machine === undefined) throw new Error(`there is no node ${id}`)
    return machine
  }

  /** The clients' connections and the faults of the network are drawn from now on. */
  useLinks(): void {
    this.links.knobs = this.knobs.links
    this.network.knobs = this.knobs.network
  }

  /** @param joinsAt the nodes of its `node.join`, in place of the usual configuration */
  start(id: NodeId, joinsAt: readonly NodeId[] | null = null): void {
    const machine = this.machine(id)
    if (machine.process !== null || machine.destroyed) return
    machine.lives += 1
    const process = new Process(this.scheduler, id, machine.clock)
    process.eventCost = this.knobs.eventCost
    process.readingCost = this.#readingCostOf(machine)
    process.onCrash = error => this.#crashed(machine, process, error)
    machine.process = process
    this.scheduler.tell(id, `starts, life ${machine.lives}`)
    machine.build = machine.installed
    const ports = this.#portsOf(machine, process)
    const config = configOf(this.knobs, id, DATA_DIR, joinsAt)
    process.run(() =>
      joinCluster({ ...ports, requestJoin: this.#joinRequests(process) }, config, error => {
        if (error !== null) throw error
        machine.node = machine.build.startNode(ports, config)
        this.invariants.began(id, machine.node)
        this.extents.check(machine)
      }),
    )
  }

  #readingCostOf({ id, lives }: SimNode): Process['readingCost'] {
    const mean = settingsOf(this.knobs, id)?.readingCost ?? 0
    if (mean === 0) return null
    const prng = this.#prng.fork(`cpu${id}/${lives}`)
    return () => (prng.chance(STALL_CHANCE) ? mean * STALL_FACTOR : mean)
  }

  /** A new node asks those with lower numbers. If all of them are removed, it is restarted to ask the members. */
  redirectJoins(): void {
    const [lowest = 0] = this.members
    if (this.advertised.includes(lowest) || this.machine(lowest).node !== null) return
    if (this.#redirectedTo.some(id => id !== lowest && this.map.nodes.has(id))) return
    this.#redirectedTo = [...this.map.nodes.keys()].filter(id => id !== lowest)
    this.crash(lowest, 'kill')
    this.start(lowest, this.#redirectedTo)
  }

  /** Carries the requests of a joining node to a member, and the answers back. */
  #joinRequests(joining: Process): JoinPorts['requestJoin'] {
    return ({ port }, request, done) => {
      const member = this.machine(port - PEER_PORTS)
      const answer: typeof done = reply =>
        this.links.carry(member.id, joining.node, 1, true, () =>
          joining.deliver(0, 'join', () => done(reply)),
        )
      this.links.carry(joining.node, member.id, 1, true, () => {
        const { process, node } = member
        if (node === null) answer({ kind: 'later', reason: 'nobody listens' })
        else process?.deliver(0, 'join', () => node.admit(request, answer))
      })
    }
  }

  /** `kill`: the page cache stays. `power`: unsynced sectors go, and nobody is there to refuse connections. */
  crash(id: NodeId, how: 'kill' | 'power' | 'power-hard'): void {
    const machine = this.machine(id)
    if (machine.process === null) return
    this.scheduler.tell(id, `dies: ${how}`)
    this.#expireDue(machine, how !== 'kill')
    if (how === 'kill') machine.disk.kill()
    else if (how === 'power') this.tornFiles += machine.disk.crash()
    else machine.disk.crashHard()
  }

  /** The machine is gone for good. */
  destroy(id: NodeId): void {
    this.crash(id, 'power')
    this.machine(id).destroyed = true
  }

  /** Asks a node to stop as SIGTERM does. @param waitMs its `node.stop_wait_ms` */
  stopGracefully(id: NodeId, waitMs = 0): void {
    const machine = this.machine(id)
    const { process, node } = machine
    if (process === null || node === null) return
    this.scheduler.tell(id, 'is asked to stop')
    const stop = (): void => {
      node.stop(() => {
        if (machine.process !== process) return
        this.scheduler.tell(id, 'stopped')
        this.#expireDue(machine, false)
        machine.disk.kill()
        this.#startLater(machine)
      })
    }
    process.deliver(0, 'sigterm', waitMs === 0 ? stop : () => node.stopWait.begin(waitMs, stop))
  }

  front(id: NodeId): Front | null {
    const { process, node } = this.machine(id)
    return process === null || node === null ? null : { process, broker: node.broker }
  }

  unexpected(args: ArgvBuilder, reply: Plain): void {
    throw new NodeFault(`${args.join(' ')} was answered ${formatPlain(reply)}`)
  }

  #expireDue(machine: SimNode, dark: boolean): void {
    this.extents.count(machine)
    machine.process?.kill()
    machine.process = null
    machine.node = null
    this.invariants.ended(machine.id)
    this.network.detach(machine.id, dark)
    for (const tell of this.onDeath) tell(machine.id)
  }

  /** A process ended by itself. */
  #crashed(machine: SimNode, process: Process, thrown: unknown): void {
    // By names, because each build has its own classes.
    const { name, cause } = thrown as Error
    // Released builds have the second name.
    const isWrapped = name === 'FatalError' || name === 'VitalFailure'
    const error = (isWrapped ? cause : thrown) as Error & { code?: unknown }
    if (machine.process !== process) return
    const isRemoved = error.code === EXIT_REMOVED || error.code === 'REMOVED'
    const excused = isRemoved
      ? this.map.removed.has(machine.id)
      : (error instanceof Exit && machine.diskTroubled) ||
        (error.name === 'OperationalError' && this.#isExcused(machine, error as OperationalError))
    if (!excused) throw this.#nameOf(error, machine.id)
    this.scheduler.tell(machine.id, `ends: ${error.message}`)
    this.#expireDue(machine, false)
    machine.disk.kill()
    if (!isRemoved) this.#startLater(machine)
  }

  #isExcused(machine: SimNode, error: OperationalError): boolean {
    // A member that has not heard of the new level refuses a join. The node is started again.
    if (error.code === 'PEER' && this.knobs.operator?.upgrades)
      return error.message.includes('needs level')
    if (error.code === 'CORRUPT') return machine.damaged
    return machine.diskTroubled && (error.code === 'DISK' || error.code === 'DISK_FULL')
  }

  #nameOf(error: unknown, id: NodeId): unknown {
    const isOurs = (error as InvariantFailure).name === 'InvariantFailure'
    if (isOurs || error instanceof NodeFault) return error
    const kind = error instanceof AssertionFailure ? 'assertion' : (error as Error).name
    const fault = new NodeFault(`n${id} ${kind}: ${(error as Error).message}`)
    fault.stack = (error as Error).stack ?? ''
    return fault
  }

  #startLater(machine: SimNode): void {
    const { lives } = machine
    this.scheduler.after(RESTART_AFTER_US, 0, 'restart', () => {
      if (machine.lives === lives && !machine.abandoned) this.start(machine.id)
    })
  }

  #portsOf(machine: SimNode, process: Process): NodePorts {
    const pid = machine.id * 1_000 + machine.lives
    machine.metrics = new Metrics()
    const ratio = settingsOf(this.knobs, machine.id)?.traceRatio ?? null
    return {
      tracer: ratio === null ? null : { ratio, record: () => this.invariants.counts.add('traces') },
      clock: process,
      random: this.#prng.fork(`node${machine.id}/${machine.lives}`),
      disk: machine.disk.view(),
      logger: new ScenarioLogger(this.scheduler, machine.id, {}),
      metrics: machine.metrics,
      network: (listener, identity) =>
        this.network.attach(process, listener, identity, machine.build),
      processes: {
        pid,
        record: other => (other === pid ? `process ${pid}` : null),
        lock: () => ({ failure: null, release: () => undefined }),
      },
      process: processWith(this.knobs.memories?.[machine.id - 1], () => machine.node),
      faults: strictFaults,
      exit: (code, reason) => {
        throw new Exit(code, reason)
      },
    }
  }
}

/** What nodes log becomes part of the story. */
class ScenarioLogger implements Logger {
  readonly #scheduler: Scheduler
  readonly #node: NodeId
  readonly #fields: LogFields

  constructor(scheduler: Scheduler, node: NodeId, fields: LogFields) {
    this.#scheduler = scheduler
    this.#node = node
    this.#fields = fields
  }

  debug(): void {}

  info(fields: LogFields, message: string): void {
    this.#say(fields, message)
  }

  warn(fields: LogFields, message: string): void {
    this.#say(fields, `warns: ${message}`)
  }

  error(fields: LogFields, message: string): void {
    this.#say(fields, `errs: ${message}`)
  }

  child(fields: LogFields): Logger {
    return new ScenarioLogger(this.#scheduler, this.#node, { ...this.#fields, ...fields })
  }

  #say(fields: LogFields, message: string): void {
    const all = { ...this.#fields, ...fields }
    this.#scheduler.tell(this.#node, `${message} ${JSON.stringify(all)}`)
  }
}
