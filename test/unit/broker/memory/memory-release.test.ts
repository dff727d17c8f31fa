import assert from 'node:assert/strict'
import { test } from 'node:test'
import { MemoryRelease } from '../../../../src/broker/memory/memory-release.ts'
import { FakeClock } from '../../../support/clock.ts'
import { idleProcess } from '../../../support/idle-process.ts'

/** @param seconds the MiB in use in each */
function releasesIn(...seconds) {
  const clock = new FakeClock()
  const memory = { resident: Math.max(...seconds) * 2 ** 20, heap: 0, heapReserved: 0, buffers: 0 }
  let count = 0
  const process = { ...idleProcess, memory: () => memory, release: () => count++ }
  const release = new MemoryRelease({ clock, process })
  for (const mib of seconds) {
    memory.buffers = mib * 2 ** 20
    clock.advance(1_000)
    release.releaseIfDue()
  }
  return count
}

test('memory is released once after data has shrunk', () => {
  assert.equal(releasesIn(400, ...Array(20).fill(70)), 1)
})

test('memory is not released for garbage that comes again, or if that would block for long', () => {
  assert.equal(releasesIn(...Array(10).fill([400, 100, 200, 280]).flat()), 0)
  assert.equal(releasesIn(8_000, ...Array(20).fill(70)), 0)
})
