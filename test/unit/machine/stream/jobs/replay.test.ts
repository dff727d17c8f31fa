// A group that is set back runs each job once, on a leader whose followers must stay equal.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FENCE_LEVEL, JOB_KEYS_LEVEL } from '../../../../../src/base/level.ts'
import { RETRIES_MAX, Retries } from '../../../../../src/machine/stream/jobs/retries.ts'
import { Prng } from '../../../../sim/prng.ts'
import { deliveredOf, mapOf } from '../../../../support/delivery/answers.ts'
import { Followers } from '../../../../support/delivery/followers.ts'
import { Leader } from '../../../../support/delivery/leader.ts'

const DAY_MS = 86_400_000

/** A queue with the jobs 1 to 4, which were added a second apart. */
class Queue extends Leader {
  readonly followers = new Followers(this, new Prng('replay'), 0.3)
  readonly entries: string[] = []

  constructor(
    settings: object = { retentionMs: DAY_MS },
    more = (_n: number) => '',
    level = FENCE_LEVEL,
  ) {
    super()
    this.level = level
    this.onEntry = (entry, outcomes) => this.followers.follow(entry, outcomes)
    this.run(`XJOB DEFINE q ${JSON.stringify(settings)}`)
    for (const n of [1, 2, 3, 4]) {
      const fields = more(n)
      const added = this.run(
        `XADD q ${fields.includes('id') ? 'JOB 9999999' : ''} * data ${n} ${fields}`,
      )
      this.entries[n] = String([added].flat()[0])
      this.now += 1_000
    }
  }

  /** Runs all that the group gets. @returns the jobs in their order */
  work(dying = '', group = 'workers'): string {
    let ran = ''
    for (let empty = 0; empty < 2;) {
      const [job] = deliveredOf(this.run(`XREADGROUP GROUP ${group} w COUNT 1 STREAMS q >`))
      empty = job === undefined ? empty + 1 : 0
      if (job === undefined) continue
      const data = String(this.run(`XRANGE q ${job.id} ${job.id}`)[0][1][1])
      ran += data
      this.run(
        dying.includes(data)
          ? `XNACK q ${group} FATAL IDS 1 ${job.id}`
          : `XACK q ${group} ${job.id}`,
      )
    }
    this.now += 1_000
    this.followers.restore()
    return ran
  }

  redrive(group = 'workers'): void {
    assert.ok(Number(this.run(`XGROUP REDRIVE q ${group}`)) > 0)
  }

  replay(group = 'workers', after = '0'): string {
    this.run(`XGROUP SETID q ${group} ${after}`)
    return this.work('', group)
  }

  get waiting(): unknown {
    return mapOf(this.run('XJOB DESCRIBE q')).waiting
  }

  get retryCount(): number {
    return this.machine.keyspace.peek('q').trail?.retries.size ?? 0
  }
}

for (const [what, more] of Object.entries({
  'plain jobs': () => '',
  'jobs with ids': (n: number) => `id j${n}`,
  'jobs with one order': () => 'order k',
  'jobs with ids and orders': (n: number) => `id j${n} order k${n % 2}`,
}))
  test(`a replay runs each of four ${what} once, after the second has died and was retried`, () => {
    for (const settings of [{ retentionMs: DAY_MS }, { keepFinished: 100 }, { keepFinished: -1 }])
      for (const retry of ['XGROUP REDRIVE q workers', 'XJOB RETRY q ENTRY #']) {
        const q = new Queue(settings, more)
        assert.equal(q.work('2'), '1234')
        assert.equal(q.run(retry.replace('#', q.entries[2] as string)), 1)
        assert.equal(q.work(), '2')
        q.followers.takeOver()
        for (const _ of ['a seek', 'its repetition']) q.run('XGROUP SETID q workers 0')
        assert.equal(q.waiting, 4)
        assert.deepEqual([q.work(), q.replay(), q.waiting], ['1234', '1234', 0])
      }
  })

test('earlier versions replay the retry too', () => {
  const q = new Queue(undefined, undefined, FENCE_LEVEL - 1)
  q.work('2')
  q.redrive()
  assert.deepEqual([q.work(), q.replay()], ['2', '12342'])
})

test('a job that has died several times runs once, wherever the replay begins', () => {
  const q = new Queue()
  q.work('23')
  for (const dying of ['23', '2', '']) {
    q.redrive()
    q.work(dying)
  }
  const replays = ['0', ...q.entries.slice(1)].map(after => q.replay('workers', after))
  assert.deepEqual(replays, ['1234', '234', '342', '423', '23'])
})

test('a job that dies again in a replay still runs once in the next', () => {
  const q = new Queue()
  q.work('2')
  q.run('XGROUP SETID q workers 0')
  q.work('2')
  q.redrive()
  assert.deepEqual([q.work(), q.replay()], ['22', '1234'])
})

for (const [when, commands] of Object.entries({
  waits: ['XGROUP REDRIVE q workers', 'XGROUP SETID q workers 0'],
  'is in a backoff': ['XGROUP REDRIVE q workers', 'fail', 'XGROUP SETID q workers 0'],
  'is made after the seek': ['XGROUP SETID q workers 0', 'XJOB RETRY q ID j2'],
}))
  test(`a retry that ${when} runs in place of the first entry, and ends its record`, () => {
    const q = new Queue(undefined, n => `id j${n}`)
    q.work('2')
    for (const line of commands)
      if (line !== 'fail') q.run(line)
      else {
        const [{ id }] = deliveredOf(q.run('XREADGROUP GROUP workers w STREAMS q >'))
        q.run(`XNACK q workers FAIL IDS 1 ${id}`)
      }
    const states = () =>
      ['ID j2', `ENTRY ${q.entries[2]}`].map(job => mapOf(q.run(`XJOB GET q ${job}`)).state)
    assert.deepEqual([q.waiting, states()], [4, ['waiting', 'waiting']])
    assert.deepEqual([q.work(), states()], ['1342', ['done', 'done']])
    assert.equal(q.replay(), '1234')
  })

test("each group's replay has each job once, whichever groups have retried it", () => {
  const q = new Queue({ retentionMs: DAY_MS, groups: ['audit', 'search'] })
  q.work('2')
  q.work('23', 'audit')
  q.redrive('audit')
  q.redrive()
  const groups = ['workers', 'audit', 'search']
  assert.deepEqual(
    groups.map(group => q.work('', group)),
    ['2', '23', '1234'],
  )
  assert.deepEqual(
    groups.map(group => q.replay(group)),
    ['1234', '1234', '1234'],
  )
  q.run('XGROUP CREATE q new 0')
  assert.equal(q.work('', 'new'), '1234')
  for (const create of ['XGROUP CREATE q audit 0', 'XJOB DEFINE q {"groups":["audit"]}']) {
    q.run('XGROUP DESTROY q audit')
    q.run(create)
    assert.equal(q.work('', 'audit'), '1423')
  }
})

test('the retry stands for a first entry that is gone', () => {
  for (const [line, expected] of [
    ['XDEL q #', '1342'],
    ['XJOB DEFINE q {"keepFinished":3}', '342'],
  ]) {
    const q = new Queue()
    q.work('2')
    q.redrive()
    q.work()
    q.run(line.replace('#', q.entries[2]))
    assert.equal(q.replay(), expected)
  }
})

test('a letter of an earlier stream hides no job that has got its ID', () => {
  const q = new Queue()
  q.work('2')
  q.run('DEL q')
  q.run(`XJOB DEFINE q {"keepFinished":-1}`)
  q.run(`XADD q ${q.entries[2]} data 9`)
  q.redrive()
  assert.deepEqual([q.work(), q.replay()], ['92', '92'])
})

test('a queue forgets its retries with their entries, and notes none if it keeps no jobs', () => {
  for (const [settings, count] of [
    [{ retentionMs: DAY_MS }, 2],
    [{ keepFinished: 0 }, 0],
  ] as const) {
    const q = new Queue(settings)
    q.work('23')
    q.redrive()
    q.work()
    assert.equal(q.retryCount, count)
    q.passUntil(q.now + 2 * DAY_MS)
    assert.equal(q.retryCount, 0)
  }
  const retries = new Retries()
  for (let seq = 0; seq < RETRIES_MAX + 10; seq += 1)
    retries.add({ entryId: { ms: 2, seq }, earlier: { ms: 1, seq } })
  assert.equal(retries.size, RETRIES_MAX)
})

test('the skips of a replay count as memory until it has passed them', () => {
  const q = new Queue()
  q.work('23')
  q.redrive()
  q.work()
  const stream = () => q.machine.keyspace.peek('q')
  const before = stream().memoryWithoutGroups()
  q.run('XGROUP SETID q workers 0')
  assert.ok(stream().memoryWithoutGroups() > before)
  assert.deepEqual([q.work(), stream().lineage.skips.size], ['1234', 0])
})

test('a job that has died in its first run and in a replay runs once in the next, also if its entry is gone', () => {
  const q = new Queue({ keepFinished: 4 }, () => '', JOB_KEYS_LEVEL)
  assert.equal(q.work('1'), '1234')
  q.run('XGROUP SETID q workers 0')
  assert.equal(q.work('1'), '1234')
  q.run('XADD q * data 5')
  assert.equal(q.work(), '5')
  q.redrive()
  assert.equal(q.work(), '11')
  assert.equal(q.replay(), '451')
})
