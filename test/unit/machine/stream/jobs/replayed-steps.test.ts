// A replay runs a finished job with fresh steps, and lets an unfinished one go on.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { JOB_KEYS_LEVEL } from '../../../../../src/base/level.ts'
import { ExtentCache } from '../../../../../src/machine/stream/extents/extent-cache.ts'
import { deliveredOf, mapOf } from '../../../../support/delivery/answers.ts'
import { Leader } from '../../../../support/delivery/leader.ts'
import { StoredMachine } from '../../../../support/memory-extents.ts'
import { snapshotBytes } from '../../run.ts'
import { KEPT, KeyedQueue } from './keyed-queue.ts'

class Queue extends KeyedQueue {
  constructor(fields = '', level = JOB_KEYS_LEVEL) {
    super(KEPT, level)
    this.lines(`XADD q JOB 9999999 TABLE * data a id x${fields}`)
  }

  cell({ id, delivery }, name: string, kind = 'STEP'): string {
    return JSON.stringify(this.lines(`XJOB CELL q w ${id} ${delivery} ${name} ${kind}`))
  }

  step({ id, delivery }, name: string, result: string): void {
    this.lines(`XJOB OPEN q w ${id} ${delivery} ${name} STEP ${result}`)
  }

  park({ id, delivery }): void {
    this.lines(`XJOB OPEN q w ${id} ${delivery} go SIGNAL 9999999`)
    this.lines(`XJOB PARK q w ${id} ${delivery} 1 go`)
  }

  /** Runs the job with one step, and replays it. */
  replayed(end = 'XACK q workers') {
    const [first] = this.read()
    this.step(first, 'pay', 'first')
    this.lines(`${end} ${first.id}`, 'XGROUP SETID q workers 0')
    return this.read()[0]
  }
}

test('a replayed job has fresh steps, which level 16 refuses', () => {
  const q = new Queue()
  const job = q.replayed()
  assert.match(q.cell(job, 'pay'), /empty/)
  q.step(job, 'pay', 'second')
  assert.match(q.cell(job, 'pay'), /second/)
  const old = new Queue('', 16)
  assert.match(old.cell(old.replayed(), 'pay'), /was done before a seek/)
})

for (const end of ['XACK q workers', 'XNACK q workers FATAL IDS 1'])
  test(`a signal by id wakes the replay of a job after ${end}`, () => {
    const q = new Queue()
    const job = q.replayed(end)
    q.park(job)
    assert.deepEqual(q.read(), [])
    assert.equal(q.lines('XJOB SIGNAL q ID x go yes'), 'accepted')
    const [woken] = q.read()
    assert.equal(woken.key, job.key)
    assert.match(q.cell(woken, 'go', 'SIGNAL'), /yes/)
  })

test('a removal by id ends a parked replay', () => {
  const q = new Queue()
  q.park(q.replayed())
  assert.equal(q.lines('XJOB REMOVE q ID x'), 1)
  assert.equal(mapOf(q.lines('XJOB DESCRIBE q')).delayed, 0)
  assert.equal(q.lines('XJOB GET q ID x'), null)
})

test('a job whose replay has died is dead, and its retry goes on with the steps of that replay', () => {
  const q = new Queue()
  const job = q.replayed()
  q.step(job, 'pay', 'second')
  q.lines(`XNACK q workers FATAL IDS 1 ${job.id}`)
  assert.equal(q.get('ID x').state, 'dead')
  assert.equal(q.lines('XJOB RETRY q ID x'), 1)
  const [again] = q.read()
  assert.equal(again.key, job.key)
  assert.match(q.cell(again, 'pay'), /second/)
  q.lines(`XACK q workers ${again.id}`)
  assert.equal(q.get('ID x').state, 'done')
})

for (const fields of ['', ' order o']) {
  test(`a parked job with "${fields}" keeps its key and its steps through seeks`, () => {
    const q = new Queue(fields)
    const [first] = q.read()
    q.step(first, 'pay', 'first')
    q.park(first)
    q.lines('XGROUP SETID q workers 0')
    q.park(q.read()[0])
    q.lines('XGROUP SETID q workers 0', 'XGROUP SETID q workers 0')
    q.restart()
    const [again] = q.read()
    assert.equal(again.key, first.key)
    assert.match(q.cell(again, 'pay'), /first/)
  })

  test(`a running job with "${fields}" that ends after the seek is replayed with a new key`, () => {
    const q = new Queue(fields)
    const [first] = q.read()
    q.step(first, 'pay', 'first')
    q.lines('XGROUP SETID q workers 0', `XACK q workers ${first.id}`)
    const [again] = q.read()
    assert.notEqual(again.key, first.key)
    assert.match(q.cell(again, 'pay'), /empty/)
  })
}

test('a retry that waits for its order keeps its key and its steps through a seek', () => {
  const q = new Queue(' order o')
  const [first] = q.read()
  q.step(first, 'pay', 'first')
  q.lines(`XNACK q workers FATAL IDS 1 ${first.id}`, 'XADD q * data b order o', 'XJOB RETRY q ID x')
  const [other] = q.read()
  q.lines('XGROUP SETID q workers 0', `XACK q workers ${other.id}`)
  q.lines(`XACK q workers ${q.read()[0].id}`)
  const [again] = q.read()
  assert.deepEqual([again.data, again.key], ['a', first.key])
  assert.match(q.cell(again, 'pay'), /first/)
})

test('a replica foresees what it reads of a replay on disk', t => {
  const leader = new StoredMachine(
    new ExtentCache({ capacity: () => 2 ** 20, spanBytes: 1, onWanted() {} }),
  )
  const follower = new StoredMachine()
  const unforeseen = t.mock.method(follower.machine.extents.files, 'readNow')
  const q = Object.assign(new Leader(), { level: JOB_KEYS_LEVEL, machine: leader.machine })
  q.onEntry = ({ payload, index }) => follower.apply(payload, index, null)
  q.run(`XJOB DEFINE q ${JSON.stringify(KEPT)}`)
  q.run('slotcast.block-entries 4')
  for (let n = 0; n < 40; n += 1) q.run(`XADD q JOB 9999999 TABLE * data ${n} id ${n}`)
  const [dies, ...others] = deliveredOf(q.run('XREADGROUP GROUP workers w STREAMS q >'))
  q.run(`XNACK q workers FATAL IDS 1 ${dies.id}`)
  for (const { id } of others) q.run(`XACK q workers ${id}`)
  q.run('XGROUP SETID q workers 0')
  for (let n = 1; n <= 8; n += 1) q.run(`slotcast.close q ${String(n).padStart(16, '0')} 100`)
  assert.ok(q.machine.keyspace.inspect('q').storedBytes > 0)
  for (const id of [0, 5]) assert.equal(q.run(`XJOB SIGNAL q ID ${id} go 1`), 'accepted')
  assert.deepEqual([q.run('XJOB RETRY q ID 10'), q.run('XJOB REMOVE q ID 15')], [0, 1])
  assert.equal(unforeseen.mock.callCount(), 0)
  assert.ok(snapshotBytes(follower.machine).equals(snapshotBytes(q.machine)))
})

test('the attempt that a seek has found running can no longer write steps', () => {
  const q = new Queue()
  const [first] = q.read()
  q.lines('XGROUP SETID q workers 0')
  const [again] = q.read()
  assert.deepEqual([again.key, again.delivery], [first.key, 2])
  q.step(first, 'pay', 'late')
  assert.match(q.cell(again, 'pay'), /empty/)
})

for (const table of [' TABLE', '']) {
  test(`a done job${table} shows its data while the queue keeps it`, () => {
    const q = new KeyedQueue(KEPT)
    q.lines(`XADD q JOB 9999999${table} * data a id x`)
    q.work()
    const shown = () => [
      q.get('ID x').fields,
      ...['', ' NEWEST'].map(order => mapOf(q.lines(`XJOB LIST q DONE 0 9${order}`)[1][0]).fields),
    ]
    assert.deepEqual(shown(), Array(3).fill(['data', 'a', 'id', 'x']))
    q.lines('XTRIM q MAXLEN 0')
    assert.deepEqual(shown(), [null, null, null])
  })

  test(`a done job${table} tells that it was added without keep-result`, () => {
    const q = new KeyedQueue()
    q.lines(`XADD q JOB 9999999${table} * data a id x`)
    q.lines(`XADD q JOB 9999999${table} * data b id y keep-result 1`)
    q.work()
    q.restart()
    assert.deepEqual(
      [q.get('ID x')['discards-result'], q.get('ID y')['discards-result']],
      [1, undefined],
    )
  })
}
