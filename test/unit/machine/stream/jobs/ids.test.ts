// A job is found by its id for as long as it exists, and by an entry that it has left. Followers must stay equal.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SHARED_QUEUES_LEVEL } from '../../../../../src/base/level.ts'
import { REMEMBER_DEFAULT } from '../../../../../src/machine/stream/jobs/format.ts'
import { TRAIL_STEPS_MAX } from '../../../../../src/machine/stream/jobs/trail.ts'
import { Prng } from '../../../../sim/prng.ts'
import { deliveredOf, mapOf } from '../../../../support/delivery/answers.ts'
import { Followers } from '../../../../support/delivery/followers.ts'
import { commandOf, Leader } from '../../../../support/delivery/leader.ts'

const HOUR = 3_600_000
const DAY = 24 * HOUR
const NEEDS_ID = /^!ERR the job needs an id/

class Queue extends Leader {
  readonly followers = new Followers(this, new Prng('ids'), 0.1)

  constructor(level = SHARED_QUEUES_LEVEL, kept = 0) {
    super()
    this.level = level
    this.onEntry = (entry, outcomes) => this.followers.follow(entry, outcomes)
    this.run('XGROUP CREATE q workers 0 MKSTREAM')
    this.run(`XGROUP CFGSET q workers LEASE ${30 * DAY} MAXDELIVERIES 1`)
    this.run(`XCFGSET q MAXLEN ${kept} ACKED`)
  }

  add(id, rememberMs = 1_000, options = '') {
    return this.run(`XADD q JOB ${rememberMs} ${options} * data 1 id ${id} keep-result 1`)
  }

  take() {
    return deliveredOf(this.run('XREADGROUP GROUP workers w COUNT 1 STREAMS q >'))[0]?.id
  }

  kill() {
    assert.equal(this.run(`XNACK q workers FATAL IDS 1 ${this.take()}`), 1)
  }

  job(name, by = 'ID') {
    return mapOf(this.run(`XJOB GET q ${by} ${name}`))
  }

  /** Lets time pass, and then removes what has expired. @returns how many entries that took */
  pass(ms) {
    this.passUntil(this.now + ms)
    for (let entries = 0; ; entries += 1) {
      const task = this.machine.leaderTask(this.now)
      if (task === null) return entries
      assert.ok(entries < 100, 'the expiry ends')
      this.apply([task.buffer.subarray(task.start, task.end)])
    }
  }

  /** Expired keys count too, until they are removed. */
  get stored() {
    return ['{q}:id:a', '{q}:job:a'].filter(key => this.machine.keyspace.recordOf(key) !== null)
  }
}

for (const [when, pass] of [
  ['the leader removes expired keys', (q, ms) => q.pass(ms)],
  ['the clock jumps', (q, ms) => q.passUntil(q.now + ms)],
] as const)
  test(`a job keeps its id in every state until it is done, while ${when}`, () => {
    const q = new Queue()
    const expectAfterADay = facts => {
      pass(q, DAY)
      assert.partialDeepStrictEqual(q.job('a'), facts)
    }
    q.add('a', 1, `DELAY ${DAY + 1}`)
    expectAfterADay({ state: 'delayed' })
    expectAfterADay({ state: 'waiting' })
    q.kill()
    expectAfterADay({ state: 'dead' })
    assert.equal(q.run('XJOB RETRY q ID a'), 1)
    const entry = q.take()
    pass(q, DAY)
    q.run(`XCLAIM q workers w RENEW ${entry} 1 40`)
    expectAfterADay({ state: 'running', progress: '40' })
    q.run(`XACK q workers RESULTS ${entry} VALUE 7`)
    assert.partialDeepStrictEqual(q.job('a'), { state: 'done', result: '7' })
    q.pass(1)
    assert.deepEqual(q.stored, [])
    q.followers.restore()
  })

test('a record from version 14 is kept after the upgrade, and not before', () => {
  const q = new Queue(SHARED_QUEUES_LEVEL - 1)
  q.add('early')
  q.add('a', 5_000)
  q.pass(2_000)
  q.level = SHARED_QUEUES_LEVEL
  q.pass(DAY)
  assert.deepEqual([q.job('early'), q.job('a').state], [{}, 'waiting'])
  assert.deepEqual([q.run('XJOB REMOVE q ID a'), q.run('XLEN q'), q.stored], [1, 1, []])
})

for (const [state, ...lines] of [
  ['waiting', 'XTRIM q MAXLEN 0'],
  ['waiting', 'XDEL q $'],
  ['waiting', 'DEL q'],
  ['waiting', 'PEXPIRE q 1'],
  ['waiting', 'XCFGSET q MAXLEN 1 KEEPREF', 'XADD q * data 2'],
  ['waiting', 'XCFGSET q MAXLEN -1', 'XGROUP SETID q workers +'],
  ['waiting', 'DEL q', 'XADD q $ data 1 id other'],
  ['expiring'],
  ['running', 'XDEL q $'],
  ['delayed', 'XDEL {q}:later $'],
  ['delayed', 'XTRIM {q}:later MAXLEN 0'],
  ['delayed', 'DEL {q}:later'],
  ['dead', 'XDEL {q}:dead:workers $'],
  ['dead', 'DEL {q}:dead:workers'],
])
  test(`a job that is ${state} leaves no key after ${lines.join(', ') || 'its TTL'}`, () => {
    const q = new Queue()
    q.add('a', 1_000, { delayed: `DELAY ${2 * DAY}`, expiring: `TTL ${DAY + 1}` }[state] ?? '')
    if (state === 'running') q.take()
    if (state === 'dead') q.kill()
    q.pass(DAY)
    assert.deepEqual(q.stored, ['{q}:job:a'])
    const id = String(q.job('a').entry).replace(/^\w+:/, '')
    for (const line of lines) assert.doesNotMatch(String(q.run(line.replace('$', id))), /^!/)
    q.pass(2)
    q.pass(state === 'delayed' ? DAY + HOUR : HOUR)
    assert.deepEqual(q.stored, [])
    q.followers.restore()
  })

test('a waiting job with a short time costs few renewals', () => {
  const q = new Queue()
  q.add('a', 1)
  let entries = 0
  for (let second = 0; second < 3_600; second += 1) entries += q.pass(1_000)
  assert.deepEqual([entries, q.job('a').state], [8, 'waiting'])
})

test('a write over an expired record stays, and ordinary keys with such a name expire', () => {
  const q = new Queue()
  q.add('a')
  q.run('SET {q}:job:b mine PX 5')
  q.passUntil(q.now + DAY)
  assert.deepEqual([q.run('GET {q}:job:b'), q.run('PTTL {q}:job:a')], [null, 0])
  q.run('SET {q}:job:a mine')
  q.pass(DAY)
  assert.equal(q.run('GET {q}:job:a'), 'mine')
})

test('after an explicit time the id names the newer job, and the older one does not touch its record', () => {
  const q = new Queue()
  const [older] = q.add('a')
  q.pass(999)
  assert.deepEqual(q.add('a'), [older, 1])
  q.pass(1)
  const [newer, isDuplicate] = q.add('a')
  q.pass(DAY)
  assert.deepEqual([isDuplicate, q.job('a').entry], [0, newer])
  q.kill()
  assert.equal(q.job(older, 'ENTRY').state, 'dead')
  assert.equal(q.run(`XJOB REMOVE q ENTRY ${older}`), 1)
  assert.partialDeepStrictEqual(q.job('a'), { state: 'waiting', entry: newer })
})

test('the default is one day from when the job is due, and other times count from the add', () => {
  const takenFor = (rememberMs, level = SHARED_QUEUES_LEVEL) => {
    const q = new Queue(level)
    q.add('a', rememberMs, `DELAY ${7 * DAY}`)
    return q.run('PTTL {q}:id:a')
  }
  assert.deepEqual(
    [takenFor(REMEMBER_DEFAULT), takenFor(DAY), takenFor(REMEMBER_DEFAULT, 14)],
    [8 * DAY, DAY, DAY + 1],
  )
  const q = new Queue()
  const add = () => q.add('a', REMEMBER_DEFAULT, `DELAY ${7 * DAY}`)[1]
  add()
  q.pass(2 * DAY)
  assert.deepEqual([add(), q.run('XJOB REMOVE q ID a'), q.run('XLEN {q}:later')], [1, 1, 0])
  assert.deepEqual([add(), q.run('XJOB RETRY q ID a'), q.run('PTTL {q}:id:a')], [0, 1, DAY])
})

for (const kept of [0, -1])
  test(`every entry that a job has had names it until it is done, with MAXLEN ${kept}`, () => {
    const q = new Queue(SHARED_QUEUES_LEVEL, kept)
    const entries = [`later:${q.run('XADD q DELAY 50 * data 1')}`]
    const expect = state => {
      const { entry } = q.job(entries[0], 'ENTRY')
      entries.push(String(entry))
      for (const each of entries)
        assert.partialDeepStrictEqual(q.job(each, 'ENTRY'), { state, entry })
      q.pass(10)
    }
    q.pass(50)
    for (let round = 0; round < 2; round += 1) {
      expect('waiting')
      q.kill()
      expect('dead')
      assert.equal(q.run(`XJOB RETRY q ENTRY ${entries[0]}`), 1)
    }
    q.followers.restore()
    q.run(`XACK q workers ${q.take()}`)
    q.run('XADD q * data 2')
    for (const each of entries) assert.equal(q.run(`XJOB GET q ENTRY ${each}`), null)
  })

test('a job that is gone is known to be gone, although others wait and have died', () => {
  const q = new Queue()
  const entries = [q.run('XADD q * data 1'), `later:${q.run('XADD q DELAY 50 * data 1')}`]
  for (const options of ['', '', 'DELAY 1']) q.run(`XADD q ${options} * data 1`)
  const removeAll = () => entries.map(entry => q.run(`XJOB REMOVE q ENTRY ${entry}`))
  assert.deepEqual(removeAll(), [1, 1])
  q.kill()
  q.kill()
  q.run('XGROUP REDRIVE q workers COUNT 1')
  q.pass(100)
  assert.deepEqual(removeAll(), [0, 0])
})

test('a job that died at version 14 is found by the note of its dead letter', () => {
  const q = new Queue(SHARED_QUEUES_LEVEL - 1)
  const entries = [1, 2].map(n => q.run(`XADD q * data ${n}`))
  q.kill()
  assert.equal(q.run(`XJOB RETRY q ENTRY ${entries[0]}`), 0)
  q.level = SHARED_QUEUES_LEVEL
  q.kill()
  assert.deepEqual(
    entries.map(entry => q.job(entry, 'ENTRY').fields[1]),
    ['1', '2'],
  )
})

test('beyond the bound of the trail the error says so, until the jobs that could be meant are done', () => {
  const q = new Queue()
  const adds = Array(TRAIL_STEPS_MAX + 1).fill(commandOf('XADD q DELAY 50 * data 1'))
  const [first, second] = [0, 1].map(seq => `later:${q.now}-${seq}`)
  q.apply(adds)
  q.pass(50)
  q.followers.restore()
  assert.match(String(q.run(`XJOB REMOVE q ENTRY ${first}`)), NEEDS_ID)
  assert.match(String(q.run(`XJOB GET q ENTRY ${first}`)), NEEDS_ID)
  assert.equal(q.job(second, 'ENTRY').state, 'waiting')
  q.run(`XACK q workers ${q.take()}`)
  assert.equal(q.run(`XJOB GET q ENTRY ${first}`), null)
})
