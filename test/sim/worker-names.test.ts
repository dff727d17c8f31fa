// Workers that share a name.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { done } from './job-callers.ts'
import { Site } from './job-site.ts'

const SHARED = /another worker has or had the name host/
const OPEN = { worker: 'host', settings: { leaseMs: 400, maxDeliveries: 2, backoffMs: [0, 0] } }

test('a second call with a name neither gets nor releases the job that the first one runs', () => {
  const site = new Site('twice')
  site.put([{ id: 'a' }])
  const first = site.worker(OPEN)
  const job = site.nth(first, 1)
  const second = site.worker(OPEN, () => site.leader())
  site.pass(2_000)
  second.send({ drain: true })
  site.pass(2_000)
  assert.deepEqual([second.jobs, second.endings, job.cancelled], [[], ['OK'], undefined])
  assert.match(second.warnings.join(), SHARED)
  first.finish(job, done())
  assert.partialDeepStrictEqual(site.call('wait', { id: 'a' }), { state: 'done', deliveries: 1 })
})

test('two calls with one name at one node are both warned, unless their groups differ', () => {
  const site = new Site('one node')
  const workers = [OPEN, OPEN, { ...OPEN, group: 'search' }].map(open => site.worker(open))
  assert.deepEqual(
    workers.map(({ warnings }) => SHARED.test(warnings.join())),
    [true, true, false],
  )
})

test('a job that crashes a worker with a fixed name dies', () => {
  const site = new Site('restarts')
  site.put([{ id: 'a' }])
  const runs = Array.from({ length: 6 }, () => {
    const worker = site.worker(OPEN)
    worker.onJob = () => worker.die()
    for (let ms = 0; ms < 1_000 && worker.jobs.length === 0; ms += 10) site.pass(10)
    worker.die()
    return worker
  })
  assert.deepEqual(
    runs.flatMap(({ jobs }) => jobs.map(({ delivery }) => delivery)),
    [1, 2],
  )
  assert.match(runs[1].warnings.join(), SHARED)
  assert.partialDeepStrictEqual(site.on('get', 'a'), { state: 'dead', error: 'lease' })
})
