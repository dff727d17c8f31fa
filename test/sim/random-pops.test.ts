// Workers pop without a pause while random faults overlap. No job may be lost.
//
// SLOTCAST_POP_SEEDS sets the number of runs.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { IS_FULL } from '../support/full.ts'
import { crashAll, cut, type Fault, kill, pause } from './pop-faults.ts'
import { Prng } from './prng.ts'
import { RedisClient } from './redis-client.ts'
import { PLAIN_KNOBS, Scenario } from './scenario.ts'

const { SLOTCAST_POP_SEEDS: SEEDS = IS_FULL ? '6' : '1' } = process.env
const JOBS = 3_000
const FAULTS = 12
const TAKE_DUE = `
  local job = redis.call('zrangebyscore', KEYS[1], '-inf', 5, 'limit', 0, 1)[1]
  if job then redis.call('zrem', KEYS[1], job) return job end`

/** `isRelayed`: a job counts as done only when the worker's next write is acknowledged. */
const KINDS = [
  { key: 'jobs', pop: ['BRPOP', 'jobs', '1'], isRelayed: false },
  { key: 'tasks', pop: ['BRPOP', 'tasks', 'tasks\x06\x163', '1'], isRelayed: true },
  { key: 'due', pop: ['EVAL', TAKE_DUE, '1', 'due'], isRelayed: true },
] as const

class Worker {
  readonly #scenario: Scenario
  readonly #kind: (typeof KINDS)[number]
  readonly #done: string[]
  #client: RedisClient | null = null
  #node = 0
  /** The job whose write is under way. */
  #held: string | null = null

  constructor(scenario: Scenario, kind: (typeof KINDS)[number], done: string[]) {
    this.#scenario = scenario
    this.#kind = kind
    this.#done = done
  }

  /** Takes a reply if there is one, and sends the next command. After an error it drops its job and its connection. */
  step(mayPop: boolean): void {
    const client = this.#client
    if (client === null) {
      if (mayPop) this.#connect()
      return
    }
    if (!client.hasHeard && client.isAlive) return
    const reply = client.hasHeard ? client.hear() : null
    const job = String(Array.isArray(reply) ? reply[1] : reply)
    const held = this.#held
    this.#held = null
    if (held !== null && job === 'OK') this.#done.push(held)
    else if (!/^\w+:\d+$/.test(job)) mayPop = false
    else if (!this.#kind.isRelayed) this.#done.push(job)
    else this.#held = job
    if (this.#held !== null) client.send(`SET stored ${job}`)
    else if (mayPop) client.send(this.#kind.pop)
    else this.#client = null
  }

  #connect(): void {
    const { cluster } = this.#scenario
    this.#node = (this.#node % cluster.nodes.length) + 1
    if (cluster.front(this.#node) === null) return
    this.#client = new RedisClient(this.#scenario, this.#node).send(this.#kind.pop)
  }
}

function run(seed: number): { lost: string[]; repeated: number } {
  const prng = new Prng(`pops ${seed}`)
  const scenario = new Scenario(`pops ${seed}`, {
    noSlots: 'refuse',
    redeliversPops: true,
    redeliverWindowMs: 100,
    redeliverWindowFor: 'relayed',
    storage: { ...PLAIN_KNOBS.storage, snapshotLogBytes: seed % 2 === 0 ? 2 ** 24 : 2 ** 14 },
  })
  const ask = (command: readonly string[]) =>
    new RedisClient(scenario, scenario.leader()).ask(command)
  const jobsOf = (key: string) => Array.from({ length: JOBS }, (_, i) => `${key}:${i}`)
  for (const key of ['jobs', 'tasks']) ask(['LPUSH', key, ...jobsOf(key)])
  ask(['ZADD', 'due', ...jobsOf('due').flatMap(job => ['1', job])])
  const done: string[] = []
  const workers = [...KINDS, ...KINDS].map(kind => new Worker(scenario, kind, done))
  const work = (ms: number, mayPop = true): void => {
    for (let passed = 0; passed < ms; passed += 2) {
      // Workers are busy only around the faults, so that their jobs last.
      for (const worker of workers) worker.step(mayPop && (passed > ms - 40 || passed < 40))
      scenario.pass(2)
    }
  }
  const faults: readonly Fault[] = [
    kill,
    kill,
    pause,
    cut,
    crashAll('kill'),
    crashAll('power-hard'),
  ]
  for (let i = 0; i < FAULTS; i += 1) {
    const fault = faults[prng.below(faults.length)] as Fault
    const leader = scenario.leader()
    work(prng.below(200))
    const end = fault(scenario, prng.chance(0.8) ? leader : 1 + prng.below(3))
    work(prng.below(2_500))
    end()
  }
  work(6_000, false)
  const left = KINDS.flatMap(({ key }) =>
    ask([key === 'due' ? 'ZRANGE' : 'LRANGE', key, '0', '-1']),
  )
  const all = [...done, ...left]
  const found = new Set(all)
  assert.ok(done.length > 100 && left.length > 0, `${done.length} jobs are done`)
  const lost = KINDS.flatMap(({ key }) => jobsOf(key)).filter(job => !found.has(job))
  return { lost, repeated: all.length - found.size }
}

for (let seed = 0; seed < Number(SEEDS); seed += 1)
  test(`no popped job is lost in random faults: seed ${seed}`, context => {
    const { lost, repeated } = run(seed)
    context.diagnostic(`${repeated} repeated`)
    assert.deepEqual(lost, [])
  })
