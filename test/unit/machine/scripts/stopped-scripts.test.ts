// What a shard does with a script that it has just stopped.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { STOPS_LEVEL } from '../../../../src/base/level.ts'
import { runOf, withScripts } from '../../../support/scripts.ts'
import { Runner } from '../run.ts'

const TEXT = "while ARGV[1] ~= 'fine' do end return redis.call('INCR', KEYS[1])"
const STOPPED = /script stopped after 60000000 units of work; nothing was changed$/
const REFUSED = /did not run: it was just stopped/

/** A shard that has stopped the call with the argument `odd`. */
function afterStop(level = STOPS_LEVEL) {
  const r = new Runner(level)
  withScripts(r.machine)
  const call = (argument, work = 60e6) => {
    const run = runOf(TEXT, ['1', 'k', argument], 0, '', { work, memoryBytes: 2 ** 26 })
    return r.run(...Array.from({ length: run.count }, (_, i) => run.bytes(i)))
  }
  assert.match(call('odd'), STOPPED)
  return { r, call }
}

test('the same call is refused, and others run with less work, also after a snapshot', () => {
  const { r, call } = afterStop()
  assert.ok(r.machine.wantsSnapshot)
  assert.ok(r.machine.reload())
  assert.ok(!r.machine.wantsSnapshot)
  assert.match(call('odd'), REFUSED)
  assert.equal(call('fine'), 1)
  assert.match(call('other'), /after 50000000 units.*less work for a while/)
  assert.match(call('other'), REFUSED)
  assert.equal(call('fine'), 2)
})

test('the refusal ends by itself, and lasts twice as long the next time', () => {
  const { r, call } = afterStop()
  r.now += 59_000
  assert.match(call('odd'), REFUSED)
  r.now += 2_000
  assert.match(call('odd'), STOPPED)
  assert.match(call('odd'), /for 121 s/)
})

test('SCRIPT FLUSH and a higher limit end it', () => {
  const { r, call } = afterStop()
  r.run('slotcast.script-flush')
  assert.match(call('odd'), STOPPED)
  assert.match(call('odd', 61e6), /after 61000000 units/)
})

test('entries of an earlier cluster version run as they did', () => {
  assert.match(afterStop(STOPS_LEVEL - 1).call('odd'), STOPPED)
})

test('its frame in a snapshot keeps its bytes', () => {
  const { r } = afterStop()
  const snapshot = Buffer.from(r.machine.snapshot().next(2 ** 20))
  const sha = Buffer.from('9caa87efd83d899e74c9e67f3ee450f8b215b4ef').toString('hex')
  const frame = `13 3b000000 28${sha} b8de03 d0d603 808ece1c 80808020 a87e5a8c`
  assert.match(snapshot.toString('hex'), new RegExp(frame.replaceAll(' ', '')))
})
