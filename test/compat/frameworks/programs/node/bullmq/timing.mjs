// BullMQ: jobs that wait for a time. The flows check that nothing is early, never that it is soon.

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { numbers, reaches } from '../flows.mjs'
import { jobsOf, open } from './open.mjs'

const HOUR_MS = 3_600_000

async function delay(scope) {
  const { queue, work, counts } = open(scope)
  await work(async () => {}).waitUntilReady()
  await queue.add('far', {}, { delay: HOUR_MS })
  const changed = await queue.add('changed', {}, { delay: HOUR_MS })
  const { id } = await queue.add('near', {}, { delay: 500 })
  await changed.changeDelay(100)
  await counts({ completed: 2, delayed: 1 })
  const { timestamp, processedOn } = await queue.getJob(id)
  assert.ok(processedOn >= timestamp + 500, `ran after ${processedOn - timestamp} ms`)
  assert.equal((await queue.getDelayed())[0].name, 'far')
}

async function backoff(scope) {
  const { queue, work, counts } = open(scope)
  const starts = []
  work(async job => {
    if (job.name === 'hopeless' || starts.push(Date.now()) < 3) throw new Error('no luck')
  })
  await queue.add('third time', {}, { attempts: 5, backoff: { type: 'exponential', delay: 150 } })
  const { id } = await queue.add('hopeless', {}, { attempts: 2 })
  await counts({ completed: 1, failed: 1 })
  assert.ok(starts[1] - starts[0] >= 150 && starts[2] - starts[1] >= 300, `ran at ${starts}`)
  const { attemptsMade, failedReason, stacktrace } = await queue.getJob(id)
  assert.deepEqual([attemptsMade, failedReason, stacktrace.length], [2, 'no luck', 2])
}

async function rateLimit(scope) {
  const { queue, work, counts } = open(scope)
  await queue.addBulk(jobsOf(numbers(7)))
  const since = Date.now()
  const limiter = { max: 2, duration: 300 }
  for (const _ of numbers(2)) work(async () => {}, { limiter, concurrency: 5 })
  await counts({ completed: 7 })
  assert.ok(Date.now() - since >= 900, `four windows in ${Date.now() - since} ms`)
}

async function globalConcurrency(scope) {
  const { queue, work, counts } = open(scope)
  await queue.setGlobalConcurrency(2)
  await queue.addBulk(jobsOf(numbers(10)))
  let [running, most] = [0, 0]
  const count = async () => {
    running += 1
    most = Math.max(most, running)
    await reaches(() => most >= 2, true)
    await sleep(20)
    running -= 1
  }
  for (const _ of numbers(2)) work(count, { concurrency: 4 })
  await counts({ completed: 10 })
  assert.equal(most, 2)
}

async function schedulers(scope) {
  const { queue, work, counts } = open(scope)
  await queue.upsertJobScheduler('often', { every: 200, limit: 3 }, { data: { n: 1 } })
  await queue.upsertJobScheduler('cron', { pattern: '* * * * * *', limit: 2 }, { data: { n: 2 } })
  const startDate = Date.now() + HOUR_MS
  await queue.upsertJobScheduler('rare', { pattern: '0 0 1 1 *', startDate })
  await queue.upsertJobScheduler('rare', { pattern: '0 0 2 1 *', startDate })
  assert.equal(await queue.getJobSchedulersCount(), 3)
  assert.equal((await queue.getJobScheduler('rare')).pattern, '0 0 2 1 *')
  const ran = []
  work(async job => ran.push(job.data.n))
  await counts({ completed: 5, delayed: 1 })
  assert.deepEqual(ran.toSorted(), [1, 1, 1, 2, 2])
  assert.equal(await queue.removeJobScheduler('rare'), true)
  await counts({ delayed: 0 })
}

async function lockRenewal(scope) {
  const { queue, work, counts } = open(scope)
  await queue.add('long', {})
  const renewed = Promise.withResolvers()
  const worker = work(() => renewed.promise, { lockRenewTime: 200 })
  worker.once('locksRenewed', ({ jobIds }) => renewed.resolve(jobIds))
  await counts({ completed: 1 })
  const [{ id, returnvalue }] = await queue.getCompleted()
  assert.deepEqual(returnvalue, [id])
}

export const timingFlows = {
  delay,
  backoff,
  'rate-limit': rateLimit,
  'global-concurrency': globalConcurrency,
  schedulers,
  'lock-renewal': lockRenewal,
}
