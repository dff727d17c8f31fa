// The real disk does what the port promises, as far as a test can see without a power failure.

import assert from 'node:assert/strict'
import { existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { Metrics } from '../../../src/base/metrics.ts'
import { readBirthmark } from '../../../src/storage/birthmark.ts'
import { DiskError } from '../../../src/storage/disk.ts'
import { NodeDisk } from '../../../src/storage/node-disk.ts'
import { Storage } from '../../../src/storage/storage.ts'
import { LogLines } from '../../support/logger.ts'
import { append, contentOf, entries, Rig } from './rig.ts'

const root = mkdtempSync(join(tmpdir(), 'slotcast-disk-'))
after(() => rmSync(root, { recursive: true }))

test('files are made, listed, renamed and removed', () => {
  const disk = new NodeDisk()
  const dir = join(root, 'a', 'b')
  disk.makeDirectory(dir)
  disk.makeDirectory(dir)
  assert.deepEqual(disk.list(join(root, 'none')), [])
  disk.open(join(dir, 'y'), 'create').close()
  disk.open(join(dir, 'x'), 'create').close()
  assert.throws(() => disk.open(join(dir, 'x'), 'create'), DiskError)
  assert.throws(() => disk.open(join(dir, 'z'), 'read'), DiskError)
  disk.rename(join(dir, 'x'), join(dir, 'w'))
  disk.syncDirectory(dir)
  assert.deepEqual(disk.list(dir), ['w', 'y'])
  disk.remove(join(dir, 'w'))
  assert.equal(disk.exists(join(dir, 'w')), false)
  assert.equal(disk.readFile(join(dir, 'w')), null)
  assert.ok(disk.freeBytes(dir) > 0)
})

test('a birthmark with the content of an older one is recognized', async () => {
  const disk = new NodeDisk()
  const path = join(root, 'birthmark')
  const renew = (): Promise<void> => new Promise(done => disk.noteBirthLater(path, ' 3\n', done))
  await renew()
  const old = readFileSync(path)
  await renew()
  assert.notDeepEqual(readFileSync(path), old, 'it is another file')
  assert.deepEqual(readBirthmark(disk, root), { copied: 0, segment: 3 })
  writeFileSync(path, old)
  const { copied, segment } = readBirthmark(disk, root)
  assert.ok(copied > Number.parseInt(`${old}`, 10))
  assert.equal(segment, 0)
  // After a crash, a file that was not synced may have any content.
  writeFileSync(path, Buffer.alloc(17))
  assert.deepEqual(readBirthmark(disk, root), { copied: 0, segment: 0 })
  rmSync(path)
  assert.deepEqual(readBirthmark(disk, root), { copied: 0, segment: 0 })
})

test('a directory that cannot be made is an error, and no endless loop', () => {
  const disk = new NodeDisk()
  const link = join(root, 'link')
  symlinkSync(join(root, 'nowhere', 'disk'), link)
  const places = [link, join(link, 'n1')]
  // There the system says ENOENT although the parent directory exists.
  if (existsSync('/proc/self')) places.push('/proc/slotcast', '/proc/slotcast/n1')
  for (const place of places) assert.throws(() => disk.makeDirectory(place), DiskError)
})

test('many parts are written in order, and reads end at the end of the file', (_t, done) => {
  const disk = new NodeDisk()
  const file = disk.open(join(root, 'bytes'), 'create')
  const parts = Array.from({ length: 2500 }, (_, i) => Buffer.from([i & 0xff, (i >> 8) & 0xff]))
  let isReturned = false
  file.writeDurably(parts, 10, error => {
    assert.equal(error, null)
    assert.ok(isReturned)
    const [written, behind] = [file.read(10, 5000), file.read(5010, 10_000)]
    assert.deepEqual(written, Buffer.concat(parts))
    assert.ok(behind.length < 4096 && behind.every(byte => byte === 0))
    const into = Buffer.alloc(100)
    assert.equal(file.read(12, 4, into).buffer, into.buffer)
    assert.equal(file.read(99_999, 4).length, 0)
    file.truncate(20)
    assert.equal(file.size(), 20)
    file.readLater(file.size() - 2, 100, (failure, bytes) => {
      assert.equal(failure, null)
      assert.equal(bytes.length, 2)
      disk.syncDirectoryLater(root, late => {
        assert.equal(late, null)
        done()
      })
    })
    // The file is closed while a read is in flight. The read still succeeds.
    file.close()
  })
  isReturned = true
})

test('a storage on the real disk has the same content after it is closed and opened', (_t, done) => {
  const options = { ...new Rig().options, directory: join(root, 'node') }
  const open = (): Storage => Storage.open(new NodeDisk(), options, new LogLines(), new Metrics())
  const storage = open()
  let next = 1
  const write = (): void => {
    storage.write([append(1, entries(next, 10, 1, 100))], error => {
      assert.equal(error, null)
      next += 10
      if (next < 200) {
        write()
        return
      }
      const before = contentOf(storage.shard(1)).length
      storage.close()
      const again = open()
      assert.equal(again.shard(1).lastIndex(), next - 1)
      assert.equal(contentOf(again.shard(1)).length, before)
      assert.equal(again.shard(1).damaged, null)
      again.close()
      done()
    })
  }
  write()
})
