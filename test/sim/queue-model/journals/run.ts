// The second half of a seed of the queue model: jobs with steps, sleeps, signals and children.
//
//   rounds   random steps and slot moves, in some rounds under a fault; between rounds come audits, jumps and restores
//   audit    after a calm time, every job that may be unfinished is looked up
//   drain    workers that never fail serve all queues, waits get their signals, and dead jobs without a parent are
//            retried, until these jobs are done; then all other dead jobs are redriven
//   sweep    the journals and letters are gone, and so are the tables of cells once time has passed

import type { QueueDescription } from '../../../../src/broker/jobs/job-service.ts'
import type { JobInfo } from '../../../../src/broker/jobs/replies.ts'
import { kill } from '../../pop-faults.ts'
import { Prng } from '../../prng.ts'
import type { RunOptions, RunResult } from '../../run.ts'
import { type Call, DAY_MS, FRAME_MS } from '../history.ts'
import { SlotMover } from '../slot-mover.ts'
import { Broken, JUMPS_MS, perform, type Stage, SWEEP_MS } from '../stage.ts'
import { holdUpAdd, strandLetter } from './aimed-faults.ts'
import { Backup } from './backup.ts'
import { checkCells } from './cell-rules.ts'
import { checkChildren } from './children-rules.ts'
import { SETTLE_MS } from './fates.ts'
import { type Act, actsOf, type Flow, type FlowHistory, itemOf } from './history.ts'
import { checkParking } from './parking-rules.ts'
import { LONGEST_MS, PLAIN_PARENT, QUEUES } from './plans.ts'
import { FlowServices } from './services.ts'

const RULES = [checkCells, checkChildren, checkParking]
const ROUND_JOBS_MAX = 2
/** The drain gives up after so many rounds in which no handler has got further. */
const IDLE_ROUNDS_MAX = 8
const DRAIN_ROUNDS_MAX = 200
/** One in so many seeds restores a single queue, since chance may leave that out of a short range. */
const ONE_QUEUE_EVERY = 25

type Seen = { readonly flow: Flow; readonly name: string; readonly job: JobInfo }

export function runJournals(seed: number, options: RunOptions = {}): RunResult {
  const name = `journals ${seed}`
  return perform({ name, seed, prng: new Prng(name), names: QUEUES }, options, stage =>
    new JournalRun(stage).play(seed % ONE_QUEUE_EVERY === 0),
  )
}

class JournalRun {
  readonly #stage: Stage
  readonly #services: FlowServices
  readonly #history: FlowHistory
  readonly #mover: SlotMover

  constructor(stage: Stage) {
    const { scenario, timeline, prng } = stage
    this.#stage = stage
    this.#services = new FlowServices(stage, prng.fork('services'))
    this.#history = this.#services.history
    this.#mover = new SlotMover(scenario.cluster, timeline, prng.fork('mover'), this.#services.keys)
  }

  play(restoresOne: boolean): void {
    const [stage, services] = [this.#stage, this.#services]
    for (const queue of QUEUES) services.setUp(queue)
    stage.awaitAnswers()
    this.#round()
    const backup = stage.prng.chance(0.25) || restoresOne ? this.#backUp() : null
    this.#round()
    if (backup !== null) this.#restore(backup, restoresOne)
    for (let left = stage.prng.between(1, 2); left > 0; left -= 1) this.#round()
    this.#audit()
    this.#drain()
    this.#judge()
    this.#sweep()
  }

  #round(): void {
    const [stage, services] = [this.#stage, this.#services]
    const { prng, scenario } = stage
    const act = (steps: number, meanMs: number, struck?: number): void => {
      if (struck !== undefined && prng.chance(0.4)) this.#restartOther(struck)
      this.#act(steps, meanMs)
    }
    const hasPeers = scenario.cluster.nodes.length > 1
    const hasFault = hasPeers && prng.chance(0.5)
    const aims = hasPeers && (!hasFault || prng.chance(0.5))
    if (services.running.length === 0 || prng.chance(aims ? 0.6 : 0.3)) services.startAny()
    for (let left = prng.between(1, ROUND_JOBS_MAX); left > 0; left -= 1)
      services.add(aims && left === 1 ? PLAIN_PARENT : {})
    const hasHit = aims && this.#aim()
    if (hasFault && !hasHit) {
      act(prng.between(0, 6), 3)
      stage.underFault(services.keys, act)
    } else if (!aims) act(prng.between(10, 30), prng.pick([3, 20, 50]))
    if (services.theme === 'outages' && services.hasBroken) this.#outage()
    else if (hasHit || prng.chance(hasFault ? 0.6 : 0.2)) this.#audit()
    if (prng.chance(0.3)) stage.jump(prng.pick(JUMPS_MS))
  }

  /** @param pass lets the time between two steps pass, and returns true to end the steps */
  #act(steps: number, meanMs: number, pass?: (ms: number) => boolean): void {
    const { scenario, prng, timeline } = this.#stage
    const services = this.#services
    for (let i = 0; i < steps; i += 1) {
      if (services.theme === 'outages' && services.hasBroken && timeline.isCalm) return
      services.step()
      this.#mover.step()
      const ms = 0.01 + prng.exponential(meanMs)
      if (pass === undefined) scenario.pass(ms)
      else if (pass(ms)) return
    }
  }

  /** @returns whether the moment for an aimed fault has come */
  #aim(): boolean {
    const [stage, services] = [this.#stage, this.#services]
    const hasLetters = stage.scenario.cluster.knobs.shards > 1
    return (hasLetters && stage.prng.chance(0.75) ? strandLetter : holdUpAdd)({
      ...{ stage, services },
      act: (steps, meanMs) => this.#act(steps, meanMs),
      actUntil: find => this.#actUntil(find),
    })
  }

  #actUntil<T>(find: () => T | undefined): T | undefined {
    const { scenario, prng } = this.#stage
    const { scheduler } = scenario
    this.#act(prng.between(10, 30), prng.pick([3, 20, 50, 50]), ms => {
      const end = scheduler.now + ms * 1_000
      const isFound = scheduler.runWhile(() => find() === undefined, end)
      if (!isFound) scheduler.runUntil(end)
      return isFound
    })
    return find()
  }

  /** Kills a second node, if possible one whose letters wait for the first. Only the log has them afterwards. */
  #restartOther(struck: number): void {
    const { scenario, prng, timeline } = this.#stage
    const { cluster } = scenario
    const others = cluster.nodes.filter(node => node !== struck)
    const { keys } = this.#services
    const isSending = (node: number): boolean =>
      [...(cluster.machine(node).node?.replicas() ?? [])].some(
        ({ isLeader, machine }) =>
          isLeader && keys.some(key => machine.keyspace?.inspect(key)?.queue?.letters?.size),
      )
    for (let left = 20; left > 0 && !others.some(isSending); left -= 1) this.#act(1, 15)
    const node = others.find(isSending) ?? prng.pick(others)
    scenario.pass(prng.pick([1, 20, 20]))
    timeline.tell('', `n${node} restarts`)
    kill(scenario, node)()
  }

  #stopWorkers(): void {
    for (const process of this.#services.running) process.exit('is killed')
  }

  /** No worker runs for longer than the ids of children are remembered. */
  #outage(): void {
    this.#stopWorkers()
    this.#services.hasBroken = false
    this.#stage.scenario.pass(SETTLE_MS)
    this.#stage.jump(DAY_MS + 60_000)
    this.#stage.timeline.count('outages while children were added')
  }

  /** Ends all work but that of the nodes themselves. */
  #halt(): void {
    const { scenario } = this.#stage
    this.#stopWorkers()
    this.#stage.awaitAnswers()
    scenario.until('all slots have moved', () => this.#mover.isIdle)
    scenario.pass(FRAME_MS)
  }

  #backUp(): Backup {
    this.#halt()
    return new Backup(this.#stage)
  }

  /** Deletes queues and restores them. If these are all, the rules go on as if nothing had happened since the backup. */
  #restore(backup: Backup, isOfOne: boolean): void {
    const [stage, services, history] = [this.#stage, this.#services, this.#history]
    const { prng, timeline } = stage
    const queues = prng.chance(0.6) && !isOfOne ? QUEUES : [prng.pick(QUEUES)]
    this.#halt()
    this.#judge()
    for (const queue of queues) services.call(queue, 'delete', {})
    stage.awaitAnswers()
    const span = { begin: backup.takenAt, end: Infinity }
    timeline.faults.push(span)
    if (queues === QUEUES) history.rewind(backup.takenAt)
    else history.isMixed = true
    if (prng.chance(0.5)) {
      services.startAny()
      stage.scenario.pass(FRAME_MS)
    }
    backup.restore(queues)
    stage.scenario.pass(FRAME_MS)
    span.end = timeline.now
    stage.caller.endDoubts()
    timeline.count(history.isMixed ? 'restores of one queue' : 'restores of all queues')
  }

  #audit(): void {
    this.#stage.awaitAnswers()
    this.#stage.scenario.pass(SETTLE_MS + FRAME_MS)
    const known = (): number => this.#history.all.reduce((sum, { ids }) => sum + ids.size, 0)
    const before = known()
    this.#lookUp()
    if (known() > before) this.#lookUp()
  }

  /** @returns the jobs that are not done */
  #lookUp(): Seen[] {
    const asked: { flow: Flow; name: string; act: Act }[] = []
    // The retry of a parent may add a child again that was done.
    const isDone = (flow: Flow, name: string): boolean =>
      !this.#history.isMixed &&
      actsOf(flow, 'get').some(
        ({ id, call }) =>
          [name, ''].includes(id) &&
          flow.runs.every(({ begin }) => begin < call.end) &&
          ((call.result as JobInfo | null)?.state === 'done' ||
            (id === '' && call.result === null)),
      )
    for (const flow of this.#history.all)
      for (const name of flow.ids.keys())
        if (!isDone(flow, name))
          asked.push({ flow, name, act: this.#services.onJob('get', flow, name) })
    this.#stage.awaitAnswers()
    return asked
      .map(({ flow, name, act }) => ({ flow, name, job: act.call.result as JobInfo }))
      .filter(({ job }) => job && job.state !== 'done')
  }

  /** A number that grows whenever a handler gets further than any before. */
  get #progress(): number {
    const facts = this.#history.all.flatMap(({ name, runs, stages }) => [
      ...runs.map(({ id, entry, outcome }) => `${name} ${id} ${outcome === 'done' && entry}`),
      ...stages
        .flat()
        .flatMap(item => item.asks.map(ask => `${name} ${item.name} ${ask.run.id} ${ask.answer}`)),
    ])
    return new Set(facts).size
  }

  #drain(): void {
    const [stage, services] = [this.#stage, this.#services]
    stage.timeline.tell('', 'the drain begins')
    this.#stopWorkers()
    const plan = { queues: QUEUES, concurrency: 20, failing: 0, stalling: 0, breaking: 0 }
    services.start({ ...plan, lags: [0], isMended: true })
    this.#until('no job waits for ever, and the retry of a parent is enough', () => {
      const roots = this.#helpJobs().filter(({ flow }) => flow.parent === null)
      return roots.map(({ flow, job }) => `${flow.name} is ${job.state} ${job.waitsFor}`)
    })
    this.#until('no child waits for ever', () => {
      this.#helpJobs()
      const calls = QUEUES.map(queue => services.call(queue, 'describe', {}))
      stage.awaitAnswers()
      return QUEUES.flatMap((queue, i) => {
        const { waiting, running, delayed, dead } = ((calls[i] as Call).result as QueueDescription)
          .counts
        if (dead > 0) services.sweep(queue, 'redrive')
        const counts = JSON.stringify({ waiting, running, delayed, dead })
        return waiting + running + delayed + dead > 0 ? `${queue} has ${counts}` : []
      })
    })
  }

  /** Sends the signals that jobs wait for, and retries the dead jobs without a parent. */
  #helpJobs(): Seen[] {
    const open = this.#lookUp()
    for (const { flow, name, job } of open) {
      if (job.state === 'dead' && flow.parent === null) this.#services.onJob('retry', flow, name)
      for (const { kind, state, name: cell } of job.cells)
        if (kind === 'signal' && state === 'waiting')
          this.#services.onJob('signal', flow, name, itemOf(flow, cell))
    }
    return open
  }

  /** Lets time pass until nothing is left. The clocks jump only if nothing else helps. */
  #until(rule: string, left: () => string[]): void {
    const stage = this.#stage
    for (let [round, idle] = [0, 0]; ; round += 1) {
      const before = this.#progress
      const rest = left()
      if (rest.length === 0) return
      if (idle === IDLE_ROUNDS_MAX || round === DRAIN_ROUNDS_MAX) {
        this.#judge()
        throw new Broken('', { at: stage.timeline.now, rule, text: rest.join(', ') })
      }
      if (idle % 2 === 1) stage.jump(idle === 1 ? 3_660_000 : LONGEST_MS)
      stage.scenario.pass(idle < 4 ? 250 : 1_500)
      idle = this.#progress > before ? 0 : idle + 1
    }
  }

  #judge(): void {
    const broken = RULES.flatMap(check => [...check(this.#history)])
    const [first] = broken.sort((a, b) => a.at - b.at)
    if (first !== undefined) throw new Broken('', first)
  }

  #sweep(): void {
    const stage = this.#stage
    const { scenario, timeline } = stage
    scenario.until('all slots have moved', () => this.#mover.isIdle)
    this.#stopWorkers()
    // The first jump makes the last repetitions of removals due, and the second the sweep of their records.
    for (let left = 2; left > 0; left -= 1) {
      stage.jump(3_660_000)
      scenario.pass(SWEEP_MS)
    }
    const replicas = scenario.cluster.machines.flatMap(({ node }) => [...(node?.replicas() ?? [])])
    for (const key of this.#services.keys)
      for (const { machine } of replicas) {
        const { journals, letters } = machine.keyspace?.inspect(key)?.queue ?? {}
        const text = `${key} has ${journals?.size} journals and ${letters?.size} letters`
        if (journals?.size || letters?.size)
          throw new Broken('', { at: timeline.now, rule: 'journals and letters end', text })
      }
    stage.expectNoKeys(key => key.includes(':@cells'), 'a table without needed cells is deleted')
    for (const queue of QUEUES) this.#services.call(queue, 'delete', {})
    stage.awaitAnswers()
    stage.expectNoKeys(() => true, 'a deleted queue leaves no key')
  }
}
