// What claims and ACKED do about entries that the stream no longer has, and what earlier versions did.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { GONE_ENTRIES_LEVEL } from '../../../../../src/base/level.ts'
import { limits } from '../../../../../src/base/limits.ts'
import { Wait } from '../../../../../src/base/wait.ts'
import { Runner, restored, snapshotBytes } from '../../run.ts'

const OLD_LEVEL = GONE_ENTRIES_LEVEL - 1
const ids = (first, last) => Array.from({ length: last - first + 1 }, (_, i) => `${first + i}-0`)
const run = (r, line) => r.run(...line.split(' '))
const pendingCount = r => run(r, 'XPENDING s g')[0]
const claim = r => run(r, 'XREADGROUP GROUP g d CLAIM 50 STREAMS s >')

/** A stream whose entries are all pending in each of the groups, for 100 ms. */
function pending(level, count, groups = ['g']) {
  const r = new Runner(level)
  for (const id of ids(1, count)) run(r, `XADD s ${id} f v`)
  for (const group of groups) {
    run(r, `XGROUP CREATE s ${group} 0`)
    run(r, `XREADGROUP GROUP ${group} c STREAMS s >`)
  }
  r.now += 100
  return r
}

for (const level of [OLD_LEVEL, GONE_ENTRIES_LEVEL]) {
  const either = (now, before) => (level === OLD_LEVEL ? before : now)

  for (const setting of ['', 'XCFGSET s MAXLEN 100'])
    test(`version ${level}: a claim meets trimmed entries ${setting}`, () => {
      const r = pending(level, 4)
      if (setting !== '') run(r, setting)
      run(r, 'XTRIM s MAXLEN 1')
      assert.match(JSON.stringify(claim(r)), /"4-0"/)
      assert.equal(pendingCount(r), either(1, 4))
    })

  test(`version ${level}: an exact trim meets a block that stays`, () => {
    const r = pending(level, 300)
    r.run('XACK', 's', 'g', ...ids(1, 100), ...ids(201, 300))
    assert.equal(run(r, 'XTRIM s MAXLEN = 150 ACKED'), either(150, 100))
    assert.equal(run(r, 'XRANGE s 101 200').length, 100)
    assert.equal(run(r, 'XRANGE s 201 +')[0][0], either('251-0', '201-0'))
  })

  test(`version ${level}: ACKED meets an entry that does not exist`, () => {
    const r = pending(level, 2, ['g', 'h'])
    run(r, 'XDEL s 1-0')
    assert.deepEqual(run(r, 'XDELEX s ACKED IDS 3 9-0 1-0 2-0'), either([-1, -1, 2], [2, 2, 2]))
    assert.deepEqual(run(r, 'XACKDEL s g ACKED IDS 2 1-0 2-0'), either([1, 2], [2, 2]))
    assert.equal(run(r, 'XPENDING s h')[0], 2)
  })
}

test('a claim drops a bounded number of entries, and one that waits goes on at once', () => {
  const r = pending(GONE_ENTRIES_LEVEL, 2 * limits.deliveryTasksMax + 5)
  run(r, 'XTRIM s MAXLEN 1')
  assert.equal(claim(r), 'null-array')
  assert.equal(pendingCount(r), limits.deliveryTasksMax + 5)
  const wait = r.reply(...'XREADGROUP GROUP g d BLOCK 0 CLAIM 50 STREAMS s >'.split(' '))
  assert.ok(wait instanceof Wait && wait.dueAt > 0 && wait.dueAt <= r.now)
  assert.match(JSON.stringify(claim(r)), /"2005-0"/)
  assert.equal(pendingCount(r), 1)
})

test('a claim leaves a deleted entry to its consumer until it is idle', () => {
  const r = pending(GONE_ENTRIES_LEVEL, 1)
  run(r, 'XDEL s 1-0')
  run(r, 'XREADGROUP GROUP g d CLAIM 500 STREAMS s >')
  assert.equal(pendingCount(r), 1)
})

test('entries that an earlier version has passed over are dropped, with or without a snapshot', () => {
  const r = pending(OLD_LEVEL, 4)
  run(r, 'XTRIM s MAXLEN 0')
  claim(r)
  for (const machine of [restored(snapshotBytes(r.machine)), r.machine]) {
    const upgraded = new Runner(GONE_ENTRIES_LEVEL)
    Object.assign(upgraded, { machine, index: r.index, now: r.now })
    claim(upgraded)
    assert.equal(pendingCount(upgraded), 0)
  }
})
