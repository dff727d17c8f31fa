// A queue of SHARED_QUEUES_LEVEL is loaded into a shard below that level, which may have replicas of release 0.4.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SHARED_QUEUES_LEVEL } from '../../../../src/base/level.ts'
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
