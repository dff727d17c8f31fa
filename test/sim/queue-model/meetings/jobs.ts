// Draws jobs, each option by itself, and has what the model knows of them.

import type { Prng } from '../../prng.ts'
import type { Feature } from './features.ts'

export const IDS = ['x', 'y', 'z']
export const ORDERS = ['a', 'b']
export const TENANTS = ['acme', 'bolt']
export const SIGNAL = 'go'
/** A run lasts far less than the default period of ids, and far longer than this one. */
export const SHORT_MS = 400

export type Options = {
  readonly id: string
  readonly tenant: string
  readonly order: string
  readonly unique?: 'unfinished' | undefined
  readonly replace?: boolean
  readonly keepResult?: boolean
  readonly delayMs?: number | undefined
  readonly timeoutMs?: number | undefined
  readonly rememberMs?: number | undefined
}

export type Cell = 'step' | 'caught error' | 'sleep' | 'signal' | 'children'

/** One passage of a job through a group, with all its attempts. A replay is another. */
export type Passage = {
  /** Its idempotency key. Empty: the cluster's version has none yet. */
  key: string
  /** What its handler has got from each cell. */
  readonly learned: Map<string, string>
  /** The results of steps that it has sent. */
  readonly sent: Set<string>
  children: Job[] | null
  isDone: boolean
}

export class Job {
  readonly data: string
  readonly options: Options
  readonly plan: readonly Cell[]
  readonly parent: Job | null
  readonly features = new Set<Feature>()
  /** By their groups. */
  readonly passages = new Map<string, Passage[]>()
  /** How many replays each group may still give it. */
  readonly replays = new Map<string, number>()
  /** The values of the signals that it may have got, and the one that it must have. */
  readonly signals = new Set<string>()
  signal: string | null = null
  /** A removal before the upgrade has freed its id, so the queue no longer knows that it has one. */
  isOrphan = false
  /** The cell that it has last parked for. */
  waitsFor = ''
  /** The same for each of its entries, since a replay may wait beside a retry. */
  readonly waitsAt = new Map<string, string>()
  /** How often its handler will still reject it. */
  rejections = 0
  addedAt = 0
  /** When it was last reported as done, with this result. */
  done: { readonly at: number; readonly result: string } | null = null
  /** The jobs of a flood are alike, so their features are not counted. */
  isInFlood = false
  isStored = false
  /** It was stored before the upgrade. */
  isOld = false
  /** Its producer keeps ids as strings, and not in the table. */
  isString = false
  /** The further group existed when it was stored. */
  isForGroup = false
  isRemoved = false
  /** A call or a restore may have removed an entry of it, and its children. It may have another entry. */
  hasLostEntry = false
  /** A failure or a time limit may have been its last attempt. */
  mayDie = false
  /** It may have several entries and run beside its namesakes: after a seek, or a restore that could not tell. */
  mayRepeat = false
  /** An add has taken its id after the queue had forgotten it. */
  hasLostId = false

  constructor(number: number, options: Options, plan: readonly Cell[], parent: Job | null = null) {
    this.data = `${number}`
    this.options = options
    this.plan = plan
    this.parent = parent
    const { id, tenant, order, unique, replace, keepResult, delayMs, timeoutMs } = options
    const given = { id, tenant, order, unique, replace, keepResult }
    const timed = { delay: delayMs, timeout: timeoutMs, rememberIds: options.rememberMs }
    for (const [name, value] of Object.entries({ ...given, ...timed }))
      if (value) this.features.add(name as Feature)
  }

  /** Its id with its tenant; empty if it has no id. */
  get name(): string {
    return this.options.id && `${this.options.tenant}/${this.options.id}`
  }

  /** Its ordering key with its tenant; empty if it has none. */
  get lane(): string {
    const { tenant, order, id, replace } = this.options
    return order || replace ? `${tenant}/${order || id}` : ''
  }

  get ancestors(): Job[] {
    return this.parent === null ? [] : [this.parent, ...this.parent.ancestors]
  }

  toString(): string {
    return `job ${this.data}`
  }
}

/** The chances of one seed. Each feature is absent from some seeds and common in others. */
export class Dice {
  readonly prng: Prng
  readonly #chances = new Map<string, number>()
  #jobs = 0

  constructor(prng: Prng) {
    this.prng = prng
  }

  /** @param among the chances from which the seed picks its own */
  draws(what: string, among: readonly number[] = [0, 0.25, 0.25, 0.6]): boolean {
    const chance = this.#chances.getOrInsertComputed(what, () => this.prng.fork(what).pick(among))
    return this.prng.chance(chance)
  }

  /** @param mayHavePartitions the order chooses the partition, so an id without a tenant keeps its order */
  options(mayHavePartitions: boolean, hasId = this.draws('id', [0.4, 0.7, 0.9])): Options {
    const { prng } = this
    const id = hasId ? prng.pick(IDS) : ''
    const tenant = this.draws('tenant') ? prng.pick(TENANTS) : ''
    const orders = mayHavePartitions && hasId && tenant === '' ? prng.fork(id) : prng
    const hasOrder = orders === prng ? this.draws('order') : orders.chance(0.4)
    return {
      ...{ id, tenant, order: hasOrder ? orders.pick(ORDERS) : '' },
      unique: hasId && this.draws('unique') ? 'unfinished' : undefined,
      replace: hasId && this.draws('replace'),
      keepResult: hasId && this.draws('keepResult'),
      rememberMs: hasId && this.draws('rememberIds') ? SHORT_MS : undefined,
      delayMs: this.draws('delay') ? prng.pick([100, 700]) : undefined,
      timeoutMs: this.draws('timeout') ? prng.pick([300, 60_000]) : undefined,
    }
  }

  job(options: Options, parent: Job | null = null, plan = this.#plan(parent)): Job {
    const job = new Job(++this.#jobs, options, plan, parent)
    if (this.draws('rejection', [0.1, 0.3, 0.6])) job.rejections = this.prng.between(1, 2)
    return job
  }

  childrenOf(parent: Job): Job[] {
    return Array.from({ length: this.prng.between(1, 2) }, () => {
      const { order, delayMs, timeoutMs } = this.options(false, false)
      const { tenant } = parent.options
      const isOwn = `${tenant}/${order}` === parent.lane
      return this.job({ id: '', tenant, order: isOwn ? '' : order, delayMs, timeoutMs }, parent)
    })
  }

  #plan(parent: Job | null): Cell[] {
    const depth = parent === null ? 0 : 1 + parent.ancestors.length
    const cells: Cell[] = ['step', 'caught error', 'sleep', 'signal', 'children']
    const drawn = cells.filter(cell => this.draws(cell, [0, 0.2, 0.2, 0.5]))
    return this.prng.shuffle(depth < 2 ? drawn : drawn.filter(cell => cell !== 'children'))
  }
}
