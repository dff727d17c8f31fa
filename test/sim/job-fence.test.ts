// The outcome of an attempt that has lost its lease never ends another attempt.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { done, RELEASED } from './job-callers.ts'
import { numbered, Site } from './job-site.ts'

const settings = { leaseMs: 800, backoffMs: [0, 0] }
const PAY_AND_SHIP = [
  { id: 'pay', order: 'o', keepResult: true },
  { id: 'ship', order: 'o' },
]

/** A worker whose handlers block its process, so that it renews no lease. */
function blocked(site: Site, count: number, open = {}) {
  const worker = site.worker({ settings, concurrency: count, ...open })
  worker.answersPings = false
  site.nth(worker, count)
  return worker
}

function confirmed(site: Site, worker): void {
  site.until('the outcomes are confirmed', () => worker.unconfirmed.size === 0)
  site.pass(200)
}

for (const [what, open, partitions] of [
  ['a plain queue', {}, undefined],
  ['a partitioned queue', {}, 4],
  ['a further group', { group: 'audit' }, undefined],
  ['a worker whose name the next one has too', { worker: 'same' }, undefined],
] as const)
  test(`ship starts only after the second attempt of pay has ended, with ${what}`, () => {
    const site = new Site(`fence with ${what}`)
    site.put(PAY_AND_SHIP, { partitions })
    const a = blocked(site, 1, open)
    const b = site.worker({ settings, concurrency: 2, ...open })
    const second = site.nth(b, 1)
    assert.deepEqual([second.id, second.delivery], ['pay', 2])
    a.answersPings = true
    a.finish(a.jobs[0], done('"a"'))
    confirmed(site, a)
    site.pass(2_000)
    assert.deepEqual([a.jobs.length, b.jobs.length, second.cancelled], [1, 1, undefined])
    b.finish(second, done('"b"'))
    site.until('ship runs', () => [...a.jobs, ...b.jobs].some(({ id }) => id === 'ship'))
    if (!('group' in open))
      assert.partialDeepStrictEqual(site.on('get', 'pay'), {
        state: 'done',
        deliveries: 2,
        result: Buffer.from('"b"'),
      })
  })

test('no late outcome ends the attempt that follows a seek', () => {
  for (const outcome of [
    done('"late"'),
    RELEASED,
    { kind: 'released', delayMs: 60_000 },
    { kind: 'failed', reason: 'late' },
    { kind: 'rejected', reason: 'late' },
  ]) {
    const site = new Site('fence after a seek')
    site.put([{ id: 'a', keepResult: true }])
    const worker = site.worker({ concurrency: 2 })
    const first = site.nth(worker, 1)
    site.call('seek', { group: 'workers', time: 0 })
    const second = site.nth(worker, 2)
    assert.deepEqual([first.delivery, second.delivery], [1, 2])
    worker.send({ progress: [{ token: first.token, value: Buffer.from('99') }] })
    worker.finish(first, outcome)
    confirmed(site, worker)
    const { state, progress } = site.on('get', 'a')
    assert.deepEqual([state, `${progress}`, worker.jobs.length], ['running', '', 2], outcome.kind)
    worker.finish(second, done('"second"'))
    assert.equal(`${site.call('wait', { id: 'a' }).result}`, '"second"')
  }
})

test('a late ack counts while the job waits for its retry', () => {
  const site = new Site('fence in a backoff')
  site.put(PAY_AND_SHIP)
  const a = blocked(site, 1, { settings: { ...settings, backoffMs: [60_000, 60_000] } })
  site.pass(1_500)
  assert.equal(site.on('get', 'pay').state, 'delayed')
  a.answersPings = true
  a.finish(a.jobs[0], done('"a"'))
  assert.equal(site.nth(a, 2).id, 'ship')
  assert.partialDeepStrictEqual(site.on('get', 'pay'), {
    state: 'done',
    worker: 'w1',
    result: Buffer.from('"a"'),
  })
})

test('a late ack of a series ends only the jobs that no other worker holds', () => {
  const site = new Site('fence of a series')
  site.at = site.leader()
  site.put(numbered(40), { isBatch: true })
  const a = blocked(site, 40, { takesSeries: true })
  assert.ok(a.jobs.every(({ pattern }) => pattern !== undefined))
  const b = site.worker({ settings, concurrency: 25, takesSeries: true })
  site.nth(b, 25)
  a.finishAll(a.jobs)
  confirmed(site, a)
  assert.partialDeepStrictEqual(site.call('describe').counts, { done: 15, running: 25 })
  b.finishAll(b.jobs)
  confirmed(site, b)
  assert.partialDeepStrictEqual(site.call('describe').counts, { done: 40, running: 0 })
})

test('acks of different deliveries that are sent together all count', () => {
  const site = new Site('fence of mixed deliveries')
  site.put(numbered(12))
  const worker = site.worker({ settings: { backoffMs: [0, 0] }, concurrency: 12 })
  site.nth(worker, 12)
  const everyOther = worker.jobs.filter((_, i) => i % 2 === 0)
  worker.finishAll(everyOther, { kind: 'failed', reason: 'once' })
  site.nth(worker, 18)
  worker.finishAll([...worker.running.values()])
  confirmed(site, worker)
  assert.partialDeepStrictEqual(site.call('describe').counts, { done: 12, running: 0 })
})

test('a late ack does not end a job that has died and was retried', () => {
  const site = new Site('fence after a retry')
  site.put(PAY_AND_SHIP.slice(0, 1))
  const open = { settings: { ...settings, maxDeliveries: 1 }, worker: 'same' }
  const a = blocked(site, 1, open)
  assert.equal(site.call('wait', { id: 'pay' }).state, 'dead')
  const b = site.worker(open)
  site.on('retry', 'pay')
  site.nth(b, 1)
  a.finish(a.jobs[0], done('"a"'))
  confirmed(site, a)
  assert.equal(site.on('get', 'pay').state, 'running')
})

for (const failures of [0, 1])
  test(`a resumed call tells the attempt after a seek from attempt ${failures + 1} before it`, () => {
    const site = new Site('fence of a resumed call')
    site.put([{ id: 'a', keepResult: true }])
    const worker = site.worker({ settings: { backoffMs: [0, 0] }, concurrency: 2 })
    if (failures > 0) worker.finish(site.nth(worker, 1), { kind: 'failed', reason: 'once' })
    const stale = site.nth(worker, failures + 1)
    site.call('seek', { group: 'workers', time: 0 })
    const fresh = site.nth(worker, failures + 2)
    worker.die()
    worker.finish(stale, done('"stale"'))
    worker.reopen()
    confirmed(site, worker)
    assert.deepEqual([site.on('get', 'a').state, fresh.cancelled], ['running', undefined])
    worker.finish(fresh, done('"fresh"'))
    confirmed(site, worker)
    assert.equal(`${site.on('get', 'a').result}`, '"fresh"')
  })
