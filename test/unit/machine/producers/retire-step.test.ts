// Silent producers give their memory back, and their late retries are never applied again.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RECLAIM_LEVEL } from '../../../../src/base/level.ts'
import { BUDGET_BYTES_MIN, boundsOf } from '../../../../src/machine/producers/budget.ts'
import {
  PRODUCER_KEPT_MS,
  PRODUCERS_MAX,
  TOMBSTONE_KEPT_MS,
} from '../../../../src/machine/producers/sessions.ts'
import { TOMBSTONE_BYTES } from '../../../../src/machine/producers/tombstones.ts'
import { collect } from '../../../support/collect.ts'
import { markOf, plain, restored, snapshotBytes } from '../run.ts'
import { Move, rangesOfTags, Shard, wire } from '../shard.ts'

const MINUTE = 60_000
const DAY = 24 * 60 * MINUTE
const SILENCE = PRODUCER_KEPT_MS + MINUTE
const SMALL = boundsOf(BUDGET_BYTES_MIN)
const IN_DOUBT = /^!INDOUBT/

function shardOf(tags = 'ab', share = BUDGET_BYTES_MIN, level = RECLAIM_LEVEL): Shard {
  const shard = new Shard(level)
  shard.now = 1_700_000_000_000
  shard.machine.producerShare = () => share
  shard.must({ kind: 'own', ranges: rangesOfTags(tags) })
  return shard
}

function marked(id: string, sequence: number, line: string, epoch = 1): Buffer {
  return Buffer.concat([markOf({ id, epoch, sequence }), wire(line.split(' '))])
}

function send(shard: Shard, ...mark: Parameters<typeof marked>): string {
  return String(shard.apply([marked(...mark)]).map(plain)[0])
}

function pass(ms: number, ...shards: Shard[]): void {
  for (const shard of shards) {
    shard.now += ms
    shard.tidy()
  }
}

/** Lets `count` new producers send one command each. @returns how many were refused */
function crowd(shard: Shard, name: string, count: number): number {
  const commands = Array.from({ length: count }, (_, i) => marked(`${name}${i}`, 1, 'INCR b'))
  return shard.apply(commands).filter(reply => /TRYAGAIN/.test(String(plain(reply)))).length
}

test('a silent producer leaves only a tombstone: its retries are in doubt, and its next command runs', () => {
  const shard = shardOf()
  for (const sequence of [1, 2, 4]) send(shard, 'p', sequence, 'INCR a', 2)
  pass(PRODUCER_KEPT_MS - 1, shard)
  assert.equal(shard.machine.producers.size, 1)
  pass(5_000, shard)
  assert.deepEqual(shard.machine.producers, { size: 0, bytes: 0, memoryBytes: TOMBSTONE_BYTES })
  assert.ok(shard.machine.reload())
  assert.match(send(shard, 'p', 9, 'INCR a', 1), /epoch is older/)
  for (const sequence of [1, 3, 4]) assert.match(send(shard, 'p', sequence, 'INCR a', 2), IN_DOUBT)
  assert.deepEqual([send(shard, 'p', 5, 'INCR a', 2), send(shard, 'p', 5, 'INCR a', 2)], ['4', '4'])
  pass(SILENCE, shard)
  assert.equal(send(shard, 'p', 1, 'INCR a', 3), '5', 'a new epoch begins anew')
})

test('the tombstone of one user does not hold for another', () => {
  const shard = shardOf()
  const ids = ['p', `${'a'.repeat(16)} p`, `${'b'.repeat(16)} p`]
  for (const [i, id] of ids.entries()) {
    assert.equal(send(shard, id, 1, 'INCR a'), `${i + 1}`)
    pass(SILENCE, shard)
  }
  for (const id of ids) assert.match(send(shard, id, 1, 'INCR a'), IN_DOUBT)
})

test('sessions of an older cluster stay until its version rises, and then go', () => {
  const shard = shardOf('ab', BUDGET_BYTES_MIN, RECLAIM_LEVEL - 1)
  crowd(shard, 'p', 30_000)
  pass(DAY, shard)
  assert.equal(shard.machine.producers.size, 30_000)
  shard.level = RECLAIM_LEVEL
  shard.machine.clusterLevel = () => RECLAIM_LEVEL
  shard.apply([shard.machine.leaderTask(shard.now).buffer])
  assert.equal(crowd(shard, 'new', 1), 0, 'a new producer need not wait for the rest')
  shard.tidy()
  assert.equal(shard.machine.producers.size, 1)
  assert.ok(shard.machine.producers.memoryBytes < 1.1 * BUDGET_BYTES_MIN)
})

test('a command that waits for hours runs once when its turn comes', () => {
  const shard = shardOf()
  assert.match(send(shard, 'p', 1, 'BLPOP a 0'), /^wait/)
  send(shard, 'p', 2, 'INCR b')
  pass(5 * 60 * MINUTE, shard)
  assert.equal(shard.machine.producers.size, 0)
  assert.ok(shard.machine.reload())
  shard.run('RPUSH', 'a', 'x', 'y')
  assert.equal(send(shard, 'p', 1, 'BLPOP a 0'), 'a,x')
  pass(SILENCE, shard)
  assert.match(send(shard, 'p', 1, 'BLPOP a 0'), IN_DOUBT)
})

test('time alone drops no tombstone, but the producers of five days later do', () => {
  const shard = shardOf()
  crowd(shard, 'p', 100)
  pass(SILENCE, shard)
  pass(1_000 * DAY, shard)
  crowd(shard, 'q', 1)
  pass(MINUTE, shard)
  assert.match(send(shard, 'p7', 1, 'INCR b'), IN_DOUBT)
  pass(SILENCE, shard)
  assert.equal(shard.machine.producers.memoryBytes, 2 * TOMBSTONE_BYTES)
  pass(TOMBSTONE_KEPT_MS - 60 * MINUTE, shard)
  crowd(shard, 'r', 1)
  pass(SILENCE, shard)
  assert.match(send(shard, 'q0', 1, 'INCR b'), IN_DOUBT)
})

test('a clock that was far ahead keeps no producer from being retired', () => {
  const shard = shardOf()
  pass(365 * DAY, shard)
  send(shard, 'early', 1, 'INCR a')
  pass(-365 * DAY, shard)
  send(shard, 'later', 1, 'INCR a')
  assert.equal(send(shard, 'early', 1, 'INCR a'), '1')
  pass(365 * DAY, shard)
  send(shard, 'silent', 1, 'INCR a')
  pass(-365 * DAY, shard)
  pass(SILENCE, shard)
  assert.equal(shard.machine.producers.size, 0)
  for (const id of ['early', 'later', 'silent'])
    assert.match(send(shard, id, 1, 'INCR a'), IN_DOUBT)
})

test('replies stay within the budget, and an active producer keeps its own', () => {
  const budget = 8 * BUDGET_BYTES_MIN
  const shard = shardOf('ab', budget)
  shard.run('RPUSH', 'a', 'x'.repeat(16_000))
  for (let client = 0; client < 260; client += 1) {
    shard.apply(
      Array.from({ length: 16 }, (_, i) => marked(`p${client}`, i, 'LMOVE a a LEFT RIGHT')),
    )
    send(shard, 'active', client, 'INCR b')
    pass(10, shard)
    assert.ok(shard.machine.producers.bytes <= budget / 2)
  }
  assert.equal(send(shard, 'active', 0, 'INCR b'), '1')
  assert.match(send(shard, 'p0', 15, 'LMOVE a a LEFT RIGHT'), IN_DOUBT)
  shard.machine.producerShare = () => 0
  pass(10, shard)
  assert.ok(
    shard.machine.producers.memoryBytes <= BUDGET_BYTES_MIN,
    'a smaller budget holds at once',
  )
})

test('too many producers are retired early, and are refused before a young tombstone is dropped', () => {
  const shard = shardOf()
  send(shard, 'first', 1, 'INCR a')
  shard.tidy()
  assert.equal(crowd(shard, 'p', SMALL.tombstones), 0)
  assert.ok(shard.machine.producers.size <= SMALL.places)
  assert.ok(crowd(shard, 'q', 1_000) > 500)
  assert.equal(shard.tidy(), 0)
  const { machine } = shard
  shard.machine = restored(snapshotBytes(machine))
  assert.match(send(shard, 'first', 1, 'INCR a'), IN_DOUBT)
  shard.machine = machine
  pass(SILENCE + MINUTE, shard)
  assert.equal(machine.producers.size, 0)
  assert.equal(crowd(shard, 'r', 5_000), 0)
})

test('a producer that was crowded out goes on while new ones are refused', () => {
  const shard = shardOf()
  send(shard, 'lasting', 1, 'INCR a')
  shard.tidy()
  assert.ok(crowd(shard, 'p', SMALL.tombstones + 1_000) > 0)
  const { memoryBytes } = shard.machine.producers
  assert.equal(send(shard, 'lasting', 2, 'INCR a'), '2')
  for (let i = 0; i < 1_000; i += 1) assert.match(send(shard, `p${i}`, 2, 'INCR b'), /^\d+$/)
  assert.equal(shard.machine.producers.memoryBytes, memoryBytes)
  assert.equal(crowd(shard, 'q', 1), 1)
})

test('a shard of a small node takes as many producers in ten minutes as one without a budget', () => {
  const budget = 4 * BUDGET_BYTES_MIN
  const shard = shardOf('ab', budget)
  send(shard, 'first', 1, 'INCR a')
  shard.tidy()
  assert.equal(crowd(shard, 'p', PRODUCERS_MAX), 0)
  assert.equal(shard.tidy(), 0)
  assert.ok(shard.machine.producers.memoryBytes <= 1.75 * budget)
  pass(SILENCE + MINUTE, shard)
  assert.ok(shard.machine.producers.memoryBytes <= budget / 4)
})

test('many clients with one reply each do not take the share of those with deep pipelines', () => {
  const shard = shardOf('ab', 8 * BUDGET_BYTES_MIN)
  const pipelines = Array.from({ length: 60 }, (_, i) => `deep${i}`)
  crowd(shard, 'p', 1_500)
  for (let sent = 0; sent < 1_000; sent += 100) {
    pass(10, shard)
    for (const id of pipelines)
      shard.apply(Array.from({ length: 100 }, (_, i) => marked(id, sent + i, 'INCR a')))
    // After a failover, each repeats what it has had in flight.
    for (const id of pipelines) assert.match(send(shard, id, sent, 'INCR a'), /^\d+$/)
  }
  assert.equal(shard.run('GET', 'a'), '60000')
})

test('a replica that began with a snapshot retires and drops the same producers', () => {
  const [shard, copy] = [shardOf(), shardOf()]
  for (let round = 0; round < 24; round += 1) {
    copy.machine = restored(snapshotBytes(shard.machine))
    copy.index = shard.index
    shard.now += [3 * MINUTE, SILENCE, 2 * DAY, -DAY][round % 4]
    copy.now = shard.now
    for (const each of [shard, copy]) crowd(each, `p${round % 17}-`, 1_500)
    const nextTask = () => shard.machine.leaderTask(shard.now)
    for (let task = nextTask(); task !== null; task = nextTask())
      for (const each of [shard, copy]) each.apply([task.buffer])
    assert.equal(copy.machine.checksum(), shard.machine.checksum())
  }
})

test('a snapshot has the tombstones as of its cut', () => {
  const shard = shardOf()
  crowd(shard, 'p', 200)
  pass(SILENCE, shard)
  crowd(shard, 'q', 200)
  const expected = snapshotBytes(shard.machine)
  const cut = shard.machine.snapshot()
  pass(SILENCE, shard)
  crowd(shard, 'p', 100)
  assert.deepEqual(Buffer.from(cut.next(1 << 20)), expected)
})

for (const atTarget of ['unknown', 'active', 'retired'])
  for (const atSource of ['retired', 'silent', 'retired in the ledger'])
    test(`a retry after a move is not applied: ${atSource} at the source, ${atTarget} at the target`, () => {
      const [source, target] = [shardOf('ab'), shardOf('c')]
      if (atTarget !== 'unknown') send(target, 'p', 1, 'INCR c')
      assert.match(send(source, 'p', 2, 'BLPOP {a}list 0'), /^wait/)
      send(source, 'p', 3, 'INCR a')
      send(source, 'other', 1, 'INCR a')
      crowd(source, 'later', 300)
      source.machine.producerShare = () => 8 * BUDGET_BYTES_MIN
      source.tidy()
      if (atSource === 'retired') pass(SILENCE, source)
      if (atSource === 'silent') source.now += SILENCE
      if (atTarget === 'retired') pass(SILENCE, target)
      new Move(source, target, rangesOfTags('a')).finish()
      assert.ok(target.machine.reload())
      assert.match(send(target, 'other', 1, 'INCR a'), /^(2|!INDOUBT)/)
      target.now += SILENCE
      if (atTarget === 'active') send(target, 'p', 4, 'INCR c')
      target.tidy()
      assert.match(send(target, 'p', 3, 'INCR a'), /^(1|!INDOUBT)/)
      target.run('RPUSH', '{a}list', 'x')
      assert.equal(send(target, 'p', 2, 'BLPOP {a}list 0'), '{a}list,x')
      assert.equal(send(target, 'p', 5, 'INCR a'), '3')
    })

test('the memory that is counted for sessions and tombstones is about what they take', () => {
  const used = (): number => {
    collect()
    const { heapUsed, arrayBuffers } = process.memoryUsage()
    return heapUsed + arrayBuffers
  }
  const shard = shardOf('ab', 128 * BUDGET_BYTES_MIN)
  crowd(shard, 'warm-up', 2_000)
  pass(SILENCE, shard)
  const before = used()
  for (let i = 0; i < 20; i += 1) crowd(shard, `a-random-id-of-a-client-${i}-`, 1_000)
  const taken = used() - before
  const { memoryBytes } = shard.machine.producers
  assert.ok(taken > memoryBytes / 2 && taken < memoryBytes * 1.2, `${taken} of ${memoryBytes}`)
  pass(SILENCE, shard)
  const left = used() - before
  assert.ok(left < 20_000 * 2 * TOMBSTONE_BYTES, `${left} bytes`)
})
