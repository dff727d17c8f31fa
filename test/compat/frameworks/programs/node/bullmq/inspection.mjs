// BullMQ: what dashboards and operators ask and do.

import assert from 'node:assert/strict'
import { isCluster } from '../connection.mjs'
import { numbers, reaches } from '../flows.mjs'
import { jobsOf, open } from './open.mjs'

const nOf = jobs => jobs.map(job => job.data.n)

async function failOdd(job) {
  if (job.data.n % 2 === 1) throw new Error('odd')
}

async function getters(scope) {
  const { queue, work } = open(scope)
  const [job] = await queue.addBulk(jobsOf(numbers(5)))
  const [later] = await queue.addBulk(jobsOf([5], { delay: 3_600_000 }))
  await queue.addBulk(jobsOf([6], { priority: 3 }))
  assert.equal(await queue.count(), 7)
  assert.deepEqual(nOf(await queue.getWaiting(1, 3)), [1, 2, 3])
  assert.deepEqual(nOf(await queue.getJobs(['delayed', 'prioritized'])), [5, 6])
  assert.deepEqual([await job.getState(), await later.getState()], ['waiting', 'delayed'])
  for (const line of ['a', 'b', 'c']) await queue.addJobLog(job.id, line, 2)
  assert.deepEqual(await queue.getJobLogs(job.id), { logs: ['b', 'c'], count: 2 })
  await job.updateData({ n: -1 })
  assert.deepEqual((await queue.getJob(job.id)).data, { n: -1 })
  await later.remove()
  assert.equal(await queue.getJobState(later.id), 'unknown')
  work(() => Promise.resolve(), { name: 'mine' })
  // BullMQ finds workers by CLIENT LIST, and a cluster client gives its connections no names.
  if (!isCluster) await reaches(() => queue.getWorkersCount(), 1)
  await reaches(() => queue.getCompletedCount(), 6)
}

async function metrics(scope) {
  const { queue, work, counts } = open(scope)
  await queue.addBulk(jobsOf(numbers(7)))
  work(failOdd, { metrics: { maxDataPoints: 60 } })
  await counts({ completed: 4, failed: 3 })
  assert.equal((await queue.getMetrics('completed')).meta.count, 4)
  assert.equal((await queue.getMetrics('failed')).meta.count, 3)
  assert.match(await queue.exportPrometheusMetrics(), /state="failed"} 3$/m)
}

async function clean(scope) {
  const { queue, work, counts } = open(scope)
  await queue.addBulk(jobsOf(numbers(20), { removeOnComplete: { count: 4 } }))
  const worker = work(failOdd)
  await counts({ completed: 4, failed: 10, waiting: 0, active: 0 })
  await worker.close()
  assert.deepEqual(await queue.clean(3_600_000, 0, 'failed'), [])
  assert.equal((await queue.clean(0, 3, 'failed')).length, 3)
  const [failed] = await queue.getFailed()
  await failed.retry()
  await counts({ failed: 6, waiting: 1 })
  await queue.obliterate()
  await counts({ completed: 0, failed: 0, waiting: 0 })
  assert.equal(await queue.getJob(failed.id), undefined)
}

export const inspectionFlows = { getters, metrics, clean }
