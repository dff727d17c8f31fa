// Tenants take turns while more delayed jobs are due than can arrive, and among more jobs than a group has rows for.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../../src/base/argv.ts'
import { OWN_KEYS_LEVEL } from '../../../../../src/base/level.ts'
import { limits } from '../../../../../src/base/limits.ts'
import { Prng } from '../../../../sim/prng.ts'
import { BEGIN, shown } from '../../../../support/delivery/leader.ts'
import { TenantQueue, tenantsIn } from '../../../../support/delivery/tenant-queue.ts'
import { useSmallWindows } from '../../../../support/small-windows.ts'

const FLOOD = 5_000
/** Late arrivals come in steps of this size. */
const STEP = 100

const upTo = (count: number): number[] => Array.from({ length: count }, (_, i) => i)
const delayedIn = (q: TenantQueue): number => Number(q.run('XLEN {q}:later'))

/** Lets all jobs be late. @returns how many had arrived when `tenant` had a job in the queue */
function arrivalsUntil(q: TenantQueue, tenant: string): number {
  const all = delayedIn(q)
  q.now += 5_000
  q.machine.keyspace.alarms.takeAdded()
  while (!q.stream.queue?.tenants?.unread.has(tenant)) assert.notEqual(q.ringOnce(), null)
  return all - delayedIn(q)
}

for (const big of ['big', '""'])
  test(`a delayed job arrives in the first step, behind a due flood of the tenant ${big}`, () => {
    const q = new TenantQueue().define()
    q.flood(big, FLOOD, 'DELAY 1000')
    q.add('small', 'data 0', 'DELAY 1001')
    assert.equal(arrivalsUntil(q, 'small'), STEP)
  })

test('a flood that takes several steps to search does not begin to arrive before the others', t => {
  t.after(useSmallWindows({ jobs: 1_000, crowd: 1_000 }))
  const q = new TenantQueue().define()
  q.flood('big', FLOOD, 'DELAY 1000')
  q.add('small', 'data 0', 'DELAY 1001')
  assert.ok(arrivalsUntil(q, 'small') <= FLOOD / 1_000 + 1)
  assert.equal(q.drain().length, FLOOD + 1)
})

test('a schedule keeps its turn in each occurrence', () => {
  const q = new TenantQueue().define()
  q.add('small', 'data 0', 'EVERY tick 2000')
  q.pass(2_000)
  assert.equal(q.drain().length, 1)
  q.flood('big', FLOOD, 'DELAY 1000')
  assert.ok(arrivalsUntil(q, 'small') <= STEP)
})

test('a delayed job arrives within a round among many tenants', () => {
  const q = new TenantQueue().define()
  for (const n of upTo(500)) q.flood(`t${n}`, 10, 'DELAY 1000')
  q.add('small', 'data 0', 'DELAY 1001')
  assert.ok(arrivalsUntil(q, 'small') <= 500 + STEP)
})

test('the turns outlast a dump, which an earlier level refuses', () => {
  const q = new TenantQueue().define()
  q.flood('big', 1_000, 'DELAY 1000')
  q.add('small', 'data 0', 'DELAY 1001')
  const dump = Buffer.from(String(q.run('DUMP {q}:later')), 'latin1')
  const { buffer, start, end } = Argv.of('RESTORE', '{q}:later', '0', dump, 'REPLACE')
  const restore = () => shown(q.apply([buffer.subarray(start, end)])[0])
  q.level = OWN_KEYS_LEVEL - 1
  assert.match(String(restore()), /^!ERR/)
  q.level = OWN_KEYS_LEVEL
  assert.equal(restore(), 'OK')
  assert.equal(arrivalsUntil(q, 'small'), STEP)
})

test('no job passes one that an earlier level has delayed, which may be of its own tenant', () => {
  const q = new TenantQueue()
  q.level = OWN_KEYS_LEVEL - 1
  q.define().flood('big', 500, 'DELAY 1000')
  q.level = OWN_KEYS_LEVEL
  q.add('big', 'data 500', 'DELAY 1001')
  q.now += 5_000
  q.machine.keyspace.alarms.takeAdded()
  assert.deepEqual(
    q.drain().map(job => Number(job.field('data'))),
    upTo(501),
  )
})

test('a schedule from an earlier level holds up no turns once it has recurred', () => {
  const q = new TenantQueue()
  q.level = OWN_KEYS_LEVEL - 1
  q.define().add('old', 'data 0', 'EVERY tick 2000')
  q.level = OWN_KEYS_LEVEL
  q.pass(2_000)
  assert.equal(q.drain().length, 1)
  q.flood('big', FLOOD, 'DELAY 1000')
  q.add('small', 'data 0', 'DELAY 3000')
  const arrived = arrivalsUntil(q, 'small')
  assert.ok(arrived <= STEP, `it arrived after ${arrived} others`)
})

test('a job does not pass one of its tenant that was added behind the search', t => {
  t.after(useSmallWindows({ jobs: 10_000, crowd: 1_200 }))
  const q = new TenantQueue().define()
  const at = (ms: number): string => `AT ${BEGIN + ms}`
  for (const ms of [1, 3]) q.flood('big', 1_000, at(ms))
  arrivalsUntil(q, 'big')
  q.add('small', 'data 0', at(2))
  q.add('small', 'data 1', at(4))
  const small = q.drain().filter(job => job.field('@tenant') === 'small')
  assert.deepEqual(
    small.map(job => job.field('data')),
    ['0', '1'],
  )
})

test('the jobs of each tenant arrive in the order of their times, whatever is added or lost meanwhile', t => {
  t.after(useSmallWindows({ jobs: 10_000, crowd: 150 }))
  for (let seed = 0; seed < 3; seed += 1) {
    const random = new Prng(`arrivals ${seed}`)
    const q = new TenantQueue().define()
    const begin = q.now
    // The times of each tenant rise, but at different speeds, so some of the later adds are behind a pass.
    const tenants = upTo(6).map(n => ({ name: `t${n}`, speed: 1 + n * n, count: 0, at: begin + 1 }))
    const add = (count: number): void => {
      for (const _ of upTo(count)) {
        const tenant = random.pick(tenants)
        tenant.at += random.below(tenant.speed + 1)
        q.add(
          tenant.name,
          `data ${tenant.count++} pad ${'x'.repeat(random.pick([1, 1, 9_000]))}`,
          `AT ${tenant.at}`,
        )
      }
    }
    add(600)
    q.now += 100_000
    for (const _ of upTo(40)) {
      add(random.below(20))
      q.machine.keyspace.alarms.takeAdded()
      q.now += 1_000
      if (random.chance(0.3)) q.machine.alarms.fireDue(q.now, q.term)
      else q.ringOnce()
    }
    q.pass(2_000)
    const jobs = q.drain()
    for (const { name, count } of tenants) {
      const own = jobs.filter(job => job.field('@tenant') === name)
      assert.deepEqual(
        own.map(job => Number(job.field('data'))),
        upTo(count),
        `seed ${seed}`,
      )
    }
  }
})

test('a newcomer starts within a round although the windows of all tenants exceed the rows of a group', t => {
  const [tenants, each, rows] = [100, 18, 1_000]
  t.after(useSmallWindows({ jobs: 1_000, crowd: rows / 10, crowdedJobs: 16 }))
  t.mock.property(limits, 'heldEntriesMax', rows)
  const q = new TenantQueue().define()
  for (const n of upTo(tenants)) q.flood(`t${n}`, each)
  q.add('new')
  const started = tenantsIn(q.drain('workers', 10))
  assert.equal(started.length, tenants * each + 1)
  assert.ok(started.indexOf('new') <= tenants, `it started after ${started.indexOf('new')} others`)
})
