// The lost cluster and the new one have both given out an ID, and an old dead letter still names it.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FENCE_LEVEL } from '../../../../../src/base/level.ts'
import { LoadingShard, storedKey } from '../../load/loading-shard.ts'

const LETTERS = '{q}:dead:workers'

/** The jobs get the same IDs in each queue, after an `earlier` one that tells the two streams apart. */
function queueOf(jobs: string, earlier?: string): LoadingShard {
  const shard = new LoadingShard(FENCE_LEVEL)
  shard.lines('XJOB DEFINE q {"keepFinished":-1}')
  if (earlier) shard.lines(`XADD q * data ${earlier}`)
  shard.now += 1_000
  for (const data of jobs) shard.lines(`XADD q * data ${data}`)
  return shard
}

function read(shard: LoadingShard): { id: string; data: string }[] {
  const reply = JSON.stringify(shard.lines('XREADGROUP GROUP workers w STREAMS q >'))
  return [...reply.matchAll(/"(\d+-\d+)",\["data","(.)"/g)].map(([, id, data]) => ({ id, data }))
}

test('the retry of an old dead job does not pass over the live job that has its ID', () => {
  const old = queueOf('123', '0')
  for (const { id, data } of read(old))
    old.lines(data === '2' ? `XNACK q workers FATAL IDS 1 ${id}` : `XACK q workers ${id}`)
  const live = queueOf('abc')
  live.begin({ isExclusive: false })
  for (const key of [LETTERS, 'q']) live.put(storedKey(key, old.stored(key), 'join'))
  live.restart()
  assert.equal(Number(live.lines('XGROUP REDRIVE q workers')), 1)
  assert.deepEqual(
    read(live).map(({ data }) => data),
    ['a', 'b', 'c', '2'],
  )
})
