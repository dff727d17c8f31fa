// No command destroys more than it says, or tells of another queue. Followers must stay equal.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { KEEPING_LEVEL } from '../../../../../src/base/level.ts'
import { Prng } from '../../../../sim/prng.ts'
import { deliveredOf, mapOf } from '../../../../support/delivery/answers.ts'
import { Followers } from '../../../../support/delivery/followers.ts'
import { Leader } from '../../../../support/delivery/leader.ts'

const HOUR = 3_600_000
const BEFORE = KEEPING_LEVEL - 1

class Queue extends Leader {
  readonly followers = new Followers(this, new Prng('keeping'), 0.1)

  constructor(level = KEEPING_LEVEL) {
    super()
    this.level = level
    this.onEntry = (entry, outcomes) => this.followers.follow(entry, outcomes)
  }

  join(settings = {}, more = '', group = 'workers') {
    return this.run(`XJOB JOIN q ${group} a ${JSON.stringify(settings)} ${more}`.trim())
  }

  define(settings, more = '') {
    return this.run(`XJOB DEFINE q ${JSON.stringify(settings)} ${more}`.trim())
  }

  take(key = 'q', group = 'workers') {
    return deliveredOf(this.run(`XREADGROUP GROUP ${group} w COUNT 1 STREAMS ${key} >`))[0]?.id
  }

  drain(group = 'workers') {
    for (let id = this.take('q', group); id; id = this.take('q', group))
      this.run(`XACK q ${group} ${id}`)
    this.pass(1_000)
    return this.run('XLEN q')
  }

  /** @returns how many entries the queue has afterwards */
  finish(count) {
    for (let i = 0; i < count; i += 1) this.run(`XADD q * data ${i}`)
    return this.drain()
  }

  pass(ms) {
    this.passUntil(this.now + ms)
  }
}

for (const form of ['TABLE *', '*'])
  for (const create of ['XJOB CREATE q 4 {}', 'XJOB DEFINE q {} PARTITIONS 4'])
    test(`a queue gets no partitions while it remembers an id: JOB ${form}, ${create}`, () => {
      const q = new Queue()
      const add = () => q.run(`XADD q JOB ${HOUR} ${form} data 1 id pay-1`)
      q.join()
      const [entry] = add()
      assert.equal(q.drain(), 0)
      assert.match(q.run(create), /^!ERR the name is taken .* remembers the ids .* shorten-ids/)
      assert.equal(mapOf(q.run('XJOB GET q ID pay-1')).state, 'done')
      assert.deepEqual([add()[0], q.run('XLEN q')], [entry, 0])
      q.pass(2 * HOUR)
      assert.equal(q.run(create)[0], 4)
    })

test('shortened ids, the ids of a twin, and ids in older entries do not keep a queue plain', () => {
  for (const [level, key, isShortened] of [
    [KEEPING_LEVEL, 'q', true],
    [KEEPING_LEVEL, '{q}', false],
    [BEFORE, 'q', false],
  ]) {
    const q = new Queue(level)
    q.join()
    q.run(`XADD ${key} JOB ${HOUR} TABLE * data 1 id a`)
    if (!isShortened) q.run(`XADD ${key} JOB ${HOUR} * data 1 id b`)
    q.drain()
    if (isShortened) q.run('XJOB SHORTEN q 1')
    q.pass(3_000)
    assert.equal(q.define({}, 'PARTITIONS 4')[0], 4)
  }
})

for (const keepFinished of [0, 2])
  test(`a worker's keepFinished of ${keepFinished} waits for the end of a retention`, () => {
    const q = new Queue()
    q.define({ retentionMs: HOUR })
    assert.deepEqual(q.join({ keepFinished }), [0, '{}', '{}'])
    assert.equal(q.finish(10), 10)
    q.join({ keepFinished })
    q.join({ keepFinished }, 'RESUME')
    q.join()
    assert.equal(q.finish(0), 10)
    q.pass(HOUR)
    assert.equal(q.finish(5), 5)
    q.define({ retentionMs: 0 })
    assert.equal(q.finish(0), keepFinished)
  })

for (const [settings, more] of [[{ keepFinished: 2 }], [{ keepFinished: 2 }, 'RESUME'], [{}]])
  test(`a retention that a worker has cut at an older level is whole again: ${JSON.stringify(settings)} ${more}`, () => {
    const q = new Queue(BEFORE)
    q.define({ retentionMs: HOUR })
    q.join({ keepFinished: 2 })
    assert.equal(q.finish(10), 2)
    q.level = KEEPING_LEVEL
    q.join(settings, more)
    assert.equal(q.finish(10), 12)
    q.define({ retentionMs: 0 })
    assert.equal(q.finish(0), 2)
  })

test('both limits apply if configure gives both, and no worker lowers them', () => {
  const q = new Queue()
  q.join({ keepFinished: 1 })
  q.define({ retentionMs: HOUR, keepFinished: 4 })
  for (const settings of [{}, { keepFinished: 1 }, { keepFinished: 4 }]) {
    q.join(settings)
    assert.equal(q.finish(10), 4)
  }
})

test('the first worker of a stream that has another use deletes nothing', () => {
  for (const [fields, use] of [
    ['data 1', 'XGROUP CREATE q audit $'],
    ['data 1', 'XCFGSET q MAXLEN 100'],
    ['data 1', `XCFGSET q MAXAGE ${HOUR}`],
    ['item book', 'XLEN q'],
  ]) {
    const q = new Queue()
    for (let i = 0; i < 5; i += 1) q.run(`XADD q * ${fields}`)
    q.run(use)
    q.join()
    assert.equal(q.drain(), 5, use)
    q.join()
    assert.equal(q.finish(1), 6, use)
    q.run('XGROUP DESTROY q audit')
    q.define({ retentionMs: 0, keepFinished: 0 })
    assert.equal(q.finish(0), 0, use)
  }
})

test('the jobs that have waited for a first worker are deleted when they are done', () => {
  const q = new Queue()
  for (const fields of ['junk 1', 'data 1', 'data 2']) q.run(`XADD q * ${fields}`)
  q.define({ groups: ['search'] })
  q.join()
  q.drain('search')
  assert.equal(q.drain(), 0)
})

test('PARKED chooses the jobs that wait for a cell, and is unknown to older entries', () => {
  const q = new Queue()
  q.join({ backoffMs: [HOUR, HOUR] })
  const park = id => {
    q.run(`XADD q JOB ${HOUR} TABLE * data 1 id ${id}`)
    const entry = q.take()
    q.run(`XJOB OPEN q w ${entry} 1 go signal ${HOUR}`)
    q.run(`XJOB PARK q w ${entry} 1 1 go`)
  }
  const listed = words => q.run(`XJOB LIST q delayed 0 9 ${words}`)[1].map(job => mapOf(job).id)
  const remove = (id, parked) => q.run(`XJOB REMOVE q ID ${id} IF delayed PARKED ${parked}`)
  for (const id of ['parked', 'failed']) park(id)
  q.run('XJOB SIGNAL q ID failed go 1')
  q.run(`XNACK q workers FAIL IDS 1 ${q.take()}`)
  q.run(`XADD q JOB ${HOUR} TABLE DELAY ${HOUR} * data 1 id later`)
  assert.deepEqual([listed('PARKED 1'), listed('PARKED 0')], [['parked'], ['failed', 'later']])
  assert.deepEqual([remove('parked', 0), remove('later', 1), remove('failed', 1)], [0, 0, 0])
  assert.match(remove('parked', 'yes'), /^!ERR syntax/)
  park('woken')
  q.run('XJOB SIGNAL q ID woken go 1')
  assert.deepEqual([remove('woken', 0), remove('woken', 1)], [0, 0])
  assert.deepEqual([remove('parked', 1), remove('later', 0), remove('failed', 0)], [1, 1, 1])
  assert.match(new Queue(BEFORE).run('XJOB REMOVE q ID a IF delayed PARKED 0'), /^!ERR syntax/)
})

for (const [key, twin] of [
  ['secret', '{secret}'],
  ['{secret}', 'secret'],
])
  test(`the counts of ${twin} leave out the jobs of ${key}`, () => {
    const q = new Queue()
    const fill = (name, count) => {
      q.run(`XJOB JOIN ${name} workers a {}`)
      for (let i = 0; i < count; i += 1) {
        q.run(`XADD ${name} JOB ${HOUR} * data 1 id ${name}${i}`)
        q.run(`XNACK ${name} workers FATAL IDS 1 ${q.take(name)}`)
        q.run(`XADD ${name} DELAY ${HOUR} * data 1`)
        q.run(`XADD ${name} EVERY s${i} ${HOUR} * data 1`)
      }
      q.pass(100)
    }
    const counts = name => {
      const { delayed, dead, recurring } = mapOf(q.run(`XJOB DESCRIBE ${name}`))
      return [delayed, dead, recurring]
    }
    fill(key, 3)
    assert.deepEqual(counts(twin), [0, 0, 0])
    assert.equal(mapOf(q.run(`XJOB DESCRIBE ${twin}`))['id-strings'], 0)
    fill(twin, 1)
    assert.deepEqual([...counts(key), ...counts(twin)], [3, 3, 3, 1, 1, 1])
    assert.equal(mapOf(q.run(`XINFO SETTINGS ${twin} workers`)).dead, 1)
  })
