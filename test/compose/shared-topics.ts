// Three services, in TypeScript, Python and Go, start in every order on topics of their own. Each is one group, and they
// disagree about their options. All three add jobs meanwhile.

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { JobProgram } from '../compat/grpc-clients/job-program.ts'
import { go } from '../compat/grpc-clients/languages/go.ts'
import { python } from '../compat/grpc-clients/languages/python.ts'
import { bundledProgram } from '../compat/grpc-clients/typescript-build.ts'
import { until } from '../support/until.ts'
import { ROOT } from './engine.ts'

const ADD_EVERY_MS = 500
const WAIT_MS = 90_000
const BACKLOG = 5

/** The options of the service in each language. The first one is the group `workers`. */
const SERVICES = [
  { concurrency: 4, leaseMs: 5_000, maxDeliveries: 50 },
  { group: 'billing', concurrency: 2, leaseMs: 6_000, timeoutMs: 20_000, backoffMs: [10, 100] },
  { group: 'search', concurrency: 8, leaseMs: 4_000, maxDeliveries: 20 },
]
const ORDERS = ['012', '021', '102', '120', '201', '210']
/** Nobody has configured a bare topic, so it keeps jobs only for `workers` and for the groups that exist. */
const KINDS = ['plain', 'partitioned', 'bare'] as const

type Topic = {
  readonly name: string
  readonly kind: (typeof KINDS)[number]
  /** The services, by their starts. */
  readonly order: readonly number[]
  /** How many jobs each service has added. Its number is their order key. */
  readonly added: number[]
}

export function missingLanguage(): string | false {
  return python.missing() || go.missing()
}

export class SharedTopics implements Disposable {
  readonly #programs: JobProgram[] = []
  readonly #producers: Promise<unknown>[] = []
  readonly #errors: string[] = []
  readonly #topics: readonly Topic[] = KINDS.flatMap(kind =>
    ORDERS.map(order => ({
      ...{ kind, name: `${kind}-${order}` },
      order: [...order].map(Number),
      added: SERVICES.map(() => 0),
    })),
  )
  #isAdding = true

  /** Configures the topics, and gives each a backlog. */
  async begin(addresses: string): Promise<void> {
    const commands = {
      typescript: bundledProgram(ROOT, 'jobs.mjs'),
      python: python.jobCommands()['python-asyncio'],
      go: go.jobCommands().go,
    }
    for (const [name, command] of Object.entries(commands))
      this.#programs.push(await JobProgram.start(name, [...command, addresses]))
    const groups = SERVICES.flatMap(({ group }) => group ?? [])
    for (const [i, { name, kind }] of this.#topics.entries()) {
      const settings = { groups, ...(kind === 'partitioned' && { partitions: 4 }) }
      if (kind !== 'bare')
        await this.#programs[i % SERVICES.length].ask('configure', name, settings)
    }
    for (const topic of this.#topics)
      for (const service of SERVICES.keys())
        this.#producers.push(this.#produce(topic, service).catch(error => this.#errors.push(error)))
    await this.#wait('the backlog', () =>
      this.#topics.flatMap(({ name, added }) => (Math.min(...added) < BACKLOG ? name : [])),
    )
  }

  /** Starts the service of each topic that has this place in its order, and waits until it has caught up. */
  async start(place: number): Promise<void> {
    for (const { name, order } of this.#topics)
      this.#programs[order[place]].work(name, SERVICES[order[place]])
    const goals = this.#topics.map(({ added }) => added.map(count => count + 1))
    await this.#wait(`the services at place ${place}`, () =>
      this.#topics.flatMap((topic, i) => this.#behind(topic, topic.order[place], goals[i])),
    )
  }

  /** Stops the producers. Each group must then have run every job, in the order of each key. @returns their number */
  async judge(): Promise<number> {
    this.#isAdding = false
    await Promise.all(this.#producers)
    await this.#wait('all jobs', () =>
      this.#topics.flatMap(topic =>
        topic.order.flatMap(service => this.#behind(topic, service, topic.added)),
      ),
    )
    for (const topic of this.#topics)
      for (const [place, service] of topic.order.entries())
        for (const [key, count] of topic.added.entries()) {
          // A job whose outcome was lost with a primary runs again, before the next one of its key.
          const runs = this.#runs(topic, service, key).filter((n, i, all) => n !== all[i - 1])
          const isLate = topic.kind === 'bare' && place > topic.order.indexOf(0)
          const first = isLate ? runs[0] : 0
          const expected = Array.from({ length: count - first }, (_, i) => first + i)
          assert.deepEqual(runs, expected, `${this.#programs[service].name}, ${topic.name}, ${key}`)
        }
    return this.#topics.flatMap(({ added }) => added).reduce((sum, count) => sum + count)
  }

  [Symbol.dispose](): void {
    this.#isAdding = false
    for (const program of this.#programs) program.signal('SIGKILL')
  }

  async #produce({ name, added }: Topic, key: number): Promise<void> {
    while (this.#isAdding) {
      await this.#programs[key].add(name, { key, n: added[key] }, { order: `key ${key}` })
      added[key] += 1
      if (added[key] >= BACKLOG) await sleep(ADD_EVERY_MS)
    }
  }

  /** The numbers of the jobs with `key` that a service has started, in that order. */
  #runs({ name }: Topic, service: number, key: number): number[] {
    const started = this.#programs[service].told('started', name)
    return started.flatMap(({ data }) => (data.key === key ? data.n : []))
  }

  /** Names the service, unless it has come to the job that is the last of `counts` for each key. */
  #behind(topic: Topic, service: number, counts: readonly number[]): string[] {
    const isThere = counts.every((count, key) =>
      this.#runs(topic, service, key).some(n => n >= count - 1),
    )
    return isThere ? [] : [`${this.#programs[service].name} on ${topic.name}`]
  }

  async #wait(what: string, open: () => string[]): Promise<void> {
    const faults = () => [
      ...this.#errors,
      ...this.#programs.flatMap(program => program.told('failed').map(({ text }) => text)),
    ]
    const isOver = () => faults().length > 0 || open().length === 0
    await until(isOver, what, WAIT_MS, 500).catch(() =>
      assert.fail(`${what}: ${open().join(', ')}`),
    )
    assert.deepEqual(faults(), [])
  }
}
