// The services and operators of jobs with journals. Each step is one random call, or the start or end of a worker.

import { partitionKeysOf } from '../../../../src/base/partitions.ts'
import type { JobInfo } from '../../../../src/broker/jobs/replies.ts'
import type { Prng } from '../../prng.ts'
import { mayPassLater, type Sending } from '../caller.ts'
import type { Call, QueueHistory, Request } from '../history.ts'
import type { Stage } from '../stage.ts'
import { type HandlerPlan, HandlerProcess } from './handler-process.ts'
import { type Act, type Flow, FlowHistory, type Item, itemOf } from './history.ts'
import { drawFlow, drawStyle, LONGEST_MS, QUEUES, type Style } from './plans.ts'

const WORKERS_MAX = 4

/** Each step, the share of the seeds that have it, and its weight in those. */
const STEP_TABLE = [
  ['add', 1, 1.2],
  ['startWorker', 1, 3],
  ['crashWorker', 0.5, 0.7],
  ['reconnectWorker', 0.5, 1],
  ['get', 1, 3],
  ['signal', 1, 4],
  ['retry', 0.8, 3],
  ['wake', 0.5, 2],
  ['remove', 0.6, 1],
  ['cancel', 0.4, 1],
  ['redrive', 0.15, 0.5],
  ['delete', 0.2, 0.3],
] as const

type Step = (typeof STEP_TABLE)[number][0]

/** What the workers and jobs of a seed with a theme are like, so that rare steps meet. */
const THEMES = {
  none: {},
  stalls: { plan: { stalling: 0.15 } },
  /** A worker crashes while it adds children that are delayed for days. */
  outages: {
    plan: { breaking: 0.5 },
    style: {
      kinds: ['step', 'children', 'children'],
      delayed: 0.5,
      timed: 0,
      delaysMs: [LONGEST_MS],
    },
  },
  breaks: { plan: { breaking: 0.3 } },
} satisfies Record<string, { plan?: Partial<HandlerPlan>; style?: Partial<Style> }>

export class FlowServices {
  readonly history: FlowHistory
  readonly theme: keyof typeof THEMES
  /** A worker has crashed while it was adding children. */
  hasBroken = false
  readonly #stage: Stage
  readonly #prng: Prng
  readonly #style: Style
  readonly #plan: Partial<HandlerPlan>
  readonly #weights: (readonly [Step, number])[]
  readonly #processes: HandlerProcess[] = []
  /** What each tenant may run at a time in a queue; 0: any number. */
  readonly #concurrency: number

  constructor(stage: Stage, prng: Prng) {
    const partitions = new Map(QUEUES.map(name => [name, prng.pick([0, 0, 1, 2, 3]) || undefined]))
    this.history = new FlowHistory(stage.queues, partitions, prng.pick([0, 0, 0, 3]))
    this.theme = prng.pick(['none', 'none', 'none', 'stalls', 'outages', 'breaks'])
    const { plan = {}, style = {} }: { plan?: object; style?: object } = THEMES[this.theme]
    this.#stage = stage
    this.#prng = prng
    this.#style = { ...drawStyle(prng), ...style }
    this.#plan = plan
    this.#concurrency = prng.pick([0, 0, 1, 2])
    this.#weights = STEP_TABLE.filter(([, share]) => prng.chance(share)).map(
      ([step, , weight]) => [step, weight * prng.pick([0.5, 1, 2])] as const,
    )
  }

  /** The keys of all streams with jobs. */
  get keys(): string[] {
    return [...this.history.partitions].flatMap(([name, count]) =>
      count === undefined ? name : partitionKeysOf(name, count),
    )
  }

  get running(): HandlerProcess[] {
    return this.#processes.filter(process => process.isRunning)
  }

  setUp(queue: string): void {
    const partitions = this.history.partitions.get(queue)
    const concurrency = this.#concurrency
    const settings = concurrency === 0 ? {} : { tenants: { concurrency } }
    this.call(queue, 'configure', { partitions, settings })
  }

  step(): void {
    let left = this.#prng.float() * this.#weights.reduce((sum, [, weight]) => sum + weight, 0)
    for (const [step, weight] of this.#weights) {
      left -= weight
      if (left > 0) continue
      this.#steps[step]()
      return
    }
  }

  readonly #steps: Record<Step, () => void> = {
    add: () => this.add(),
    startWorker: () => this.running.length < WORKERS_MAX && this.start(this.#drawWorker()),
    crashWorker: () => this.#anyOf(this.running)?.exit('crashes'),
    reconnectWorker: () => this.#anyOf(this.running)?.reconnect(),
    get: () => this.#onAny('get', flow => flow.stages.length > 0),
    signal: () => this.#signal(),
    retry: () => this.#onAny('retry', ({ runs }) => runs.at(-1)?.outcome === 'rejected'),
    wake: () => this.#onAny('retry', ({ runs }) => runs.at(-1)?.outcome === 'parked'),
    remove: () => this.#remove(),
    cancel: () => this.#onAny('cancel', ({ parent, delayMs }) => parent !== null && delayMs > 0),
    redrive: () => this.sweep(this.#prng.pick(QUEUES), 'redrive'),
    delete: () => this.sweep('h', 'delete'),
  }

  call(queue: string, method: string, request: Request, label = '', sending?: Sending): Call {
    const { caller } = this.#stage
    const history = this.history.queues.get(queue) as QueueHistory
    const call = caller.begin(history, method, request)
    caller.send(history, call, `${method} ${label || JSON.stringify(request)}`, sending)
    return call
  }

  sweep(queue: string, method: 'redrive' | 'delete'): void {
    this.history.sweeping.push({ queue, call: this.call(queue, method, {}) })
  }

  start(plan: HandlerPlan): void {
    const process = new HandlerProcess(this.#stage, this.history, this.#prng, plan)
    process.onBreak = () => {
      this.hasBroken = true
    }
    this.#processes.push(process)
  }

  /** Starts a worker on all queues, so that jobs get somewhere. */
  startAny(): void {
    this.start({ ...this.#drawWorker(), queues: QUEUES })
  }

  add(style: Partial<Style> = {}): void {
    const { history } = this
    const flow = drawFlow(history, this.#prng, { ...this.#style, ...style })
    const { name, queue, tenant, order, delayMs } = flow
    const id = this.#prng.chance(0.75) ? name : ''
    const job = { data: Buffer.from(JSON.stringify(name)), id, tenant, order }
    const wire = {
      jobs: [{ ...job, delayMs: delayMs || undefined }],
      producer: { id: name, epoch: 1, sequence: 1 },
      useTable: this.#prng.chance(0.7),
    }
    const label = JSON.stringify({ name, id, tenant, order, delayMs, useTable: wire.useTable })
    const call = this.call(queue, 'add', { partitions: history.partitions.get(queue) }, label, {
      wire,
      isIncomplete: (added: unknown[]) => added.some(mayPassLater),
      done: ({ result }) => {
        const [{ entry = '' } = {}] = (result ?? []) as { entry?: string }[]
        if (entry !== '') history.learn(flow, id || entry)
      },
    })
    flow.acts.push({ call, id: '' })
  }

  /** @param name one of the flow's `ids` */
  onJob(method: string, flow: Flow, name: string, item?: Item): Act {
    const signal = item && { name: item.name, value: `${this.history.nextSerial()}` }
    const words = signal && { signal: signal.name, value: Buffer.from(signal.value) }
    const wire = { by: 'id', name, tenant: flow.tenant, ...words }
    const label = `${flow.name} (${name})${signal ? ` ${signal.name}=${signal.value}` : ''}`
    const done = ({ result }: Call): void => {
      if (method === 'get' && result) this.#learnChildren(flow, result as JobInfo)
    }
    const call = this.call(flow.queue, method, {}, label, { wire, done })
    const act = { call, id: flow.parent === null ? '' : name, signal }
    flow.acts.push(act)
    return act
  }

  /** Only its parent tells the id of a child that has never run. */
  #learnChildren(flow: Flow, { cells }: JobInfo): void {
    for (const { name, children } of cells)
      for (const [i, child] of (itemOf(flow, name)?.children ?? []).entries())
        this.history.learn(child, `${children?.idPrefix}${i}`)
  }

  #anyOf<T>(items: readonly T[]): T | undefined {
    return items.length === 0 ? undefined : this.#prng.pick(items)
  }

  /** Prefers a job that is not done, with its newest id. */
  #anyJob(suits: (flow: Flow) => boolean): [Flow, string] | undefined {
    const known = this.history.all.filter(flow => flow.ids.size > 0 && suits(flow))
    const open = known.filter(({ runs }) => runs.at(-1)?.outcome !== 'done')
    const flow = this.#anyOf(this.#prng.chance(0.9) ? open : known)
    return flow && [flow, [...flow.ids.keys()].at(-1) as string]
  }

  #onAny(method: string, suits: (flow: Flow) => boolean): void {
    const job = this.#anyJob(suits)
    if (job !== undefined) this.onJob(method, ...job)
  }

  #signal(): void {
    const waitsOf = ({ stages }: Flow): Item[] =>
      stages.flat().filter(({ kind }) => kind === 'signal')
    // A signal that comes while its handler is about to park is the hardest one.
    const isAbout = (flow: Flow): boolean =>
      flow.runs.at(-1)?.end === Infinity && waitsOf(flow).length > 0
    const job = this.#anyJob(isAbout) ?? this.#anyJob(flow => waitsOf(flow).length > 0)
    if (job !== undefined) this.onJob('signal', ...job, this.#prng.pick(waitsOf(job[0])))
  }

  #remove(): void {
    const hasChildren = ({ stages }: Flow): boolean =>
      stages.flat().some(({ children, asks }) => children.length > 0 && asks.length > 0)
    const job = this.#anyJob(this.#prng.chance(0.5) ? hasChildren : () => true)
    if (job === undefined) return
    // Afterwards nobody could learn the ids of its children.
    this.onJob('get', ...job)
    this.onJob('remove', ...job)
  }

  #drawWorker(): HandlerPlan {
    const prng = this.#prng
    return {
      queues: prng.shuffle(QUEUES).slice(0, prng.between(1, 3)),
      concurrency: prng.pick([1, 3, 8]),
      failing: prng.pick([0, 0, 0.2]),
      stalling: 0,
      breaking: 0,
      lags: prng.pick([[0], [0, 5], [0, 20, 150]]),
      ...this.#plan,
    }
  }
}
