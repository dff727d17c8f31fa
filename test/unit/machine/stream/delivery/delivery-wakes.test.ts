// A blocked reader of a managed group runs again when another read, or its own, has made room for it.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { DELIVERY_LEVEL } from '../../../../../src/base/level.ts'
import { Wait } from '../../../../../src/base/wait.ts'
import { Runner } from '../../run.ts'

const BLOCKED = 'XREADGROUP GROUP g a BLOCK 0 STREAMS q >'.split(' ')

/** The consumer `a` has the first of two entries, and may have no more. */
function withFullConsumer(...more: readonly string[]): Runner {
  const runner = new Runner(DELIVERY_LEVEL)
  const lines = [
    'XGROUP CREATE q g 0 MKSTREAM',
    'XGROUP CFGSET q g PREFETCH 1',
    'XADD q 900-0 n 1',
    'XADD q 1000-0 n 2',
    'XREADGROUP GROUP g a STREAMS q >',
  ]
  for (const line of [...lines, ...more])
    assert.doesNotMatch(String(runner.run(...line.split(' '))), /^!/)
  return runner
}

test('a read that takes an entry from a consumer wakes it', () => {
  const ways = [
    { before: [], read: 'XREADGROUP GROUP g b CLAIM 0 STREAMS q >' },
    { before: ['XGROUP SETID q g 0'], read: 'XREADGROUP GROUP g b STREAMS q >' },
  ]
  for (const { before, read } of ways) {
    const runner = withFullConsumer(...before)
    assert.ok(runner.reply(...BLOCKED) instanceof Wait)
    runner.machine.blocking.takeReadyKeys()
    assert.match(String(runner.run(...read.split(' '))), /900-0/)
    assert.deepEqual(runner.machine.blocking.takeReadyKeys(), ['q'], read)
  }
})

test('a read that takes a new entry wakes nobody', () => {
  const runner = withFullConsumer()
  runner.machine.blocking.takeReadyKeys()
  assert.match(String(runner.run(...'XREADGROUP GROUP g b STREAMS q >'.split(' '))), /1000-0/)
  assert.deepEqual(runner.machine.blocking.takeReadyKeys(), [])
})

test('a blocked read whose standing trim makes room for it goes on at once', () => {
  const runner = withFullConsumer('XCFGSET q MAXAGE 150 DELREF')
  runner.now = 1_100
  const wait = runner.reply(...BLOCKED)
  assert.ok(wait instanceof Wait)
  assert.equal(wait.dueAt, runner.now)
  assert.match(String(runner.run(...BLOCKED)), /1000-0/)
})
