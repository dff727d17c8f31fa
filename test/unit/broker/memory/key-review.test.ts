import assert from 'node:assert/strict'
import { test } from 'node:test'
import { keyReview } from '../../../../src/broker/memory/key-review.ts'
import { FakeClock } from '../../../support/clock.ts'
import { idleProcess } from '../../../support/idle-process.ts'

test('keys may stay open while at most half of the memory and half of the heap are in use', () => {
  const clock = new FakeClock()
  const memory = { resident: 0, heap: 0, heapReserved: 0, buffers: 0 }
  const process = { ...idleProcess, heapBytesMax: 400, dataBytesMax: 2000, memory: () => memory }
  const settings = { memoryBytesMax: 1000 }
  const told: boolean[] = []
  const machine = { reviewKeys: (_now: number, hasRoom: boolean) => told.push(hasRoom) }
  const look = keyReview({ clock, process }, settings)
  const at = (heap: number, buffers: number, ms = 100): boolean[] => {
    Object.assign(memory, { heap, buffers })
    clock.advance(ms)
    look(new Map([[1, { machine }]]))
    return told.splice(0)
  }
  assert.deepEqual(
    [at(200, 300), at(200, 301), at(201, 0), at(0, 0, 99)],
    [[true], [false], [false], []],
  )
  settings.memoryBytesMax = 0
  assert.deepEqual([at(0, 1000), at(0, 1001)], [[true], [false]])
})
