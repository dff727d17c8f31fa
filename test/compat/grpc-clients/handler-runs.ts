// Runs each generated handler twice, and compares the results and effects of both jobs with what they must be.
//
// The undisturbed job has its signals in advance. The disturbed one parks for each, fails attempts, dies and is retried,
// and its worker is killed in the middle of a call, so that another process resumes it.

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import type { Client, Queue } from '../../../src/client/index.ts'
import { Prng } from '../../sim/prng.ts'
import { GeneratedHandler, HAS_DIED, type Variant } from './handler-generator.ts'
import { HOUR_MS, soon } from './job-cases.ts'
import { CAN_DETACH, type JobProgram } from './job-program.ts'
import { type Asked, World } from './job-world.ts'

const LOOK_MS = 100
/** A job that neither asks anything nor gets a signal for this long waits for ever. */
const IDLE_MS_MAX = 45_000
/** No lease ends by itself, however busy the machine is. */
const SETTINGS = { leaseMs: HOUR_MS, maxDeliveries: 3, backoffMs: [0, 0] } as const

export type Batch = {
  readonly seeds: readonly number[]
  readonly admin: Client
  readonly program: JobProgram
  /** Another process of the same program, which this batch kills. */
  readonly victim: JobProgram
  readonly partitions?: number
}

class Run {
  readonly id: string
  readonly handler: GeneratedHandler
  readonly world: World
  /** Undefined while the job has not ended. Null: it has ended as it must. */
  fault: string | null | undefined
  /** The victim gets no more replies for this job. */
  isHeld = false
  /** The steps of this delivery may have had their effects without being recorded. */
  killedIn = 0
  readonly #seed: number
  readonly #variant: Variant
  readonly #queue: Queue
  readonly #sent = new Set<string>()
  /** How many replies the victim still gets. */
  #repliesLeft: number
  #deaths = 0
  #lastDelivery = 0
  #movedAt = performance.now()

  constructor(seed: number, queue: Queue, variant: Omit<Variant, 'id' | 'endsLater'>) {
    this.id = `${variant.isDisturbed ? 'd' : 'u'}${seed}`
    this.#seed = seed
    this.#queue = queue
    this.#variant = { ...variant, id: this.id, endsLater: false }
    this.handler = new GeneratedHandler(seed, this.#variant)
    this.world = new World(this.handler.rules)
    this.#repliesLeft = new Prng(`kill ${seed}`).below(2 * this.handler.effects.length + 2)
  }

  get report(): string {
    const { isDisturbed } = this.#variant
    const calls = this.world.calls.map(
      each => `${each.delivery}:${each.name}${each.throws ? '!' : ''}`,
    )
    return [
      `seed ${this.#seed}, ${isDisturbed ? 'disturbed' : 'undisturbed'}: ${this.fault}`,
      `  calls by delivery (killed in ${this.killedIn}): ${calls.join(' ')}`,
      `  plan: ${JSON.stringify(this.handler.plan)}`,
    ]
      .join('\n')
      .replaceAll(`${this.id}/`, '')
  }

  async add(): Promise<void> {
    await this.#queue.add({ plan: this.handler.plan }, { id: this.id, keepResult: true })
    if (this.#variant.isDisturbed) return
    await Promise.all([...this.handler.signals.keys()].map(name => this.#signal(name)))
  }

  noteStart(delivery: number, isInVictim: boolean): void {
    this.#lastDelivery = Math.max(this.#lastDelivery, delivery)
    if (isInVictim) this.killedIn = delivery
  }

  take(program: JobProgram, asked: Asked, isInVictim: boolean): void {
    this.#movedAt = performance.now()
    if (isInVictim && this.isHeld) return
    this.world.take(program, asked)
    if (isInVictim) this.isHeld = this.#repliesLeft-- === 0
  }

  /** The victim is gone. */
  resume(victim: JobProgram): void {
    if (this.fault !== undefined) this.killedIn = 0
    this.world.forget(victim)
    this.isHeld = false
    this.#movedAt = performance.now()
  }

  /** Does what the job's users would do in its state. */
  async tend(): Promise<void> {
    const job = await this.#queue.get(this.id)
    if (job?.state === 'done') this.fault = this.#judge(job.result)
    else if (job?.state === 'dead') await this.#revive(job.error ?? '')
    else if (job?.waitsFor !== undefined)
      for (const { name, kind, state } of job.cells ?? []) {
        if (kind !== 'signal' || state !== 'waiting') continue
        const request = this.handler.signals.get(name)
        if (!request || this.world.effects.includes(request)) await this.#signal(name)
      }
  }

  async giveUpIfIdle(): Promise<void> {
    if (performance.now() - this.#movedAt < IDLE_MS_MAX) return
    const { state, waitsFor = 'nothing' } = (await this.#queue.get(this.id)) ?? {}
    this.fault ??= `it stays ${state}, and waits for ${waitsFor}`
  }

  async #signal(name: string): Promise<void> {
    if (this.#sent.has(name)) return
    assert.equal(await this.#queue.signal(this.id, name, name), 'accepted')
    this.#sent.add(name)
    this.#movedAt = performance.now()
  }

  async #revive(error: string): Promise<void> {
    if (this.handler.changesChildren && /children differ/.test(error)) {
      this.fault = this.#wrongEffects([])
      return
    }
    // The kill, and each rule that throws, may cost one life.
    const lives = 1 + Object.values(this.handler.rules).filter(rule => rule.throws).length
    this.#deaths += 1
    if (this.#deaths > lives) this.fault = `it dies again and again: ${error}`
    this.world.learn(HAS_DIED)
    if (this.fault !== undefined) return
    // The next look sees whether a call that is in doubt has had its effect.
    await this.#queue.retry(this.id).catch(cause => assert.equal(cause.name, 'InDoubtError', cause))
  }

  #judge(result: unknown): string | null {
    const endsLater = this.#lastDelivery > 1
    const expected = new GeneratedHandler(this.#seed, { ...this.#variant, endsLater }).result
    const wrong = this.#wrongEffects(this.handler.effects)
    if (wrong !== null || isDeepStrictEqual(result, expected)) return wrong
    return `its result is ${JSON.stringify(result)}, not ${JSON.stringify(expected)}`
  }

  #wrongEffects(needed: readonly string[]): string | null {
    const { effects, probes } = this.handler
    const done = new Set<string>()
    const unsure = new Set<string>()
    for (const { name, delivery, throws } of this.world.calls) {
      if (throws || probes.has(name)) continue
      if (!effects.includes(name)) return `${name} has had an effect`
      if (done.has(name) && !unsure.delete(name)) return `${name} has had its effect twice`
      if (!done.has(name) && delivery === this.killedIn && !name.includes('/child'))
        unsure.add(name)
      done.add(name)
    }
    const missing = needed.find(name => !done.has(name))
    return missing === undefined ? null : `${missing} has had no effect`
  }
}

/** Tends the jobs until each has ended or is held. */
async function tendAll(queue: Queue, runs: readonly Run[]): Promise<void> {
  for (;;) {
    const open = runs.filter(run => run.fault === undefined && !run.isHeld)
    if (open.length === 0) return
    await sleep(LOOK_MS)
    const lists = (['delayed', 'dead', 'done'] as const).map(state => queue.list(state))
    const resting = (
      await Promise.all(lists.map(list => Array.fromAsync(list, job => job.id)))
    ).flat()
    await Promise.all(open.filter(run => resting.includes(run.id)).map(run => run.tend()))
    await Promise.all(open.map(run => run.giveUpIfIdle()))
  }
}

export async function runHandlers({
  seeds,
  admin,
  program,
  victim,
  partitions,
}: Batch): Promise<void> {
  const prefix = `generated-${program.name}-${seeds[0]}`
  const [calm, rough, kids] = ['calm', 'rough', 'kids'].map(name =>
    admin.queue(`${prefix}-${name}`, { partitions }),
  )
  const variant = { kids: kids.name, canDetach: CAN_DETACH.includes(program.name) }
  const undisturbed = seeds.map(seed => new Run(seed, calm, { ...variant, isDisturbed: false }))
  const disturbed = seeds.map(seed => new Run(seed, rough, { ...variant, isDisturbed: true }))
  const runs = [...undisturbed, ...disturbed]
  const runOf = (name: string): Run | undefined => runs.find(({ id }) => id === name.split('/')[0])
  const stops = [program, victim].map(each =>
    each.listen(event => {
      if (!event.queue?.startsWith(`${prefix}-`)) return
      if (event.event === 'started' && event.queue !== kids.name)
        runOf(event.id)?.noteStart(event.delivery, each === victim)
      if (event.event === 'asked') runOf(event.name)?.take(each, event, each === victim)
    }),
  )
  await Promise.all([calm, rough].map(queue => queue.configure(SETTINGS)))
  await kids.configure({ ...SETTINGS, maxDeliveries: 1 })
  await Promise.all(runs.map(run => run.add()))
  const concurrency = 2 * seeds.length
  for (const { name } of [calm, kids]) program.work(name, { concurrency })
  victim.work(rough.name, { concurrency })
  await Promise.all([tendAll(calm, undisturbed), tendAll(rough, disturbed)])

  victim.signal('SIGKILL')
  await victim.ended
  await rough.configure({ leaseMs: 100 })
  await soon('the leases end', async () => (await rough.describe()).counts.running === 0)
  await rough.configure(SETTINGS)
  for (const run of disturbed) run.resume(victim)
  program.work(rough.name, { concurrency })
  await tendAll(rough, disturbed)

  for (const stop of stops) stop()
  const reports = runs.filter(({ fault }) => fault !== null).map(({ report }) => report)
  assert.ok(reports.length === 0, reports.join('\n'))
  await Promise.all([calm, rough, kids].map(({ name }) => program.ask('close', name)))
}
