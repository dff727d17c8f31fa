// The idempotent IDs of a stream go when they have expired, also if nobody adds to it any more.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RECLAIM_LEVEL } from '../../../../src/base/level.ts'
import type { Stream } from '../../../../src/machine/stream/stream.ts'
import { Shard } from '../shard.ts'

const SECOND = 1_000

function shardWith(producers: number, level = RECLAIM_LEVEL): Shard {
  const shard = new Shard(level)
  shard.now = 1_700_000_000_000
  for (let i = 0; i < producers; i += 1) add(shard, `p${i}`)
  return shard
}

function add(shard: Shard, producer: string): unknown {
  return shard.run('XADD', 's', 'IDMP', producer, 'iid', '*', 'f', 'v')
}

/** Lets `seconds` pass, with a look at the alarms in each. @returns how many commands the leader has proposed */
function pass(shard: Shard, seconds: number): number {
  let count = 0
  for (let left = seconds; left > 0; left -= 1) {
    shard.now += SECOND
    const commands = shard.machine.alarms.fireDue(shard.now, shard.machine.election.term)
    if (commands.length > 0) shard.apply(commands.map(({ buffer }) => buffer))
    count += commands.length
  }
  return count
}

function kept({ machine }: Shard, key = 's'): number | undefined {
  return (machine.keyspace.peek(key) as Stream).idempotence?.producerCount
}

for (const restarts of [false, true])
  test(`an idle stream drops its expired IDs and keeps the others${restarts ? ', after a restart' : ''}`, () => {
    const shard = shardWith(1_000)
    assert.equal(pass(shard, 60), 0)
    const id = add(shard, 'later')
    if (restarts) assert.ok(shard.machine.reload())
    assert.equal(pass(shard, 60), 1)
    assert.equal(kept(shard), 1)
    assert.equal(add(shard, 'later'), id)
    assert.equal(pass(shard, 60), 1)
    assert.equal((shard.machine.keyspace.peek('s') as Stream).idempotence?.memoryBytes(), 0)
    assert.equal(shard.machine.alarms.next, Number.POSITIVE_INFINITY)
    shard.run('XIDMPRECORD', 's', 'recorded', 'iid', String(id))
    assert.deepEqual([kept(shard), pass(shard, 1), kept(shard)], [1, 1, 0])
    add(shard, 'again')
    assert.deepEqual([pass(shard, 120), kept(shard)], [1, 0])
  })

test('the IDs of delayed entries expire in the stream in which these wait', () => {
  const shard = shardWith(0)
  shard.run('XADD', 's', 'IDMP', 'p', 'iid', 'DELAY', 3_600_000, '*', 'f', 'v')
  assert.equal(pass(shard, 100), 0)
  assert.deepEqual([kept(shard, '{s}:later'), pass(shard, 20), kept(shard, '{s}:later')], [1, 1, 0])
})

test('an older cluster keeps expired IDs until its version rises', () => {
  const shard = shardWith(10, RECLAIM_LEVEL - 1)
  assert.equal(pass(shard, 600), 0)
  assert.ok(shard.machine.alarms.next > shard.now + SECOND, 'the leader does not spin')
  shard.run('slotcast.due', 's', 100)
  assert.equal(kept(shard), 10)
  shard.level = RECLAIM_LEVEL
  shard.machine.clusterLevel = () => RECLAIM_LEVEL
  assert.deepEqual([pass(shard, 60), kept(shard)], [1, 0])
})
