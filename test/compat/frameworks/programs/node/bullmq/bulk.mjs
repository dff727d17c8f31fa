// BullMQ: one call that moves or removes tens of thousands of jobs. No script of it may meet the bound on work.

import assert from 'node:assert/strict'
import { numbers } from '../flows.mjs'
import { jobsOf, open } from './open.mjs'

const JOBS = 30_000
const BATCH = 1_000
const LATER = { delay: 3_600_000 }

async function fill(queue, opts) {
  let last
  for (const _ of numbers(JOBS / BATCH)) last = await queue.addBulk(jobsOf(numbers(BATCH), opts))
  return last.at(-1).id
}

async function drain(scope) {
  const { queue, counts } = open(scope)
  const ids = [await fill(queue), await fill(queue, LATER)]
  await queue.drain(true)
  await counts({ waiting: 0, delayed: 0 })
  for (const id of ids) assert.equal(await queue.getJob(id), undefined)
}

async function promote(scope) {
  const { queue, counts } = open(scope)
  const id = await fill(queue, LATER)
  await queue.promoteJobs()
  await counts({ waiting: JOBS, delayed: 0 })
  await queue.obliterate()
  await counts({ waiting: 0 })
  assert.equal(await queue.getJob(id), undefined)
}

async function retry(scope) {
  const { queue, work, counts } = open(scope)
  await fill(queue)
  const failing = work(() => Promise.reject(new Error('no luck')), { concurrency: 100 })
  await counts({ failed: JOBS })
  await failing.close()
  await queue.retryJobs()
  await counts({ waiting: JOBS, failed: 0 })
  assert.equal((await queue.clean(0, 0, 'wait')).length, JOBS)
  await counts({ waiting: 0 })
}

async function clean(scope) {
  const { queue, work, counts } = open(scope)
  await fill(queue)
  work(async () => {}, { concurrency: 100 })
  await counts({ completed: JOBS })
  assert.equal((await queue.getRanges(['completed'], 0, -1)).length, JOBS)
  assert.equal((await queue.clean(0, JOBS / 3, 'completed')).length, JOBS / 3)
  // This job's end removes all older ones.
  await queue.add('last', {}, { removeOnComplete: { count: 1 } })
  await counts({ completed: 1, waiting: 0, active: 0 })
}

export const bulkFlows = {
  'bulk-drain': drain,
  'bulk-promote': promote,
  'bulk-retry': retry,
  'bulk-clean': clean,
}
