// A load meets a name that clients have given to a queue of another form since the tool has looked.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LIVE_RESTORE_LEVEL } from '../../../../src/base/level.ts'
import { LoadingShard, storedKey } from './loading-shard.ts'

function loaded(level: number, key: string, old: string, live: string): LoadingShard {
  const [source, target] = [new LoadingShard(level), new LoadingShard(level)]
  source.lines(old)
  target.lines(live)
  target.begin({ isExclusive: false })
  target.put(storedKey(key, source.stored(key), 'join'))
  return target
}

const DELAYED = 'XADD q DELAY 5000 * data 1'
const PARTITIONED = 'XJOB CREATE q 2 {}'

for (const [what, key, old, live] of [
  ['a list beside delayed jobs', 'q', PARTITIONED, DELAYED],
  ['a list in place of a queue with a rate', 'q', PARTITIONED, 'XJOB DEFINE q {"rate":[1,1]}'],
  ['delayed jobs beside a list', '{q}:later', DELAYED, PARTITIONED],
] as const)
  test(`a load puts no ${what.replace(/^a /, '')}, unless its level is earlier`, () => {
    const counts = (level: number) => {
      const { loaded: taken, kept } = loaded(level, key, old, live).machine.load.state
      return [taken, kept]
    }
    assert.deepEqual(counts(LIVE_RESTORE_LEVEL), [0, 1])
    assert.deepEqual(counts(LIVE_RESTORE_LEVEL - 1), [1, 0])
  })

test('a list takes over what was configured in a queue that has never had a job', () => {
  const live = 'XJOB DEFINE q {"leaseMs":7,"groups":["audit"]}'
  const target = loaded(LIVE_RESTORE_LEVEL, 'q', PARTITIONED, live)
  const [count, settings] = target.lines('XJOB PARTITIONS q') as [number, string]
  assert.deepEqual([count, JSON.parse(settings)], [2, { leaseMs: 7, groups: ['audit'] }])
})
