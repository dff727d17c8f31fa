// What happens to the data of a slot that moves (docs/internals/slot-moves.md). All times are virtual.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ShardId } from '../../src/base/types.ts'
import { Machine } from '../../src/machine/machine.ts'
import { IS_FULL, variants } from '../support/full.ts'
import { slotsOf } from './elastic-scenario.ts'
import { MOVING, MoveScenario, SOURCE, STAYING, STEPS, TARGET } from './move-scenario.ts'
import type { Plain } from './plain.ts'
import { PLAIN_KNOBS } from './scenario.ts'

const COUNTER = `${MOVING}n`
const JOBS = `${MOVING}jobs`
/** In a slot of the target. */
const AT_TARGET = '{a}'

/** A client that follows redirects. @returns sends a command for the slot of `tag` */
function asker(story: MoveScenario, tag = MOVING): (line: string, sequence?: number) => Plain {
  const client = story.client()
  return (line, sequence) => {
    const producer = sequence === undefined ? null : { id: 'p', epoch: 1, sequence }
    return story.ask(client, line.split(' '), { key: tag, producer }).reply
  }
}

/** The number of keys in each replica of `shard`, hidden ones included. */
function storedKeys(story: MoveScenario, shard: ShardId): number[] {
  return story.running.map(node => {
    const machine = story.replica(node, shard)?.machine
    assert.ok(machine instanceof Machine)
    return machine.keyspace.stored
  })
}

function assertNoWriteWaited(story: MoveScenario, ms: number): void {
  const adds = story.history.filter(({ op }) => op === 'add')
  assert.ok(adds.length > 20, `${adds.length} writes`)
  assert.deepEqual(
    adds.filter(({ t0, t1 }) => t1 - t0 > ms),
    [],
  )
}

test('slots-there-and-back-many-times', () => {
  const rounds = IS_FULL ? 100 : 10
  const storage = { ...PLAIN_KNOBS.storage, snapshotLogBytes: 64 * 1024, logTailBytes: 0 }
  const story = new MoveScenario('there and back', { storage })
  const ask = asker(story)
  ask(`XGROUP CREATE ${JOBS} g 0 MKSTREAM`)
  ask(`XADD ${JOBS} * f v`)
  ask(`XREADGROUP GROUP g c STREAMS ${JOBS} >`)
  ask(`SADD ${MOVING}set a b c`)
  ask(`RPUSH ${MOVING}list a b c`)
  ask(`EXPIRE ${MOVING}list 3600`)
  const reads = [
    `XINFO STREAM ${JOBS} FULL`,
    `SMEMBERS ${MOVING}set`,
    `LRANGE ${MOVING}list 0 -1`,
    `PEXPIRETIME ${MOVING}list`,
  ]
  const before = reads.map(line => ask(line))
  story.write(MOVING, 2, 20)
  for (let round = 1; round <= rounds; round += 1)
    for (const to of [TARGET, SOURCE]) {
      story.moveSlots(slotsOf(MOVING), to)
      assert.equal(ask(`INCR ${COUNTER}`, round), round)
    }
  assert.equal(story.map.lastMove, 2 * rounds)
  assertNoWriteWaited(story, 50)
  story.begin()
  story.reach('begun')
  for (const node of story.running) story.cluster.crash(node, 'power')
  story.finishMove()
  assert.deepEqual(
    reads.map(line => ask(line)),
    before,
  )
  assert.equal(ask(`INCR ${COUNTER}`, 1), 1)
  assert.deepEqual(storedKeys(story, SOURCE), [0, 0, 0])
})

test('one-slot-of-100000-entries', () => {
  const story = new MoveScenario('large slot', {
    storage: { ...PLAIN_KNOBS.storage, segmentBytes: 4 * 1024 * 1024 },
  })
  const ask = asker(story)
  const line = story.line(2)
  for (let i = 1; i <= 100_000; i += 1) {
    line.send('XADD', JOBS, `${i}-0`, 'f', `value ${i}`)
    if (i % 5_000 === 0) story.until('the entries are added', () => line.replies.length === i)
  }
  ask(`XGROUP CREATE ${JOBS} g 0`)
  ask(`XREADGROUP GROUP g c COUNT 10000 STREAMS ${JOBS} >`)
  story.write(MOVING, 2, 1)
  story.write(STAYING, 2, 1)
  story.writeBatches(`${MOVING}batches`, 1)
  story.begin()
  story.reach('filled')
  // One change is to a part of the stream that was sent, the others are to parts that were not.
  assert.equal(ask(`XDEL ${JOBS} 1-0 99999-0`), 2)
  assert.equal(ask(`XACK ${JOBS} g 10000-0`), 1)
  assert.equal(story.ownership(3, TARGET)?.importing?.phase, 'copying')
  story.finishMove()
  assert.equal(story.map.lastMove, 1)
  assertNoWriteWaited(story, 50)
  assert.equal(ask(`XLEN ${JOBS}`), 99_998)
  assert.deepEqual(ask(`XPENDING ${JOBS} g`), [9_999, '1-0', '9999-0', [['c', '9999']]])
})

test('retries-cross-the-move', () => {
  const story = new MoveScenario('retries')
  const ask = asker(story)
  const incr = (sequence: number) => ask(`INCR ${COUNTER}`, sequence)
  story.pad(8)
  incr(1)
  story.begin()
  story.reach('filled')
  incr(2)
  assert.equal(story.ownership(2, SOURCE)?.fence, null)
  story.reach('fenced')
  assert.equal(incr(3), 3)
  story.settle()
  // The producer sends the target more commands than a shard remembers, while its fourth is still on the way.
  assert.equal(story.ownerOf(AT_TARGET), TARGET)
  const busy = story.client()
  busy.prefer(AT_TARGET, 3)
  for (let sequence = 5; sequence < 1_200; sequence += 1) {
    const producer = { id: 'p', epoch: 1, sequence }
    busy.begin(
      { args: ['INCR', AT_TARGET], key: AT_TARGET, producer, repeatable: false, block: 0 },
      () => {},
    )
  }
  story.until('all are answered', () => busy.open === 0)
  story.cluster.crash(3, 'kill')
  assert.deepEqual([1, 2, 3, 4].map(incr), [1, 2, 3, 4])
  story.begin(SOURCE)
  story.finishMove(SOURCE)
  assert.deepEqual([4, 3, 2, 1].map(incr), [4, 3, 2, 1])
  assert.equal(ask(`GET ${COUNTER}`), '4')
})

test('target-runs-out-of-memory', () => {
  for (const [role, node] of [
    ['leader', 3],
    ['follower', 1],
  ] as const) {
    const story = new MoveScenario(`memory of the ${role}`)
    const line = story.line(node)
    story.pad(16)
    story.begin()
    story.reach('filled')
    assert.equal(story.say(line, 'CONFIG', 'SET', 'maxmemory', '1'), 'OK')
    story.until('the move is aborted', () => story.move?.state === 'aborted')
    assert.match(story.move?.reason ?? '', /memory of shard 3 is full/)
    story.until('the copy is swept', () => storedKeys(story, TARGET).every(keys => keys === 0))
    assert.equal(story.say(story.line(2), 'DEL', `${MOVING}pad0`), 1)
    story.say(line, 'CONFIG', 'SET', 'maxmemory', '0')
    story.finishMove()
    assert.equal(story.say(story.line(3), 'DBSIZE'), 16)
  }
})

test('flushall-during-each-step', () => {
  for (const flushed of variants(['source', 'target', 'both on one node'] as const)) {
    const story = new MoveScenario(`flush ${flushed}`)
    if (flushed === 'both on one node') story.lead(TARGET, 2)
    const line = story.line(flushed === 'target' ? 3 : 2)
    const ask = asker(story)
    const pads = Array.from({ length: 6 }, (_, i) => `${MOVING}pad${i}`)
    for (const step of STEPS) {
      story.pad(pads.length)
      for (const key of [STAYING, AT_TARGET]) asker(story, key)(`SET ${key} 1`)
      story.begin()
      story.reach(step)
      assert.equal(story.say(line, 'FLUSHALL'), 'OK', `${flushed}, ${step}`)
      ask(`SET ${COUNTER} ${step}`)
      story.settle()
      assert.equal(story.ownerOf(MOVING), TARGET)
      // From the fence on, the keys count as the target's. It knows that once it has them all.
      const isSpared = {
        source: STEPS.indexOf(step) >= STEPS.indexOf('fenced'),
        target: STEPS.indexOf(step) < STEPS.indexOf('whole'),
        'both on one node': false,
      }[flushed]
      const others = [STAYING, AT_TARGET].map(key => asker(story, key)(`EXISTS ${key}`) === 1)
      assert.deepEqual(
        [ask(`EXISTS ${pads.join(' ')}`), ask(`GET ${COUNTER}`), others],
        [isSpared ? pads.length : 0, step, [flushed === 'target', flushed === 'source']],
        `${flushed}, ${step}`,
      )
      story.moveSlots(slotsOf(MOVING), SOURCE)
      story.settle()
    }
  }
})
