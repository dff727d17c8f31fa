// Which streams stay in memory while they are written.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Bursts } from '../../../../src/control/extents/bursts.ts'

const MiB = 1024 * 1024
const LIMIT = 400 * MiB

/** With entries of 1 KiB. */
function streamOf(mib: number, storedBytes = 0) {
  return { entriesAdded: mib * 1024, runs: { bytes: mib * MiB, length: mib * 1024, storedBytes } }
}

test('a stream is spared while it gets a MiB a second, even if it is trimmed as fast', () => {
  const [bursts, stream] = [new Bursts(), streamOf(50)]
  const after = (now: number, entries: number): boolean => {
    stream.entriesAdded += entries
    return bursts.spares(stream, now, LIMIT)
  }
  assert.deepEqual(
    [after(0, 0), after(500, 0), after(1_000, 1_024), after(3_000, 2_000), after(3_500, 9_000)],
    [true, true, true, false, false],
  )
})

test('a stream is not spared if it is large, has extents, or memory has no known limit', () => {
  const spares = (stream, limit = LIMIT): boolean => new Bursts().spares(stream, 0, limit)
  assert.deepEqual([spares(streamOf(100)), spares(streamOf(101))], [true, false])
  assert.deepEqual([spares(streamOf(256), 1e12), spares(streamOf(257), 1e12)], [true, false])
  assert.deepEqual([spares(streamOf(50, 1)), spares(streamOf(50), 0)], [false, false])
})
