// After a rebalance the partitions of every queue are spread over the shards. Shards are never removed.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SLOT_COUNT } from '../../../src/base/slot.ts'
import { byId, type ShardRecord, type SlotMap } from '../../../src/topology/slot-map.ts'
import { countSlots, normalise, subtract } from '../../../src/topology/slot-ranges.ts'
import { plan } from '../../../src/topology/steps/plan.ts'
import { Situation } from '../../../src/topology/steps/situation.ts'
import { evenSlotsStep } from '../../../src/topology/steps/slot-steps.ts'
import { Prng } from '../../sim/prng.ts'
import { IS_FULL } from '../../support/full.ts'
import { mapOf, NOW, onThree, viewOf } from './rig.ts'

/** The most partitions that any queue has on one shard. */
function mostOf(map: SlotMap, partitions: number): number {
  const stride = SLOT_COUNT / partitions
  let most = 0
  for (let start = 0; start < stride; start += 1) {
    const slots = Array.from({ length: partitions }, (_, i) => start + i * stride)
    for (const { length } of Map.groupBy(slots, slot => map.ownerOf(slot)).values())
      most = Math.max(most, length)
  }
  return most
}

/** With 49 to 63 shards, some must have 2 of 64, which is more than 1.5 shares. */
function assertSpread(map: SlotMap, partitions = 64, slack = 0): void {
  const share = partitions / map.shards.size
  const most = mostOf(map, partitions)
  const limit = Math.max(1.5 * share, Math.ceil(share)) + slack
  assert.ok(most <= limit, `${most} of ${partitions} on one of ${map.shards.size} shards`)
}

/** Adds shards and evens out the slots. */
function grown(before: SlotMap, count: number): SlotMap {
  const empty = { ...(before.shards.get(1) as ShardRecord), ranges: [] }
  let shards = Array.from(
    { length: count },
    (_, i) => before.shards.get(i + 1) ?? { ...empty, id: i + 1 },
  )
  const view = viewOf(before)
  for (let moved = 0; ;) {
    const map = before.with({ shards: byId(shards) })
    const command = evenSlotsStep(new Situation(map, view, NOW))?.command
    if (command?.kind !== 'REQUEST') {
      assertSpread(map)
      const needed = (count - before.shards.size) * (SLOT_COUNT / count) + count
      if (count <= 16) assert.ok(moved <= 1.02 * needed, `${moved} slots for ${count} shards`)
      return map
    }
    const { ranges, to } = command
    moved += countSlots(ranges)
    assert.ok(ranges.length > 0 && moved < 2 * SLOT_COUNT, 'the rebalance ends')
    shards = shards.map(shard => ({
      ...shard,
      ranges:
        shard.id === to ? normalise([...shard.ranges, ...ranges]) : subtract(shard.ranges, ranges),
    }))
  }
}

test('a new cluster spreads the partitions of every queue', () => {
  for (let count = 1; count <= 96; count += 1) assertSpread(mapOf('abc', onThree(count)))
})

test('growth by one shard at a time keeps them spread, in few ranges', () => {
  let map = mapOf('abc', onThree())
  for (let count = 4; count <= (IS_FULL ? 100 : 34); count += 1) {
    map = grown(map, count)
    if (count <= 12) for (const partitions of [16, 32]) assertSpread(map, partitions, 1)
    const { length } = [...map.shards.values()].flatMap(({ ranges }) => ranges)
    // Each shard has given a range to each later one, which makes half of the square.
    assert.ok(length <= 0.75 * count ** 2, `${length} ranges of ${count} shards`)
  }
})

test('so does growth in steps of any size', () => {
  const prng = new Prng('growth')
  for (let run = 0; run < (IS_FULL ? 40 : 6); run += 1) {
    let map = mapOf('abc', onThree(1 + prng.below(12)))
    while (map.shards.size < (IS_FULL ? 66 : 24))
      map = grown(map, map.shards.size + 1 + prng.below(run % 2 === 0 ? 4 : 30))
  }
})

test('a rebalance spreads them if equally large shards do not', () => {
  const even = mapOf('ab', [
    [1, 2],
    [2, 1],
  ])
  const stripes = [...even.shards.values()].map((shard, half) => ({
    ...shard,
    ranges: Array.from({ length: 64 }, (_, i) => 256 * i + 128 * half).map(first => ({
      first,
      last: first + 127,
    })),
  }))
  const striped = even.with({ shards: byId(stripes) })
  assert.equal(mostOf(striped, 64), 64)
  const { map } = plan(striped, viewOf(striped), NOW, { kind: 'REBALANCE', movesSlots: true })
  assert.equal(map.rebalance, null)
  assertSpread(map)
  for (const { ranges } of map.shards.values()) assert.equal(countSlots(ranges), SLOT_COUNT / 2)
})
