// The limit on memory: it is checked periodically, and garbage is collected before commands are refused.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ProcessPort } from '../../../../src/base/process.ts'
import { MemoryLimit } from '../../../../src/broker/memory/memory-limit.ts'
import { RuntimeSettings } from '../../../../src/broker/runtime-settings.ts'
import { FakeClock } from '../../../support/clock.ts'
import { idleProcess } from '../../../support/idle-process.ts'

const MiB = 1024 * 1024

class Heap {
  live = 0
  garbage = 0
  collections = 0
  looks = 0
  objects = 0
  resident = 0
  collectMs = 0
  growthPercent = 0
  clock: FakeClock | null = null
  /** Ends the collection that goes on beside the work. */
  collected: (() => void) | null = null
  readonly process: ProcessPort

  constructor(heapBytesMax: number) {
    this.process = {
      ...idleProcess,
      memoryBytes: 1_000,
      heapBytesMax,
      memory: () => {
        this.looks += 1
        return {
          resident: this.resident,
          heap: this.objects,
          heapReserved: 0,
          buffers: this.live + this.garbage,
        }
      },
      collect: () => {
        this.collections += 1
        this.garbage = 0
        this.clock?.advance(this.collectMs)
      },
      collectSoon: done => {
        this.collected = done
      },
      allowGrowth: percent => {
        this.growthPercent = percent
      },
    }
  }
}

function made(memoryBytesMax: number, heapBytesMax = 1_000) {
  const clock = new FakeClock()
  const heap = new Heap(heapBytesMax)
  const settings = new RuntimeSettings({ memoryBytesMax })
  const limit = new MemoryLimit(clock, heap.process, settings)
  const pass = (ms: number): void => {
    clock.advance(ms)
    limit.checkIfDue()
  }
  return { clock, pass, heap, settings, limit }
}

test('garbage does not make memory full', () => {
  const { pass, heap, limit } = made(100)
  heap.live = 80
  heap.garbage = 80
  pass(100)
  assert.equal(limit.full, false)
  assert.equal(heap.collections, 1)
})

test('garbage that leaves its room is collected at once, however recent the last collection', () => {
  const MiB = 1024 * 1024
  const { pass, heap } = made(200 * MiB)
  heap.live = 195 * MiB
  for (const [ms, garbage, collections] of [
    [100, 20, 1],
    [10, 20, 1],
    [10, 22, 2],
  ] as const) {
    heap.garbage = garbage * MiB
    pass(ms)
    assert.equal(heap.collections, collections)
  }
})

test('memory is full while live data exceeds the limit', () => {
  const { pass, heap, limit } = made(100)
  heap.live = 101
  pass(100)
  assert.equal(limit.full, true)
  heap.live = 99
  pass(100)
  assert.equal(limit.full, false)
})

test('memory may grow between collections as far as that fits well within the limit', () => {
  const { pass, heap, settings } = made(100)
  const growsWith = (used: number, checks = 21): number => {
    heap.live = used
    for (let i = 0; i < checks; i += 1) pass(100)
    return heap.growthPercent
  }
  assert.deepEqual(
    [25, 26, 37, 38, 20].map(used => growsWith(used)),
    [200, 100, 100, 0, 200],
  )
  assert.equal(growsWith(60, 5), 200, 'what has come within a second may be garbage')
  assert.equal(growsWith(75, 1), 0)
  settings.memoryBytesMax = 0
  settings.changed()
  assert.equal(heap.growthPercent, 0, 'without a limit the engine chooses')
})

test('while memory is full, garbage is collected once a second', () => {
  const { pass, heap } = made(100)
  heap.live = 200
  for (let i = 0; i < 50; i += 1) pass(100)
  assert.equal(heap.collections, 5)
})

test('a new limit holds at once, and without a limit the checks end', () => {
  const { pass, heap, settings, limit } = made(0)
  heap.live = 10
  pass(1_000)
  assert.equal(heap.looks, 0, 'without a bound nobody looks')
  settings.memoryBytesMax = 5
  settings.changed()
  assert.equal(limit.full, true)
  settings.memoryBytesMax = 0
  settings.changed()
  assert.equal(limit.full, false)
  const { looks } = heap
  pass(1_000)
  assert.equal(heap.looks, looks)
})

test('a new limit holds at once, even if garbage was collected just before', () => {
  const { pass, heap, settings, limit } = made(100)
  heap.live = 80
  heap.garbage = 80
  pass(100)
  assert.equal(heap.collections, 1)
  settings.memoryBytesMax = 50
  settings.changed()
  assert.equal(limit.full, true)
})

test('a new limit holds at once, even if much was added since the last collection', () => {
  const { pass, heap, settings, limit } = made(100)
  heap.live = 60
  heap.garbage = 60
  pass(100)
  assert.equal(heap.collections, 1)
  heap.live = 90
  settings.memoryBytesMax = 50
  settings.changed()
  assert.equal(limit.full, true)
})

test('fast growth is noticed soon, even after a long collection', () => {
  const { clock, pass, heap, limit } = made(160)
  heap.live = 150
  heap.garbage = 20
  heap.clock = clock
  heap.collectMs = 100
  pass(100)
  assert.equal(limit.full, false)
  heap.live = 180
  pass(1_100)
  assert.equal(limit.full, true)
})

test('a full heap counts as full memory, and so does memory that the process keeps while it has much data', () => {
  const { pass, heap, limit } = made(900)
  heap.objects = 801
  pass(100)
  assert.equal(limit.full, true)
  heap.objects = 100
  pass(100)
  assert.equal(limit.full, false)
  heap.resident = 901
  heap.live = 400
  pass(1_000)
  assert.equal(limit.full, true)
  heap.live = 300
  pass(100)
  assert.equal(limit.full, false, 'what was freed is used again')
})

test('resident memory that the allocator can give back does not make memory full', () => {
  const { pass, heap, limit } = made(600)
  heap.process.release = () => Object.assign(heap, { resident: 700 })
  Object.assign(heap, { resident: 901, live: 500 })
  pass(100)
  assert.deepEqual([limit.full, heap.resident], [false, 700])
})

test('a large heap is collected in the background, and meanwhile only a much larger one is full', () => {
  const { pass, heap, limit } = made(1_000 * MiB, 4_000 * MiB)
  heap.objects = 900 * MiB
  heap.garbage = 200 * MiB
  pass(100)
  assert.equal(heap.collections, 0)
  assert.equal(limit.full, false)
  heap.garbage = 400 * MiB
  pass(100)
  assert.equal(limit.full, true)
  heap.garbage = 0
  heap.collected?.()
  assert.equal(limit.full, false)
  heap.objects = 1_001 * MiB
  pass(10_000)
  heap.collected?.()
  assert.equal(limit.full, true)
})
