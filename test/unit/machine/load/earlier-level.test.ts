// A queue is loaded into a shard of an earlier level, which may have replicas of an earlier release.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { OWN_KEYS_LEVEL, SHARED_QUEUES_LEVEL } from '../../../../src/base/level.ts'
import { forgetRepeats } from '../../../../src/machine/stream/delivery/seeking.ts'
import { LoadingShard, storedKey, storedOf } from './loading-shard.ts'

const EARLIER = SHARED_QUEUES_LEVEL - 1
const RUNS_SECOND = [
  'XGROUP CREATE q g 0 MKSTREAM',
  'XGROUP CFGSET q g LEASE 1000 ORDERBY order',
  ...['1', '2'].map(id => `XADD q ${id} data 1 order k`),
  ...['XREADGROUP GROUP g c STREAMS q >', 'XACK q g 1', 'XREADGROUP GROUP g c STREAMS q >'],
]

for (const [what, lines, flaw] of [
  ['the options of a worker', ['XJOB JOIN q g a {"timeoutMs":5}'], /a queue begins with its head/],
  ['a removed job', [...RUNS_SECOND, 'XJOB REMOVE q ENTRY 2-0'], /a queue begins with its head/],
  [
    'a replay',
    [...RUNS_SECOND, 'XGROUP SETID q g 0', 'XREADGROUP GROUP g c STREAMS q >'],
    /the taken entries of lanes/,
  ],
]) {
  test(`an earlier level refuses ${what} as release 0.4 does, and a restore leaves that out`, () => {
    const source = new LoadingShard(SHARED_QUEUES_LEVEL)
    source.lines(...lines)
    const stream = source.machine.keyspace.inspect('q')
    const load = (level, stored) => {
      const target = new LoadingShard(level)
      target.begin()
      return { reply: target.put(storedKey('q', stored)), has: target.machine.keyspace.has('q') }
    }
    assert.ok(load(SHARED_QUEUES_LEVEL, storedOf(stream)).has)
    assert.match(String(load(EARLIER, storedOf(stream)).reply), flaw)
    forgetRepeats(stream)
    assert.ok(load(EARLIER, storedOf({ type: 'stream', cut: () => stream.cut(EARLIER) })).has)
  })
}

test('an earlier level refuses the marks of delayed entries as release 0.6 does, and a restore leaves them out', () => {
  const source = new LoadingShard(OWN_KEYS_LEVEL)
  source.lines('XADD q DELAY 1000 * data 1', 'XADD q EVERY tick 1000 * data 2 @tenant acme')
  const later = source.machine.keyspace.inspect('{q}:later')
  const load = () => {
    const target = new LoadingShard(OWN_KEYS_LEVEL - 1)
    target.begin()
    const stored = storedOf({ type: 'stream', cut: () => later.cut(OWN_KEYS_LEVEL - 1) })
    const reply = target.put(storedKey('{q}:later', stored))
    return { reply, ends: target.machine.keyspace.inspect('{q}:later')?.delivery.ends }
  }
  assert.match(String(load().reply), /an end has a kind and a time/)
  later.delivery.ends.forgetMarks()
  const { ends } = load()
  assert.deepEqual([ends.size, ends.recurringCount], [2, 1])
})
