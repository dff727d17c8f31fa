// Which tenant of a queue goes next, and the limits of each.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SHARED_QUEUES_LEVEL, TENANTS_LEVEL } from '../../../../../src/base/level.ts'
import { Wait } from '../../../../../src/base/wait.ts'
import { partsOf } from '../../../../../src/machine/stream/commands/sliced-reply.ts'
import type { Entry } from '../../../../support/delivery/answers.ts'
import { TenantQueue, tenantsIn } from '../../../../support/delivery/tenant-queue.ts'
import { IS_FULL } from '../../../../support/full.ts'

const MINUTE = 60_000

function countsOf(jobs: readonly Entry[]): Record<string, number> {
  const byTenant = Map.groupBy(tenantsIn(jobs), name => name)
  return Object.fromEntries(Array.from(byTenant, ([name, { length }]) => [name, length]))
}

const ENDINGS: Record<string, (q: TenantQueue, id: string) => unknown> = {
  'an ack': (q, id) => q.must(`XACK q workers ${id}`),
  'a failure': (q, id) => q.must(`XNACK q workers FAIL IDS 1 ${id}`),
  'a death': (q, id) => q.must(`XNACK q workers FATAL IDS 1 ${id}`),
  'a later retry': (q, id) => q.must(`XNACK q workers SILENT IDS 1 ${id} DELAY ${MINUTE}`),
  'the end of its lease': q => q.pass(1_001),
  'a removal and the end of its handler': (q, id) => [
    q.must(`XJOB REMOVE q ENTRY ${id}`),
    q.must(`XNACK q workers SILENT IDS 1 ${id}`),
  ],
  'a trim with DELREF': q => q.must('XTRIM q MAXLEN 1 DELREF'),
  'a trim and the end of its lease': q => [q.must('XTRIM q MAXLEN 1'), q.pass(1_001)],
  DELCONSUMER: q => q.must('XGROUP DELCONSUMER q workers first'),
  'a seek back and an ack': (q, id) => [q.must('XGROUP SETID q workers 0'), q.ack([{ id }])],
  'a seek past it and an ack': (q, id) => [q.must(`XGROUP SETID q workers ${id}`), q.ack([{ id }])],
}

for (const [name, end] of Object.entries(ENDINGS))
  test(`a tenant with a concurrency of 1 goes on after ${name}, also for a blocked worker`, () => {
    const q = new TenantQueue()
    q.define({ leaseMs: 1_000, backoffMs: [MINUTE, MINUTE], tenants: { concurrency: 1 } })
    q.flood('a', 2)
    const [job, ...others] = q.take(9, 'workers', 'first')
    assert.deepEqual([others, q.peek()], [[], 0])
    assert.ok(q.outcome('XREADGROUP GROUP workers w BLOCK 0 STREAMS q >') instanceof Wait)
    const woken = q.watchWakes()
    end(q, job.id)
    assert.ok(woken.includes('q'))
    assert.equal(q.take(9).length, 1)
  })

test('a rate holds for a tenant that was empty in between, and its row goes with its debt', () => {
  const q = new TenantQueue().define({ tenants: { rate: [1, MINUTE] } })
  q.add('a')
  q.ack(q.take())
  q.add('a')
  q.add('b')
  assert.deepEqual(tenantsIn(q.drain()), ['b'])
  q.pass(MINUTE - 1)
  assert.deepEqual(q.take(), [])
  const woken = q.watchWakes()
  q.pass(1)
  assert.ok(woken.includes('q'))
  assert.deepEqual(tenantsIn(q.drain()), ['a'])
  q.pass(MINUTE)
  q.take()
  assert.equal(q.stream.groups.get('workers').turns.size, 1)
})

test('retries obey the limits of their tenant, and come before its other jobs', () => {
  const q = new TenantQueue().define({ backoffMs: [10, 10], tenants: { concurrency: 1 } })
  q.flood('a', 3)
  const [failed] = q.take()
  q.must(`XNACK q workers FAIL IDS 1 ${failed.id}`)
  const running = q.take()
  q.pass(100)
  assert.deepEqual(q.take(), [])
  q.ack(running)
  assert.equal(q.take()[0].id, failed.id)
})

test('a paused tenant keeps nobody waiting, and causes no log entries', () => {
  const q = new TenantQueue().define()
  const count = IS_FULL ? 100_000 : 3_000
  q.configure('a', { paused: true })
  q.flood('a', count)
  q.add('b')
  assert.deepEqual(tenantsIn(q.drain()), ['b'])
  const { index } = q
  q.pass(MINUTE)
  assert.equal(q.index, index)
  assert.equal(q.peek(), 0)
  q.configure('a', { pausedForMs: 500 })
  q.pass(499)
  assert.deepEqual(q.take(), [])
  q.pass(1)
  assert.equal(q.drain().length, count)
})

test('the last attempt of a paused tenant does not keep a busy worker from other jobs', () => {
  const q = new TenantQueue().define({ leaseMs: 1_000, maxDeliveries: 2, backoffMs: [0, 0] })
  q.add('a')
  const [last] = q.take(1, 'workers', 'crashed')
  q.configure('a', { paused: true })
  q.pass(1_001)
  q.flood('b', 30)
  const busy = [...q.take(), ...q.take()]
  assert.deepEqual(tenantsIn(busy), ['b', 'b'])
  q.configure('a', { paused: false })
  assert.deepEqual(q.take(9), [])
  q.ack(busy)
  q.ack(q.take(9))
  assert.deepEqual(
    q.take(9).map(({ id }) => id),
    [last.id],
  )
})

for (const places of [1, 40])
  test(`weights of 3 and 1 give such shares of ${places} places`, () => {
    const q = new TenantQueue().define()
    q.configure('a', { weight: 3 })
    for (const tenant of ['a', 'b']) q.flood(tenant, 400)
    const started = q.take(places)
    for (let i = 0; started.length < 400; i += 1) {
      q.ack([started[i]])
      started.push(...q.take())
    }
    const { a, b } = countsOf(started)
    assert.ok(Math.abs(a - 300) <= 2, `${a} and ${b}`)
  })

test('tenants with slow and with fast jobs get equal shares of the time', () => {
  const durations = { slow: 100, fast: 1 }
  const q = new TenantQueue().define()
  q.flood('slow', 100)
  q.flood('fast', 3_000)
  const spent = { slow: 0, fast: 0 }
  let running: (Entry & { endsAt: number })[] = []
  for (let now = 0; now < 400; now += 1) {
    q.ack(running.filter(job => job.endsAt <= now))
    running = running.filter(job => job.endsAt > now)
    for (const job of q.take(10 - running.length))
      running.push({ ...job, endsAt: now + durations[job.field('@tenant')] })
    for (const tenant of tenantsIn(running)) spent[tenant] += 1
  }
  assert.deepEqual(spent, { slow: 2_000, fast: 2_000 })
})

test('new tenants do not starve an old one', () => {
  const q = new TenantQueue().define()
  q.flood('old', 50)
  const started = Array.from({ length: 100 }, (_, i) => {
    q.add(`new${i}`)
    const jobs = q.take()
    q.ack(jobs)
    return jobs
  })
  assert.ok(countsOf(started.flat()).old >= 10)
})

test('an ordering key belongs to its tenant', () => {
  const q = new TenantQueue().define()
  for (const tenant of ['a', 'a', 'b', 'b']) q.add(tenant, 'order k')
  assert.deepEqual(tenantsIn(q.take(9)), ['a', 'b'])
})

test('tenants whose ordering keys are the names of tenants do not wait for each other', () => {
  const q = new TenantQueue().define()
  for (const tenant of ['a', 'b']) for (const order of ['a', 'b']) q.add(tenant, `order ${order}`)
  assert.equal(q.take(9).length, 4)
})

test('a queue without tenants keeps its series and its state, also with fields of such names', () => {
  const [before, now] = [SHARED_QUEUES_LEVEL, TENANTS_LEVEL].map(level => {
    const q = Object.assign(new TenantQueue(), { level }).define()
    for (let i = 0; i < 20; i += 1) q.must(`XADD q * tenant t${i % 2} @tenant t${i % 3} data 1`)
    const { items } = q.outcome('XREADGROUP GROUP workers w COUNT 20 STREAMS q >')
    assert.deepEqual(
      partsOf(items[1]).map(({ kind }) => kind),
      ['slice'],
    )
    assert.equal(q.stream.queue?.tenants ?? null, null)
    return q.outcome('DUMP q').bytes
  })
  assert.deepEqual(now, before)
})
