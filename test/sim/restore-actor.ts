// Joins an old copy of a queue with a live one, round after round. Its group must get each unfinished job once.

import { JOIN_LEVEL } from '../../src/base/level.ts'
import { slotOfKey } from '../../src/base/slot.ts'
import { framesOf, LoadingShard, storedKey } from '../unit/machine/load/loading-shard.ts'
import { Actor, readEntriesOf, type Stage } from './actor.ts'
import type { Cluster } from './cluster.ts'
import { listOf, type Plain, Refused } from './plain.ts'
import type { Prng } from './prng.ts'

type Steps<T = void> = Generator<(string | Buffer)[], T, Plain>

const TAG = '{restored}'

const fieldOf = (reply: Plain, name: string): Plain =>
  listOf(reply)[listOf(reply).indexOf(name) + 1] ?? null

export class Restorer extends Actor {
  readonly #cluster: Cluster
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
    this.#steps ??= this.#round(TAG + this.nextValue())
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

  *#take(key: string, count: number): Steps<string[]> {
    const values: string[] = []
    while (values.length < count) {
      const reply = yield `XREADGROUP GROUP g c COUNT ${count} NOACK STREAMS ${key} >`.split(' ')
      if (reply === null) break
      values.push(...readEntriesOf(reply).map(({ value }) => value))
    }
    return values
  }

  /** @returns whether the frames are applied */
  *#load(frames: Buffer): Steps<boolean> {
    const load = fieldOf(yield ['SLOTCAST', 'LOAD', 'BEGIN', 'restore-sim', 'SHARED'], 'load')
    const [shard] = this.#cluster.machines.flatMap(
      ({ node }) => node?.map().ownerOf(slotOfKey(TAG)) || [],
    )
    if (shard === undefined) return false
    const [id, attempt] = [`${fieldOf(load, 'id')}`, `${fieldOf(load, 'attempt')}`]
    yield ['SLOTCAST', 'LOAD', 'PUT', id, attempt, `${shard}`, '1', frames]
    if (this.prng.chance(0.3)) yield ['SLOTCAST', 'LOAD', 'END', id]
    return true
  }
}
