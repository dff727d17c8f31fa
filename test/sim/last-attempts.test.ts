// A last attempt in a worker with several streams.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { done, SimWorker } from './job-callers.ts'
import { Site } from './job-site.ts'

const SETTINGS = { leaseMs: 400, maxDeliveries: 2, backoffMs: [0, 0] }

/** The job `poison` of the stream `bulk` awaits its last attempt, and `worker` runs the job `long` of `urgent`. */
function waiting(name, partitions = 0) {
  const site = new Site(name)
  const queues = partitions > 0 ? ['q'] : ['urgent', 'bulk']
  for (const queue of queues)
    site.call('configure', { queue, partitions: partitions || undefined, settings: SETTINGS })
  const [urgent, bulk] = partitions > 0 ? site.call('locate') : queues
  const crashed = site.worker({ queues })
  site.redis(`XADD ${bulk} * data poison`)
  site.nth(crashed, 1)
  const worker = site.worker({ queues, concurrency: 10 })
  const add = data => site.redis(`XADD ${urgent} * data ${data}`)
  add('long')
  const long = site.nth(worker, 1)
  crashed.die()
  site.pass(3_000)
  const running = () => [...worker.running.values()].map(({ data }) => String(data))
  const waits = () => [...site.cluster.front(site.at).broker.jobs.lastAttemptWaits()]
  return { site, worker, long, add, running, waits }
}

for (const partitions of [0, 7])
  test(`other ${partitions > 0 ? 'partitions' : 'queues'} go on while a last attempt waits for a long job`, () => {
    const { site, worker, long, add, running, waits } = waiting('long job', partitions)
    worker.onJob = job => String(job.data) === 'short' && worker.finish(job, done())
    for (let i = 0; i < 14; i += 1) add('short')
    site.pass(300)
    assert.deepEqual([worker.jobs.length, running()], [15, ['long']])
    site.pass(10_000)
    assert.deepEqual(
      waits().map(({ queue, waitedMs }) => [queue, waitedMs > 12_000]),
      [[partitions > 0 ? 'q' : 'bulk', true]],
    )
    worker.finish(long, done())
    site.pass(1)
    add('later')
    site.pass(3_000)
    assert.deepEqual([running(), worker.jobs.at(-1).delivery, waits()], [['poison'], 2, []])
    worker.finish(worker.jobs.at(-1), done())
    site.pass(100)
    assert.deepEqual(running(), ['later'])
  })

test('a second long job stops the other queues only for a moment', () => {
  const { site, worker, long, add, running } = waiting('two long jobs')
  add('second')
  site.nth(worker, 2)
  worker.finish(long, done())
  add('short')
  site.pass(1_200)
  assert.deepEqual(running(), ['second', 'short'])
})

test('jobs that always overlap do not starve a last attempt', () => {
  const { site, worker, long, add, running } = waiting('overlap')
  worker.onJob = job => site.scheduler.after(5_000_000, 0, 'job', () => worker.finish(job, done()))
  for (let second = 0; second < 60 && !running().includes('poison'); second += 1) {
    add('job')
    site.pass(1_000)
    if (second === 0) worker.finish(long, done())
  }
  assert.deepEqual(running(), ['poison'])
})

test('a worker reads a queue again once another has taken its last attempt', () => {
  const { site, worker, running, waits } = waiting('taken')
  site.redis('XADD bulk * data behind')
  const other = site.worker({ queues: ['bulk'] })
  assert.equal(String(site.nth(other, 1).data), 'poison')
  site.nth(worker, 2)
  assert.deepEqual([running(), waits()], [['long', 'behind'], []])
})

/** The job `poison` of the tenant `x` awaits its last attempt in `bulk`, where `y` and `z` have many jobs too. */
function amongTenants(name, limits = {}) {
  const site = new Site(name)
  const queues = ['bulk', 'other']
  for (const queue of queues) site.call('configure', { queue, settings: SETTINGS })
  const configure = (tenant, settings) =>
    site.call('configureTenant', { queue: 'bulk', tenant, settings })
  const crashed = site.worker({ queues })
  site.put([{ tenant: 'x', data: 'poison' }], { queue: 'bulk' })
  site.nth(crashed, 1)
  configure('x', limits)
  for (const tenant of ['y', 'z']) {
    configure(tenant, { concurrency: 2 })
    site.put(Array(400).fill({ tenant }), { queue: 'bulk' })
  }
  site.put(Array(400).fill({}), { queue: 'other' })
  const worker = new SimWorker(site.cluster, { queues, concurrency: 10 }, () => site.at)
  worker.onJob = job => {
    const ms = job.queue === 'bulk' ? 200 + (worker.jobs.length % 7) * 10 : 1_500
    site.scheduler.after(ms * 1_000, 0, 'job', () => worker.finish(job, done()))
  }
  site.pass(100)
  crashed.die()
  const hasRun = () => worker.jobs.some(({ tenant }) => tenant === 'x')
  return { site, worker, configure, hasRun }
}

for (const [name, limits] of Object.entries({ no: {}, a: { rate: [1, 60_000] } }))
  test(`the turns of other tenants do not starve a last attempt with ${name} rate`, () => {
    const { site, hasRun } = amongTenants('turns', limits)
    site.until('the last attempt', hasRun, 12_000)
  })

for (const isAwaited of [false, true])
  test(`a paused tenant's last attempt holds up no job, ${isAwaited ? 'after' : 'before'} it went back`, () => {
    const { site, worker, configure, hasRun } = amongTenants('paused')
    const waits = () => [...site.cluster.front(site.at).broker.jobs.lastAttemptWaits()]
    if (isAwaited) site.until('the attempt goes back', () => waits().length > 0)
    configure('x', { paused: true })
    site.pass(3_000)
    for (let i = 0; i < 10; i += 1) {
      site.pass(333)
      assert.deepEqual([worker.running.size >= 8, waits(), hasRun()], [true, [], false])
    }
    configure('x', { paused: false })
    site.until('the last attempt', hasRun, 12_000)
  })
