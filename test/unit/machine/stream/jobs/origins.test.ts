// Each job has an idempotency key that no other job has, and keeps it wherever it goes.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { reshape } from '../../../../../src/backup/restore/reshape.ts'
import { JOB_KEYS_LEVEL } from '../../../../../src/base/level.ts'
import { underOtherKey } from '../../../../../src/machine/stream/jobs/restored-origins.ts'
import { useSmallWindows } from '../../../../support/small-windows.ts'
import { sentOf } from '../../load/loading-shard.ts'
import { Move, rangesOfTags } from '../../shard.ts'
import { KEPT, KeyedQueue } from './keyed-queue.ts'

const LEVEL_OF_0_6 = 16

function assertAllDiffer(keys: readonly string[], count: number): void {
  assert.equal(keys.length, count)
  assert.equal(new Set(keys).size, count)
  for (const key of keys) assert.match(key, /^job\.[\w.-]{20,90}$/)
}

test('keys differ between queues, groups, runs of a schedule, namesakes and tenants', t => {
  t.after(useSmallWindows({ jobs: 1 }))
  const q = new KeyedQueue({ groups: ['audit'] })
  q.lines('XJOB DEFINE other {}', 'XADD other * data a', 'XADD q * data a')
  q.lines('XADD q DELAY 0 * data b', 'XADD q EVERY tick 1000 * data tick')
  for (const tenant of ['acme', 'bolt'])
    for (const n of [1, 2, 3])
      q.lines(`XADD q JOB 9999 TABLE TENANTS * data ${tenant}${n} id ${n} @tenant ${tenant}`)
  const keys = [q.work({ streams: ['other'] })]
  for (let run = 0; run < 2; run += 1) {
    q.lines('XADD q JOB 9999 TABLE * data u id u id-unique unfinished')
    q.pass(1_000)
    const ran = [{}, {}]
    for (let round = 0; round < 4; round += 1)
      for (const [i, group] of ['workers', 'audit'].entries())
        Object.assign(ran[i], q.work({ group }))
    keys.push(...ran)
  }
  assertAllDiffer(keys.flatMap(Object.values), 1 + 2 * (2 + 6 + 2 + 2))
})

test('a queue that is made again in the same millisecond gives other keys', () => {
  const q = new KeyedQueue()
  const jobs = [0, 1].map(() => {
    q.lines('DEL q', 'XJOB DEFINE q {}', 'XADD q * data a')
    return q.read()[0]
  })
  assert.equal(jobs[0].id, jobs[1].id)
  assert.notEqual(jobs[0].key, jobs[1].key)
})

for (const level of [LEVEL_OF_0_6, JOB_KEYS_LEVEL])
  for (const group of ['workers', 'audit'])
    test(`a job of level ${level} keeps its key in ${group} through deaths and retries`, () => {
      const q = new KeyedQueue({ groups: ['audit'] }, level)
      q.lines('XADD q * data plain', 'XADD q JOB 99999 TABLE * data named id x')
      q.lines('XADD q DELAY 5 * data delayed')
      q.pass(5)
      const first = q.work({ group, dies: true })
      assertAllDiffer(Object.values(first), 3)
      q.level = JOB_KEYS_LEVEL
      for (const dies of [true, false]) {
        q.pass(10)
        q.lines(`XGROUP REDRIVE q ${group}`)
        q.restart()
        assert.deepEqual(q.work({ group, dies }), first)
      }
    })

test('a stream that is no queue keeps its entries as they were added', () => {
  const q = new KeyedQueue(null)
  q.lines('XADD s DELAY 5 * data a')
  q.pass(5)
  q.lines('XGROUP CREATE s g 0', 'XGROUP CFGSET s g MAXDELIVERIES 1')
  q.work({ group: 'g', dies: true, streams: ['s'] })
  q.lines('XGROUP REDRIVE s g')
  assert.deepEqual(
    q.lines('XRANGE s - +').map(([, fields]) => fields),
    [0, 1].map(() => ['data', 'a']),
  )
})

test('a field that a client has forged gives no other key than a well-formed one', () => {
  const q = new KeyedQueue()
  q.lines('XADD q * data a @origin *', 'XADD q * data b @origin *')
  assertAllDiffer(Object.values(q.work()), 2)
})

/** Has a dead job, waiting ones, delayed ones and a backlog. */
function mixed(level: number, partitions = 0): KeyedQueue {
  const q = new KeyedQueue({}, level, partitions)
  for (const [i, key] of q.keys.entries()) q.lines(`XADD ${key} * data dead${i}`)
  q.work({ dies: true })
  q.pass(5)
  for (const [i, key] of q.keys.entries())
    q.lines(`XADD ${key} * data plain${i}`, `XADD ${key} DELAY 50 * data delayed${i}`)
  for (let n = 0; n < 4 && partitions === 0; n += 1)
    q.lines(`XADD q TENANTS * data acme${n} @tenant acme order o`)
  return q
}

function finish(q: KeyedQueue, ms: number): Record<string, string> {
  q.pass(ms)
  for (const key of q.keys) q.lines(`XGROUP REDRIVE ${key} workers`)
  return q.work()
}

for (const level of [LEVEL_OF_0_6, JOB_KEYS_LEVEL])
  for (const [from, to, ahead] of [
    [0, 0, 500],
    [0, 0, 5],
    [0, 3, 500],
    [2, 0, 500],
    [2, 3, 5],
  ])
    test(`a backup of level ${level} with ${from} partitions keeps its keys in ${to}, made ${ahead} ms later`, t => {
      t.after(useSmallWindows({ jobs: 2 }))
      const old = mixed(level, from)
      const form = { database: 0, name: 'q', count: to }
      const backup = old.backUp(
        from === to ? undefined : reshape(old.pastKeys, form, JOB_KEYS_LEVEL),
      )
      old.level = JOB_KEYS_LEVEL
      const keys = finish(old, 100)
      assertAllDiffer(Object.values(keys), from === 0 ? 7 : 6)

      const live = new KeyedQueue({}, JOB_KEYS_LEVEL, to)
      live.now += ahead
      live.lines(`XADD ${live.keys[0]} * data new`)
      const [running] = live.read('workers', live.keys[0])
      live.restore(backup)
      live.lines(`XNACK ${live.keys[0]} workers SILENT IDS 1 ${running.id}`)
      assert.deepEqual(finish(live, 2_000), { ...keys, new: running.key })
      assert.ok(!Object.values(keys).includes(running.key))
    })

test('a delayed job keeps its key if it arrives before the first worker', () => {
  const old = new KeyedQueue(null)
  old.lines('XADD q DELAY 5 * data a', 'XADD q DELAY 5 * data b', 'XADD q * data c')
  const backup = old.backUp()
  old.pass(5)
  old.define()
  const keys = old.work()
  assertAllDiffer(Object.values(keys), 3)
  for (const hasWorker of [false, true]) {
    const live = new KeyedQueue(hasWorker ? {} : null)
    live.restore(backup)
    live.pass(900)
    live.restart()
    live.define()
    assert.deepEqual(live.work(), keys)
  }
})

for (const level of [LEVEL_OF_0_6, JOB_KEYS_LEVEL])
  test(`a renamed copy of level ${level} keeps the old keys, and gives new jobs their own`, () => {
    const q = new KeyedQueue({}, level)
    q.lines('XADD q * data old')
    const copy = sentOf(underOtherKey(q.machine.keyspace.inspect('q'), 'q'))
    q.level = JOB_KEYS_LEVEL
    q.restore([['copy', copy]])
    q.lines('XADD q * data new', 'XADD copy * data new')
    const [live, copied] = [q.work(), q.work({ streams: ['copy'] })]
    assert.equal(copied.old, live.old)
    assert.notEqual(copied.new, live.new)
  })

test('each replay gives new keys, which last through retries and restores', () => {
  const q = new KeyedQueue({ ...KEPT, groups: ['audit'] })
  for (let n = 0; n < 20; n += 1) q.lines(`XADD q * data ${n}`)
  const runs = [q.work()]
  q.lines('XGROUP SETID q workers 0')
  const backups = [
    q.backUp(),
    q.backUp(reshape(q.pastKeys, { database: 0, name: 'q', count: 2 }, q.level)),
  ]
  runs.push(q.work({ dies: true }))
  q.lines('XGROUP REDRIVE q workers COUNT 100')
  assert.deepEqual(q.work(), runs[1])
  for (const [i, backup] of backups.entries()) {
    const live = new KeyedQueue(KEPT, JOB_KEYS_LEVEL, 2 * i)
    live.restore(backup)
    assert.deepEqual(live.work(), runs[1])
  }
  q.lines('XGROUP SETID q workers 0')
  q.restart()
  runs.push(q.work(), q.work({ group: 'audit' }))
  q.lines('XGROUP DESTROY q audit', 'XGROUP CREATE q audit 0', 'XGROUP CFGSET q audit LEASE 9999')
  runs.push(q.work({ group: 'audit' }))
  assertAllDiffer(runs.flatMap(Object.values), 100)
})

test('a slot move keeps the keys of a replay and of delayed jobs', () => {
  const ranges = rangesOfTags(['q'])
  const source = new KeyedQueue(KEPT)
  source.must({ kind: 'own', ranges })
  source.lines('XADD q * data replayed', 'XADD q DELAY 50 * data delayed')
  source.work()
  source.lines('XGROUP SETID q workers 0')
  const twin = new KeyedQueue(null)
  twin.restore(source.backUp())
  twin.pass(100)
  const keys = twin.work()
  assertAllDiffer(Object.values(keys), 2)
  const target = new KeyedQueue(null)
  target.must({ kind: 'own', ranges: rangesOfTags(['other']) })
  new Move(source, target, ranges).finish()
  target.pass(100)
  assert.deepEqual(target.work(), keys)
})

test('a replay of some jobs leaves the keys of the later ones alone', () => {
  const q = new KeyedQueue(KEPT)
  for (let n = 0; n < 20; n += 1) q.lines(`XADD q * data ${n}`)
  const unreplayed = new KeyedQueue(null)
  unreplayed.restore(q.backUp())
  const first = unreplayed.work()
  for (const { id } of q.read('workers', 'q', 10)) q.lines(`XACK q workers ${id}`)
  q.lines('XGROUP SETID q workers 0')
  const changed = Object.entries(q.work()).filter(([data, key]) => key !== first[data])
  assert.deepEqual(
    changed.map(([data]) => Number(data)),
    [0, 1, 2, 3, 4, 5, 6, 7, 8, 9],
  )
})
