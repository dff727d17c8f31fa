// The first half of a seed of the queue model: services act, the cluster fails over, days pass, and the rules judge.
//
//   rounds   random steps and slot moves, in some rounds under a fault; between rounds the clocks may jump
//   audit    every job is looked up
//   drain    workers that never fail serve all groups, and dead letters are redriven, until no job is owed;
//            some queues are then replayed, and the last results are fetched
//   sweep    ids and records expire, the queues are deleted, and no key may be left

import { settingsKeyOf } from '../../../src/base/partitions.ts'
import { tableKeyOf } from '../../../src/machine/stream/jobs/table/table-key.ts'
import { Prng } from '../prng.ts'
import type { RunOptions, RunResult } from '../run.ts'
import type { Scenario } from '../scenario.ts'
import { factsOfTables } from '../tables-of-ids.ts'
import { checkDeliveries, type Debt, debtsOf } from './delivery-rules.ts'
import { DAY_MS, FRAME_MS, type Timeline } from './history.ts'
import { checkLookups } from './lookup-rules.ts'
import { checkOptions } from './option-rules.ts'
import { checkOutcomes } from './outcome-rules.ts'
import { checkRedrives } from './redrive-rules.ts'
import { checkSchedules, silentSchedules } from './schedule-rules.ts'
import { DELAY_MS_MAX, GROUPS, Services } from './services.ts'
import { checkSettings } from './settings-rules.ts'
import { SlotMover } from './slot-mover.ts'
import { Broken, JUMPS_MS, perform, type Stage, SWEEP_MS } from './stage.ts'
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
/** A node may go by the list of partitions that it last saw for this long after the shard of the name is back. */
const OLD_LIST_MS = 2_000
/** A new leader lets no worker reset an option for this long, which is most of a run. */
const NEW_LEADER_MS = 5_000
const DRAIN_ROUNDS_MAX = 60
/** A worker that gives these need not wait to learn whether the killed ones still run, which makes a run cheaper. */
const ALL_OPTIONS = { leaseMs: 5_000, maxDeliveries: 4, backoffMs: [0, 0], rate: [0, 0] } as const
/** A run with fewer acknowledged jobs proves nothing, and goes on for further rounds. */
const JOBS_MIN = 15
/** Services that disagree about partitions may have most of their adds refused. */
const ROUNDS_MAX = 40
const RESULTS_FETCHED = 6

export function runServices(seed: number, options: RunOptions = {}): RunResult {
  const prng = new Prng(`queues ${seed}`)
  const names = ['q', 'r'].slice(0, prng.pick([1, 1, 2]))
  return perform({ name: `queues ${seed}`, seed, prng, names }, options, stage =>
    new QueueRun(stage).play(),
  )
}

class QueueRun {
  readonly #stage: Stage
  readonly #scenario: Scenario
  readonly #prng: Prng
  readonly #timeline: Timeline
  readonly #services: Services[]
  readonly #mover: SlotMover
  /** When the drain has begun. */
  #drainsAt = Infinity

  constructor(stage: Stage) {
    const { scenario, prng, timeline, caller, queues } = stage
    const { cluster } = scenario
    this.#stage = stage
    this.#scenario = scenario
    this.#prng = prng
    this.#timeline = timeline
    this.#services = queues.map(q => new Services(cluster, caller, prng.fork(q.name), q))
    const keys = this.#services.flatMap(services => services.keys)
    this.#mover = new SlotMover(cluster, timeline, prng.fork('mover'), keys)
  }

  play(): void {
    const prng = this.#prng
    if (prng.fork('age').chance(0.6)) this.#scenario.pass(NEW_LEADER_MS)
    for (const services of this.#services) services.setUp()
    this.#stage.awaitAnswers()
    const rounds = prng.between(3, 5)
    for (let round = 0; round < rounds || this.#addedCount < JOBS_MIN; round += 1) {
      if (round === ROUNDS_MAX) throw new Error(`only ${this.#addedCount} jobs were added`)
      if (prng.chance(0.3) && this.#scenario.cluster.nodes.length > 1) this.#actUnderFault()
      else this.#act(prng.between(10, 30), prng.pick([3, 20, 50]))
      // A jump or a fault in the middle of a stall would leave the rules on late outcomes without a case.
      if (prng.chance(0.8)) this.#awaitSteps()
      if (prng.chance(0.4)) this.#stage.jump(prng.pick(JUMPS_MS))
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

  #actUnderFault(): void {
    const keys = this.#services.map(({ queue }) => queue.name)
    const calmMs = this.#services.some(({ mayDelete }) => mayDelete) ? OLD_LIST_MS : undefined
    this.#stage.underFault(keys, (steps, meanMs) => this.#act(steps, meanMs), calmMs)
  }

  #audit(): void {
    this.#awaitSteps()
    for (const services of this.#services) {
      services.call('describe')
      if (services.queue.schedules.length > 0) services.listSchedules()
      for (const job of services.queue.jobs.filter(({ fate }) => fate === 'added'))
        services.onJob('get', job, job.id !== '' && this.#prng.chance(0.7))
    }
    this.#stage.awaitAnswers()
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
    this.#stage.jump(DELAY_MS_MAX)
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
    this.#stage.awaitAnswers()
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
      if (round % 3 === 0) this.#stage.jump(60_000)
      else this.#scenario.pass(200)
      this.#stage.awaitAnswers()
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
    this.#stage.awaitAnswers()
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
      this.#stage.jump(120_000)
      for (const services of this.#services) services.call('redrive', { group: GROUPS[0] })
      // A leader may notice late that the clocks have made a job due.
      this.#scenario.pass(1_000)
      this.#scenario.until('the workers are idle', () => this.#services.every(isQuiet))
    }
    for (const { running } of this.#services) for (const process of running) process.exit('ends')
    if (expires) {
      this.#removeSuperseded()
      this.#stage.jump(DELAY_MS_MAX + 2 * DAY_MS)
      this.#expectNoKeys(/:(id|job):/, 'the ids and records of finished jobs expire')
      if (factsOfTables(this.#scenario.cluster, this.#tables).length > 0)
        this.#scenario.pass(SWEEP_MS)
      this.#expectNoKeys(/:@jobs/, 'a table without needed records is deleted')
    }
    for (const services of this.#services) services.call('delete')
    this.#stage.awaitAnswers()
    this.#expectNoKeys(/./, 'a deleted queue leaves no key')
  }

  /** No redrive takes such a job, and the table must remember its id for as long as it is dead. */
  #removeSuperseded(): void {
    const { caller, queues } = this.#stage
    for (const queue of queues) {
      const redrives = queue.callsOf('redrive').filter(({ result }) => result?.superseded > 0)
      for (const group of new Set(redrives.map(call => call.group))) {
        const call = caller.begin(queue, 'changeMatching', { group })
        const wire = { action: 'REMOVE', state: 'dead', filter: {} }
        caller.send(queue, call, `remove the dead jobs of ${group}`, { wire })
      }
    }
    this.#stage.awaitAnswers()
  }

  #expectNoKeys(pattern: RegExp, rule: string): void {
    // A deletion that has found a plain queue may unlink the list that replaces it, and then misses the list's settings.
    const missed = this.#services
      .filter(({ queue }) => queue.callsOf('delete').some(call => queue.mayGetPartitions(call)))
      .map(({ queue }) => settingsKeyOf(queue.name))
    this.#stage.expectNoKeys(key => pattern.test(key) && !missed.includes(key), rule)
  }
}
