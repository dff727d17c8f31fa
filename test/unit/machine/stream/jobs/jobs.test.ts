// Records, XJOB and the options for jobs, on a leader whose followers must stay equal.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { UNBOUNDED } from '../../../../../src/base/grant.ts'
import { JOBS_LEVEL } from '../../../../../src/base/level.ts'
import { JOB_STATES } from '../../../../../src/machine/stream/jobs/format.ts'
import { Prng } from '../../../../sim/prng.ts'
import { deliveredOf, mapOf } from '../../../../support/delivery/answers.ts'
import { Followers } from '../../../../support/delivery/followers.ts'
import { Leader } from '../../../../support/delivery/leader.ts'
import { IS_FULL } from '../../../../support/full.ts'

const DAY = 86_400_000

class Queue extends Leader {
  readonly followers = new Followers(this, new Prng('jobs'), 0.1)

  constructor(kept = 0) {
    super()
    this.level = JOBS_LEVEL
    this.onEntry = (entry, outcomes) => this.followers.follow(entry, outcomes)
    this.run('XGROUP CREATE q workers 0 MKSTREAM')
    this.run('XGROUP CFGSET q workers LEASE 1000 MAXDELIVERIES 2 BACKOFF 500 500 ORDERBY order')
    this.run(`XCFGSET q MAXLEN ${kept} ACKED`)
  }

  add(id, options = '', fields = '') {
    return this.run(`XADD q JOB ${DAY} ${options} * data 1 id ${id} keep-result 1 ${fields}`)
  }

  take() {
    return deliveredOf(this.run('XREADGROUP GROUP workers w COUNT 1 STREAMS q >'))[0]?.id
  }

  job(id, by = 'ID') {
    return mapOf(this.run(`XJOB GET q ${by} ${id}`))
  }

  pass(ms) {
    this.passUntil(this.now + ms)
  }

  list(state, cursor = '0') {
    const [next, jobs] = this.run(`XJOB LIST q ${state} ${cursor} 2`)
    return [...jobs.map(mapOf), ...(next === '0' ? [] : this.list(state, next))]
  }
}

test('a record follows its job through every state, and then expires', () => {
  const q = new Queue(-1)
  const expect = facts => assert.partialDeepStrictEqual(q.job('a'), facts)
  const [entry] = q.add('a', `DELAY ${3 * DAY}`)
  assert.deepEqual([q.add('a'), q.run('GET {q}:id:a')], [[entry, 1], entry])
  q.pass(2 * DAY)
  expect({ state: 'delayed', entry, 'due-at': q.now + DAY })
  q.pass(DAY)
  expect({ state: 'waiting' })
  const first = q.take()
  q.run(`XNACK q workers FAIL IDS 1 ${first} REASON why`)
  expect({ state: 'delayed', error: 'why', deliveries: 1 })
  assert.deepEqual(
    [q.run('XJOB RETRY q ID a'), q.take(), q.run('XJOB RETRY q ID a')],
    [1, first, 0],
  )
  assert.equal(q.run(`XNACK q workers FATAL IDS 1 ${first} DELIVERY 1`), 0)
  q.pass(11_000)
  expect({ state: 'dead', error: 'lease', deliveries: 2, worker: 'w' })
  assert.deepEqual(q.job(first, 'ENTRY'), {})
  q.run('XJOB RETRY q ID a')
  const second = q.take()
  assert.equal(q.run(`XACK q workers RESULTS ${second} VALUE 7 ${second} VALUE 8`), 1)
  expect({ state: 'done', result: '7', error: '', deliveries: 1, 'ended-at': q.now })
  q.pass(DAY)
  assert.deepEqual(q.job('a'), {})
})

test('a removal frees the id, also of a cancelled job, and the old attempt ends no new job', () => {
  const q = new Queue()
  q.run(`XDEL {q}:later ${q.add('a', 'DELAY 50')[0].slice('later:'.length)}`)
  assert.deepEqual(
    [q.job('a'), q.add('a')[1], q.run('XJOB REMOVE q ID a'), q.add('a')[1]],
    [{}, 1, 1, 0],
  )
  const old = q.take()
  q.run('DEL {q}:id:a')
  q.add('a')
  q.run(`XACK q workers ${old}`)
  assert.equal(q.job('a').state, 'waiting')
})

test('an ack succeeds without its result, and the record says why', () => {
  const q = new Queue()
  const [a, b] = ['a', 'b'].map(id => q.add(id) && q.take())
  q.run(`XACK q workers ${a}`)
  q.grant = { bytes: 0, isShort: true }
  assert.equal(q.run(`XACK q workers RESULTS ${b} VALUE 7`), 1)
  assert.partialDeepStrictEqual(q.job('a'), { state: 'done', error: 'its worker has sent none' })
  assert.partialDeepStrictEqual(q.job('b'), { state: 'done', result: '', error: 'memory was full' })
})

test('keys of others stay and are not shown', () => {
  const q = new Queue()
  q.run('MSET {q}:job:a mine {q}:id:b secret')
  assert.deepEqual([q.add('a')[1], q.add('b'), q.job('a')], [0, ['', 1], {}])
  assert.deepEqual([q.run('XJOB REMOVE q ID a'), q.run('GET {q}:job:a')], [0, 'mine'])
  const [entry] = q.add('c', 'DELAY 50')
  for (const job of ['ID c', `ENTRY ${entry}`])
    assert.deepEqual([q.run(`XJOB GET {q} ${job}`), q.run(`XJOB REMOVE {q} ${job}`)], [null, 0])
})

test('a schedule keeps its time when its data changes, and ends by its name', () => {
  const q = new Queue()
  for (let n = 0; n < 8; n += 1) {
    q.run(`XADD q EVERY tick 2000 * data ${n}`)
    q.pass(1_000)
  }
  assert.deepEqual(
    q.list('waiting').map(({ fields }) => fields[1]),
    ['1', '3', '5', '7'],
  )
  assert.partialDeepStrictEqual(q.list('recurring'), [{ schedule: 'tick', rule: '2000' }])
  assert.deepEqual([q.run('XJOB REMOVE q SCHEDULE tick'), q.list('recurring')], [1, []])
})

for (const rule of ['60000', '"* * * * *"'])
  test(`SKIP leaves out arrivals while the last one waits: ${rule}`, () => {
    const q = new Queue()
    for (let round = 0; round < 3; round += 1) {
      q.run(`XADD q EVERY tick ${rule} SKIP * data 1`)
      q.pass(300_000)
      assert.equal(q.run('XLEN q'), 1)
      q.run(`XACK q workers ${q.take()}`)
    }
  })

function randomLine(prng: Prng, q: Queue, entries: string[]): string {
  const id = `j${prng.below(12)}`
  const entry = prng.pick(entries.slice(-4))
  const job = prng.pick([`ID ${id}`, `ENTRY ${q.job(id).entry ?? entry}`])
  const add = `XADD q JOB ${DAY} ${prng.pick(['', '', 'DELAY 400'])} * data 1 id ${id} order ${prng.below(6)}`
  return prng.pick([
    ...[add, add, add, `XJOB RETRY q ${job}`, `XJOB REMOVE q ${job}`],
    `XACK q workers RESULTS ${entry} VALUE 1`,
    `XNACK q workers ${prng.pick(['FAIL', 'FATAL', 'SILENT'])} IDS 1 ${entry}`,
    `XCLAIM q workers w RENEW ${entry} 1 ${prng.pick(['""', '50'])}`,
    'XREADGROUP GROUP workers w RESUME WITHLEASE STREAMS q 0',
    'XGROUP REDRIVE q workers COUNT 1',
  ])
}

test('after random commands, lists, counts and records agree', () => {
  for (let seed = 1; seed <= (IS_FULL ? 40 : 2); seed += 1) {
    const prng = new Prng(`jobs ${seed}`)
    const q = new Queue(-(seed % 2))
    const entries = ['1-1']
    for (let step = 0; step < 250; step += 1) {
      q.grant = prng.chance(0.1) ? { bytes: 0, isShort: true } : UNBOUNDED
      assert.doesNotMatch(String(q.run(randomLine(prng, q, entries))), /^!ERR/)
      q.grant = UNBOUNDED
      if (prng.chance(0.3)) entries.push(q.take() ?? '1-1')
      q.pass(prng.below(200))
      const counts = mapOf(q.run('XJOB DESCRIBE q'))
      const listed = JOB_STATES.flatMap(state => q.list(state))
      for (const { id, state } of listed) assert.equal(q.job(id).state, state)
      assert.deepEqual(
        listed.map(({ id }) => `{q}:id:${id}`).sort(),
        q.run('KEYS {q}:id:*').toSorted(),
      )
      // A removed job counts as running until its handler ends.
      for (const state of ['delayed', 'waiting', 'dead'])
        assert.equal(
          listed.filter(job => job.state === state).length,
          counts[state],
          `${state} ${seed}/${step}`,
        )
    }
    q.followers.restore()
  }
})
