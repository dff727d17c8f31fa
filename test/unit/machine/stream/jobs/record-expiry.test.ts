// The records of unfinished jobs in loads, slot moves, restarts and scripts that are undone.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SHARED_QUEUES_LEVEL } from '../../../../../src/base/level.ts'
import { runOf, TEST_LIMITS, withScripts } from '../../../../support/scripts.ts'
import { addKey, LoadingShard, storedKey } from '../../load/loading-shard.ts'
import { Move, rangesOfTags } from '../../shard.ts'

const RECORD = '{q}:job:a'

function withJob() {
  const shard = new LoadingShard(SHARED_QUEUES_LEVEL)
  shard.must({ kind: 'own', ranges: rangesOfTags(['q']) })
  shard.lines('XADD q JOB 100 * data 1 id a')
  return shard
}

const isFound = shard => shard.run('XJOB', 'GET', 'q', 'ID', 'a') !== null

test('a load keeps an expired record until its stream has come', () => {
  const [past, live] = [withJob(), new LoadingShard(SHARED_QUEUES_LEVEL)]
  const { value, expiry } = past.machine.keyspace.recordOf(RECORD)
  live.now = expiry + 86_400_000
  live.begin({ isExclusive: false })
  live.put(frames => {
    frames.key(0, Buffer.from(RECORD), 'string', expiry, 'fail')
    frames.word(value.view())
    frames.endKey()
    addKey(frames, '{q}:job:b', 'string', ['no record'], expiry)
  })
  live.now += 600_000
  live.tidy()
  live.put(storedKey('q', past.stored('q')))
  assert.deepEqual([isFound(live), live.run('EXISTS', '{q}:job:b')], [true, 0])
})

test('the target of a move renews a record as its source does, also before it has heard of the upgrade', () => {
  const [source, target] = [withJob(), new LoadingShard(SHARED_QUEUES_LEVEL - 1)]
  target.must({ kind: 'own', ranges: [] })
  const move = new Move(source, target, rangesOfTags(['q']))
  move.copy()
  source.now += 60_000
  assert.equal(source.tidy(), 1)
  move.finish()
  target.now = source.now
  assert.equal(isFound(target), true)
})

test('a read finds the job after a restart, before any entry is applied', () => {
  const shard = withJob()
  shard.restart()
  shard.machine.clusterLevel = () => SHARED_QUEUES_LEVEL
  shard.now += 60_000
  assert.equal(isFound(shard), true)
})

test('a script that is undone leaves expired records and the trail as they were', () => {
  const shard = withJob()
  withScripts(shard.machine)
  shard.lines('XGROUP CREATE q workers 0', 'XGROUP CFGSET q workers MAXDELIVERIES 1')
  const [first, second] = [0, 1].map(
    seq => `${shard.machine.keyspace.inspect('q').lastId.ms}-${seq}`,
  )
  shard.lines(`XADD q JOB 100 ${second} data 2 id b`, 'XREADGROUP GROUP workers w STREAMS q >')
  assert.equal(shard.lines(`XNACK q workers FATAL IDS 1 ${first}`), 1)
  shard.now += 60_000
  const checksum = () => shard.machine.slotChecksum(rangesOfTags(['q']))
  const before = checksum()
  const text = `redis.call('XNACK', 'q', 'workers', 'FATAL', 'IDS', 1, '${second}') while true do end`
  const run = runOf(text, ['1', 'q'], 0, '', { ...TEST_LIMITS, work: 1e6 })
  const words = Array.from({ length: run.count }, (_, i) => run.bytes(i))
  assert.match(shard.run(...words), /^!ERR script stopped/)
  assert.equal(checksum(), before)
})
