// The store of extents with many files.

import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { type TestContext, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { ExtentStore } from '../../../src/storage/extent-store.ts'
import { NodeDisk } from '../../../src/storage/node-disk.ts'

const nameOf = (i: number): string => `${String(i).padStart(16, '0')}-00000000`

function directoryWith(t: TestContext, files: number): string {
  const parent = mkdtempSync(`${tmpdir()}/slotcast-extents-`)
  t.after(() => rmSync(parent, { recursive: true, force: true }))
  mkdirSync(`${parent}/extents`)
  for (let i = 0; i < files; i += 1) writeFileSync(`${parent}/extents/1-${nameOf(i)}.ext`, 'old')
  return parent
}

test('a start measures a bounded number of files, and the rest later', t => {
  const disk = new NodeDisk()
  const measured = t.mock.method(disk, 'sizeOf')
  const store = new ExtentStore(disk, directoryWith(t, 1_100))
  assert.equal(store.sizeOf(1, nameOf(1_099), 3), 3)
  assert.equal(store.sizeOf(1, nameOf(1_100), 3), undefined)
  assert.equal(measured.mock.callCount(), 1_024)
  store.remove(1, nameOf(1_098))
  while (!store.isMeasured) store.measure()
  assert.deepEqual([store.count, store.bytes], [1_099, 3 * 1_099])
})

test('a batch takes one directory sync, and outlives the delayed removal of its names', async t => {
  const disk = new NodeDisk()
  const parent = directoryWith(t, 50)
  const store = new ExtentStore(disk, parent)
  const syncs: (() => void)[] = []
  disk.syncDirectoryLater = (_path, done) => syncs.push(() => done(null))
  const left = (): number =>
    disk.list(`${parent}/extents`).filter(name => name.endsWith('.ext')).length
  store.dropAll(1)
  assert.equal(left(), 18)
  const files = [45, 46, 47, 48, 49].map(i => ({
    shard: 1,
    name: nameOf(i),
    bytes: Buffer.from('new'),
  }))
  store.writeAll(files, assert.ifError)
  while (syncs.length < 2) await sleep(5)
  for (const end of syncs) end()
  assert.deepEqual([left(), store.count, syncs.length], [5, 5, 2])
  assert.equal(store.readNow(1, nameOf(49), 0, 3).toString(), 'new')
})
