// The extents of a replay outside a node, and the forecast of what a target moves into extents.

import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { tmpdir } from 'node:os'
import { test } from 'node:test'
import { Machine } from '../../../../src/machine/machine.ts'
import { ReplayFiles } from '../../../../src/machine/stream/extents/replay-files.ts'
import { Inventory } from '../../../../src/migrate/inventory.ts'
import { Selection } from '../../../../src/migrate/selection.ts'
import { ScratchFile } from '../../../../src/system/scratch-file.ts'

const MIB = 1024 * 1024

test('a scratch file reuses the pages of removed strings, and keeps the others', () => {
  const scratch = new ScratchFile(tmpdir(), '')
  const [a, b, c] = [randomBytes(200_000), randomBytes(70_000), randomBytes(300_000)]
  scratch.write('a', a)
  scratch.write('b', b)
  scratch.remove('a')
  scratch.write('c', c)
  assert.ok(scratch.read('b', 0, b.length).equals(b))
  assert.ok(scratch.read('c', 60_000, 240_000).equals(c.subarray(60_000)))
  assert.equal(scratch.read('a', 0, 10).length, 0)
  scratch.close()
})

test('a replay keeps no image, and removes the files that the state does not name', () => {
  const machine = new Machine()
  const scratch = new ScratchFile(tmpdir(), '')
  const files = new ReplayFiles(machine, scratch)
  machine.extents.files = files
  const facts = { id: '0'.repeat(16), size: 64 * MIB, blocks: 1, entries: 1, checksum: 0 }
  const extent = machine.extents.adopt(facts, Buffer.alloc(facts.size))
  files.settle()
  assert.deepEqual([extent.image, scratch.has(extent.name)], [null, true])
  files.sweep()
  assert.deepEqual([machine.extents.known.size, scratch.has(extent.name)], [0, false])
  files.close()
})

test('an import counts a long stream as memory only if the target has no extents', () => {
  const memoryOf = (hasExtents: boolean): number => {
    const selection = new Selection({})
    const inventory = new Inventory({ selection, hasSlots: false, hasExtents, now: 0 })
    inventory.add(0, Buffer.from('s'), 'stream', 600 * MIB)
    return inventory.types.get('stream')?.bytes ?? 0
  }
  assert.equal(memoryOf(false), 600 * MIB)
  assert.ok(memoryOf(true) < 8 * MIB)
})
