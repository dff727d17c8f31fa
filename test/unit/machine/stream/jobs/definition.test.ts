// XJOB DEFINE and XJOB JOIN, on a leader whose followers must stay equal.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../../src/base/argv.ts'
import { OOM_RETRY_LEVEL, SHARED_QUEUES_LEVEL } from '../../../../../src/base/level.ts'
import { partitionKeysOf } from '../../../../../src/base/partitions.ts'
import { Prng } from '../../../../sim/prng.ts'
import { mapOf } from '../../../../support/delivery/answers.ts'
import { Followers } from '../../../../support/delivery/followers.ts'
import { commandOf, Leader, shown } from '../../../../support/delivery/leader.ts'
import { markOf } from '../../run.ts'

class Queue extends Leader {
  readonly followers = new Followers(this, new Prng('definition'), 0.3)

  constructor() {
    super()
    this.level = SHARED_QUEUES_LEVEL
    this.onEntry = (entry, outcomes) => this.followers.follow(entry, outcomes)
  }

  words(...words) {
    const { buffer, start, end } = Argv.from(words)
    return shown(this.apply([buffer.subarray(start, end)])[0])
  }

  join(group, settings = {}, ...more) {
    return this.words('XJOB', 'JOIN', 'q', group, '', JSON.stringify(settings), ...more)
  }

  define(settings, ...more) {
    return this.words('XJOB', 'DEFINE', 'q', JSON.stringify(settings), ...more)
  }

  get described() {
    return mapOf(this.run('XJOB DESCRIBE q'))
  }
}

test('bad settings are refused with their cause, and make nothing', () => {
  const q = new Queue()
  for (const [json, why] of [
    ...['', 'null', '[]', '{', '{"lease":1}', '{"__proto__":1}'].map(json => [json, /JSON object/]),
    ...['{"rate":3}', '{"groups":[1]}', '{"paused":1}'].map(json => [json, /JSON object/]),
    ['{"groups":["\\ud800"]}', /JSON object/],
    ['{"leaseMs":0}', /the lease in ms must be a whole number/],
    ['{"backoffMs":[null,"2"]}', /the backoff in ms/],
    ['{"rate":[1,0]}', /RATE needs two positive numbers/],
    ['{"groups":[""]}', /the name of a group/],
    [' '.repeat(70_000), /at most 65536 bytes/],
  ]) {
    assert.match(q.words('XJOB', 'DEFINE', 'q', json), why)
    assert.match(q.words('XJOB', 'JOIN', 'q', 'g', '', json), why)
  }
  assert.match(q.join('g', { groups: ['h'] }), /configure the queue/)
  assert.match(q.join(''), /the name of a group/)
  assert.match(q.join('g', {}, 'HELD', '64', '0'), /HELD/)
  assert.match(q.join('g', {}, 'XX'), /^!NOGROUP/)
  assert.match(q.define({ rate: [1, 1] }, 'PARTITIONS', '2'), /cannot have a rate/)
  assert.match(q.run('XJOB DISCARD q'), /not that of a partition/)
  assert.equal(q.machine.keyspace.size, 0)
})

test('a change that is refused leaves no part behind', () => {
  const q = new Queue()
  q.run('XADD q 1-1 data 1')
  assert.match(q.define({ groups: ['a', 'b'], retentionMs: 5 }), /IDs of this stream are no times/)
  q.grant = { bytes: 16_384, isShort: true }
  assert.match(q.define({ groups: [...'abcdefghij'] }), /^!OOM/)
  assert.deepEqual(q.run('XINFO GROUPS q'), [])
  assert.deepEqual(q.join('workers'), [0, '{}', '{}'])
  q.grant = { bytes: 0, isShort: true }
  assert.deepEqual(q.join('workers', { leaseMs: 5 }), [0, '{}', '{}'])
})

test("a producer's worker that was held up joins when it repeats its command", () => {
  const q = new Queue()
  q.join('workers', { leaseMs: 500 })
  const join = doubtful => {
    const { buffer, start, end } = Argv.of(
      'XJOB',
      'JOIN',
      'q',
      'workers',
      '',
      '{}',
      'HELD',
      '0',
      doubtful,
    )
    const mark = markOf({ id: 'p', epoch: 1, sequence: 1 })
    return shown(q.apply([Buffer.concat([mark, buffer.subarray(start, end)])])[0])
  }
  assert.match(join('63'), /^!TRYAGAIN/)
  assert.deepEqual(join('0'), [0, '{}', '{}'])
})

test('an option in doubt holds a worker up only if it would be reset', () => {
  const q = new Queue()
  q.join('workers', { leaseMs: 500 })
  assert.match(q.join('workers', {}, 'HELD', '0', '63'), /^!TRYAGAIN/)
  assert.deepEqual(q.join('workers', { leaseMs: 700 }, 'HELD', '0', '63'), [0, '{}', '{}'])
  assert.deepEqual(q.join('search', {}, 'HELD', '0', '63'), [0, '{}', '{}'])
  assert.deepEqual(q.join('workers', {}, 'HELD', '1', '63'), [0, '{"leaseMs":700}', '{}'])
})

test('what a worker of 0.3 has set stays while it runs, and no longer', () => {
  const q = new Queue()
  q.run('XGROUP CREATE q workers 0 MKSTREAM')
  q.run(
    'XGROUP CFGSET q workers ORDERBY order CONSUMERTTL 3600000 LEASE 30000 MAXDELIVERIES 5 RATE 1 500',
  )
  q.run('XCFGSET q MAXLEN 9 ACKED')
  assert.deepEqual(q.join('workers', {}, 'HELD', '63', '0'), [
    0,
    '{"rate":[1,500],"keepFinished":9}',
    '{}',
  ])
  q.join('workers')
  assert.partialDeepStrictEqual(q.described, { 'rate-count': 0, maxlen: 0 })
})

test('a worker that has run since before the level records its options when it resumes', () => {
  const q = new Queue()
  q.level = OOM_RETRY_LEVEL
  assert.match(q.join('search'), /upgraded/)
  q.run('XGROUP CREATE q search 0 MKSTREAM')
  q.run('XGROUP CFGSET q search ORDERBY order CONSUMERTTL 3600000 LEASE 30000')
  q.run('XCFGSET q MAXLEN 9 ACKED')
  q.level = SHARED_QUEUES_LEVEL
  q.join('search', { keepFinished: 9 }, 'RESUME')
  assert.equal(q.described.managed, 1)
  q.join('workers')
  assert.equal(q.described.maxlen, 9)
})

test('the time limit of a group goes with the group', () => {
  const q = new Queue()
  q.define({ timeoutMs: 900 })
  q.join('search', { timeoutMs: 0 })
  q.run('XADD q * data 1')
  const limit = () => q.run('XREADGROUP GROUP search w WITHLEASE STREAMS q >')[0][1][0][4]
  assert.equal(limit(), 0)
  q.run('XGROUP DESTROY q search')
  q.join('search')
  assert.equal(limit(), 900)
})

test('below the level, a job still makes a plain queue beside partitions without a list', () => {
  const q = new Queue()
  q.run(`XGROUP CREATE ${partitionKeysOf('q', 64)[0]} workers 0 MKSTREAM`)
  assert.match(shown(q.apply([commandOf('XADD q * data 1')])[0]), /^!WRONGTYPE/)
  q.level = OOM_RETRY_LEVEL
  assert.match(q.run('XADD q * data 1'), /^\d+-0$/)
})
