// Much work that is due at one moment is done in entries of bounded size, and a snapshot may be cut between them.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Prng } from '../../../../sim/prng.ts'
import { deliveredOf, fieldOf, itemsOf } from '../../../../support/delivery/answers.ts'
import { Followers } from '../../../../support/delivery/followers.ts'
import { commandOf, Leader, shown } from '../../../../support/delivery/leader.ts'

const TASKS_MAX = 1000
const BYTES_MAX = 4 << 20
const MANY = 3500

class Backlog extends Leader {
  readonly followers = new Followers(this, new Prng('bounds'), 1)

  constructor() {
    super()
    this.onEntry = (entry, outcomes) => this.followers.follow(entry, outcomes)
  }

  /** Applies `count` commands in one entry. `#` stands for their number. */
  many(count: number, line: string): void {
    const lines = Array.from({ length: count }, (_, i) => line.replaceAll('#', String(i)))
    for (const outcome of this.apply(lines.map(commandOf)))
      assert.doesNotMatch(String(shown(outcome)), /^!/)
  }

  all(...lines: readonly string[]): void {
    for (const line of lines) this.many(1, line)
  }

  length(key: string): number {
    return Number(this.run(`XLEN ${key}`))
  }

  /** Asserts that alarms take `left` to 0 in steps of at most `most`. Another replica leads after the first. */
  worksOff(left: () => number, most = TASKS_MAX): void {
    assert.ok(left() > most, 'there is work for several entries')
    for (let rings = 0; left() > 0; rings += 1) {
      const before = left()
      assert.ok(this.ringOnce() !== null && rings < 100, `the alarm goes on with ${before} left`)
      assert.ok(before - left() <= most, `one entry did ${before - left()} tasks`)
      if (rings > 0) continue
      this.followers.restore()
      this.followers.swap()
    }
    this.ring()
    this.followers.compare()
  }
}

function leased(settings: string): Backlog {
  const b = new Backlog()
  b.all('XGROUP CREATE q g 0 MKSTREAM', `XGROUP CFGSET q g LEASE 100 ${settings}`)
  b.many(MANY, 'XADD q * n #')
  b.many(4, 'XREADGROUP GROUP g a COUNT 1000 STREAMS q >')
  b.now += 100
  return b
}

test('delayed entries arrive in bounded steps, in their order', () => {
  const b = new Backlog()
  b.many(MANY, 'XADD q DELAY 50 * n #')
  b.now += 50
  b.worksOff(() => MANY - b.length('q'))
  const numbers = itemsOf(b.run('XRANGE q - +')).map(entry =>
    Number(fieldOf(itemsOf(entry)[1], 'n')),
  )
  assert.deepEqual(numbers, [...Array(MANY).keys()])
})

test('large delayed entries arrive in steps of bounded bytes', () => {
  const b = new Backlog()
  const bytes = 256 << 10
  b.many(40, `XADD q DELAY 50 * n ${'v'.repeat(bytes)}`)
  b.now += 50
  b.worksOff(() => b.length('{q}:later'), BYTES_MAX / bytes)
})

test('the entries of many streams expire in bounded steps', () => {
  const b = new Backlog()
  const keys = Array.from({ length: 700 }, (_, i) => `q${i}`)
  for (let i = 0; i < 4; i += 1) b.many(keys.length, 'XADD q# TTL 50 * n 1')
  b.now += 50
  b.worksOff(() => keys.reduce((sum, key) => sum + b.length(key), 0))
})

test('leases end in bounded steps', () => {
  const b = leased('MAXDELIVERIES 1')
  b.worksOff(() => MANY - b.length('{q}:dead:g'))
})

test('a reader ends a bounded number of leases', () => {
  const b = leased('MAXDELIVERIES 1')
  assert.equal(b.run('XREADGROUP GROUP g b STREAMS q >'), null)
  const dead = b.length('{q}:dead:g')
  assert.ok(dead > 0 && dead <= TASKS_MAX, `${dead} dead letters`)
})

test('a reader gets no expired entry, however many are due', () => {
  const b = new Backlog()
  b.all('XGROUP CREATE q g 0 MKSTREAM')
  b.many(MANY, 'XADD q TTL 50 * n #')
  b.now += 50
  assert.deepEqual(deliveredOf(b.run('XREADGROUP GROUP g a COUNT 5 STREAMS q >')), [])
  assert.ok(MANY - b.length('q') <= TASKS_MAX)
})

for (const settings of ['FILTER k B', 'ORDERBY k'])
  test(`a read passes over a bounded number of entries: ${settings}`, () => {
    const b = new Backlog()
    b.all('XGROUP CREATE q g 0 MKSTREAM', `XGROUP CFGSET q g ${settings}`)
    b.many(MANY, 'XADD q 1-# k A')
    b.all('XADD q 2-0 k B')
    const place = () => fieldOf(itemsOf(b.run('XINFO GROUPS q'))[0], 'last-delivered-id')
    for (let reads = 1; reads <= 3; reads += 1) {
      b.all('XREADGROUP GROUP g a STREAMS q >')
      assert.ok(
        Number(/^1-(\d+)$/.exec(String(place()))?.[1]) <= reads * TASKS_MAX,
        `at ${place()}`,
      )
    }
    assert.equal(deliveredOf(b.run('XREADGROUP GROUP g a STREAMS q >'))[0]?.id, '2-0')
  })

test('a work queue drops what a destroyed group leaves in bounded steps', () => {
  const b = new Backlog()
  b.all('XGROUP CREATE q g 0 MKSTREAM', 'XCFGSET q MAXLEN 0 ACKED')
  b.many(MANY, 'XADD q * n #')
  b.all('XGROUP CREATE q h $', 'XGROUP DESTROY q g')
  b.worksOff(() => b.length('q'))
})

test('a redrive moves a bounded number of dead letters', () => {
  const b = leased('MAXDELIVERIES 1')
  b.ring()
  assert.equal(b.run('XGROUP REDRIVE q g'), 100)
  assert.equal(b.run('XGROUP REDRIVE q g COUNT 1000'), 1000)
  b.run('XGROUP REDRIVE q g COUNT 2000')
  assert.ok(b.length('{q}:dead:g') >= MANY - 2100)
})

test('a recurring entry that has missed occurrences comes once, and then at its regular time', () => {
  const b = new Backlog()
  const begin = b.now
  b.all('XADD q EVERY tick 1000 * n 1', 'XADD c EVERY nine "0 9 * * * Europe/Berlin" * n 1')
  b.now += 5500
  b.passUntil(begin + 5999)
  assert.equal(b.length('q'), 1)
  b.passUntil(begin + 6000)
  assert.equal(b.length('q'), 2)
  b.all('DEL {q}:later')
  b.now = Date.parse('2023-11-20T12:00:00Z')
  b.passUntil(Date.parse('2023-11-21T07:59:59.999Z'))
  assert.equal(b.length('c'), 1)
  b.passUntil(b.now + 1)
  assert.equal(b.length('c'), 2)
  b.followers.compare()
})

test('leases end although the clock has gone back by an hour since the election', () => {
  const b = new Backlog()
  b.all('XGROUP CREATE q g 0 MKSTREAM', 'XGROUP CFGSET q g LEASE 100 MAXDELIVERIES 1')
  b.now -= 3_600_000
  b.all('XADD q 1-0 n 1', 'XREADGROUP GROUP g a STREAMS q >')
  b.passUntil(b.now + 100)
  assert.equal(b.length('{q}:dead:g'), 1)
})

test('a lease that a read of the history renews after an election ends on time', () => {
  const b = new Backlog()
  b.all('XGROUP CREATE q g 0 MKSTREAM', 'XGROUP CFGSET q g LEASE 100 MAXDELIVERIES 1')
  b.all('XADD q 1-0 n 1', 'XREADGROUP GROUP g a STREAMS q >')
  b.now += 50
  b.elect()
  b.passUntil(b.now + 500)
  b.all('XREADGROUP GROUP g a STREAMS q 0')
  b.passUntil(b.now + 100)
  assert.equal(b.length('{q}:dead:g'), 1)
})

test('no lease from before an election ends for 10 s, and later ones end as usual', () => {
  const b = new Backlog()
  b.all('XGROUP CREATE q g 0 MKSTREAM', 'XGROUP CFGSET q g LEASE 100 MAXDELIVERIES 1')
  b.all('XADD q 1-0 n 1', 'XADD q 2-0 n 2', 'XREADGROUP GROUP g a COUNT 1 STREAMS q >')
  b.now += 3000
  b.followers.takeOver()
  const elected = b.now
  b.now += 1
  b.all('XREADGROUP GROUP g a STREAMS q >')
  for (const [after, dead] of [
    [100, 0],
    [101, 1],
    [9999, 1],
    [10_000, 2],
  ] as const) {
    b.passUntil(elected + after)
    assert.equal(b.length('{q}:dead:g'), dead, `${after} ms after the election`)
  }
})
