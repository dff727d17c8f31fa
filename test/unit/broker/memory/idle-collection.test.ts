import assert from 'node:assert/strict'
import { test } from 'node:test'
import { IdleCollection } from '../../../../src/broker/memory/idle-collection.ts'
import { FakeClock } from '../../../support/clock.ts'
import { idleProcess } from '../../../support/idle-process.ts'

const MiB = 1024 * 1024

test('garbage is collected once when commands stop after memory has grown', () => {
  const clock = new FakeClock()
  const memory = { resident: 0, heap: 30 * MiB, heapReserved: 0, buffers: 0 }
  const ends: (() => void)[] = []
  const process = {
    ...idleProcess,
    memory: () => memory,
    collectSoon: (done: () => void) => ends.push(done),
  }
  const collection = new IdleCollection({ clock, process })
  const replica = { commands: 0 }
  /** @returns the collections that have begun */
  const pass = (ms: number, commands: number, grownMiB: number): number => {
    replica.commands += commands
    memory.buffers += grownMiB * MiB
    clock.advance(ms)
    collection.collectIfIdle(new Map([[1, { replica }]]))
    return ends.length
  }
  assert.deepEqual([pass(300, 1, 1), pass(300, 0, 0), pass(300, 1, 20)], [0, 0, 0])
  assert.deepEqual([pass(300, 0, 0), pass(60_000, 0, 0)], [1, 1])
  ends[0]?.()
  assert.deepEqual([pass(1_000, 0, 20), pass(4_000, 0, -20), pass(300, 0, 20)], [1, 1, 2])
})
