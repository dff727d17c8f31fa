// A partitioned queue under load, while primaries and workers are killed and the cluster grows from three nodes to five.

import assert from 'node:assert/strict'
import { partitionKeysOf } from '../../src/base/partitions.ts'
import { fullTest } from '../support/full.ts'
import { ElasticScenario } from './elastic-scenario.ts'
import { callJobs, done, SimWorker } from './job-callers.ts'
import { kill } from './pop-faults.ts'
import { Prng } from './prng.ts'

const JOBS = 100_000
const KEYS = 1_000
const WORKERS = 40
const BATCH = JOBS / 200
const PARTITIONS = partitionKeysOf('q', 16)

class Load {
  added = 0
  readonly entries = new Map()
  /** The last job of each key that has begun. */
  readonly #last = new Map()
  readonly #workers = []
  readonly prng = new Prng('partition growth')
  #names = 0

  constructor(site) {
    this.site = site
  }

  readonly #anyNode = () => this.prng.pick(this.site.running)

  replaceWorker(place) {
    const settings = { leaseMs: 3_000, maxDeliveries: 0, backoffMs: [0, 0] }
    const open = {
      queues: ['q'],
      partitions: [16],
      worker: `w${++this.#names}`,
      concurrency: 8,
      settings,
    }
    const worker = new SimWorker(this.site.cluster, open, this.#anyNode)
    this.#workers[place]?.die()
    this.#workers[place] = worker
    worker.onJob = job => {
      const n = Number(job.data)
      const last = this.#last.get(n % KEYS) ?? (n % KEYS) - KEYS
      assert.ok(n === last || n === last + KEYS, `job ${n} follows ${last}`)
      assert.equal(this.entries.get(n) ?? job.entry, job.entry, `job ${n} was added twice`)
      this.#last.set(n % KEYS, n)
      this.entries.set(n, job.entry)
      this.site.scheduler.after(this.prng.pick([0, 300_000]), 0, 'job', () =>
        worker.finish(job, done()),
      )
    }
  }

  produce() {
    const { cluster, scheduler } = this.site
    const first = this.added
    if (first === JOBS) return
    const jobs = Array.from({ length: BATCH }, (_, i) => ({
      data: Buffer.from(`${first + i}`),
      order: `k${(first + i) % KEYS}`,
    }))
    const producer = { id: 'p', epoch: 1, sequence: first + 1 }
    const timer = scheduler.after(2_000_000, 0, 'again', () => this.produce())
    callJobs(cluster, this.#anyNode(), 'add', { queue: 'q', jobs, producer }, added => {
      // A node that has just joined refuses the login.
      if (added.text?.startsWith('LOADING The node does not know its users')) return
      if (added.text) return assert.match(added.text, /^CLUSTERDOWN/)
      if (timer.run === null || !added.every(({ entry }) => entry)) return
      scheduler.cancel(timer)
      this.added += BATCH
      scheduler.after(200_000, 0, 'next', () => this.produce())
    })
  }
}

fullTest('no job is lost or added twice, and each key keeps its order', () => {
  const site = new ElasticScenario('partition growth', { shards: 3 })
  const load = new Load(site)
  const disturb = () => {
    load.replaceWorker(load.prng.below(WORKERS))
    const restart = kill(site, site.leader(load.prng.pick(PARTITIONS)))
    site.pass(1_500)
    restart()
    site.pass(2_500)
  }
  for (let place = 0; place < WORKERS; place += 1) load.replaceWorker(place)
  site.pass(3_000)
  load.produce()
  disturb()
  site.join()
  site.join()
  site.meta({ kind: 'REBALANCE', movesSlots: true })
  const shards = () => new Set(PARTITIONS.map(key => site.ownerOf(key))).size
  for (let i = 0; i < 4; i += 1) disturb()
  site.until(
    'all shards have partitions',
    () => site.map.shards.size === 5 && shards() === 5,
    120_000,
  )
  assert.ok(load.added < JOBS, 'they have moved under load')
  disturb()
  site.until('all jobs have run', () => load.entries.size === JOBS, 300_000)
  site.pass(5_000)
  let counts = null
  callJobs(site.cluster, 1, 'describe', { queue: 'q' }, found => {
    counts = found.counts
  })
  site.settle()
  site.pass(100)
  assert.partialDeepStrictEqual(counts, { done: JOBS, waiting: 0, running: 0, dead: 0 })
})
