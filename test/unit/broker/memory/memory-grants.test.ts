// How a leader shares its free memory among the entries that it proposes.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { OpenGrant } from '../../../../src/base/grant.ts'
import { MemoryGrants } from '../../../../src/broker/memory/memory-grants.ts'
import { FakeClock } from '../../../support/clock.ts'
import { idleProcess } from '../../../support/idle-process.ts'
import { LogLines } from '../../../support/logger.ts'

const MiB = 1024 * 1024
const LIMIT = 160 * MiB
const RESERVE = 10 * MiB

function made(used: number) {
  const node = { used, collections: 0, logger: new LogLines() }
  const process = {
    ...idleProcess,
    collectSoon: () => {
      node.collections += 1
    },
  }
  const isFull = () => node.used > LIMIT
  const grants = new MemoryGrants(
    { clock: new FakeClock(), process, logger: node.logger },
    { memoryBytesMax: LIMIT },
    {
      usedBytes: () => node.used,
      isFull,
      isAnyFull: isFull,
      isFlooded: () => false,
      voterCount: () => 1,
    },
  )
  const open = (shard = 1, copies = false) => grants.of(shard).open(copies) as OpenGrant
  const next = (): [number, boolean] => {
    const { bytes, isShort, close } = open()
    close()
    return [bytes, isShort]
  }
  return { node, grants, open, next }
}

test('the entries in flight of all shards get no more than is free', () => {
  const { open, next } = made(70 * MiB)
  const all = Array.from({ length: 200 }, (_, i) => open(i % 16, i % 7 === 0))
  assert.ok(all.reduce((sum, { bytes }) => sum + bytes, 0) <= 100 * MiB)
  for (const grant of all) grant.close()
  assert.deepEqual(next(), [50 * MiB, false])
})

test('ordinary entries in flight leave room for a large dead letter', () => {
  const { open } = made(0)
  for (let i = 0; i < 16; i += 1) open(i)
  assert.ok(open(1, true).bytes > 16 * MiB)
})

test('a full node has a reserve, which acks and deletions refill', () => {
  const { node, grants, next } = made(3 * LIMIT)
  const take = (bytes: number): void => {
    grants.tally.bytes += bytes
    node.used += Math.max(0, bytes)
  }
  assert.deepEqual(next(), [RESERVE / 2, false])
  take(RESERVE)
  assert.deepEqual(next(), [0, true])
  take(-2 * MiB)
  assert.deepEqual(next(), [MiB, true])
  node.used -= RESERVE
  assert.deepEqual(next(), [RESERVE / 2, false])
})

test('a refusal is logged and has the garbage collected, but not each one', () => {
  const { node, grants } = made(0)
  for (const refusals of [0, 1, 1]) {
    grants.tally.refusals = refusals
    grants.handleRefusals()
    assert.deepEqual([node.collections, node.logger.lines.length], [refusals, refusals])
  }
})
