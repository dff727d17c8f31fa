// The flows of Bull, the predecessor of BullMQ. It brings its own ioredis.

import assert from 'node:assert/strict'
import { createRequire } from 'node:module'
import Bull from 'bull'
import { addresses, clusterOptions, isCluster, options, queueName } from './connection.mjs'
import { numbers, reaches, runFlows } from './flows.mjs'

const { Cluster } = createRequire(import.meta.resolve('bull'))('ioredis')
const HOUR_MS = 3_600_000
const BULK_JOBS = 20_000

function open(scope, more) {
  const createClient = () => new Cluster(addresses, { ...clusterOptions, enableReadyCheck: false })
  const target = isCluster ? { createClient } : { redis: options }
  const queue = new Bull(queueName(scope.name), { ...target, ...more })
  return scope.keep(queue, () => queue.close(true))
}

/** Waits until the queue has so many jobs in these states. */
function counts(queue, wanted) {
  const read = async () => {
    const all = await queue.getJobCounts()
    return Object.fromEntries(Object.keys(wanted).map(state => [state, all[state]]))
  }
  return reaches(read, wanted)
}

const jobsOf = (count, opts) => numbers(count).map(n => ({ data: { n }, opts }))

async function add(scope) {
  const queue = open(scope)
  const ran = []
  void queue.process(4, async job => ran.push(job.data.n) && job.data.n * 2)
  await queue.addBulk(jobsOf(100))
  const { id } = await queue.add({ n: 100 }, { jobId: 'once' })
  await queue.add({ n: 101 }, { jobId: 'once' })
  await counts(queue, { completed: 101, waiting: 0, active: 0 })
  assert.deepEqual(
    ran.toSorted((a, b) => a - b),
    numbers(101),
  )
  assert.equal((await queue.getJob(id)).returnvalue, 200)
}

async function delay(scope) {
  const queue = open(scope)
  void queue.process(async () => {})
  await queue.add({}, { delay: HOUR_MS })
  await (await queue.add({}, { delay: HOUR_MS })).promote()
  const { id } = await queue.add({}, { delay: 500 })
  await counts(queue, { completed: 2, delayed: 1 })
  const { timestamp, processedOn } = await queue.getJob(id)
  assert.ok(processedOn >= timestamp + 500, `ran after ${processedOn - timestamp} ms`)
}

async function priority(scope) {
  const queue = open(scope)
  for (const n of [3, 1, 4, 2]) await queue.add({ n }, { priority: n })
  const ran = []
  void queue.process(async job => ran.push(job.data.n))
  await reaches(() => ran, [1, 2, 3, 4])
}

async function backoff(scope) {
  const queue = open(scope)
  const starts = []
  void queue.process(async () => {
    starts.push(Date.now())
    throw new Error('no luck')
  })
  const { id } = await queue.add({}, { attempts: 3, backoff: { type: 'fixed', delay: 200 } })
  await counts(queue, { failed: 1 })
  assert.ok(starts[1] - starts[0] >= 200 && starts[2] - starts[1] >= 200, `ran at ${starts}`)
  const { attemptsMade, failedReason } = await queue.getJob(id)
  assert.deepEqual([attemptsMade, failedReason], [3, 'no luck'])
}

async function rateLimit(scope) {
  const queue = open(scope, { limiter: { max: 2, duration: 300 } })
  await queue.addBulk(jobsOf(7))
  const since = Date.now()
  void queue.process(async () => {})
  await counts(queue, { completed: 7 })
  assert.ok(Date.now() - since >= 600, `seven jobs in ${Date.now() - since} ms`)
}

async function repeat(scope) {
  const queue = open(scope)
  void queue.process(async () => {})
  await queue.add({}, { repeat: { every: 300, limit: 3 } })
  await counts(queue, { completed: 3, delayed: 0 })
  const rare = { cron: '0 0 1 1 *', startDate: Date.now() + HOUR_MS }
  await queue.add({}, { repeat: rare })
  assert.ok((await queue.getRepeatableJobs()).some(({ cron }) => cron === rare.cron))
  await queue.removeRepeatable(rare)
  await counts(queue, { completed: 3, delayed: 0 })
}

async function stalled(scope) {
  // This worker takes the job, and then neither ends it nor renews its lock.
  const dead = open(scope, { settings: { lockDuration: 300, stalledInterval: 200 } })
  const { id } = await dead.add({})
  await reaches(async () => (await dead.getNextJob())?.id, id)
  // A worker makes this check by a timer. A short timer would also hit the job that it is just taking.
  await reaches(() => dead.moveUnlockedJobsToWait().then(() => dead.getWaitingCount()), 1)
  const queue = open(scope)
  void queue.process(async () => 'second')
  await counts(queue, { completed: 1, active: 0 })
  assert.equal((await queue.getJob(id)).returnvalue, 'second')
}

async function events(scope) {
  const [queue, listener] = [open(scope), open(scope)]
  const heard = []
  for (const event of ['progress', 'completed', 'failed'])
    listener.on(`global:${event}`, (id, value) => heard.push(`${id} ${event} ${value}`))
  await Promise.all(Object.values(listener.registeredEvents))
  void queue.process(async job => {
    if (job.id === 'bad') throw new Error('no luck')
    await job.progress(50)
    return 7
  })
  assert.equal(await (await queue.add({}, { jobId: 'good' })).finished(), 7)
  await queue.add({}, { jobId: 'bad' })
  await reaches(() => heard, ['good progress 50', 'good completed 7', 'bad failed no luck'])
}

async function clean(scope) {
  const queue = open(scope)
  await queue.pause()
  await queue.addBulk(jobsOf(10))
  void queue.process(async () => {})
  await counts(queue, { paused: 10 })
  await queue.resume()
  await counts(queue, { completed: 10 })
  assert.deepEqual(await queue.clean(HOUR_MS, 'completed'), [])
  await reaches(async () => (await queue.clean(0, 'completed')) && queue.getCompletedCount(), 0)
}

async function bulk(scope) {
  const queue = open(scope)
  for (const opts of [{}, { delay: HOUR_MS }]) {
    for (const _ of numbers(BULK_JOBS / 1_000)) await queue.addBulk(jobsOf(1_000, opts))
  }
  await counts(queue, { waiting: BULK_JOBS, delayed: BULK_JOBS })
  assert.equal((await queue.clean(0, 'delayed')).length, BULK_JOBS)
  await queue.obliterate()
  await counts(queue, { waiting: 0, delayed: 0 })
}

await runFlows(
  { add, delay, priority, backoff, 'rate-limit': rateLimit, repeat, stalled, events, clean },
  { 'bulk-clean': bulk },
)
