// The time limit and the progress of an attempt.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { done } from './job-callers.ts'
import { Site } from './job-site.ts'

const withIds = count => Array.from({ length: count }, (_, i) => ({ id: `j${i}` }))
const progressOf = ({ token }, value) => ({ token, value: Buffer.from(`${value}`) })

test('jobs that wait in a worker lose neither time nor an attempt', () => {
  const site = new Site('starts')
  site.call('configure', { settings: { timeoutMs: 2_500, backoffMs: [10, 10] } })
  site.put(withIds(30))
  const worker = site.worker({ concurrency: 30, reportsStarts: true })
  site.nth(worker, 30)
  for (const job of worker.jobs) {
    assert.equal(job.timeoutMs, 2_500)
    worker.start(job)
    site.pass(700)
    worker.finish(job, done())
  }
  for (const { id } of withIds(30))
    assert.partialDeepStrictEqual(site.call('wait', { id }), { state: 'done', deliveries: 1 })
})

test('a time limit counts from the first start, also in a call at another node', () => {
  const site = new Site('starts across calls')
  site.call('configure', { settings: { maxDeliveries: 1 } })
  site.put(['a', 'b', 'c'].map(id => ({ id, timeoutMs: 3_000 })))
  const worker = site.worker({ concurrency: 3, reportsStarts: true })
  site.nth(worker, 3)
  const [running, waiting, ended] = worker.jobs
  site.pass(5_000)
  worker.start(running)
  site.pass(1_000)
  site.at = site.leader()
  worker.reopen()
  worker.start(running, 1_000)
  // Its outcome may have waited for the new call.
  worker.start(ended, 4_000)
  worker.finish(ended, done())
  site.pass(1_900)
  worker.start(running)
  assert.equal(running.cancelled, undefined)
  site.pass(300)
  assert.deepEqual([running.cancelled, waiting.cancelled], ['timeout', undefined])
  worker.start(waiting)
  site.pass(3_200)
  assert.deepEqual([waiting.cancelled, site.on('get', 'c').state], ['timeout', 'done'])
})

test('a start over the limit beats an outcome in the same frame, and a negative one is refused', () => {
  const site = new Site('late start')
  site.call('configure', { settings: { timeoutMs: 500, maxDeliveries: 1 } })
  site.put(withIds(3))
  const worker = site.worker({ reportsStarts: true })
  const ends = [501, 500].map((elapsedMs, i) => {
    const { token, id } = site.nth(worker, i + 1)
    worker.running.delete(token)
    worker.send({ started: [{ token, elapsedMs }], outcomes: [{ token, outcome: done() }] })
    const { state, error } = site.call('wait', { id })
    return `${state} ${error}`
  })
  assert.deepEqual(ends, ['dead timeout', 'done '])
  const job = site.nth(worker, 3)
  worker.start(job, -1)
  worker.finish(job, done())
  site.until('the call has ended', () => worker.endings.length > 0)
  assert.match(worker.endings[0], /time since a start/)
})

test('a call that reports no starts goes by the deadline, whichever call has made the token', () => {
  const site = new Site('deadline')
  site.put([{ id: 'a', timeoutMs: 3_000 }])
  const first = site.worker({ worker: 'w', reportsStarts: true })
  const job = site.nth(first, 1)
  // Nodes of 0.4 accept this form.
  assert.match(job.token, /^0\/\d+-\d+\/1\/[1-9]\d{0,14}\/\w{1,31}N$/)
  const second = site.worker({ worker: 'v' })
  site.put([{ id: 'b', timeoutMs: 3_000 }])
  const other = site.nth(second, 1)
  assert.equal(other.timeoutMs, 0)
  for (const [worker, reportsStarts] of [
    [first, false],
    [second, true],
  ])
    worker.reopen({ reportsStarts })
  site.pass(2_500)
  assert.deepEqual([job.cancelled, other.cancelled], [undefined, undefined])
  site.pass(800)
  assert.deepEqual([job.cancelled, other.cancelled], ['timeout', 'timeout'])
})

test('the last progress is stored, however a job ends', () => {
  const site = new Site('last progress')
  site.call('configure', { settings: { timeoutMs: 1_000, maxDeliveries: 1 } })
  site.put(withIds(4))
  const worker = site.worker({ concurrency: 4, reportsStarts: true })
  site.nth(worker, 4)
  const [finished, failed, rejected, late] = worker.jobs
  for (const value of [90, 100])
    worker.send({ progress: worker.jobs.map(job => progressOf(job, value)) })
  worker.finish(finished, done())
  worker.finish(failed, { kind: 'failed', reason: 'no' })
  worker.finish(rejected, { kind: 'rejected', reason: 'never' })
  worker.start(late, 2_000)
  const ends = withIds(4).map(({ id }) => site.call('wait', { id }))
  assert.deepEqual(
    ends.map(({ state, progress }) => `${state} ${progress}`),
    ['done 100', 'dead 100', 'dead 100', 'dead 100'],
  )
})

test('an outcome without progress does not wait for the progress of other jobs', () => {
  const site = new Site('no progress')
  site.put(withIds(2))
  const worker = site.worker({ concurrency: 2 })
  site.nth(worker, 2)
  const [busy, quiet] = worker.jobs
  for (const value of [1, 2]) worker.send({ progress: [progressOf(busy, value)] })
  for (const job of [busy, quiet]) worker.finish(job, done())
  site.until('one is confirmed', () => worker.unconfirmed.size < 2)
  assert.deepEqual([...worker.unconfirmed.keys()], [busy.token])
})
