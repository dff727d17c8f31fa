// XGROUP SETID in a group with ORDERBY, on a leader whose followers must stay equal.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../../src/base/argv.ts'
import { SHARED_QUEUES_LEVEL } from '../../../../../src/base/level.ts'
import { dump } from '../../../../../src/machine/encoding/dump.ts'
import { Prng } from '../../../../sim/prng.ts'
import { deliveredOf } from '../../../../support/delivery/answers.ts'
import { Followers } from '../../../../support/delivery/followers.ts'
import { Leader, shown } from '../../../../support/delivery/leader.ts'

/** The entries 1 to 5 share a key. The group has finished 1 and 2, and the consumer `old` runs 3. */
class Replay extends Leader {
  readonly followers = new Followers(this, new Prng('seeking'), 0.5)

  constructor(level = SHARED_QUEUES_LEVEL) {
    super()
    this.level = level
    this.onEntry = (entry, outcomes) => this.followers.follow(entry, outcomes)
    this.run('XGROUP CREATE q g 0 MKSTREAM')
    this.run('XGROUP CFGSET q g LEASE 1000 BACKOFF 900000 900000 ORDERBY k')
    for (let n = 1; n <= 5; n += 1) this.run(`XADD q ${n} k a`)
    for (let i = 0; i < 2; i += 1) this.run(`XACK q g ${this.read('old')[0]}`)
    assert.deepEqual(this.read('old'), [3])
  }

  read(consumer = 'new', key = 'q') {
    const reply = this.run(`XREADGROUP GROUP g ${consumer} STREAMS ${key} >`)
    return deliveredOf(reply).map(({ id }) => Number.parseInt(id, 10))
  }

  /** Finishes all that the group delivers. @returns the entries, with those of one read joined by + */
  drain(key = 'q') {
    const reads = []
    for (let ids = this.read('new', key); ids.length > 0; ids = this.read('new', key)) {
      reads.push(ids.join('+'))
      this.run(`XACK ${key} g ${ids.join(' ')}`)
    }
    this.followers.compare()
    return reads.join(' ')
  }
}

const ENDINGS = {
  'an ack': q => q.run('XACK q g 3'),
  'a failure': q => q.run('XNACK q g FAIL IDS 1 3'),
  'a release with a delay': q => q.run('XNACK q g SILENT IDS 1 3 DELAY 900000'),
  'a reject': q => q.run('XNACK q g FATAL IDS 1 3'),
  'the end of its lease': q => q.passUntil(q.now + 20_000),
  'the deletion of its consumer': q => q.run('XGROUP DELCONSUMER q g old'),
}

for (const [name, end] of Object.entries(ENDINGS))
  test(`a replay waits until the running attempt ends by ${name}, and skips nothing`, () => {
    for (const readsFirst of [false, true]) {
      const q = new Replay()
      q.run('XGROUP SETID q g 0')
      if (readsFirst) assert.deepEqual(q.read(), [])
      end(q)
      // The old consumer's ack may come late, or twice.
      assert.equal(q.run('XACK q g 3'), 0)
      assert.equal(q.drain(), '1 2 3 4 5')
    }
  })

test('a replay does not wait for a backoff, and counts deliveries anew', () => {
  const q = new Replay()
  q.run('XNACK q g FAIL IDS 1 3')
  q.run('XGROUP SETID q g 2')
  assert.deepEqual(q.read(), [3])
  assert.equal(q.run('XPENDING q g - + 9')[0][3], 1)
  q.run('XACK q g 3')
  assert.equal(q.drain(), '4 5')
})

test('a seek back keeps the held entries before its position, also when it is repeated', () => {
  const q = new Replay()
  for (let i = 0; i < 2; i += 1) q.run('XGROUP SETID q g 4')
  q.run('XACK q g 3')
  assert.equal(q.drain(), '4 5')
})

test('a later seek replaces a replay, and one to the end skips it', () => {
  for (const [id, rest] of [
    ['0', '1 2 3 4 5'],
    ['$', ''],
    ['9', ''],
  ]) {
    const q = new Replay()
    q.run('XGROUP SETID q g 0')
    q.read()
    q.run(`XGROUP SETID q g ${id}`)
    assert.deepEqual([q.read(), q.run('XACK q g 3')], [[], 1])
    assert.equal(q.drain(), rest)
  }
})

test('the standing trim keeps an entry that is to be replayed', () => {
  const q = new Replay()
  q.run('XGROUP SETID q g 0')
  q.run('XCFGSET q MAXLEN 0 ACKED')
  q.read()
  q.run('XACK q g 3')
  assert.deepEqual([q.run('XLEN q'), q.drain(), q.run('XLEN q')], [5, '1 2 3 4 5', 0])
})

test('a replay travels in a dump, which an earlier cluster version refuses', () => {
  const q = new Replay()
  q.run('XGROUP SETID q g 0')
  q.read()
  const bytes = dump(q.machine.keyspace.peek('q'), 1 << 20, q.now, q.level)
  const restore = () => shown(q.apply([Argv.from(['RESTORE', 'copy', '0', bytes]).buffer])[0])
  q.level -= 1
  assert.match(restore(), /^!ERR/)
  q.level += 1
  assert.equal(restore(), 'OK')
  assert.deepEqual([q.read('new', 'copy'), q.run('XACK copy g 3')], [[], 1])
  assert.equal(q.drain('copy'), '1 2 3 4 5')
})

test('an earlier cluster version delivers a pending entry again at once', () => {
  const q = new Replay(SHARED_QUEUES_LEVEL - 1)
  q.run('XGROUP SETID q g 0')
  assert.equal(q.drain(), '3 1 2 4 5')
})
