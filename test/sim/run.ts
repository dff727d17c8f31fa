// One run of one seed: start, faults, healing, liveness, last reads, checks.
//
//   start      all nodes come up on a calm network, groups are made
//   faults     actors act, the nemesis strikes, and in some seeds an operator changes the cluster
//   sickness   in some seeds one node stays sick while the others heal, and writes must go on
//   healing    everything works again; in a third of the seeds a minority stays broken
//   quiet      actors go on for a while: a cluster that only survives is not enough
//   liveness   within ten election timeouts every operation is answered and all replicas are equal
//   work       all that an operator began ends, and leaves nothing behind
//   checks     last reads from every replica, both checkers over the whole history, and a last sweep
//
// A run is one synchronous call. Whatever goes wrong ends it with a line that
// says what, and the story of the last events.

import type { NodeId, ShardId } from '../../src/base/types.ts'
import { keySettings } from '../../src/machine/keys/key-settings.ts'
import type { Operation } from '../support/checkers/history.ts'
import { checkLog } from '../support/checkers/log-checker.ts'
import { checkOwnership } from '../support/checkers/ownership-checker.ts'
import { useSmallWindows } from '../support/small-windows.ts'
import type { Actor } from './actor.ts'
import { type Build, FIRST_LEVEL_ONLY, PRESENT } from './build.ts'
import { CLIENTS_FROM, Client } from './client.ts'
import { Cluster } from './cluster.ts'
import { expectSwept, setBlockEntries } from './extent-steps.ts'
import { askAll, readAll } from './final-reads.ts'
import { Counts } from './findings.ts'
import { groupTask } from './group-actors.ts'
import { JobEnding } from './job-ending.ts'
import { JobServiceLoad } from './job-service-load.ts'
import { drawKnobs, formatKnobs, type Knobs, withExtents, withoutSlots } from './knobs.ts'
import { CALM } from './links.ts'
import { Nemesis } from './nemesis.ts'
import { Operator } from './operator.ts'
import { Prng } from './prng.ts'
import { isLogOp } from './scenario.ts'
import { formatTrace, Scheduler, type TraceLine, type Us } from './scheduler.ts'
import { SickNodes } from './sickness.ts'
import { sizeTablesFor } from './tables-of-ids.ts'
import { openWork, unevenReplicas } from './unsettled.ts'
import { Watcher } from './watcher.ts'
import { Workloads } from './workloads.ts'

const SECOND: Us = 1_000_000
const START_WITHIN: Us = 30 * SECOND
const QUIET: Us = 2 * SECOND
/** For all that the operator has begun. */
const WORK_WITHIN: Us = 180 * SECOND
const SCENARIO_LINES = 60
/** Healed, leaders are soon elected. */
const CALM_AFTER: Us = SECOND / 2
/** Without faults a blocked read is answered this soon after its entry was acknowledged. */
const WAKE_WITHIN_MS = 400
/** Operations that must have ended well, or the run proves nothing. */
const SUCCESSES_MIN = 30
/** How often the time after healing is extended for them. */
const LONGER_MAX = 3

export type RunOptions = {
  /** Gets every line of the story. */
  readonly onTrace?: (line: TraceLine) => void
  /** Whether there is an operator. Absent: the seed decides. */
  readonly isOperated?: boolean
  /** Its streams have many extents. Absent: the seed decides. */
  readonly hasExtents?: boolean
  /** The cluster has no slots. */
  readonly noSlots?: NonNullable<Knobs['noSlots']>
  /** The build with which the founders begin. */
  readonly build?: Build
  /** Runs while actors act and faults strike, before the duration of the knobs begins. */
  readonly script?: (cluster: Cluster, history: readonly Operation[]) => void
  /** Changes what the seed drew. */
  readonly adjust?: (knobs: Knobs) => Knobs
}

export type RunResult = {
  readonly seed: number
  /** Null: all is well. */
  readonly failure: string | null
  readonly knobs: string
  readonly scenario: readonly string[]
  readonly digest: string
  readonly events: number
  readonly virtualMs: number
  readonly operations: number
  readonly succeeded: number
  /** What happened how often: faults, and what the invariants compared. */
  readonly counts: ReadonlyMap<string, number>
}

export function runSeed(seed: number, options: RunOptions = {}): RunResult {
  const run = new Run(seed, options)
  let failure: string | null = null
  const restoreTables = sizeTablesFor(seed)
  const restoreWindows = useSmallWindows()
  try {
    run.play()
  } catch (error) {
    failure = describe(error)
  }
  restoreWindows()
  restoreTables()
  return run.result(failure)
}

function describe(error: unknown): string {
  if (!(error instanceof Error)) return String(error)
  const frames = (error.stack ?? '').split('\n').filter(line => line.includes(' at '))
  return [`${error.name}: ${error.message}`, ...frames.slice(0, 6)].join('\n')
}

class Run {
  readonly #seed: number
  readonly #options: RunOptions
  readonly #prng: Prng
  readonly #knobs: Knobs
  readonly #scheduler = new Scheduler()
  readonly #cluster: Cluster
  readonly #history: Operation[] = []
  readonly #violations: string[] = []
  readonly #workloads: Workloads
  readonly #actors: readonly Actor[]
  /** How the families were judged. */
  readonly #verdicts = new Map<string, number>()
  /** From here on answers may take long, since a node ended or was cut off: ms. */
  #calmUntil = Infinity
  readonly #nemesis: Nemesis
  readonly #watcher: Watcher
  #jobService: JobServiceLoad | null = null
  readonly #operator: Operator | null

  constructor(seed: number, options: RunOptions) {
    this.#seed = seed
    this.#options = options
    // A run has few keys. They are packed after every command, or after some.
    keySettings.recentMax = (seed % 3) * 4
    this.#prng = new Prng(`seed ${seed}`)
    const any = drawKnobs(this.#prng, options.isOperated)
    const usual = options.hasExtents === true ? withExtents(any) : any
    const drawn = options.noSlots === undefined ? usual : withoutSlots(usual, options.noSlots)
    this.#knobs = options.adjust?.(drawn) ?? drawn
    this.#scheduler.onTrace = options.onTrace ?? null
    this.#cluster = new Cluster(this.#scheduler, this.#prng.fork('cluster'), this.#knobs)
    this.#workloads = new Workloads(this.#cluster, this.#prng, this.#history, this.#violations)
    this.#actors = this.#workloads.actors
    this.#watcher = new Watcher(this.#cluster, this.#prng.fork('watcher'), this.#violations)
    const clients = this.#actors.map(actor => actor.client)
    this.#cluster.onDeath.push(node => {
      for (const client of clients) client.lost(node)
    })
    this.#nemesis = new Nemesis(
      this.#cluster,
      this.#prng.fork('nemesis'),
      clients,
      this.#workloads.crashing,
    )
    const { operator } = this.#knobs
    this.#operator =
      operator &&
      new Operator(
        this.#cluster,
        this.#prng.fork('operator'),
        operator,
        clients,
        this.#nemesis.fragile,
      )
  }

  play(): void {
    this.#start()
    this.#rage()
    this.#sicken()
    this.#heal()
    this.#settle()
    this.#check()
    expectSwept(this.#cluster, this.#whole())
    this.#cluster.extents.countAll()
    this.#cluster.extents.expectForeseen()
  }

  result(failure: string | null): RunResult {
    const counts = new Counts(this.#nemesis.counts)
    for (const [what, count] of this.#cluster.invariants.counts) counts.set(what, count)
    for (const [verdict, count] of this.#verdicts) counts.set(verdict, count)
    for (const { client } of this.#actors)
      for (const [word, count] of client.errors) counts.add(`answered ${word}`, count)
    counts.set('torn files', this.#cluster.tornFiles)
    return {
      seed: this.#seed,
      failure,
      knobs: formatKnobs(this.#knobs),
      scenario: this.#scheduler.scenario(SCENARIO_LINES).map(formatTrace),
      digest: this.#scheduler.digest,
      events: this.#scheduler.executed,
      virtualMs: this.#scheduler.now / 1000,
      operations: this.#history.length + this.#workloads.families.size,
      succeeded: this.#actors.reduce((sum, actor) => sum + actor.succeeded, 0),
      counts,
    }
  }

  #start(): void {
    const { scheduler, machines, nodes } = this.#cluster
    const { build = this.#knobs.operator?.upgrades ? FIRST_LEVEL_ONLY : PRESENT } = this.#options
    for (const machine of machines) machine.installed = build
    for (const node of nodes) this.#cluster.start(node)
    const isReady = (): boolean => machines.every(machine => machine.isReady)
    if (!scheduler.runWhile(() => !isReady(), START_WITHIN)) {
      const why = machines.map(machine => `n${machine.id} ${machine.node?.ready()}`)
      throw new Error(`not ready after ${START_WITHIN / SECOND} s: ${why.join(', ')}`)
    }
    const setup = new Client(this.#cluster, this.#prng.fork('setup'), CLIENTS_FROM)
    const { groups } = this.#workloads.keys
    for (const node of nodes) setBlockEntries(this.#cluster, node)
    let left = groups.length
    for (const key of groups) setup.begin(groupTask(key), () => (left -= 1))
    if (!scheduler.runWhile(() => left > 0, scheduler.now + START_WITHIN))
      throw new Error('the groups could not be made')
  }

  #rage(): void {
    const { scheduler } = this.#cluster
    scheduler.tell(0, 'faults begin')
    this.#cluster.useLinks()
    if (this.#isCalm()) this.#workloads.stage.calmFrom = 0
    for (const actor of this.#actors) actor.start()
    if (this.#knobs.workloads.has('watcher')) this.#watcher.start()
    if (this.#knobs.workloads.has('job-service'))
      this.#jobService = new JobServiceLoad(
        this.#cluster,
        this.#prng.fork('job service'),
        this.#violations,
      )
    this.#jobService?.start()
    this.#nemesis.start()
    this.#operator?.start()
    this.#options.script?.(this.#cluster, this.#history)
    scheduler.runUntil(scheduler.now + this.#knobs.duration)
    this.#nemesis.stop()
    this.#operator?.stop()
    const { counts } = this.#cluster.invariants
    if (this.#knobs.faults.size > 0)
      for (const what of ['moves committed', 'changes done'])
        counts.add(`${what} under faults`, counts.get(what) ?? 0)
  }

  #sicken(): void {
    const { sicknesses = [], faults, operator } = this.#knobs
    const { fragile } = this.#nemesis
    // Earlier builds and levels do not promise it.
    if (operator?.upgrades || faults.size === 0 || fragile.length === 0) return
    if (sicknesses.length === 0) return
    const { machines, links, network } = this.#cluster
    links.knobs = CALM
    links.heal()
    network.heal()
    for (const machine of machines) {
      machine.mendDisk()
      machine.process?.resume()
      this.#cluster.start(machine.id)
    }
    const prng = this.#prng.fork('sick')
    const sick = new SickNodes(this.#cluster, prng, fragile)
    for (const sickness of sicknesses) {
      for (let i = 0; i < sickness.rots; i += 1) this.#nemesis.rotExtent(prng)
      sick.suffer(sickness)
    }
  }

  /** Nodes that nobody mends: those that lost their data, and in some seeds all fragile ones. */
  #broken(): NodeId[] {
    const { fragile } = this.#nemesis
    if (this.#knobs.minorityStaysBroken) return [...fragile]
    return fragile.filter(node => {
      const { wiped, destroyed } = this.#cluster.machine(node)
      return wiped || destroyed
    })
  }

  #heal(): void {
    const { scheduler, machines, links, network } = this.#cluster
    for (const machine of machines) if (this.#isAdmitted(machine.id)) machine.wiped = false
    const broken = this.#broken()
    scheduler.tell(0, `healing; stays broken: ${broken.join(', ') || 'nothing'}`)
    links.knobs = CALM
    links.heal()
    let isAnyCutOff = false
    for (const machine of machines) {
      machine.mendDisk()
      machine.process?.resume()
      if (!broken.includes(machine.id)) {
        this.#cluster.start(machine.id)
      } else if (this.#prng.fork(`broken${machine.id}`).chance(0.5)) {
        machine.abandoned = true
        this.#cluster.crash(machine.id, 'power')
      } else if (!machine.wiped) {
        machine.abandoned = true
        isAnyCutOff = true
        network.partition(
          [machine.id],
          this.#cluster.nodes.filter(node => node !== machine.id),
        )
      }
    }
    network.heal(this.#cluster.nodes.filter(node => !broken.includes(node)))
    this.#cluster.redirectJoins()
    const { stage } = this.#workloads
    if (broken.length > 0) {
      this.#calmUntil = scheduler.now / 1000
      stage.calmFrom = Infinity
    }
    // Where a client sends many at once, an answer waits for those before it. Who asks a node
    // that is cut off waits until that one gives up.
    if (this.#knobs.actors.depth === 1 && !isAnyCutOff)
      scheduler.after(CALM_AFTER, 0, 'calm', () => this.#calmOnceLed())
  }

  /** An election that began before the healing may run until its timeout. */
  #calmOnceLed(): void {
    const { scheduler, machines, map } = this.#cluster
    const { stage } = this.#workloads
    const replicas = machines.flatMap(({ node }) => [...(node?.replicas() ?? [])])
    const isLed = (id: ShardId): boolean =>
      replicas.some(each => each.shard === id && each.isLeader)
    if ([...map.shards.keys()].every(isLed))
      stage.calmFrom = Math.min(stage.calmFrom, scheduler.now / 1000)
    else scheduler.after(CALM_AFTER, 0, 'calm', () => this.#calmOnceLed())
  }

  /** Nodes that must work again. */
  #whole(): NodeId[] {
    const broken = this.#broken()
    return this.#cluster.members.filter(node => !broken.includes(node) || this.#isAdmitted(node))
  }

  /** Whether the node runs with the directory that counts. A readmission in doubt may take effect late. */
  #isAdmitted(id: NodeId): boolean {
    const { node, abandoned } = this.#cluster.machine(id)
    return (
      node !== null &&
      !abandoned &&
      this.#cluster.map.nodes.get(id)?.incarnation === node.facts.incarnation
    )
  }

  #settle(): void {
    const { scheduler } = this.#cluster
    const { electionTicks, tickMs } = this.#knobs.raft
    for (const actor of this.#actors) actor.client.retryTimeout = Infinity
    const before = this.#succeeded()
    scheduler.runUntil(scheduler.now + QUIET)
    // A few slow clients may succeed again, and still need longer for enough operations.
    const isShort = (): boolean => this.#succeeded() > before && this.#succeeded() < SUCCESSES_MIN
    for (let i = 0; i < LONGER_MAX && isShort(); i += 1) scheduler.runUntil(scheduler.now + QUIET)
    for (const actor of this.#actors) actor.stop()
    this.#watcher.stop()
    this.#jobService?.end()
    scheduler.tell(0, 'quiet')
    const within = 10 * electionTicks * tickMs * 1_000 + 5 * SECOND
    const uneven = (): string | null => unevenReplicas(this.#cluster, this.#whole())
    const work = (): string | null => {
      // Removals go on after the faults have ended.
      this.#cluster.redirectJoins()
      return openWork(this.#cluster, this.#whole())
    }
    // Clients do not wait for the operator's work.
    this.#await(
      within,
      20_000,
      () => this.#unanswered() ?? (this.#operator === null ? uneven() : null),
    )
    this.#endJobs()
    this.#await(WORK_WITHIN, 200_000, () => work() ?? uneven())
    const succeeded = this.#succeeded()
    if (succeeded < SUCCESSES_MIN || succeeded === before)
      throw new Error(`only ${succeeded} operations succeeded, ${succeeded - before} after healing`)
  }

  #endJobs(): void {
    const { jobs } = this.#workloads
    if (!jobs?.isOpen) return
    const ending = new JobEnding(this.#cluster, this.#prng.fork('last worker'), jobs)
    this.#violations.push(...ending.check(() => this.#clockSlack()))
  }

  /** Leaders with drifting clocks may be this far apart by now, in ms. */
  #clockSlack(): number {
    return 20 + this.#knobs.drift * 2 * (this.#scheduler.now / 1000)
  }

  #succeeded(): number {
    return this.#actors.reduce((sum, actor) => sum + actor.succeeded, 0)
  }

  /** Waits until `why` returns null. Looking after each event would be most of the run. */
  #await(within: Us, every: Us, why: () => string | null): void {
    const scheduler = this.#scheduler
    const deadline = scheduler.now + within
    for (let reason = why(); reason !== null; reason = why()) {
      if (scheduler.now >= deadline) throw new Error(`no liveness: ${reason}`)
      scheduler.runUntil(scheduler.now + every)
    }
  }

  #unanswered(): string | null {
    const open = this.#actors.filter(actor => actor.client.open > 0)
    const [first] = open
    if (first !== undefined)
      return `${open.length} clients wait for answers: ${first.client.describeOpen()}`
    return null
  }

  /** Nothing can delay an answer, until `#calmUntil`: no faults, no losses, no command before it on its connection. */
  #isCalm(): boolean {
    const { faults, links, actors, operator } = this.#knobs
    // These end nodes without the nemesis.
    if (operator?.upgrades || operator?.verbs.has('lose') || this.#options.script) return false
    return faults.size === 0 && links.loss === 0 && links.spikeChance === 0 && actors.depth === 1
  }

  #check(): void {
    const { keys, families } = this.#workloads
    this.#history.push(...readAll(this.#cluster, this.#whole(), keys))
    askAll(this.#cluster, this.#prng.fork('last'), this.#workloads.questions())
    this.#cluster.invariants.compareStates(this.#whole())
    const clocksJump = this.#knobs.faults.has('clock-jump')
    const slack = this.#clockSlack()
    const anomalies = [
      ...checkLog(this.#history.filter(isLogOp), {
        wakeWithin: this.#isCalm() ? WAKE_WITHIN_MS : null,
        wakeUntil: this.#calmUntil,
      }),
      ...checkOwnership(
        this.#history.filter(op => keys.groups.includes(op.key)),
        { clockSlack: clocksJump ? null : slack },
      ),
    ]
    this.#violations.push(
      ...this.#workloads.checkPairs(this.#history),
      ...families.check(clocksJump ? Infinity : slack, verdict =>
        this.#verdicts.set(verdict, (this.#verdicts.get(verdict) ?? 0) + 1),
      ),
    )
    if (this.#violations.length > 0) throw new Error(this.#violations.slice(0, 12).join('\n'))
    if (anomalies.length > 0) {
      const lines = anomalies.slice(0, 12).map(({ name, key, text }) => `${name} ${key}: ${text}`)
      throw new Error(`${anomalies.length} anomalies\n${lines.join('\n')}`)
    }
  }
}
