// XJOB LIST with NEWEST, on a leader whose followers must stay equal.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SHARED_QUEUES_LEVEL } from '../../../../../src/base/level.ts'
import { Keyspace } from '../../../../../src/machine/keys/keyspace.ts'
import { BlockCursor } from '../../../../../src/machine/stream/block.ts'
import { LATEST_DONE_MAX } from '../../../../../src/machine/stream/jobs/latest-done.ts'
import { KEYS_SCANNED_MAX } from '../../../../../src/machine/stream/jobs/listing.ts'
import { Prng } from '../../../../sim/prng.ts'
import { deliveredOf, mapOf } from '../../../../support/delivery/answers.ts'
import { Followers } from '../../../../support/delivery/followers.ts'
import { commandOf, Leader } from '../../../../support/delivery/leader.ts'

const numbers = (count: number): number[] => Array.from({ length: count }, (_, n) => n)

class Queue extends Leader {
  readonly followers: Followers | null

  /** @param random gives it followers */
  constructor(level = SHARED_QUEUES_LEVEL, random: Prng | null = null) {
    super()
    this.followers = random && new Followers(this, random, 0.02)
    this.onEntry = (entry, outcomes) => this.followers?.follow(entry, outcomes)
    this.level = level
    this.run('XGROUP CREATE q workers 0 MKSTREAM')
    this.run('XGROUP CFGSET q workers LEASE 1000000')
  }

  /** Adds jobs, and returns their entries once they run. */
  start(ids: readonly string[]): string[] {
    this.apply(ids.map(id => commandOf(`XADD q JOB 10000000 * data 1 id ${id}`)))
    const read = this.run(`XREADGROUP GROUP workers w COUNT ${ids.length} STREAMS q >`)
    return deliveredOf(read).map(({ id }) => id)
  }

  fill(keys: number): void {
    this.run(
      `MSET ${numbers(keys)
        .map(n => `{q}other${this.index}.${n} 1`)
        .join(' ')}`,
    )
  }

  page(state: string, cursor: string, count: number) {
    const [next, jobs] = this.run(`XJOB LIST q ${state} ${cursor} ${count} NEWEST`)
    return { next, ids: jobs.map(job => mapOf(job).id) }
  }

  all(state: string, count: number, between = () => {}): string[] {
    const ids: string[] = []
    for (let cursor = '0', pages = 0; ; pages += 1) {
      assert.ok(pages < 500, 'the list ends')
      const page = this.page(state, cursor, count)
      ids.push(...page.ids)
      if (page.next === '0') return ids
      cursor = page.next
      between()
    }
  }
}

test('done jobs come in the reverse order of their end, also while more of them end', () => {
  const random = new Prng('ends')
  const q = new Queue(SHARED_QUEUES_LEVEL, random)
  const followers = q.followers as Followers
  const ids = numbers(2 * LATEST_DONE_MAX).map(n => `j${n}`)
  const jobs = q.start(ids).map((entry, n) => ({ entry, n, turn: random.below(40) }))
  for (const turn of numbers(40)) {
    q.now += 1
    // Within one millisecond the entries decide, in whichever order they were acknowledged.
    const entries = jobs.filter(job => job.turn === turn).map(({ entry }) => entry)
    q.run(`XACK q workers ${entries.reverse().join(' ')}`)
  }
  followers.restore()
  followers.swap()
  const expected = jobs.sort((a, b) => b.turn - a.turn || b.n - a.n).map(({ n }) => `j${n}`)
  for (const count of [7, 1000]) assert.deepEqual(q.all('done', count), expected)
  const endMore = (): void => {
    q.now += 1
    q.run(`XACK q workers ${q.start(numbers(100).map(n => `new${q.now}.${n}`)).join(' ')}`)
  }
  assert.deepEqual(q.all('done', 90, endMore), expected)
  followers.compare()
})

test('among many other keys, the first page has the job that ended last, and later pages have every job once', t => {
  const q = new Queue(SHARED_QUEUES_LEVEL - 1)
  const [slow, ...early] = q.start(['slow', 'a', 'b'])
  q.run(`XACK q workers ${early.join(' ')}`)
  assert.deepEqual(q.machine.keyspace.peek('q').queue.latestDone.jobs, [])
  q.level = SHARED_QUEUES_LEVEL
  q.fill(KEYS_SCANNED_MAX)
  const ids = numbers(LATEST_DONE_MAX + 50).map(n => `j${n}`)
  q.now += 1
  q.run(`XACK q workers ${q.start(ids).join(' ')}`)
  q.fill(KEYS_SCANNED_MAX - 100)
  q.now += 1
  q.run(`XACK q workers ${slow}`)
  const scans = t.mock.method(Keyspace.prototype, 'scanBack')
  assert.deepEqual(q.page('done', '0', 100).ids, ['slow', ...ids.slice(-99).reverse()])
  assert.equal(scans.mock.callCount(), 0)
  assert.deepEqual(q.all('done', 70), ['slow', ...ids.toReversed(), 'b', 'a'])
})

test('a job that was removed is left out, and an id that ends again is listed once', () => {
  const q = new Queue()
  q.run(`XACK q workers ${q.start(['a', 'b', 'c']).join(' ')}`)
  for (const id of ['a', 'b']) q.run(`XJOB REMOVE q ID ${id}`)
  q.now += 1
  q.run(`XACK q workers ${q.start(['a'])}`)
  assert.deepEqual(q.all('done', 1), ['a', 'c'])
})

test('the first page of 100,000 dead jobs reads no more entries than that of 100', () => {
  const [few, many] = [100, 100_000].map(count => {
    const q = new Queue()
    const letter = commandOf('XADD {q}:dead:workers * data 1 @key q @group workers @notes 2')
    for (let left = count - 100; left > 0; left -= 999) q.apply(Array(999).fill(letter))
    const ids = numbers(100).map(n => `j${n}`)
    q.run(`XNACK q workers FATAL IDS 100 ${q.start(ids).join(' ')}`)
    const { next } = BlockCursor.prototype
    let steps = 0
    BlockCursor.prototype.next = function (this: BlockCursor) {
      steps += 1
      return next.call(this)
    }
    try {
      assert.deepEqual(q.page('dead', '0', 50).ids, ids.slice(50).reverse())
    } finally {
      BlockCursor.prototype.next = next
    }
    return steps
  })
  assert.ok(few > 0 && many <= few, `${many} steps, and ${few} for 100 jobs`)
})

test('a bad cursor, state or option is refused', () => {
  const q = new Queue()
  for (const words of [
    'dead 5-0',
    'dead dead:x',
    'done 1.2',
    'done dead:1-0',
    `done 1.1-${'9'.repeat(30)}`,
  ])
    assert.match(q.outcome(`XJOB LIST q ${words} 5 NEWEST`).text, /invalid cursor/, words)
  assert.match(q.outcome('XJOB LIST q waiting 0 5 NEWEST').text, /only dead and done/)
  for (const words of ['OLDEST', 'GROUP', 'NEWEST NEWEST'])
    assert.match(q.outcome(`XJOB LIST q dead 0 5 ${words}`).text, /syntax/)
})
