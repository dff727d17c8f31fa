// Workers with a lease of 2 s process 10,000 entries while leaders are killed, paused and cut off.
//
// In one stream each lease that ends makes a dead letter, so a worker that loses one to a failover is seen. The other
// has order per key, and workers that finish after their lease. SLOTCAST_CHAOS_LEASE_ROUNDS repeats the faults.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { checkJobs, type JobRules } from '../support/checkers/job-checker.ts'
import { type Entry, entriesOf } from '../support/delivery/answers.ts'
import { ONLY_FULL } from '../support/full.ts'
import { until } from '../support/until.ts'
import { LocalCluster } from './cluster.ts'
import { Connection, Refused } from './connection.ts'
import { JobWorkers, LEASE_MS, type Manner } from './job-workers.ts'

const { SLOTCAST_CHAOS_LEASE_ROUNDS = '1' } = process.env
const ROUNDS = Number(SLOTCAST_CHAOS_LEASE_ROUNDS)
/** In each of the two streams. */
const JOBS = 5000
const TAG = '{jobs}'
const ELECTION_GRACE_MS = 10_000
/** The times of two leaders may differ a little. */
const SURE_LEASE_MS = LEASE_MS - 20
const WITHIN_MS = 120_000

/** Begins a fault. @returns what ends it */
type Fault = (cluster: LocalCluster, node: number) => Promise<() => void>

const FAULTS: readonly Fault[] = [
  async (cluster, node) => {
    await cluster.node(node).kill()
    return () => cluster.node(node).start()
  },
  async (cluster, node) => {
    cluster.node(node).signal('SIGSTOP')
    return () => cluster.node(node).signal('SIGCONT')
  },
  async ({ switchboard }, node) => {
    switchboard.cutOff(node)
    return () => switchboard.heal()
  },
]

async function leads(cluster: LocalCluster, node: number): Promise<boolean> {
  const connection = await Connection.open(cluster.respPort(node))
  try {
    return !(
      (await connection.ask(['XLEN', TAG], 300).catch(() => new Refused(''))) instanceof Refused
    )
  } finally {
    connection.close()
  }
}

/** Keeps the leader away for longer than a lease, and until another node leads. @returns when it began */
async function strike(cluster: LocalCluster, fault: Fault): Promise<number> {
  const leader = await cluster.leaderOf(TAG)
  const end = await fault(cluster, leader)
  const at = Date.now()
  await sleep(LEASE_MS + 500)
  const others = [1, 2, 3].filter(node => node !== leader)
  const isReplaced = async () =>
    (await Promise.all(others.map(node => leads(cluster, node)))).includes(true)
  await until(isReplaced, 'another node leads', WITHIN_MS, 50)
  end()
  await cluster.awaitReady()
  await cluster.awaitHome()
  return at
}

function hire(workers: JobWorkers, careless: Manner): void {
  const careful = (ms: number) => ({ ms, renews: true, finishes: true })
  for (let i = 0; i < 4; i += 1) workers.hire(`quick${i}`, () => careful(Math.random() * 100))
  for (let i = 0; i < 2; i += 1) workers.hire(`slow${i}`, () => careful(LEASE_MS + 1000))
  let batches = 0
  workers.hire('careless', () => (batches++ < 12 ? careless : careful(0)))
}

async function entries(workers: JobWorkers, key: string): Promise<Entry[]> {
  return entriesOf((await workers.ask(`XRANGE ${key} - +`)).answer)
}

/** Adds jobs to all streams, a few at a time, until each has this share of them. */
async function feed(all: readonly JobWorkers[], share: number): Promise<void> {
  const added = all[0]?.history.adds.length ?? 0
  for (let left = Math.ceil(JOBS * share) - added; left > 0; left -= 50) {
    await Promise.all(all.map(workers => workers.add(Math.min(50, left))))
    await sleep(50)
  }
}

/** Redrives dead letters until each job has a result. @returns those letters */
async function complete(workers: JobWorkers): Promise<Entry[]> {
  const dead: Entry[] = []
  const isDone = async () => {
    // New dead letters come behind these, so the redrive takes no others.
    const letters = (await entries(workers, workers.dead)).slice(0, 1000)
    dead.push(...letters)
    if (letters.length > 0)
      await workers.ask(`XGROUP REDRIVE ${workers.key} workers COUNT ${letters.length}`)
    return Number((await workers.ask(`XLEN ${workers.results}`)).answer) >= JOBS
  }
  await until(isDone, 'all jobs have a result', WITHIN_MS, 200)
  return dead
}

async function judge(workers: JobWorkers, rules: Omit<JobRules, 'leaseMs'>): Promise<void> {
  const results = await entries(workers, workers.results)
  const ending = { results, dead: await entries(workers, workers.dead), left: [] }
  const { answer } = await workers.ask(`XPENDING ${workers.key} workers`)
  await workers.stop()
  assert.deepEqual(checkJobs(workers.history, ending, { ...rules, leaseMs: SURE_LEASE_MS }), [])
  assert.equal(results.length, JOBS)
  assert.deepEqual(answer, [0, null, null, null])
}

/**
 * Whether a job failed within its lease, or soon after a fault that began within it. Otherwise a busy machine has held
 * its worker up for a whole lease, which is no fault of the cluster.
 */
function wasTaken(keptAt: number, failedAt: number, faults: readonly number[]): boolean {
  const end = keptAt + SURE_LEASE_MS
  return failedAt < end || faults.some(at => at < end && failedAt < at + ELECTION_GRACE_MS)
}

test('workers keep their leases through failovers, and each entry has one result', {
  skip: ONLY_FULL,
  timeout: 300_000 * ROUNDS,
}, async () => {
  await LocalCluster.run({ hasSwitchboard: true }, async cluster => {
    await cluster.awaitHome()
    const strict = new JobWorkers(cluster, `${TAG}:strict`)
    const ordered = new JobWorkers(cluster, `${TAG}:ordered`)
    const both = [strict, ordered]
    await strict.open('MAXDELIVERIES 1')
    await ordered.open('ORDERBY k')
    hire(strict, { ms: 500, renews: false, finishes: false })
    hire(ordered, { ms: LEASE_MS + 1000, renews: false, finishes: true })

    const faults = Array.from({ length: ROUNDS }, () => FAULTS).flat()
    const struck: number[] = []
    for (const [i, fault] of faults.entries()) {
      await feed(both, (i + 0.5) / faults.length)
      const [at] = await Promise.all([strike(cluster, fault), feed(both, (i + 1) / faults.length)])
      struck.push(at)
    }
    const dead = await complete(strict)
    assert.deepEqual(await complete(ordered), [])
    await judge(strict, { maxDeliveries: 1, isOrdered: false })
    await judge(ordered, { maxDeliveries: 0, isOrdered: true })

    const ofLiving = dead.filter(({ field }) => strict.keptAt.has(field('@id')))
    const taken = ofLiving
      .filter(({ field }) =>
        wasTaken(Number(strict.keptAt.get(field('@id'))), Number(field('@at')), struck),
      )
      .map(({ field }) => field('@history'))
    assert.deepEqual(taken, [], 'dead letters of living workers')
    assert.ok(dead.length > ofLiving.length, 'the jobs of the careless worker were dead letters')
    const again = ordered.history.deliveries.filter(({ job }) => job.before > 0).length
    assert.ok(again > 0, 'leases have ended')
    console.log(
      `${2 * JOBS} jobs, ${faults.length} faults: ${again} delivered again; ${dead.length} dead letters, ${ofLiving.length} of workers that were held up`,
    )
  })
})
