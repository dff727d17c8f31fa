// The most entries of a stream block: a replicated setting, which `~` depends on.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Runner, restored, snapshotBytes } from '../../run.ts'

function filled(r: Runner, count: number): void {
  for (let i = 0; i < count; i += 1) r.run('XADD', 's', '*', 'f', 'v')
}

test('~ trims whole blocks of the configured size', () => {
  const r = new Runner()
  r.run('slotcast.block-entries', 10)
  filled(r, 100)
  r.run('XADD', 's', 'MAXLEN', '~', 55, 'LIMIT', 30, '*', 'f', 'v')
  assert.equal(r.run('XLEN', 's'), 71)
  assert.equal(r.run('XTRIM', 's', 'MAXLEN', '~', 55), 10)
})

test('a new size does not change existing blocks', () => {
  const r = new Runner()
  filled(r, 100)
  r.run('slotcast.block-entries', 2)
  filled(r, 5)
  assert.equal(r.run('XTRIM', 's', 'MAXLEN', '~', 4), 100)
  assert.equal(r.run('XTRIM', 's', 'MAXLEN', '~', 0, 'LIMIT', 3), 2)
})

test('~ without LIMIT stops after a hundred full blocks', () => {
  const r = new Runner()
  r.run('slotcast.block-entries', 1)
  filled(r, 102)
  assert.equal(r.run('XTRIM', 's', 'MAXLEN', '~', 1), 100)
})

test('without a limit of entries, only the bytes of a block are limited', () => {
  const r = new Runner()
  r.run('slotcast.block-entries', 0)
  filled(r, 300)
  assert.equal(r.run('XTRIM', 's', 'MAXLEN', '~', 1), 0)
})

test('snapshots contain the size', () => {
  const r = new Runner()
  r.run('slotcast.block-entries', 3)
  filled(r, 4)
  const machine = restored(snapshotBytes(r.machine))
  assert.equal(machine.keyspace.shared.blockEntries, 3)
  assert.deepEqual(snapshotBytes(machine), snapshotBytes(r.machine))
})
