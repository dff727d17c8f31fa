// A leader keeps the stacks of all groups together within a part of its memory.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FAILURES_LEVEL } from '../../../src/base/level.ts'
import { noData } from '../../../src/broker/memory/data-census.ts'
import { shortages } from '../../../src/broker/memory/shortage.ts'

test('stacks give way in groups first, and everywhere on a full node or at an earlier level', () => {
  const node = { now: 0, level: FAILURES_LEVEL, isFull: false, pending: 125, counts: 0 }
  const ports = {
    clock: { monotonic: () => node.now },
    directory: { map: () => node },
    memoryFull: () => node.isFull,
  }
  const shortageOf = shortages(ports as never, { memoryBytesMax: 1000 }, () => {
    node.counts += 1
    return { ...noData(), pending: node.pending }
  })
  const after = (change: Partial<typeof node>) => {
    Object.assign(node, change)
    return shortageOf(undefined)
  }
  assert.deepEqual([after({}), after({ pending: 126 }), node.counts], [null, null, 1])
  assert.equal(after({ now: 100 }), 'groups')
  assert.equal(after({ isFull: true }), 'full')
  assert.equal(after({ now: 200, isFull: false, pending: 0 }), null)
  assert.equal(after({ level: FAILURES_LEVEL - 1 }), 'full')
})
