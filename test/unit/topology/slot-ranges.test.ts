// Ranges of slots behave as the sets that they stand for.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import type { SlotRange } from '../../../src/topology/slot-map.ts'
import { firstSlots, intersect, normalise, subtract } from '../../../src/topology/slot-ranges.ts'

const ranges = fc.array(
  fc.tuple(fc.nat(40), fc.nat(8)).map(([first, more]) => ({ first, last: first + more })),
)

function slotsOf(list: readonly SlotRange[]): number[] {
  return [...Array(50).keys()].filter(slot =>
    list.some(({ first, last }) => first <= slot && slot <= last),
  )
}

function check(list: readonly SlotRange[], slots: readonly number[]): void {
  assert.deepEqual(slotsOf(list), slots)
  assert.deepEqual(
    list.map(range => range.first),
    slots.filter(slot => !slots.includes(slot - 1)),
  )
}

test('each operation gives the slots of the set operation, in the fewest ranges', async () => {
  const property = fc.property(ranges, ranges, fc.nat(50), (a, b, count) => {
    const [ours, theirs] = [slotsOf(a), slotsOf(b)]
    check(normalise(a), ours)
    check(
      subtract(a, b),
      ours.filter(slot => !theirs.includes(slot)),
    )
    check(
      intersect(a, b),
      ours.filter(slot => theirs.includes(slot)),
    )
    check(firstSlots(a, count), ours.slice(0, count))
  })
  await fc.assert(property, { numRuns: 500, seed: 1 })
})
