// A cluster with backup agents, and a store in memory that fails.
//
// The agent awaits promises, which run only between the scheduler's events. So time must pass by `wait` or `run` here.

import assert from 'node:assert/strict'
import { setImmediate as turn } from 'node:timers/promises'
import { Agent, type AgentOptions } from '../../src/backup/agent/agent.ts'
import type { AskNode } from '../../src/backup/agent/ports.ts'
import { type Moment, momentOf, type Wanted } from '../../src/backup/restore/moment.ts'
import { PastCluster } from '../../src/backup/restore/past-cluster.ts'
import { pastKeys } from '../../src/backup/restore/past-keys.ts'
import { Catalog } from '../../src/backup/store/catalog.ts'
import { Argv } from '../../src/base/argv.ts'
import type { List } from '../../src/machine/list/list.ts'
import { Stream } from '../../src/machine/stream/stream.ts'
import { MIN_ID, type StreamId } from '../../src/machine/stream/stream-id.ts'
import { type ObjectStore, StoreError } from '../../src/objects/object-store.ts'
import type { BatchLane } from './batch-lane.ts'
import { EPOCH_MS } from './host.ts'
import type { Knobs } from './knobs.ts'
import { MoveScenario } from './move-scenario.ts'
import { plainOf, Refused } from './plain.ts'
import { Prng } from './prng.ts'

const ANSWER_MS = 2_000
const PUSH = "return redis.call('RPUSH', KEYS[1], ARGV[1])"

/** Objects in memory, which answer at once. */
function storeOf(objects: Map<string, Buffer>): ObjectStore {
  return {
    location: 'store',
    async create(name, bytes) {
      if (objects.has(name)) return 'exists'
      objects.set(name, Buffer.from(bytes))
      return 'created'
    },
    async read(name, range) {
      const { offset = 0, length = Infinity } = range ?? {}
      return objects.get(name)?.subarray(offset, offset + length) ?? null
    },
    async list(folder, after = '') {
      const below = [...objects.keys()].filter(name => name.startsWith(folder))
      const names = below.map(name => name.slice(folder.length).replace(/\/.*/, '/'))
      return [...new Set(names)].filter(name => name > after).sort()
    },
    remove: async name => void objects.delete(name),
  }
}

/** When each push of a list was sent, and when it was acknowledged. */
type Pushes = { readonly sent: number[]; readonly acknowledged: number[] }

function numbersIn(value: List | Stream): number[] {
  if (!(value instanceof Stream))
    return Array.from({ length: value.length }, (_, i) => Number(`${value.wordAt(i)}`))
  const ids: StreamId[] = []
  value.after(MIN_ID, ({ ms, seq }) => ids.push({ ms, seq }) > 0)
  const numbers = ids.map(id => {
    const { bytes, bounds } = value.get(id) ?? assert.fail()
    return Number(`${Buffer.from(bytes.subarray(bounds[2], bounds[3]))}`)
  })
  assert.equal(numbers.length % 3, 0, 'a batch is restored whole or not at all')
  return numbers
}

export class BackupScenario extends MoveScenario {
  readonly objects = new Map<string, Buffer>()
  readonly store = storeOf(this.objects)
  readonly prng: Prng
  /** The share of the agents' requests that the store fails, half of them after they have taken effect. */
  failing = 0
  /** Nodes that the agents cannot reach. */
  readonly hidden = new Set<number>()
  readonly pushes = new Map<string, Pushes>()
  readonly #lanes = new Map<string, BatchLane>()
  isPushing = true
  #hasWoken = false

  constructor(name: string, knobs: Partial<Knobs> = {}) {
    super(name, knobs)
    this.prng = new Prng(`backup ${name}`)
  }

  /** The true time. */
  get now(): number {
    return EPOCH_MS + this.scheduler.now / 1000
  }

  get catalog(): Catalog {
    return new Catalog(this.store, this.map.clusterId)
  }

  /** Pushes 1, 2, 3 and so on to a list, each once, and every third by a script. */
  push(key: string, pauseMs: number, padding = 0): void {
    const client = this.client()
    const pushes: Pushes = { sent: [], acknowledged: [] }
    this.pushes.set(key, pushes)
    const next = (): void => {
      if (!this.isPushing) return
      const sequence = pushes.sent.push(this.now)
      const value = `${sequence}`.padEnd(padding)
      const args = sequence % 3 === 0 ? ['EVAL', PUSH, '1', key, value] : ['RPUSH', key, value]
      const producer = { id: `p${client.id}`, epoch: 1, sequence }
      client.begin({ args, key, producer, repeatable: false, block: 0 }, ({ outcome }) => {
        assert.equal(outcome, 'ok')
        pushes.acknowledged.push(this.now)
        this.scheduler.after(pauseMs * 1000, client.id, 'push', next)
      })
    }
    next()
  }

  /** Like `push`, for a stream that gets batches. */
  pushBatches(key: string, pauseMs: number): void {
    this.#lanes.set(
      key,
      this.sendBatches(key, pauseMs, () => this.isPushing),
    )
  }

  /** The pushes of all lists and streams. */
  get #allPushes(): Map<string, Pushes> {
    const all = new Map(this.pushes)
    for (const [key, { batches }] of this.#lanes) {
      const endings = batches.flatMap(({ entries, ending }) => entries.map(() => ending))
      const sent = endings.map(ending => EPOCH_MS + (ending?.t0 ?? 0))
      all.set(key, { sent, acknowledged: endings.map(each => EPOCH_MS + (each?.t1 ?? Infinity)) })
    }
    return all
  }

  /** After `kill`, nothing that it waits for ever happens. */
  agent(
    options: Partial<AgentOptions> = {},
  ): Agent & { kill(): void; sleep(ms: number): Promise<void> } {
    let isAlive = true
    const after = <T>(ms: number, work: () => T): Promise<T> =>
      new Promise(resolve =>
        this.scheduler.after(ms * 1000, 0, 'agent', () => {
          this.#hasWoken = true
          if (isAlive) resolve(work())
        }),
      )
    const flaky = async <T>(work: () => Promise<T>): Promise<T> => {
      const fails = this.prng.chance(this.failing)
      const takesEffect = !fails || (this.failing < 1 && this.prng.chance(0.5))
      const result = await after(this.prng.between(1, 20), () => (takesEffect ? work() : null))
      if (fails) throw new StoreError('the store has failed')
      return after(1, () => result as T)
    }
    const { store } = this
    const sleep = (ms: number) => after(ms, () => {})
    const ports = {
      store: {
        location: store.location,
        create: (name, bytes) => flaky(() => store.create(name, bytes)),
        read: (name, range) => flaky(() => store.read(name, range)),
        list: (folder, from) => flaky(() => store.list(folder, from)),
        remove: name => flaky(() => store.remove(name)),
      } satisfies ObjectStore,
      ask: this.#asker(after),
      seeds: ['127.0.0.1:7101', '127.0.0.1:7102'],
      random: this.prng,
      clock: { monotonic: () => this.scheduler.now / 1000, sleep },
      idle: sleep,
      say: (text: string) => this.scheduler.tell(0, `agent: ${text}`),
    }
    const usual = { isSparse: false, isAlone: false, baseAfterBytes: 2 ** 28, baseAfterMs: 2 ** 28 }
    const kill = (): void => {
      isAlive = false
    }
    return Object.assign(new Agent(ports, { ...usual, ...options }), { kill, sleep, ports })
  }

  #asker(after: <T>(ms: number, work: () => T) => Promise<T>): AskNode {
    const failure = (reason: string) => ({ reason, text: reason, isFinal: false })
    return async (address, words) => {
      await after(this.prng.exponential(3), () => {})
      const id = Number(address.split(':')[1]) - 7100
      const front = this.hidden.has(id) ? null : this.cluster.front(id)
      if (front === null) return failure(`n${id} is down`)
      const { process, broker } = front
      const { promise, resolve } = Promise.withResolvers<Awaited<ReturnType<AskNode>>>()
      process.deliver(0, 'backup', () => {
        const answer = (_tag: number, reply: Parameters<typeof plainOf>[0]): void => {
          const got = plainOf(reply)
          const result =
            got instanceof Refused ? failure(got.text) : Buffer.from(`${got}`, 'latin1')
          void after(this.prng.exponential(3), () => resolve(result))
          process.soon(() => broker.disconnect(session))
        }
        const session = broker.connect(
          { answer, resume: () => {}, close: () => {} },
          { server: 'grpc', ordered: true, address: 'agent:1', localAddress: address },
        )
        broker.execute(session, Argv.of('SLOTCAST', 'BACKUP', ...words.map(String)), 0, null)
      })
      void after(ANSWER_MS, () => resolve(failure(`n${id} does not answer`)))
      return promise
    }
  }

  /** Lets time pass for the cluster and the agents. */
  async wait(ms: number, isDone = () => false): Promise<void> {
    const end = this.scheduler.now + ms * 1000
    for (await turn(); !isDone(); await turn()) {
      this.#hasWoken = false
      if (!this.scheduler.runWhile(() => !this.#hasWoken, end)) return this.scheduler.runUntil(end)
    }
  }

  /** Lets time pass until `work` has ended. */
  async run<T>(work: Promise<T>): Promise<T> {
    let isDone = false
    const end = (): void => {
      isDone = true
    }
    work.then(end, end)
    await this.wait(120_000, () => isDone)
    assert.ok(isDone, 'the agent hangs')
    return work
  }

  /** The length of each list and stream at a moment. Each must be in one shard only, and have its pushes in order. */
  async lengthsAt(wanted: Wanted | Moment): Promise<Map<string, number>> {
    const moment = 'stopOf' in wanted ? wanted : await momentOf(this.catalog, wanted)
    const past = new PastCluster(this.catalog, moment)
    await past.check(
      async () => null,
      () => {},
    )
    const lengths = new Map<string, number>()
    await past.each(async ({ machine, ranges }) => {
      for (const { record } of pastKeys(machine, ranges, { time: moment.time, patterns: null })) {
        if (!this.pushes.has(record.key) && !this.#lanes.has(record.key)) continue
        assert.ok(!lengths.has(record.key), `${record.key} is restored twice`)
        const values = numbersIn(record.value as List | Stream)
        assert.deepEqual(
          values,
          Array.from(values.keys(), i => i + 1),
        )
        lengths.set(record.key, values.length)
      }
    })
    return lengths
  }

  /** The lists have all that was acknowledged before `from`, and nothing that was sent after `to`. */
  async expect(wanted: Wanted, from: number, to: number): Promise<void> {
    const lengths = await this.lengthsAt(wanted)
    for (const [key, { sent, acknowledged }] of this.#allPushes) {
      const length = lengths.get(key) ?? 0
      const least = acknowledged.filter(time => time < from).length
      const most = sent.filter(time => time <= to).length
      const what = `${key} at ${JSON.stringify(wanted)}`
      assert.ok(least <= length && length <= most, `${what}: ${length}, not ${least} to ${most}`)
    }
  }
}
