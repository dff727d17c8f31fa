// Floods wait in backlogs. The default run has windows of 8 jobs, and the full run the real ones.

import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { windowLimits } from '../../../../../src/machine/stream/tenants/window.ts'
import { type Entry, mapOf } from '../../../../support/delivery/answers.ts'
import { TenantQueue, tenantsIn } from '../../../../support/delivery/tenant-queue.ts'
import { IS_FULL } from '../../../../support/full.ts'
import { useSmallWindows } from '../../../../support/small-windows.ts'

const FLOOD = IS_FULL ? 100_000 : 200
const NEEDS_ID = /the job needs an id/

let restore = (): void => {}
before(() => {
  if (!IS_FULL) restore = useSmallWindows({ jobs: 8, crowd: 1_000 })
})
after(() => restore())

function dataOf(jobs: readonly Entry[], tenant = 'big'): number[] {
  return jobs.filter(job => job.field('@tenant') === tenant).map(job => Number(job.field('data')))
}

function assertWhole(jobs: readonly Entry[], count: number): void {
  const data = dataOf(jobs)
  assert.deepEqual([data.length, data.every((n, i) => n === i)], [count, true])
}

test('a job is among the next two behind any flood, which stays out of the stream', () => {
  const q = new TenantQueue().define()
  const count = IS_FULL ? 2_000_000 : FLOOD
  q.flood('big', count)
  q.add('small')
  assert.equal(q.run('XLEN q'), windowLimits.jobs + 1)
  assert.equal(q.counts.waiting, count + 1)
  assert.ok(tenantsIn([...q.take(), ...q.take()]).includes('small'))
})

test('a backlog drains in its order without the passing of time, and is deleted', () => {
  const q = new TenantQueue().define()
  q.flood('big', FLOOD)
  assertWhole(q.drain(), FLOOD)
  assert.deepEqual(q.backlogs, [])
  assert.doesNotMatch(q.add('big'), /^tenant:/)
})

test('delayed jobs that become due go to the backlog', () => {
  const q = new TenantQueue().define()
  q.flood('big', FLOOD, 'DELAY 1000')
  q.pass(2_000)
  assert.equal(q.run('XLEN {q}:@tenant:big'), FLOOD - windowLimits.jobs)
  assertWhole(q.drain(), FLOOD)
})

test('one busy ordering key does not hold up the other keys of its tenant', () => {
  const q = new TenantQueue().define()
  for (let i = 0; i < windowLimits.jobs + 4; i += 1) q.add('big', 'order busy')
  const entry = q.add('big', 'order free')
  assert.match(entry, /^tenant:big:/)
  const orders = [...q.take(9), ...q.take(9)].map(job => job.field('order'))
  assert.deepEqual(orders, ['busy', 'free'])
})

for (const [busy, stopped] of [
  ['workers', 'audit'],
  ['audit', 'workers'],
])
  test(`${busy} gets all jobs while ${stopped} is stopped, which then starts the quiet job at once`, () => {
    const q = new TenantQueue().define({ groups: ['audit'], keepFinished: 0 })
    q.flood('big', 2 * FLOOD)
    assertWhole(q.drain(busy), 2 * FLOOD)
    q.add('small')
    assert.deepEqual(tenantsIn(q.drain(busy)), ['small'])
    const first = q.take(2, stopped)
    assert.deepEqual(tenantsIn(first), ['big', 'small'])
    q.ack(first, stopped)
    assertWhole([...first, ...q.drain(stopped)], 2 * FLOOD)
    assert.equal(q.run('XLEN q'), 0)
  })

for (const options of ['', 'DELAY 10'])
  test(`a job without an id is found and removed by the entry of its add ${options}`, () => {
    const q = new TenantQueue().define({ groups: ['audit'] })
    const entries = q.flood('big', FLOOD, options)
    const findAll = (): void => {
      for (const [i, entry] of entries.entries())
        assert.equal(mapOf(mapOf(q.must(`XJOB GET q ENTRY ${entry}`)).fields).data, `${i}`)
    }
    q.pass(1_000)
    findAll()
    assert.equal(q.must(`XJOB REMOVE q ENTRY ${entries.pop()}`), 1)
    q.drain('audit')
    assert.deepEqual(q.backlogs, [])
    q.pass(60_000)
    findAll()
    assert.equal(q.must(`XJOB REMOVE q ENTRY ${entries.pop()}`), 1)
    assertWhole(q.drain(), FLOOD - 2)
    q.pass(60_000)
    assert.equal(q.run('EXISTS {q}:@jobs'), 0)
  })

test('a job with an id keeps its age, and the entry that it has left says that it needs the id', () => {
  const q = new TenantQueue().define({ groups: ['audit'] })
  const addedAt = q.now
  q.flood('big', FLOOD)
  const entries = ['', 'DELAY 10'].map((delay, i) => q.add('big', `id j${i}`, `JOB 9000 ${delay}`))
  q.pass(100)
  assert.match(String(q.run(`XJOB GET q ENTRY ${entries[1]}`)), NEEDS_ID)
  q.drain('audit')
  for (const entry of entries) assert.match(String(q.run(`XJOB GET q ENTRY ${entry}`)), NEEDS_ID)
  const job = mapOf(q.must('XJOB GET q ID j0 TENANT big'))
  assert.deepEqual([job.state, job['added-at']], ['waiting', addedAt])
  assert.equal(q.must('XJOB GET q ID j0'), null)
})

test('a seek to the end skips the backlogs, and a seek to a time only what was added before', () => {
  for (const [position, expected] of [
    [() => '$', ['after']],
    [(time: number) => `${time}-0`, ['since', 'after']],
  ] as const) {
    const q = new TenantQueue().define()
    q.flood('big', FLOOD)
    const time = q.now + 5
    q.now += 10
    q.add('big', 'data since')
    q.must(`XGROUP SETID q workers ${position(time)}`)
    q.add('big', 'data after')
    assert.deepEqual(
      q.drain().map(job => job.field('data')),
      expected,
    )
  }
})

test('backlogs feed a queue that was deleted and exists again, also after a seek to its begin', () => {
  const q = new TenantQueue().define()
  q.flood('big', FLOOD)
  q.must('DEL q')
  q.pass(1_000)
  q.define().add('big', 'data last')
  q.must('XGROUP SETID q workers 0')
  q.pass(1_000)
  assert.equal(q.drain().length, FLOOD - windowLimits.jobs + 1)
})

test('the jobs of a backlog that a seek has skipped do not count as waiting', () => {
  const q = new TenantQueue().define()
  q.flood('big', FLOOD)
  q.must('XGROUP SETID q workers $')
  assert.equal(q.counts.waiting, 0)
  q.add('big')
  assert.equal(q.counts.waiting, 1)
})

test('a schedule with SKIP waits for its job also after that has left the backlog', () => {
  const q = new TenantQueue().define()
  q.flood('big', windowLimits.jobs + 1)
  q.must('XADD q TENANTS EVERY tick 1000 SKIP * @tenant big data tick')
  q.pass(1_000)
  q.ack(q.take(windowLimits.jobs))
  q.pass(3_000)
  assert.deepEqual(q.backlogs, [])
  const drained = (): string[] => q.drain().map(job => job.field('data'))
  assert.deepEqual(drained(), [`${windowLimits.jobs}`, 'tick'])
  q.pass(1_000)
  assert.deepEqual(drained(), ['tick'])
})

test('each job without an id is removed by the entry of its add, before or after its refill', () => {
  const q = new TenantQueue().define({ groups: ['audit'] })
  const entries = q.flood('big', FLOOD)
  const removeEach = (rest: number): void => {
    for (const entry of entries.filter((_, i) => i % 2 === rest))
      assert.equal(q.must(`XJOB REMOVE q ENTRY ${entry}`), 1, entry)
  }
  removeEach(0)
  assert.equal(q.drain('audit').length, FLOOD / 2)
  assert.deepEqual(q.backlogs, [])
  removeEach(1)
  assert.deepEqual([q.counts.waiting, q.drain()], [0, []])
})
