// A job whose own ordering key and tenant are free starts.

import assert from 'node:assert/strict'
import { afterEach, test } from 'node:test'
import { Argv } from '../../../../../src/base/argv.ts'
import { OWN_KEYS_LEVEL, TENANTS_LEVEL } from '../../../../../src/base/level.ts'
import { limits } from '../../../../../src/base/limits.ts'
import { hashOfKey, laneLimits } from '../../../../../src/machine/stream/delivery/lane-hash.ts'
import { ExtentCache } from '../../../../../src/machine/stream/extents/extent-cache.ts'
import { windowLimits } from '../../../../../src/machine/stream/tenants/window.ts'
import { Prng } from '../../../../sim/prng.ts'
import type { Entry } from '../../../../support/delivery/answers.ts'
import { Followers } from '../../../../support/delivery/followers.ts'
import { shown } from '../../../../support/delivery/leader.ts'
import { TenantQueue, tenantsIn } from '../../../../support/delivery/tenant-queue.ts'
import { IS_FULL } from '../../../../support/full.ts'
import { StoredMachine } from '../../../../support/memory-extents.ts'
import { useSmallWindows } from '../../../../support/small-windows.ts'
import { snapshotBytes } from '../../run.ts'

const { hashMask } = laneLimits
afterEach(() => {
  laneLimits.hashMask = hashMask
})

const dataOf = (jobs: readonly Entry[]): string[] => jobs.map(job => job.field('data'))

function queueAt(level: number, seed = 1) {
  const q = new TenantQueue()
  const followers = new Followers(q, new Prng(seed), 0)
  q.level = level
  q.onEntry = (entry, outcomes) => followers.follow(entry, outcomes)
  return { q: q.define(), followers }
}

function add(q: TenantQueue, tenant: string, fields: string): void {
  if (tenant === '') q.must(`XADD q * ${fields}`)
  else q.add(tenant, fields)
}

function park(q: TenantQueue, { id }: Entry): void {
  q.must(`XJOB OPEN q w ${id} 1 go SIGNAL ""`)
  assert.equal(q.must(`XJOB PARK q w ${id} 1 1 go`), 1)
}

const signal = (q: TenantQueue, { id }: Entry) => q.must(`XJOB SIGNAL q ENTRY ${id} go 1`)

/** Runs jobs until none has started for two seconds. */
function settle(q: TenantQueue): Entry[] {
  const all: Entry[] = []
  for (let idle = 0; idle < 20; q.pass(100)) {
    const jobs = q.drain()
    idle = jobs.length === 0 ? idle + 1 : 0
    all.push(...jobs)
  }
  return all
}

/** Two ordering keys that share the first 32 bits of their hashes in this queue. */
function collidingKeys(q: TenantQueue, tenant: string): [string, string] {
  const { secret } = q.stream.groups.get('workers').management.lanes
  const seen = new Map<number, string>()
  for (let i = 0; ; i += 1) {
    const key = `k${i}`
    const entry = { bytes: Buffer.from(`o${key}`), bounds: [0, 1, 1, 1 + key.length] }
    const { hash } = hashOfKey(secret, entry, 'o', tenant)
    if (seen.has(hash)) return [seen.get(hash), key]
    seen.set(hash, key)
  }
}

for (const tenant of ['', 'acme']) {
  test(`a job does not wait for a parked one whose key shares 32 bits of its hash (tenant '${tenant}')`, () => {
    for (const [level, started] of [
      [TENANTS_LEVEL, []],
      [OWN_KEYS_LEVEL, ['stranger']],
    ] as const) {
      const { q, followers } = queueAt(level)
      const [one, other] = collidingKeys(q, tenant)
      add(q, tenant, `order ${one} data parked`)
      park(q, q.take()[0])
      followers.restore()
      followers.takeOver()
      add(q, tenant, `order ${one} data behind`)
      add(q, tenant, `order ${other} data stranger`)
      assert.deepEqual(dataOf(q.drain()), started)
      followers.compare()
    }
  })

  for (const through of ['the log', 'a snapshot', 'a dump'])
    test(`jobs that version 16 has parked or held keep their order, through ${through} (tenant '${tenant}')`, () => {
      const { q, followers } = queueAt(TENANTS_LEVEL)
      for (const job of ['a1', 'a2', 'b1', 'b2']) add(q, tenant, `order ${job[0]} data ${job}`)
      const [a1, b1] = q.take(9)
      if (through !== 'a dump') park(q, a1)
      if (through === 'a snapshot') {
        followers.restore()
        followers.swap()
      }
      q.level = OWN_KEYS_LEVEL
      for (const job of ['a3', 'b3', 'c1', 'c2']) add(q, tenant, `order ${job[0]} data ${job}`)
      const [c1, ...others] = q.take(9)
      assert.deepEqual(dataOf([c1, ...others]), ['c1'])
      if (through === 'a dump') assert.equal(restoreDump(q, OWN_KEYS_LEVEL), 'OK')
      followers.restore()
      followers.swap()
      add(q, tenant, 'order c data c3')
      q.ack([b1])
      assert.deepEqual(dataOf(q.drain()), ['b2', 'b3'])
      q.ack([c1])
      assert.deepEqual(dataOf(q.drain()), ['c2', 'c3'])
      if (through === 'a dump') q.ack([a1])
      else signal(q, a1)
      assert.deepEqual(dataOf(q.drain()), ['a1', 'a2', 'a3'].slice(through === 'a dump' ? 1 : 0))
      followers.compare()
    })
}

function restoreDump(q: TenantQueue, level: number) {
  const { bytes } = q.outcome('DUMP q')
  const { buffer, start, end } = Argv.of('RESTORE', 'q', '0', Buffer.from(bytes), 'REPLACE')
  q.level = level
  return shown(q.apply([buffer.subarray(start, end)])[0])
}

test('version 16 refuses a dump with what it does not know, as its own builds do', () => {
  for (const change of [
    (q: TenantQueue) => [add(q, '', 'order a data 1'), q.take()],
    (q: TenantQueue) => q.define({ tenants: { paused: true } }),
  ]) {
    const { q } = queueAt(OWN_KEYS_LEVEL)
    change(q)
    assert.match(String(restoreDump(q, TENANTS_LEVEL)), /^!/)
  }
})

test('a key has one lane if an entry of version 16 follows those of 17', () => {
  const { q } = queueAt(OWN_KEYS_LEVEL)
  add(q, '', 'order a data 1')
  q.take()
  q.level = TENANTS_LEVEL
  add(q, '', 'order a data 2')
  assert.deepEqual(q.take(), [])
})

const pauseAll = (q: TenantQueue, paused: boolean) => q.define({ tenants: { paused } })
const PAUSES: Record<string, (q: TenantQueue) => void> = {
  'has ended': q => {
    q.configure('acme', { pausedForMs: 200 })
    q.pass(300)
    pauseAll(q, true)
  },
  'ends meanwhile': q => {
    q.configure('acme', { pausedForMs: 200 })
    pauseAll(q, true)
  },
  'begins meanwhile': q => {
    pauseAll(q, true)
    q.configure('acme', { pausedForMs: 200 })
  },
  'was lifted during an earlier pause of all': q => {
    pauseAll(q, true)
    q.configure('acme', { paused: false })
    pauseAll(q, false)
    pauseAll(q, true)
  },
  'has ended under version 16': q => {
    q.level = TENANTS_LEVEL
    PAUSES['has ended'](q)
    q.add('acme')
    q.add('acme')
    q.ack(q.take())
    q.level = OWN_KEYS_LEVEL
  },
}

for (const [name, pause] of Object.entries(PAUSES))
  test(`the pause of all holds for a tenant whose own pause ${name}`, () => {
    const { q, followers } = queueAt(OWN_KEYS_LEVEL)
    pause(q)
    for (const tenant of ['acme', 'bolt']) q.add(tenant)
    assert.deepEqual(q.take(9), [])
    followers.restore()
    followers.swap()
    q.pass(1_000)
    assert.deepEqual(q.take(9), [])
    pauseAll(q, false)
    assert.deepEqual(new Set(tenantsIn(q.take(9))), new Set(['acme', 'bolt']))
  })

test('a tenant that is resumed by name runs while all are paused, and its own pause outlasts that of all', () => {
  const { q } = queueAt(OWN_KEYS_LEVEL)
  pauseAll(q, true)
  q.configure('acme', { paused: false })
  q.configure('bolt', { pausedForMs: 5_000 })
  pauseAll(q, true)
  for (const tenant of ['acme', 'bolt', 'cork']) q.add(tenant)
  assert.deepEqual(tenantsIn(q.drain()), ['acme'])
  pauseAll(q, false)
  assert.deepEqual(tenantsIn(q.drain()), ['cork'])
  q.pass(5_000)
  assert.deepEqual(tenantsIn(q.drain()), ['bolt'])
})

/** Acme's first job is parked, and more jobs wait for its key than a group can hold. */
function flooded(t) {
  const [count, heldMax] = IS_FULL ? [30_000, 20_000] : [90, 60]
  if (!IS_FULL) t.after(useSmallWindows({ jobs: 4, stalledJobs: 30, crowd: 1_000 }))
  t.mock.property(limits, 'heldEntriesMax', heldMax)
  const { q, followers } = queueAt(OWN_KEYS_LEVEL)
  q.add('acme', 'order busy data first')
  const [first] = q.take()
  park(q, first)
  const data = Array.from({ length: count }, (_, i) => String(i))
  for (const each of data) q.add('acme', `order busy data ${each}`)
  assert.deepEqual(settle(q), [])
  return { q, followers, first, data }
}

test('a flood behind a parked job stops neither other tenants nor the other keys of its own', t => {
  const { q, followers, first, data } = flooded(t)
  assert.ok(q.stream.length <= 1 + windowLimits.stalledJobs + windowLimits.jobs)
  q.add('bolt', 'data bolt')
  assert.deepEqual(dataOf(q.drain()), ['bolt'])
  const free = Array.from({ length: 20 }, (_, i) => `free${i}`)
  const entry = q.add('acme', 'data plain')
  for (const each of free) q.add('acme', `order free data ${each}`)
  assert.notEqual(q.must(`XJOB GET q ENTRY ${entry}`), null)
  assert.deepEqual(dataOf(settle(q)), ['plain', ...free])
  signal(q, first)
  assert.deepEqual(dataOf(settle(q)), ['first', ...data])
  assert.deepEqual(q.backlogs, [])
  followers.compare()
})

test('a schedule that skips goes on after its job has overtaken a flood', t => {
  const { q } = flooded(t)
  q.must('XADD q TENANTS EVERY tick 10s SKIP * @tenant acme data tick')
  for (let i = 0; i < 3; i += 1) {
    q.pass(25_000)
    assert.deepEqual(dataOf(q.drain()), ['tick'])
  }
})

test('jobs overtake in a backlog on disk, and a replica foresees what it reads for that', t => {
  t.after(useSmallWindows({ jobs: 3, stalledJobs: 3, crowd: 1_000 }))
  const [leader, follower] = [
    new StoredMachine(new ExtentCache({ capacity: () => 2 ** 20, spanBytes: 1, onWanted() {} })),
    new StoredMachine(),
  ]
  const unforeseen = t.mock.method(follower.machine.extents.files, 'readNow')
  const q = Object.assign(new TenantQueue(), { level: OWN_KEYS_LEVEL, machine: leader.machine })
  q.onEntry = ({ payload, index, term }) => {
    leader.load()
    follower.machine.begin(payload, index, null, term)
    while (!follower.machine.resume(10)) follower.load()
  }
  const close = () =>
    q.must(`slotcast.close {q}:@tenant:acme ${q.index.toString(16).padStart(16, '0')} 1`)
  q.run('slotcast.block-entries 2')
  q.define().add('acme', 'order busy data first')
  park(q, q.take()[0])
  for (let i = 0; i < 60; i += 1)
    q.add('acme', `order ${i % 20 === 19 ? 'free' : 'busy'} data ${i}`)
  q.must('XADD q TENANTS EVERY tick 10s SKIP * @tenant acme order busy data tick')
  q.now += 10_000
  q.ring()
  for (let i = 0; i < 9; i += 1) q.add('acme', `order ${i === 4 ? 'free' : 'busy'} data late`)
  close()
  const backlog = q.machine.keyspace.inspect('{q}:@tenant:acme')
  assert.ok(backlog.storedBytes > 0)
  assert.deepEqual(dataOf(settle(q)), ['19', '39', '59', 'late'])
  const { entriesAdded } = backlog
  q.pass(25_000)
  assert.equal(backlog.entriesAdded, entriesAdded, 'the schedule waits for its last job')
  assert.equal(unforeseen.mock.callCount(), 0)
  assert.ok(snapshotBytes(follower.machine).equals(snapshotBytes(q.machine)))
})

test('jobs that overtake keep the order of their keys, although proposals are lost and leaders change', t => {
  t.after(useSmallWindows({ jobs: 3, stalledJobs: 3, crowd: 1_000 }))
  laneLimits.hashMask = 1
  for (let seed = 1; seed <= (IS_FULL ? 300 : 12); seed += 1) {
    const random = new Prng(seed)
    const { q, followers } = queueAt(OWN_KEYS_LEVEL, seed)
    const unfinished = new Map<string, string[]>([...'abcde'].map(key => [key, []]))
    const parked = new Map<string, Entry>()
    const woken = new Set<string>()
    const work = (mayPark: boolean): number => {
      const jobs = q.take(3)
      for (const job of jobs) {
        const [key, data] = [job.field('order'), job.field('data')]
        assert.equal(data, unfinished.get(key)[0], `seed ${seed}`)
        if (mayPark && !woken.has(data) && random.chance(0.3)) {
          park(q, job)
          parked.set(key, job)
        } else {
          q.ack([job])
          unfinished.get(key).shift()
        }
      }
      return jobs.length
    }
    for (let i = 0; i < 150; i += 1) {
      const key = random.pick([...'aaaabbcde'])
      q.add('acme', `order ${key} data ${i}`)
      unfinished.get(key).push(String(i))
      q.now += random.pick([1, 30, 600])
      if (random.chance(0.3)) q.machine.alarms.fireDue(q.now, q.term)
      if (random.chance(0.02)) followers.takeOver()
      if (random.chance(0.7)) work(true)
      if (!parked.has(key) || !random.chance(0.1)) continue
      woken.add(parked.get(key).field('data'))
      signal(q, parked.get(key))
      parked.delete(key)
    }
    for (let idle = 0; idle < 30; q.pass(100)) idle = work(false) > 0 ? 0 : idle + 1
    for (const [key, jobs] of unfinished)
      if (!parked.has(key)) assert.deepEqual(jobs, [], `seed ${seed}: the key ${key} is free`)
    followers.compare()
  }
})
