// Workers that fail at random leave each job finished, dead or expired, in the order of its key, and nothing waits
// for ever. Meanwhile the clock goes back, and replicas that were restored from snapshots take over.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Prng } from '../sim/prng.ts'
import { checkJobs, JobHistory } from '../support/checkers/job-checker.ts'
import { deliveredOf, type Entry, entriesOf, itemsOf } from '../support/delivery/answers.ts'
import { Followers } from '../support/delivery/followers.ts'
import { Jobs } from '../support/delivery/jobs.ts'
import { Leader } from '../support/delivery/leader.ts'
import { IS_FULL } from '../support/full.ts'

const { SLOTCAST_WORKER_RUNS = IS_FULL ? '12' : '3', SLOTCAST_SEED = '1' } = process.env
const STEPS = 1200
const LEASE_MS = 200
const HOUR_MS = 3_600_000
/** After so long all work is done, also what was stamped by a clock that has gone back since. */
const DRAIN_MS = 300_000
const JOBS = new Jobs('{jobs}')
const EXPIRED = '{jobs}:expired'

class Run {
  readonly #random: Prng
  readonly #leader = new Leader()
  readonly #followers: Followers
  readonly #history = new JobHistory()
  readonly #hands: { readonly worker: string; readonly job: Entry }[] = []
  readonly #audited: Entry[] = []
  readonly #maxDeliveries: number
  /** Whether the clock goes back by an hour once. Nothing is delayed then, because that would be an hour late. */
  readonly #setsBack: boolean
  /** Never goes back, and differs for each command. */
  #elapsed = 0

  constructor(random: Prng) {
    this.#random = random
    this.#maxDeliveries = random.pick([0, 2, 4])
    this.#setsBack = random.chance(0.3)
    this.#followers = new Followers(this.#leader, random.fork('followers'), 0.01)
    this.#leader.onEntry = (entry, outcomes) => this.#followers.follow(entry, outcomes)
  }

  /** @param settings more than those that are drawn */
  play(settings: string): { faults: string[]; dead: number; expired: number } {
    const random = this.#random
    this.#open(settings)
    for (let step = 0; step < STEPS; step += 1) {
      if (random.chance(0.3)) this.#pass(random.logBetween(1, 50))
      if (random.chance(0.01)) this.#leader.now -= random.between(1, 300)
      if (random.chance(0.001)) this.#followers.takeOver()
      if (this.#setsBack && step === STEPS / 2) this.#leader.now -= HOUR_MS
      if (random.chance(0.3)) this.#add()
      if (random.chance(0.5)) this.#take(random.pick(['a', 'b', 'c']))
      if (random.chance(0.6)) this.#handle()
      if (random.chance(0.05)) this.#audit()
      if (random.chance(0.005)) this.#leader.run(`XGROUP REDRIVE ${JOBS.key} workers COUNT 3`)
    }
    this.#drain()
    this.#followers.compare()
    const [results = [], dead = [], expired = []] = [JOBS.results, JOBS.dead, EXPIRED].map(key =>
      entriesOf(this.#leader.run(`XRANGE ${key} - +`)),
    )
    const ending = { results, dead, expired, left: [], audited: this.#audited }
    const rules = { leaseMs: LEASE_MS, maxDeliveries: this.#maxDeliveries, isOrdered: true }
    return {
      faults: checkJobs(this.#history, ending, rules),
      dead: dead.length,
      expired: expired.length,
    }
  }

  #open(settings: string): void {
    const gate = this.#random.pick(['', '', 'MAXINFLIGHT 4', 'PREFETCH 2', 'RATE 5 50'])
    for (const line of [
      `XGROUP CREATE ${JOBS.key} workers 0 MKSTREAM`,
      `XGROUP CREATE ${JOBS.key} audit 0`,
      `XGROUP CFGSET ${JOBS.key} workers LEASE ${LEASE_MS} BACKOFF ${this.#setsBack ? '0 0' : '10 80'} CONSUMERTTL 300 HISTORY 5`,
      `XGROUP CFGSET ${JOBS.key} workers MAXDELIVERIES ${this.#maxDeliveries} ${gate} ${settings}`,
      `XCFGSET ${JOBS.key} MAXLEN 0 ACKED DEADLETTER ${EXPIRED}`,
    ])
      assert.equal(this.#leader.run(line), 'OK', line)
  }

  #pass(ms: number): void {
    this.#elapsed += ms
    this.#leader.passUntil(this.#leader.now + ms)
  }

  #span(): { t0: number; t1: number } {
    this.#elapsed += 2 ** -16
    return { t0: this.#elapsed, t1: this.#elapsed }
  }

  #add(): void {
    const value = `job${this.#history.adds.length}`
    const at = this.#leader.now + this.#random.below(300)
    const key = this.#random.chance(0.9) ? `k ${this.#random.below(8)}` : ''
    const forms = this.#setsBack ? ['*'] : ['*', '*', '*', `AT ${at} * at ${at}`, 'TTL 150 *']
    const id = this.#leader.run(`XADD ${JOBS.key} ${this.#random.pick(forms)} v ${value} ${key}`)
    assert.match(String(id), /^\d+-\d+$/)
    this.#history.adds.push({ value, outcome: 'ok' })
  }

  #take(worker: string): void {
    const span = this.#span()
    for (const job of deliveredOf(this.#leader.run(JOBS.read(worker, 3)))) {
      this.#history.deliveries.push({ ...span, job })
      this.#hands.push({ worker, job })
    }
  }

  #handle(): void {
    const [hand] = this.#hands.splice(this.#random.below(this.#hands.length), 1)
    if (hand === undefined) return
    const { worker, job } = hand
    const { id } = job
    const what = this.#random.pick(
      'finish finish finish finish die renew FAIL FAIL SILENT FATAL'.split(' '),
    )
    if (what === 'finish') {
      this.#finish(job)
    } else if (what === 'renew') {
      this.#hands.push(hand)
      if (itemsOf(this.#leader.run(JOBS.renew(worker, [id]))).length > 0)
        this.#history.renewals.push({ ...this.#span(), id })
    } else if (what !== 'die') {
      this.#history.nacks.push({ ...this.#span(), id, mode: what })
      assert.equal(typeof this.#leader.run(JOBS.nack(worker, what, id)), 'number')
    }
  }

  #finish(job: Entry): void {
    const token = `result${this.#history.finishes.length}`
    const outcome = this.#leader.run(JOBS.finish(job, token)) === null ? 'fail' : 'ok'
    this.#history.finishes.push({ ...this.#span(), job, token, outcome })
  }

  #audit(): void {
    const line = `XREADGROUP GROUP audit x NOACK STREAMS ${JOBS.key} >`
    this.#audited.push(...deliveredOf(this.#leader.run(line)))
  }

  /** All workers die, and one that never fails does the rest. */
  #drain(): void {
    const leader = this.#leader
    const isDone = () =>
      [leader.run(`XLEN ${JOBS.key}`), leader.run(`XLEN ${JOBS.later}`)].every(n => n === 0) &&
      itemsOf(leader.run(`XPENDING ${JOBS.key} workers`))[0] === 0
    this.#hands.length = 0
    for (const end = this.#elapsed + DRAIN_MS; !isDone(); this.#audit()) {
      assert.ok(
        this.#elapsed < end,
        `work is left: ${leader.run(`XINFO SETTINGS ${JOBS.key} workers`)}`,
      )
      this.#take('last')
      if (this.#hands.length === 0) this.#pass(250)
      for (const { job } of this.#hands.splice(0)) this.#finish(job)
    }
    this.#pass(HOUR_MS + DRAIN_MS)
    assert.equal(
      leader.machine.alarms.next,
      Number.POSITIVE_INFINITY,
      'no alarm outlives its reason',
    )
    assert.deepEqual(leader.run(`XINFO CONSUMERS ${JOBS.key} workers`), [])
  }
}

test(`jobs are conserved and keep their order, ${SLOTCAST_WORKER_RUNS} times`, () => {
  const sums = { dead: 0, expired: 0 }
  for (let run = 0; run < Number(SLOTCAST_WORKER_RUNS); run += 1) {
    const { faults, dead, expired } = new Run(new Prng(`${SLOTCAST_SEED}/${run}`)).play('ORDERBY k')
    assert.deepEqual(faults, [], `run ${run}`)
    sums.dead += dead
    sums.expired += expired
  }
  assert.ok(sums.dead > 0 && sums.expired > 0)
})

test('without ORDERBY the same workers break the order, and nothing else', () => {
  const { faults } = new Run(new Prng('unordered')).play('')
  const rules = new Set(faults.map(fault => fault.split(':')[0]))
  assert.deepEqual([...rules], ['overtaken', 'results-out-of-order'])
})
