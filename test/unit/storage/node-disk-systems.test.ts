// The real disk on systems that differ from the one at hand. Functions of node:fs are replaced to act like them.

import assert from 'node:assert/strict'
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, afterEach, mock, test } from 'node:test'
import { DiskError } from '../../../src/storage/disk.ts'
import { NodeDisk, spaceOf } from '../../../src/storage/node-disk.ts'

const root = fs.mkdtempSync(join(tmpdir(), 'slotcast-systems-'))
const disk = new NodeDisk()
const { platform } = process
after(() => fs.rmSync(root, { recursive: true }))
afterEach(() => {
  mock.restoreAll()
  syncBuiltinESMExports()
  Object.defineProperty(process, 'platform', { value: platform })
})

function replace(
  name: 'statSync' | 'fstatSync' | 'statfsSync' | 'fdatasync',
  by: (...args: never[]) => unknown,
): void {
  mock.method(fs, name, by)
  syncBuiltinESMExports()
}

test('on macOS a durable write ends with a sync, and fails with it', async () => {
  Object.defineProperty(process, 'platform', { value: 'darwin' })
  const path = join(root, 'log')
  const synced: string[] = []
  let failure: Error | null = null
  const { fdatasync } = fs
  replace('fdatasync', (descriptor: number, done: fs.NoParamCallback) => {
    const content = fs.readFileSync(path, 'latin1').replace(/\0+$/, '')
    fdatasync(descriptor, error => {
      synced.push(content)
      done(error ?? failure)
    })
  })
  const file = disk.open(path, 'create')
  const write = (text: string, position: number): Promise<DiskError | null> =>
    new Promise(done => file.writeDurably([Buffer.from(text)], position, done))
  assert.deepEqual([await write('a', 0), synced], [null, ['a']])
  failure = new Error('EIO')
  assert.ok((await write('b', 1)) instanceof DiskError)
  failure = null
  const last = write('c', 2)
  file.close()
  assert.deepEqual([await last, synced], [null, ['a', 'ab', 'abc']])
})

test('a creation time that is only the time of the last change is not known', () => {
  const file = disk.open(join(root, 'new'), 'create')
  const real = file.born()
  assert.ok(real > 0 && disk.born(root) > 0)
  const { statSync, fstatSync } = fs
  const unchanged = (stats: fs.BigIntStats): object => ({ ...stats, ctimeNs: stats.birthtimeNs })
  replace('fstatSync', (descriptor: number) => unchanged(fstatSync(descriptor, { bigint: true })))
  assert.equal(file.born(), real, 'equal times of one file prove nothing')
  replace('statSync', (path: string) => unchanged(statSync(path, { bigint: true })))
  assert.deepEqual([file.born(), disk.born(root)], [0, 0])
  file.close()
})

test('space is counted in fragments, or in blocks if Node.js does not know their size', () => {
  let frsize: number | undefined = 4096
  replace('statfsSync', () => ({ bsize: 1 << 20, frsize, blocks: 10, bavail: 3 }))
  assert.deepEqual(spaceOf(root), { sizeBytes: 40_960, freeBytes: 12_288 })
  assert.equal(disk.freeBytes(root), 12_288)
  frsize = undefined
  assert.equal(disk.freeBytes(root), 3 << 20)
})
