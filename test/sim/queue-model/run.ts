// One seed of the queue model: services act, the cluster fails over, days pass, and then the rules judge the history.
//
//   rounds   random steps and slot moves, in some rounds under a fault; between rounds the clocks may jump
//   audit    every job is looked up
//   drain    workers that never fail serve all groups, and dead letters are redriven, until no job is owed;
//            some queues are then replayed, and the last results are fetched
//   sweep    ids and records expire, the queues are deleted, and no key may be left

import { settingsKeyOf } from '../../../src/base/partitions.ts'
import { keySettings } from '../../../src/machine/keys/key-settings.ts'
import { tableKeyOf } from '../../../src/machine/stream/jobs/table/table-key.ts'
import { useSmallWindows } from '../../support/small-windows.ts'
import { Cluster } from '../cluster.ts'
import { cut, kill, pause } from '../pop-faults.ts'
import { Prng } from '../prng.ts'
import { RedisClient } from '../redis-client.ts'
import type { RunOptions, RunResult } from '../run.ts'
import { PLAIN_KNOBS, Scenario } from '../scenario.ts'
import { Scheduler } from '../scheduler.ts'
import { factsOfTables, sizeTablesFor } from '../tables-of-ids.ts'
import { Caller } from './caller.ts'
import { checkDeliveries, type Debt, debtsOf } from './delivery-rules.ts'
import { DAY_MS, FRAME_MS, isInBacklog, QueueHistory, Timeline, type Violation } from './history.ts'
import { checkLookups } from './lookup-rules.ts'
import { checkOptions } from './option-rules.ts'
import { checkOutcomes } from './outcome-rules.ts'
import { checkRedrives } from './redrive-rules.ts'
import { checkSchedules, silentSchedules } from './schedule-rules.ts'
import { DELAY_MS_MAX, GROUPS, Services } from './services.ts'
import { checkSettings } from './settings-rules.ts'
import { SlotMover } from './slot-mover.ts'
import { checkTenants } from './tenant-rules.ts'

const RULES = [
  checkDeliveries,
  checkLookups,
  checkOptions,
  checkOutcomes,
  checkRedrives,
  checkSettings,
  checkTenants,
]
const FAULTS = { kill, pause, cut }
const JUMPS_MS = [60_000, 7_200_000, DAY_MS + 60_000, 2.5 * DAY_MS]
/** Once they agree on the new time, nodes do the work that has become due within this time. */
const JUMP_MS = 100
/** After a fault, held messages arrive and workers find their way back within this time. */
const THAW_MS = 500
/** A node may go by the list of partitions that it last saw for this long after the shard of the name is back. */
const OLD_LIST_MS = 2_000
/** A new leader lets no worker reset an option for this long, which is most of a run. */
const NEW_LEADER_MS = 5_000
/** A leader may notice late that the clocks have made a sweep due. */
const SWEEP_MS = 1_500
const DRAIN_ROUNDS_MAX = 60
/** A worker that gives these need not wait to learn whether the killed ones still run, which makes a run cheaper. */
const ALL_OPTIONS = { leaseMs: 5_000, maxDeliveries: 4, backoffMs: [0, 0], rate: [0, 0] } as const
/** A run with fewer acknowledged jobs proves nothing, and goes on for further rounds. */
const JOBS_MIN = 15
/** Services that disagree about partitions may have most of their adds refused. */
const ROUNDS_MAX = 40
const RESULTS_FETCHED = 6

class Broken extends Error {
  readonly queue: string
  readonly at: number

  constructor(queue: string, { at, rule, text }: Violation) {
    super(`${rule}: in ${queue} at ${at.toFixed(1)} ms, ${text}`)
    this.queue = queue
    this.at = at
  }
}

export function runSeed(seed: number, { onTrace }: RunOptions = {}): RunResult {
  keySettings.recentMax = (seed % 3) * 4
  const prng = new Prng(`queues ${seed}`)
  const scheduler = new Scheduler()
  scheduler.onTrace = onTrace ?? null
  const timeline = new Timeline(scheduler)
  const queues = ['q', 'r'].slice(0, prng.pick([1, 1, 2])).map(q => new QueueHistory(q, timeline))
  const shards = prng.pick([1, 2, 2, 3])
  // One node costs a third, and meets the same calls. Only three have faults.
  const nodes = prng.chance(0.45) ? 1 : 3
  const knobs = {
    ...PLAIN_KNOBS,
    nodes,
    replicas: nodes,
    shards,
    raft: { ...PLAIN_KNOBS.raft, tickMs: 100, heartbeatTicks: 1, electionTicks: 6 },
    storage: { ...PLAIN_KNOBS.storage, ...(prng.chance(0.3) && { snapshotLogBytes: 4_000 }) },
  }
  let failure: Error | null = null
  const restoreTables = sizeTablesFor(seed)
  const sizes = prng.fork('windows')
  const restoreWindows = useSmallWindows({
    jobs: sizes.pick([1, 2, 4, 8, 1_000]),
    crowd: sizes.pick([10, 1_000]),
  })
  try {
    const cluster = new Cluster(scheduler, prng.fork('cluster'), knobs)
    new QueueRun(new Scenario(`queues ${seed}`, cluster), prng, timeline, queues).play()
  } catch (error) {
    failure = error as Error
  }
  restoreTables()
  restoreWindows()
  const calls = queues.flatMap(queue => queue.calls)
  return {
    seed,
    failure: failure instanceof Broken ? failure.message : (failure?.stack ?? null),
    knobs: `${nodes} nodes, ${shards} shards`,
    scenario: failure === null ? [] : storyOf(timeline, failure),
    digest: scheduler.digest,
    events: scheduler.executed,
    virtualMs: timeline.now,
    operations: calls.length,
    succeeded: calls.filter(call => call.isAcked).length,
    counts: countsOf(timeline, queues),
  }
}

/** The history of the queue that has broken a rule, up to that moment. */
function storyOf({ lines }: Timeline, failure: Error): string[] {
  const concerns = (queue: string, at: number): boolean =>
    !(failure instanceof Broken) || ([failure.queue, ''].includes(queue) && at <= failure.at)
  return lines
    .filter(({ queue, at }) => concerns(queue, at))
    .map(({ at, queue, text }) => `${at.toFixed(1).padStart(9)} ${queue || '-'} ${text}`)
}

function countsOf(timeline: Timeline, queues: readonly QueueHistory[]): Map<string, number> {
  const counts = new Map([
    ['faults', timeline.faults.length],
    ['clock jumps', timeline.jumps.length],
    ...timeline.counts,
  ])
  const count = (what: string) => counts.set(what, (counts.get(what) ?? 0) + 1)
  for (const { calls, jobs, attempts } of queues) {
    for (const { method, isAcked, result } of calls) if (isAcked && result !== false) count(method)
    for (const { fate, entry } of jobs) {
      count(`jobs ${fate}`)
      if (isInBacklog(entry)) count('jobs in backlogs')
    }
    for (const { outcome, cancelled } of attempts)
      count(`attempts ${cancelled?.reason ?? outcome ?? 'crashed'}`)
  }
  return counts
}

class QueueRun {
  readonly #scenario: Scenario
  readonly #prng: Prng
  readonly #timeline: Timeline
  readonly #caller: Caller
  readonly #services: Services[]
  readonly #mover: SlotMover
  /** When the drain has begun. */
  #drainsAt = Infinity

  constructor(scenario: Scenario, prng: Prng, timeline: Timeline, queues: QueueHistory[]) {
    const { cluster } = scenario
    this.#scenario = scenario
    this.#prng = prng
    this.#timeline = timeline
    this.#caller = new Caller(cluster, timeline, prng.fork('caller'))
    this.#services = queues.map(q => new Services(cluster, this.#caller, prng.fork(q.name), q))
    const keys = this.#services.flatMap(services => services.keys)
    this.#mover = new SlotMover(cluster, timeline, prng.fork('mover'), keys)
  }

  play(): void {
    const prng = this.#prng
    if (prng.fork('age').chance(0.6)) this.#scenario.pass(NEW_LEADER_MS)
    for (const services of this.#services) services.setUp()
    this.#awaitAnswers()
    const rounds = prng.between(3, 5)
    for (let round = 0; round < rounds || this.#addedCount < JOBS_MIN; round += 1) {
      if (round === ROUNDS_MAX) throw new Error(`only ${this.#addedCount} jobs were added`)
      if (prng.chance(0.3) && this.#scenario.cluster.nodes.length > 1) this.#actUnderFault()
      else this.#act(prng.between(10, 30), prng.pick([3, 20, 50]))
      // A jump or a fault in the middle of a stall would leave the rules on late outcomes without a case.
      if (prng.chance(0.8)) this.#awaitSteps()
      if (prng.chance(0.4)) this.#jump(prng.pick(JUMPS_MS))
    }
    this.#audit()
    const debts = this.#drain()
    this.#fetchResults()
    this.#judge(debts)
    for (const fact of factsOfTables(this.#scenario.cluster, this.#tables))
      this.#timeline.count(fact)
    this.#sweep()
  }

  get #addedCount(): number {
    return this.#services.flatMap(({ queue }) => queue.jobs).filter(j => j.fate === 'added').length
  }

  get #tables(): string[] {
    return this.#services.flatMap(({ keys }) => keys.map(tableKeyOf))
  }

  #act(steps: number, meanMs: number): void {
    for (let i = 0; i < steps; i += 1) {
      this.#prng.pick(this.#services).step()
      this.#mover.step()
      this.#scenario.pass(0.01 + this.#prng.exponential(meanMs))
    }
  }

  /** Waits for the end of stalls and redrives, and for the outcomes that they have held back. */
  #awaitSteps(): void {
    const isBusy = (): boolean => this.#services.some(services => services.isBusy)
    if (!isBusy()) return
    this.#scenario.until('all steps have ended', () => !isBusy())
    this.#scenario.pass(FRAME_MS)
  }

  #awaitAnswers(): void {
    this.#scenario.until('all calls are answered', () => this.#caller.open.length === 0, 60_000)
    this.#scenario.pass(0.01)
  }

  #actUnderFault(): void {
    const [scenario, timeline, prng] = [this.#scenario, this.#timeline, this.#prng]
    const name = prng.pick(['kill', 'kill', 'pause', 'cut'] as const)
    const { queue } = prng.pick(this.#services)
    const node = prng.chance(0.7) ? scenario.leader(queue.name) : this.#caller.anyNode()
    const span = { begin: timeline.now, end: Infinity }
    timeline.faults.push(span)
    this.#act(prng.between(1, 5), 1)
    timeline.tell('', `fault: ${name} n${node}`)
    const heal = FAULTS[name](scenario, node)
    this.#act(prng.between(8, 20), prng.pick([30, 100]))
    timeline.tell('', `n${node} is back`)
    if (name !== 'kill') timeline.thaws.push({ begin: timeline.now, end: timeline.now + THAW_MS })
    heal()
    scenario.until('all nodes are ready', () => scenario.cluster.machines.every(m => m.isReady))
    scenario.pass(THAW_MS)
    this.#awaitAnswers()
    scenario.pass(this.#services.some(({ mayDelete }) => mayDelete) ? OLD_LIST_MS : THAW_MS)
    span.end = timeline.now
    this.#caller.endDoubts()
    timeline.tell('', 'the cluster is calm')
    scenario.pass(0.01)
  }

  /** No call is under way, since a shard forgets its producers when days pass. Handlers and waits go on. */
  #jump(ms: number): void {
    const timeline = this.#timeline
    this.#awaitAnswers()
    timeline.tell('', `the clocks jump by ${ms} ms`)
    const jump = { begin: timeline.now, end: Infinity, ms }
    timeline.jumps.push(jump)
    for (const { clock } of this.#scenario.cluster.machines) clock.offset += ms
    for (const node of this.#scenario.cluster.nodes) {
      const client = new RedisClient(this.#scenario, node)
      const lag = (): number => {
        const [seconds, micros] = client.ask('TIME') as string[]
        return timeline.wall(timeline.now) - Number(seconds) * 1000 - Number(micros) / 1000
      }
      while (lag() > 5) this.#scenario.pass(50)
      client.leave()
    }
    this.#scenario.pass(JUMP_MS)
    jump.end = timeline.now
    this.#scenario.pass(0.01)
  }

  #audit(): void {
    this.#awaitSteps()
    for (const services of this.#services) {
      services.call('describe')
      if (services.queue.schedules.length > 0) services.listSchedules()
      for (const job of services.queue.jobs.filter(({ fate }) => fate === 'added'))
        services.onJob('get', job, job.id !== '' && this.#prng.chance(0.7))
    }
    this.#awaitAnswers()
  }

  /** The last workers know only the queue's name. @returns the debts that they could not pay, by queue */
  #drain(): Debt[][] {
    this.#timeline.tell('', 'the drain begins')
    this.#drainsAt = this.#timeline.now
    for (const services of this.#services) {
      for (const process of services.running) process.exit('is killed')
      if (services.queue.calls.some(({ settings }) => settings?.paused))
        services.call('configure', { settings: { paused: false } })
      services.liftLimits()
    }
    this.#jump(DELAY_MS_MAX)
    const settings = this.#prng.chance(0.8) ? ALL_OPTIONS : {}
    for (const services of this.#services)
      for (const group of this.#prng.shuffle(GROUPS)) {
        services.start({
          group,
          settings,
          concurrency: 20,
          durations: [0, 1],
          failing: 0,
          isMended: true,
          lags: null,
        })
        this.#scenario.pass(this.#prng.pick([1, 30]))
      }
    const debts = this.#payDebts()
    if (debts.flat().length > 0) return debts
    // Every job that had died has been retried by now, and must still run only once.
    const replaying = this.#services.filter(services => services.replay())
    this.#awaitAnswers()
    return replaying.length > 0 ? this.#payDebts() : debts
  }

  #payDebts(): Debt[][] {
    let debts: Debt[][] = []
    for (let round = 1; ; round += 1) {
      for (const [i, services] of this.#services.entries())
        for (const group of GROUPS)
          if (debts[i]?.some(debt => debt.group === group) !== false || this.#isSilent(services))
            services.call('redrive', { group })
      // Backoffs, and the leases of crashed workers, last up to a minute.
      if (round % 3 === 0) this.#jump(60_000)
      else this.#scenario.pass(200)
      this.#awaitAnswers()
      debts = this.#services.map(({ queue }) => debtsOf(queue, GROUPS))
      const isDone = debts.flat().length === 0 && !this.#services.some(each => this.#isSilent(each))
      if (isDone || round === DRAIN_ROUNDS_MAX) return debts
    }
  }

  #fetchResults(): void {
    for (const services of this.#services) {
      const jobs = services.queue.jobs.filter(job => job.keepResult && job.fate === 'added')
      for (const job of jobs.slice(-RESULTS_FETCHED))
        services.onJob(this.#prng.pick(['get', 'wait']), job, true)
    }
    this.#awaitAnswers()
  }

  #isSilent({ queue }: Services): boolean {
    return silentSchedules(queue, this.#drainsAt).length > 0
  }

  #judge(debts: readonly Debt[][]): void {
    const rule = 'every acknowledged job runs in every group'
    const at = this.#timeline.now
    for (const [i, { queue }] of this.#services.entries()) {
      const lost = (debts[i] ?? []).map(({ job, group, since }) => {
        const text = `job ${job.number} was never done in ${group}${since > 0 ? ' after a seek' : ''}`
        return { at, rule, text }
      })
      const broken = [
        ...RULES.flatMap(check => [...check(queue)]),
        ...checkSchedules(queue, this.#drainsAt),
      ]
      const [first] = [...broken, ...lost].sort((a, b) => a.at - b.at)
      if (first !== undefined) throw new Broken(queue.name, first)
    }
  }

  #sweep(): void {
    // Jobs that no rule has asked for may still be under way.
    const isQuiet = ({ queue }: Services): boolean =>
      queue.attempts.every(({ end }) => end < this.#timeline.now - 100)
    this.#scenario.until('all slots have moved', () => this.#mover.isIdle)
    const expires = this.#prng.chance(0.5)
    if (expires) {
      const joins = this.#services.flatMap(({ running }) =>
        running.map(({ record }) => record.join),
      )
      this.#scenario.until('the workers are ready', () => joins.every(join => join.isAcked))
      this.#jump(120_000)
      for (const services of this.#services) services.call('redrive', { group: GROUPS[0] })
      // A leader may notice late that the clocks have made a job due.
      this.#scenario.pass(1_000)
      this.#scenario.until('the workers are idle', () => this.#services.every(isQuiet))
    }
    for (const { running } of this.#services) for (const process of running) process.exit('ends')
    if (expires) {
      this.#jump(DELAY_MS_MAX + 2 * DAY_MS)
      this.#expectNoKeys(/:(id|job):/, 'the ids and records of finished jobs expire')
      if (factsOfTables(this.#scenario.cluster, this.#tables).length > 0)
        this.#scenario.pass(SWEEP_MS)
      this.#expectNoKeys(/:@jobs/, 'a table without needed records is deleted')
    }
    for (const services of this.#services) services.call('delete')
    this.#awaitAnswers()
    this.#expectNoKeys(/./, 'a deleted queue leaves no key')
  }

  #expectNoKeys(pattern: RegExp, rule: string): void {
    const scenario = this.#scenario
    const ask = (node: number) => new RedisClient(scenario, node).ask('KEYS *') as string[]
    // A deletion that has found a plain queue may unlink the list that replaces it, and then misses the list's settings.
    const missed = this.#services
      .filter(({ queue }) => queue.callsOf('delete').some(call => queue.mayGetPartitions(call)))
      .map(({ queue }) => settingsKeyOf(queue.name))
    const keys = scenario.cluster.nodes
      .flatMap(ask)
      .filter(key => pattern.test(key) && !missed.includes(key))
    const [key] = keys
    if (key === undefined) return
    const queue = key.replace('{', '').charAt(0)
    throw new Broken(queue, { at: this.#timeline.now, rule, text: `these are left: ${keys}` })
  }
}
