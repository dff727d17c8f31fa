// Full memory and full disks are reported once, and apart from the problems that `health --wait` waits for.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LEVELS } from '../../../../src/base/level.ts'
import type { NodeStatus } from '../../../../src/base/node-status.ts'
import { diagnose } from '../../../../src/broker/admin/diagnosis.ts'
import { shortages } from '../../../../src/broker/admin/shortages.ts'
import { mapOf, onThree, viewOf } from '../../topology/rig.ts'

type Signs = { readonly isMemoryFull?: boolean; readonly hasNoDisk?: boolean }

/** @param kinds the problems that n2 announces, each with its kind as its text */
function reportOf(kinds: readonly string[], { isMemoryFull = false, hasNoDisk }: Signs = {}) {
  const map = mapOf('abc', onThree(2)).with({ level: LEVELS.max })
  const problems = kinds.map(kind => ({ kind, text: kind, cure: 'cure' }))
  const view = {
    ...viewOf(map),
    statuses: new Map([[2, { problems, replicas: [] } as unknown as NodeStatus]]),
    freeDiskBytes: new Map([[2, hasNoDisk ? 0 : 1]]),
  }
  return {
    awaited: diagnose(map, view, () => null).map(({ text }) => text),
    short: shortages(map, view, () => isMemoryFull).map(({ text }) => text),
  }
}

test('a shortage that a node announces is reported once, and is not waited for', () => {
  for (const [kinds, signs] of [
    [['memory-full', 'small-memory'], { isMemoryFull: true }],
    [['disk-full', 'paused', 'slow', 'extents'], { hasNoDisk: true }],
    [['paused'], {}],
  ] as const)
    assert.deepEqual(reportOf(kinds, signs), { awaited: [], short: kinds })
})

test('a slow node with room on its disk is waited for, also if its memory is full', () => {
  assert.deepEqual(reportOf(['memory-full', 'slow']), { awaited: ['slow'], short: ['memory-full'] })
})

test('shortages of a build that announces no problems are reported too', () => {
  assert.deepEqual(reportOf([], { isMemoryFull: true, hasNoDisk: true }), {
    awaited: [],
    short: ['the disk of n2 is full', 'shards 1, 2: the memory of a node is full'],
  })
})
