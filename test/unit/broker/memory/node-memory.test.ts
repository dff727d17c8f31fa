// Whether a node, or a follower of its shards, has no memory left.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { markFull, NodeMemory } from '../../../../src/broker/memory/node-memory.ts'
import { decodeNodeInfo, encodeNodeInfo } from '../../../../src/control/reconciler.ts'
import { FakeClock } from '../../../support/clock.ts'
import { idleProcess } from '../../../support/idle-process.ts'
import { quiet } from '../../../support/logger.ts'
import { nodeFacts, Rig } from '../rig.ts'

const FACTS = Buffer.from('facts')

test('a full follower makes the shards that it follows full, and no others', () => {
  const sent: string[] = []
  const up = new Set([2, 3])
  const memory = new NodeMemory(
    { clock: new FakeClock(), process: idleProcess, logger: quiet },
    new Rig().broker.settings,
    FACTS,
    {
      votersOf: shard => (shard === 1 ? [1, 2] : [1, 3]),
      isUp: peer => up.has(peer),
      send: facts => sent.push(Buffer.from(facts).toString()),
    },
  )
  assert.deepEqual(sent, ['facts'])
  assert.deepEqual(Buffer.from(memory.receive(2, markFull(FACTS))), FACTS)
  assert.deepEqual(
    [1, 2, null].map(shard => memory.isFull(shard)),
    [true, false, false],
  )
  up.delete(2)
  assert.equal(memory.isFull(1), false)
  up.add(2)
  assert.equal(memory.isFull(1), true)
  assert.deepEqual(Buffer.from(memory.receive(2, FACTS)), FACTS)
  assert.equal(memory.isFull(1), false, 'the peer reports that it has room')
})

test('a version that does not know the mark ignores the marked facts', () => {
  const facts = encodeNodeInfo(nodeFacts(2))
  assert.equal(decodeNodeInfo(facts)?.id, 2)
  assert.equal(decodeNodeInfo(markFull(facts)), null)
})

test('a node repeats for a while that it has room again, since an older message may overtake that news', () => {
  const sent = []
  const clock = new FakeClock()
  const { settings } = new Rig().broker
  settings.memoryBytesMax = 1
  const memory = new NodeMemory({ clock, process: idleProcess, logger: quiet }, settings, FACTS, {
    votersOf: () => [1, 2],
    isUp: () => true,
    send: facts => sent.push(Buffer.from(facts).toString()),
  })
  const pass = seconds => {
    sent.length = 0
    for (let i = 0; i < seconds * 10; i++) {
      clock.advance(100)
      memory.check(new Map())
    }
    return sent
  }
  memory.expect(0)
  assert.deepEqual(new Set(pass(40)), new Set(['facts full']))
  settings.memoryBytesMax = 1 << 30
  assert.deepEqual(pass(40), Array(7).fill('facts'))
  assert.deepEqual(pass(100), [])
})
