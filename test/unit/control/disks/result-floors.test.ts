// Results go on although fast writers have left a disk far below its mark, and never take the room of deletions.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ResultFloors } from '../../../../src/control/disks/result-floors.ts'

const RESERVE = 32

function settledAt(room: number) {
  const floors = new ResultFloors(RESERVE)
  const review = (room: number, now: number) =>
    floors.review(new Map([[1, { room, freeBytes: 100 }]]), now)
  review(-1, 0)
  review(room, 5_000)
  return { review, has: (room: number, freeBytes = 100) => floors.hasRoom(1, { room, freeBytes }) }
}

test('results take a quarter of the reserve, or an eighth below what other writes have left', () => {
  const [exact, overshot] = [settledAt(0), settledAt(-20)]
  assert.deepEqual([exact.has(-8), exact.has(-9)], [true, false])
  assert.deepEqual([overshot.has(-24), overshot.has(-25)], [true, false])
  assert.equal(overshot.has(-20, 23), false)
})

test('the floor does not sink with the results, and is forgotten when the disk has room', () => {
  const { review, has } = settledAt(-20)
  review(-24, 60_000)
  assert.equal(has(-25), false)
  review(1, 61_000)
  review(-20, 62_000)
  assert.equal(has(-20), false)
})
