// Joins an old copy of a queue with a live one, round after round. Its group must get each unfinished job once.
// The jobs of a tenant must also keep their order, across its backlog. The run has small windows for that.

import { JOIN_LEVEL, TENANTS_LEVEL } from '../../src/base/level.ts'
import { slotOfKey } from '../../src/base/slot.ts'
import { windowLimits } from '../../src/machine/stream/tenants/window.ts'
import { framesOf, LoadingShard, sentOf, storedKey } from '../unit/machine/load/loading-shard.ts'
import { Actor, readEntriesOf, type Stage } from './actor.ts'
import type { Cluster } from './cluster.ts'
import { listOf, type Plain, Refused } from './plain.ts'
import type { Prng } from './prng.ts'

type Steps<T = void> = Generator<(string | Buffer)[], T, Plain>

const TAG = '{restored}'
/** After so many empty reads of a queue that still has a backlog, a round tells nothing. */
const IDLE_READS_MAX = 500

const namesOf = (prefix: string, length: number): string[] =>
  Array.from({ length }, (_, i) => `${prefix}${i}`)
const orderOf = (job: string): number => Number(job.at(-1)) % 2
const byOrder = (jobs: readonly string[]): string =>
  jobs.toSorted((a, b) => orderOf(a) - orderOf(b)).join()

const fieldOf = (reply: Plain, name: string): Plain =>
  listOf(reply)[listOf(reply).indexOf(name) + 1] ?? null

export class Restorer extends Actor {
  readonly #cluster: Cluster
  readonly #hasTenants = this.prng.fork('tenants').chance(0.5)
  #steps: Steps | null = null
  #reply: Plain = null
  #sequence = 0

  constructor(stage: Stage, prng: Prng, id: number, cluster: Cluster) {
    super(stage, prng, id)
    this.#cluster = cluster
  }

  override start(): void {
    this.rest()
  }

  protected act(): void {
    this.#steps ??= this.#hasTenants
      ? this.#tenantsRound(TAG + this.nextValue())
      : this.#round(TAG + this.nextValue())
    const { done, value: args } = this.#steps.next(this.#reply)
    if (done) {
      this.#steps = null
      this.rest()
      return
    }
    const repeatable = args[0] === 'SLOTCAST'
    const producer = repeatable ? null : { id: 'restorer', epoch: 1, sequence: ++this.#sequence }
    this.perform({ args, key: TAG, producer, repeatable, block: 0, expects: 'any' }, ending => {
      this.#reply = ending.reply
      // What the queue has is no longer known.
      if (ending.outcome !== 'ok' || ending.reply instanceof Refused) this.#steps = null
    })
  }

  *#round(key: string): Steps {
    const { prng } = this
    const past = new LoadingShard(JOIN_LEVEL)
    const jobs = Array.from({ length: prng.between(2, 40) }, (_, i) => `old${i}`)
    past.machine.keyspace.shared.blockEntries = 4
    past.lines(
      ...jobs.map((job, i) => `XADD s ${i + 1} v ${job} order ${prng.below(3)}`),
      'XGROUP CREATE s g 1',
      'XGROUP CFGSET s g ORDERBY order',
      `XCFGSET s MAXLEN ${prng.pick([0, -1])} ACKED`,
      'XREADGROUP GROUP g gone COUNT 3 STREAMS s >',
      'XGROUP DELCONSUMER s g gone',
    )
    const frames = framesOf(storedKey(key, past.stored('s'), 'join'))
    yield ['XGROUP', 'CREATE', key, 'g', '0', 'MKSTREAM']
    for (let left = prng.below(3); left > 0; left -= 1) {
      jobs.push(`new${left}`)
      yield ['XADD', key, '*', 'v', `new${left}`]
    }
    const done = ['old0', ...(yield* this.#take(key, 1))]
    for (const count of [3, jobs.length]) {
      if (!(yield* this.#load(frames))) return
      done.push(...(yield* this.#take(key, count)))
    }
    this.#cluster.invariants.counts.add('streams joined')
    if (done.sort().join() !== jobs.sort().join())
      this.stage.violations.push(`${key} was restored, and has delivered ${done} and not ${jobs}`)
    yield ['DEL', key]
  }

  *#tenantsRound(key: string): Steps {
    const { prng } = this
    const backlog = `${key}:@tenant:a`
    const [old, fresh] = [namesOf('old', prng.between(6, 14)), namesOf('new', prng.below(7))]
    const define = `XJOB DEFINE ${key} {}`
    const add = (job: string): string =>
      `XADD ${key} TENANTS * v ${job} order ${orderOf(job)} @tenant a`
    const past = new LoadingShard(TENANTS_LEVEL)
    past.now = 1
    past.lines(define, ...old.map(add))
    const framesFor = (ifExists: 'join' | 'merge'): Buffer[] =>
      [key, backlog].map(each =>
        framesOf(storedKey(each, sentOf(past.machine.keyspace.inspect(each)), ifExists)),
      )
    if (fresh.length > 0 || prng.chance(0.5)) yield define.split(' ')
    for (const job of fresh) yield add(job).split(' ')
    if (!(yield* this.#load(...framesFor('join')))) return
    // The old jobs in the queue's stream fill the window, so no refill comes before the trim.
    const length = old.length + fresh.length - windowLimits.jobs
    if (prng.chance(0.5)) {
      yield ['XTRIM', backlog, 'MAXLEN', `${prng.between(fresh.length, length - 1)}`]
      this.#cluster.invariants.counts.add('backlogs trimmed')
    }
    const done: string[] = []
    for (let turn = 0; turn < 2; turn += 1) {
      if (!(yield* this.#load(...framesFor('merge')))) return
      for (let idle = 0, isLeft = true; isLeft; idle += 1) {
        if (idle === IDLE_READS_MAX) return
        isLeft = Number(yield ['XLEN', backlog]) > 0
        done.push(...(yield* this.#take(key, old.length + fresh.length, 'workers')))
      }
    }
    this.#cluster.invariants.counts.add('backlogs joined')
    if (byOrder(done) !== byOrder([...old, ...fresh]))
      this.stage.violations.push(`${key} was restored with its backlog, and has delivered ${done}`)
    yield ['DEL', key, backlog, `${key}:@jobs`]
  }

  *#take(key: string, count: number, group = 'g'): Steps<string[]> {
    const values: string[] = []
    while (values.length < count) {
      const reply = yield `XREADGROUP GROUP ${group} c COUNT ${count} NOACK STREAMS ${key} >`.split(
        ' ',
      )
      if (reply === null) break
      values.push(...readEntriesOf(reply).map(({ value }) => value))
    }
    return values
  }

  /** @returns whether the frames are applied */
  *#load(...puts: Buffer[]): Steps<boolean> {
    const load = fieldOf(yield ['SLOTCAST', 'LOAD', 'BEGIN', 'restore-sim', 'SHARED'], 'load')
    const [shard] = this.#cluster.machines.flatMap(
      ({ node }) => node?.map().ownerOf(slotOfKey(TAG)) || [],
    )
    if (shard === undefined) return false
    const [id, attempt] = [`${fieldOf(load, 'id')}`, `${fieldOf(load, 'attempt')}`]
    for (const [i, frames] of puts.entries())
      yield ['SLOTCAST', 'LOAD', 'PUT', id, attempt, `${shard}`, `${i + 1}`, frames]
    if (this.prng.chance(0.3)) yield ['SLOTCAST', 'LOAD', 'END', id]
    return true
  }
}
