import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Runner, restored, snapshotBytes } from '../../run.ts'

test('OBJECT IDLETIME counts from the last access to the value', () => {
  const r = new Runner()
  r.run('XADD', 'k', '1-1', 'f', 'v')
  r.now += 3500
  assert.equal(r.run('OBJECT', 'IDLETIME', 'k'), 3)
  assert.equal(r.run('TYPE', 'k'), '+stream')
  assert.equal(r.run('OBJECT', 'IDLETIME', 'k'), 3)
  assert.equal(r.run('EXISTS', 'k'), 1)
  assert.equal(r.run('OBJECT', 'IDLETIME', 'k'), 3)
  r.run('XLEN', 'k')
  assert.equal(r.run('OBJECT', 'IDLETIME', 'k'), 0)
  r.now += 2000
  r.run('TOUCH', 'k')
  assert.equal(r.run('OBJECT', 'IDLETIME', 'k'), 0)
  assert.equal(r.run('OBJECT', 'IDLETIME', 'none'), null)
})

test('OBJECT ENCODING', () => {
  const r = new Runner()
  r.run('XADD', 'k', '1-1', 'f', 'v')
  assert.equal(r.run('OBJECT', 'ENCODING', 'k'), 'stream')
  assert.equal(r.run('OBJECT', 'ENCODING', 'none'), null)
  assert.equal(r.run('OBJECT', 'REFCOUNT', 'k'), 1)
  assert.equal(r.run('OBJECT', 'REFCOUNT', 'none'), null)
  assert.match(
    String(r.run('OBJECT', 'FREQ', 'k')),
    /^!ERR An LFU maxmemory policy is not selected/,
  )
  assert.equal(r.run('OBJECT', 'FREQ', 'none'), null)
})

test('idle-since-1970: after a restore from a snapshot, idle times count from the restore', () => {
  const before = new Runner()
  before.now = 1_700_000_000_000
  before.run('SET', 'k', 'v')
  before.run('SET', 'other', 'v')
  const r = new Runner()
  r.machine = restored(snapshotBytes(before.machine))
  r.now = before.now + 60_000
  assert.equal(r.run('OBJECT', 'IDLETIME', 'k'), 0)
  r.now += 5000
  assert.equal(r.run('OBJECT', 'IDLETIME', 'k'), 5)
  r.run('GET', 'k')
  assert.equal(r.run('OBJECT', 'IDLETIME', 'k'), 0)
  assert.equal(r.run('OBJECT', 'IDLETIME', 'other'), 5)
})
