// BullMQ: the way of a job from its producer to its result.

import assert from 'node:assert/strict'
import { UnrecoverableError } from 'bullmq'
import { numbers, reaches } from '../flows.mjs'
import { jobsOf, open } from './open.mjs'

async function add(scope) {
  const { queue, work, counts } = open(scope)
  const ran = []
  const double = async job => {
    ran.push(job.data.n)
    return { ...job.data, n: job.data.n * 2 }
  }
  await Promise.all([work(double, { concurrency: 4 }), work(double)].map(w => w.waitUntilReady()))
  const data = { n: 100, text: 'grüß 🙂 "\\\u0000', nested: [1.5, null, { a: 2 ** 53 - 1 }] }
  const { id } = await queue.add('job', data)
  await queue.addBulk(jobsOf(numbers(100)))
  await counts({ completed: 101, waiting: 0, active: 0, failed: 0 })
  assert.deepEqual(
    ran.toSorted((a, b) => a - b),
    numbers(101),
  )
  assert.deepEqual((await queue.getJob(id)).returnvalue, { ...data, n: 200 })
}

async function priority(scope) {
  const { queue, work, counts } = open(scope)
  await queue.add('low', {}, { priority: 2_000_000 })
  await queue.add('first of two', {}, { priority: 5 })
  await queue.add('second of two', {}, { priority: 5 })
  const raised = await queue.add('raised', {}, { priority: 9 })
  await queue.add('plain', {})
  await queue.add('last in', {}, { lifo: true })
  await raised.changePriority({ priority: 1 })
  assert.deepEqual(await queue.getCountsPerPriority([1, 5, 9]), { 1: 1, 5: 2, 9: 0 })
  const ran = []
  work(async job => ran.push(job.name))
  await counts({ completed: 6 })
  assert.deepEqual(ran, ['last in', 'plain', 'raised', 'first of two', 'second of two', 'low'])
}

async function parents(scope) {
  const { queue, work, producer, counts } = open(scope)
  const node = (name, n, children, opts) => ({
    name,
    queueName: queue.name,
    data: { n },
    children,
    opts,
  })
  const flows = producer()
  const sum = await flows.add(
    node('sum', 1, [node('sum', 10, [node('sum', 100), node('sum', 1_000)]), node('sum', 10_000)]),
  )
  const doomed = await flows.add(
    node('sum', 0, [node('fail', 0, [], { failParentOnFailure: true })]),
  )
  const tolerant = await flows.add(
    node('sum', 7, [node('fail', 0, [], { ignoreDependencyOnFailure: true })]),
  )
  assert.equal(await sum.job.getState(), 'waiting-children')
  work(async job => {
    if (job.name === 'fail') throw new Error('no luck')
    return Object.values(await job.getChildrenValues()).reduce((a, b) => a + b, job.data.n)
  })
  await counts({ completed: 6, failed: 3, 'waiting-children': 0 })
  assert.equal((await queue.getJob(sum.job.id)).returnvalue, 11_111)
  assert.equal(await doomed.job.getState(), 'failed')
  assert.deepEqual(Object.values(await tolerant.job.getIgnoredChildrenFailures()), ['no luck'])
  assert.equal((await queue.getDependencies(sum.job.id, 'processed', 0, -1)).total, 2)
  const tree = await flows.getFlow({ id: sum.job.id, queueName: queue.name })
  assert.deepEqual(tree.children.map(({ job }) => job.returnvalue).sort(), [10_000, 1_110])
}

async function stalled(scope) {
  const { queue, work, counts } = open(scope)
  const { id } = await queue.add('job', {})
  // This worker takes the job, and then neither ends it nor renews its lock.
  const dead = work(null, { lockDuration: 300, skipStalledCheck: true, skipLockRenewal: true })
  const taken = await dead.getNextJob('token of the dead')
  assert.equal(taken.id, id)
  const stalls = []
  work(async () => 'second', { stalledInterval: 200 }).on('stalled', job => stalls.push(job))
  await counts({ completed: 1, active: 0 })
  await assert.rejects(taken.moveToCompleted('first', 'token of the dead', false), /Missing lock/)
  assert.equal((await queue.getJob(id)).returnvalue, 'second')
  await reaches(() => stalls, [id])
}

async function events(scope) {
  const { queue, work, events } = open(scope)
  const listener = events()
  const heard = { good: [], bad: [] }
  for (const event of ['added', 'waiting', 'active', 'progress', 'completed', 'failed']) {
    listener.on(event, ({ jobId, data, returnvalue, failedReason }) =>
      heard[jobId].push([event, data ?? returnvalue ?? failedReason].join(' ').trim()),
    )
  }
  const good = await queue.add('job', {}, { jobId: 'good' })
  await queue.add('job', {}, { jobId: 'bad', attempts: 3 })
  work(async job => {
    if (job.id === 'bad') throw new UnrecoverableError('no luck')
    await job.updateProgress(50)
    return 'fine'
  })
  assert.equal(await good.waitUntilFinished(listener), 'fine')
  await reaches(() => heard, {
    good: ['added', 'waiting', 'active', 'progress 50', 'completed fine'],
    bad: ['added', 'waiting', 'active', 'failed no luck'],
  })
}

async function deduplication(scope) {
  const { queue, work, counts } = open(scope)
  await queue.add('by id', { n: 1 }, { jobId: 'once' })
  await queue.add('by id', { n: 2 }, { jobId: 'once' })
  const simple = { deduplication: { id: 'simple' } }
  const first = await queue.add('simple', { n: 3 }, simple)
  assert.equal((await queue.add('simple', { n: 4 }, simple)).id, first.id)
  assert.equal(await queue.getDeduplicationJobId('simple'), first.id)
  const hour = 3_600_000
  const latest = { delay: hour, deduplication: { id: 'l', ttl: hour, extend: true, replace: true } }
  await queue.add('latest', { n: 5 }, latest)
  await (await queue.add('latest', { n: 6 }, latest)).promote()
  const ran = []
  work(async job => ran.push(job.data.n))
  await counts({ completed: 3, waiting: 0, delayed: 0 })
  await queue.add('simple', { n: 7 }, simple)
  await queue.add('throttled', { n: 8 }, { deduplication: { id: 'throttled', ttl: 200 } })
  await reaches(() => queue.getDeduplicationJobId('throttled'), null)
  await reaches(() => ran, [1, 3, 6, 7, 8])
}

async function pause(scope) {
  const { queue, work, counts } = open(scope)
  await queue.addBulk(jobsOf(numbers(3)))
  await queue.pause()
  assert.equal(await queue.isPaused(), true)
  assert.equal(await work(null).getNextJob('token', { block: false }), undefined)
  work(async () => {})
  await queue.resume()
  await counts({ completed: 3 })
}

export const jobFlows = { add, priority, parents, stalled, events, deduplication, pause }
