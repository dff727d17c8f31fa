// A worker whose handlers follow the plans of their jobs as a library would, and all goes into the history.

import type { CellAnswer, CellRequest } from '../../../../src/broker/jobs/journal/cell-messages.ts'
import type { Outcome } from '../../../../src/broker/jobs/work/frames.ts'
import { done, RELEASED, SimWorker } from '../../job-callers.ts'
import type { Prng } from '../../prng.ts'
import type { Stage } from '../stage.ts'
import { type Ask, type FlowHistory, type Item, itemOf, type Run } from './history.ts'

const LEASE_MS = 800
/** A stall outlasts the lease, and the next attempt has time to store its own result. */
const STALLS_MS = [900, 1_100, 1_500]

export type HandlerPlan = {
  readonly queues: readonly string[]
  readonly concurrency: number
  /** The shares of its steps that throw, and that stall the worker. */
  readonly failing: number
  readonly stalling: number
  /** The share of its first requests for children during which it crashes or opens a new call. */
  readonly breaking: number
  /** How long a handler may go on after its last answer, in ms. */
  readonly lags: readonly number[]
  /** It never gives up by itself, and waits without timeouts. */
  readonly isMended?: boolean
}

/** How an item has ended, from the best to the worst. The worst of a stage decides what the handler does. */
const ENDINGS = ['passed', 'rejected', 'failed', 'parked'] as const
type Ending = (typeof ENDINGS)[number]
type Leased = { readonly token: string; readonly cancelled?: string }
type Open = { readonly request: CellRequest; readonly ask: Ask; readonly next: () => void }

export class HandlerProcess {
  readonly queues: readonly string[]
  isRunning = true
  /** Hears that it has crashed while its node was adding children. */
  onBreak = (): void => {}
  readonly #name: string
  readonly #stage: Stage
  readonly #history: FlowHistory
  readonly #prng: Prng
  readonly #plan: HandlerPlan
  readonly #worker: SimWorker
  /** The runs without a confirmed outcome, by their tokens. */
  readonly #runs = new Map<string, Run>()
  /** The requests without a whole answer, by their call numbers. */
  readonly #open = new Map<number, Open>()
  #node = 0
  /** What the worker does when its stall ends. Null: it is not stalled. */
  #deferred: (() => void)[] | null = null

  constructor(stage: Stage, history: FlowHistory, prng: Prng, plan: HandlerPlan) {
    const { cluster } = stage.scenario
    const { queues, concurrency } = plan
    this.queues = queues
    this.#name = `w${history.nextSerial()}`
    this.#stage = stage
    this.#history = history
    this.#prng = prng.fork(this.#name)
    this.#plan = plan
    this.#tell(`starts on ${queues}`)
    const { maxDeliveries } = history
    const open = {
      ...{ queues, concurrency, worker: this.#name, takesCells: true },
      ...{ takesSeries: true, takesFullSeries: true },
      settings: { leaseMs: LEASE_MS, maxDeliveries, backoffMs: [0, 20], rate: [0, 0] } as const,
      partitions: queues.map(queue => history.partitions.get(queue) ?? 0),
    }
    this.#worker = new SimWorker(cluster, open, () => {
      this.#node = stage.caller.anyNode()
      this.#shake()
      const cells = [...this.#open.values()].map(({ request }) => request)
      this.#after(0, () => this.#worker.send({ cells }))
      return this.#node
    })
    this.#worker.onJob = leased => this.#begin(leased)
    this.#worker.onFrame = frame => this.#hear(frame)
    this.#worker.onEnd = how => this.exit(`has ended: ${how}`)
    cluster.onDeath.push(node => node === this.#node && this.reconnect())
  }

  get isStalled(): boolean {
    return this.isRunning && this.#deferred !== null
  }

  get #now(): number {
    return this.#history.timeline.now
  }

  awaitsChildrenAt(node: number): boolean {
    const open = [...this.#open.values()]
    return node === this.#node && open.some(({ request }) => request.kind === 'children')
  }

  reconnect(): void {
    if (!this.isRunning) return
    this.#tell('opens a new call')
    this.#worker.reopen()
  }

  exit(how: string): void {
    if (!this.isRunning) return
    this.#tell(how)
    this.isRunning = false
    this.#worker.die()
    for (const run of this.#runs.values()) run.end = Math.min(run.end, this.#now)
  }

  #tell(text: string): void {
    this.#history.timeline.tell('', `${this.#name} ${text}`)
  }

  #after(ms: number, work: () => void): void {
    const { scheduler } = this.#stage.scenario
    scheduler.after(Math.round(ms * 1000), 0, 'handler', () => this.isRunning && work())
  }

  /** A handler's own work waits for the end of a stall. */
  #work(ms: number, work: () => void): void {
    this.#after(ms, () => (this.#deferred === null ? work() : this.#deferred.push(work)))
  }

  #shake(): void {
    for (const run of this.#runs.values()) run.isShaken = true
  }

  #stall(): void {
    const deferred: (() => void)[] = []
    this.#tell('stalls')
    this.#deferred = deferred
    this.#worker.answersPings = false
    this.#after(this.#prng.pick(STALLS_MS), () => {
      this.#tell('goes on')
      this.#shake()
      this.#deferred = null
      this.#worker.answersPings = true
      // A new call takes the jobs over without knowing that their leases have ended.
      if (this.#prng.chance(0.5)) this.reconnect()
      else this.#worker.send({ running: [...this.#worker.running.keys()] })
      for (const work of deferred) this.#work(0, work)
    })
  }

  #hear({ confirmed, cancelled, warnings, cells }): void {
    for (const warning of warnings) this.#tell(`logs: ${warning}`)
    for (const token of confirmed) {
      const run = this.#runs.get(token)
      if (!run?.outcome) continue
      run.confirmedAt = this.#now
      this.#runs.delete(token)
    }
    for (const { token, reason } of cancelled) {
      const run = this.#runs.get(token)
      if (run === undefined) continue
      run.isShaken = true
      this.#tell(`is told to stop ${run.text}: ${reason}`)
    }
    for (const answer of cells) this.#take(answer)
  }

  #begin(leased): void {
    const { entry, delivery, queue, tenant = '' } = leased
    const flow = this.#history.flows.get(JSON.parse(String(leased.data)))
    if (flow === undefined) throw new Error(`nobody has added the job ${leased.data}`)
    if (tenant !== flow.tenant || queue !== flow.queue)
      throw new Error(`${flow.name} is in ${queue}, with the tenant '${tenant}'`)
    const id = flow.parent === null ? '' : leased.id
    if (id !== '') this.#history.learn(flow, id)
    const run: Run = {
      ...{ flow, id, entry, delivery, begin: this.#now, end: Infinity, confirmedAt: Infinity },
      ...{ outcome: null, parkedFor: [], isShaken: false },
      text: `${flow.name}#${this.#history.nextSerial()}`,
    }
    flow.runs.push(run)
    this.#runs.set(leased.token, run)
    this.#tell(`begins ${run.text} in ${flow.queue}: ${id} ${entry}, delivery ${delivery}`)
    this.#work(0, () => this.#enter(leased, run, 0))
  }

  #enter(leased: Leased, run: Run, index: number): void {
    const { flow, text: reason } = run
    const items = flow.stages[index]
    const end = (outcome: Outcome): void =>
      this.#work(this.#prng.pick(this.#plan.lags), () => this.#finish(leased, run, outcome))
    const endings: Ending[] = []
    const note = (item: Item, ending: Ending): void => {
      if (ending === 'parked') run.parkedFor.push(item.name)
      if (endings.push(ending) < (items as Item[]).length) return
      const kind = ENDINGS.findLast(each => endings.includes(each)) as Ending
      if (kind === 'passed') this.#enter(leased, run, index + 1)
      else end(kind === 'parked' ? { kind, cells: run.parkedFor } : { kind, reason })
    }
    if (index === flow.poisonStage && flow.poisonLeft > 0 && !this.#plan.isMended) {
      flow.poisonLeft -= 1
      end({ kind: 'rejected', reason })
    } else if (leased.cancelled && this.#prng.chance(0.5)) end(RELEASED)
    else if (items === undefined) end(done(JSON.stringify(reason)))
    else for (const item of items) this.#perform(leased, run, item, ending => note(item, ending))
  }

  #finish(leased: Leased, run: Run, outcome: Outcome): void {
    run.end = this.#now
    run.outcome = outcome.kind
    this.#tell(`ends ${run.text}: ${outcome.kind} ${run.parkedFor}`)
    this.#worker.finish(leased, outcome)
  }

  #perform({ token }: Leased, run: Run, item: Item, end: (ending: Ending) => void): void {
    const [prng, plan] = [this.#prng, this.#plan]
    const { kind, name } = item
    const call = this.#history.nextSerial()
    const ms = kind === 'step' || (kind !== 'sleep' && plan.isMended) ? undefined : item.ms
    const send = (words: object, sent: string | undefined, next: (ask: Ask) => void): void => {
      const request = { token, call, name, ...words } as CellRequest
      const span = { begin: this.#now, end: Infinity }
      const ask: Ask = { ...span, run, sent, ms, answer: null, text: '', outcomes: [] }
      item.asks.push(ask)
      this.#tell(`asks for ${request.kind} ${name} of ${run.text}: ${sent ?? ms ?? ''}`)
      this.#open.set(call, { request, ask, next: () => next(ask) })
      this.#worker.send({ cells: [request] })
    }
    const conclude = ({ answer, text }: Ask): void => {
      const hasFailed = answer === 'refusal' || (answer === 'children' && text && !item.catches)
      if (answer === 'park') end('parked')
      else end(answer === 'error' ? 'failed' : hasFailed ? 'rejected' : 'passed')
    }
    const runStep = (): void => {
      const value = JSON.stringify(`${run.text} ${name}`)
      if (this.#deferred === null && prng.chance(plan.stalling)) this.#stall()
      this.#work(item.ms ?? 0, () =>
        prng.chance(plan.failing)
          ? end('failed')
          : send({ kind: 'result', value: Buffer.from(value) }, value, conclude),
      )
    }
    if (kind === 'step')
      send({ kind }, undefined, ask => (ask.answer === 'empty' ? runStep() : conclude(ask)))
    else if (kind !== 'children') send({ kind, ms, timeoutMs: ms }, undefined, conclude)
    else {
      if (item.asks.length === 0 && prng.chance(plan.breaking)) this.#breakSoon()
      send({ kind, timeoutMs: ms, ...this.#childrenOf(item) }, undefined, conclude)
    }
  }

  #childrenOf({ queue, children }: Item): object {
    const jobs = children.map(({ name, order, delayMs }) => ({
      data: Buffer.from(JSON.stringify(name)),
      order,
      delayMs: delayMs || undefined,
    }))
    return { queue, jobs, partitions: this.#history.partitions.get(queue) }
  }

  /** The node takes a few ms to open the cell, add the children and seal it. */
  #breakSoon(): void {
    const nodes = this.#stage.scenario.cluster.nodes.length
    this.#after(this.#prng.float() * 4 * nodes, () => {
      if (this.#prng.chance(0.4)) return this.reconnect()
      this.exit('crashes')
      this.onBreak()
    })
  }

  #take(answer: CellAnswer): void {
    const open = this.#open.get(answer.call)
    if (open === undefined) return
    const { ask, request, next } = open
    if (answer.kind === 'children') {
      ask.outcomes = [...ask.outcomes.slice(0, answer.first), ...answer.outcomes]
      if (answer.more) return
      ask.text = answer.failure
      for (const [i, { id }] of ask.outcomes.entries()) {
        const child = itemOf(ask.run.flow, request.name)?.children[i]
        if (child !== undefined) this.#history.learn(child, id)
      }
    } else if (answer.kind === 'value') ask.text = String(answer.value)
    else if (answer.kind === 'error') ask.text = answer.error.text
    ask.answer = answer.kind === 'error' && answer.isPermanent ? 'refusal' : answer.kind
    ask.end = this.#now
    this.#open.delete(answer.call)
    const states = ask.outcomes.map(({ state, result, error }) => `${state} ${result}${error}`)
    this.#tell(
      `gets ${request.name} of ${ask.run.text}: ${ask.answer} ${states.join() || ask.text}`,
    )
    this.#work(0, next)
  }
}
