// A data directory knows its node, its cluster and its format, and refuses others.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { crc32c } from '../../../src/base/crc32c.ts'
import { OperationalError } from '../../../src/base/errors.ts'
import { formatIdentity, type Identity, parseIdentity } from '../../../src/storage/identity.ts'
import { append, entries, Rig } from './rig.ts'

function refusal(action: () => unknown): OperationalError {
  try {
    action()
  } catch (error) {
    assert.ok(error instanceof OperationalError, String(error))
    assert.equal(error.message.includes('\n'), false)
    return error
  }
  throw new Error('it was not refused')
}

test('a new directory gets an incarnation and keeps it', () => {
  const rig = new Rig()
  const { incarnation } = rig.open().dataDir
  assert.match(incarnation, /^[0-9a-f]{32}$/)
  assert.equal(rig.crash().dataDir.incarnation, incarnation)
  assert.equal(rig.disk.bytes('/n1/node.pid').toString(), '100\n')
})

const IDENTITY: Identity = {
  format: 2,
  nodeId: 12,
  incarnation: '0f'.repeat(16),
  cluster: 'a b',
  boot: 7,
  run: 'a0'.repeat(16),
  returns: 1,
  born: 1_797_527_683_583_553,
  home: 1_797_527_683_583_021,
  adopted: 3,
  doubt: { damage: 'old', reason: 'it is a copy' },
}

test('an identity can be read again, and one with a changed byte cannot', () => {
  const text = formatIdentity(IDENTITY)
  assert.deepEqual(parseIdentity(text), IDENTITY)
  const sound = { ...IDENTITY, doubt: null }
  assert.deepEqual(parseIdentity(formatIdentity(sound)), sound)
  for (let at = 0; at < text.length; at += 1) {
    assert.equal(parseIdentity(text.slice(0, at)), null)
    const flipped = Buffer.from(text)
    flipped[at] = (flipped[at] ?? 0) ^ 4
    assert.equal(parseIdentity(flipped.toString()), null)
  }
})

test('a directory of another node, cluster or format is refused with the reason', () => {
  const rig = new Rig()
  rig.open().close()
  rig.options = { ...rig.options, nodeId: 2 }
  assert.match(refusal(() => rig.open()).message, /node 1, not to node 2/)
  rig.options = { ...rig.options, nodeId: 1, cluster: 'other' }
  const error = refusal(() => rig.open())
  assert.equal(error.code, 'CONFIG')
  assert.match(error.message, /made with other seed nodes, or other settings/)
  const text = formatIdentity({ ...IDENTITY, format: 9, nodeId: 1, cluster: 'other' })
  rig.disk.plant('/n1/identity', Buffer.from(text))
  assert.match(refusal(() => rig.open()).message, /format 9/)
  // After a refused start there is no lock.
  assert.equal(rig.disk.paths().includes('/n1/node.pid'), false)
})

test('a directory of format 1 opens and becomes one of the newest format', () => {
  const rig = new Rig()
  rig.open()
  rig.write(append(1, entries(1, 3, 1)))
  const { incarnation } = rig.storage.dataDir
  rig.storage.close()
  const body = `slotcast data directory\nformat 1\nnode 1\nincarnation ${incarnation}\ncluster test\n`
  const checksum = crc32c(Buffer.from(body)).toString(16).padStart(8, '0')
  rig.disk.plant('/n1/identity', Buffer.from(`${body}checksum ${checksum}\n`))
  assert.equal(rig.open().shard(1).damaged, null)
  assert.equal(rig.storage.shard(1).lastIndex(), 3)
  assert.deepEqual([rig.storage.dataDir.incarnation, rig.storage.dataDir.boot], [incarnation, 1])
  assert.match(rig.disk.bytes('/n1/identity').toString(), /^format 2$/m)
  assert.equal(rig.restart().dataDir.boot, 2)
})

test('a complete or partial copy is recognized, until the log itself contains the damage', () => {
  for (const part of ['/n1/', '/n1/identity', '/n1/wal']) {
    const rig = new Rig()
    rig.open()
    rig.write(append(1, entries(1, 3, 1)))
    rig.disk.kill()
    for (const path of rig.disk.paths().filter(each => each.startsWith(part))) {
      const bytes = rig.disk.bytes(path)
      rig.disk.fail(path)
      rig.disk.plant(path, bytes)
    }
    // The first start ends before it has written anything.
    for (let start = 0; start < 2; start += 1) {
      const log = rig.restart().shard(1)
      assert.equal(log.damage, 'old', part)
      assert.equal(log.lastIndex(), 3)
      assert.equal(rig.storage.shard(9).damage, 'old', 'also what this log does not know')
    }
    rig.write()
    rig.storage.clearDamage(1)
    // The first batch contains what the repair needs, the second one removes the mark.
    rig.write()
    rig.write()
    assert.equal(rig.crash().shard(1).damage, null, part)
    assert.equal(rig.restart().shard(9).damage, 'old')
  }
})

test('a corrupt identity is refused, and so is a missing one if there is a log', () => {
  const rig = new Rig()
  rig.open()
  rig.write(append(1, entries(1, 3, 1)))
  rig.storage.close()
  const identity = rig.disk.bytes('/n1/identity')
  rig.disk.plant('/n1/identity', identity.subarray(0, 20))
  assert.equal(refusal(() => rig.open()).code, 'CORRUPT')
  rig.disk.fail('/n1/identity')
  assert.match(refusal(() => rig.open()).message, /identity is missing.*ctl readmit n1/)
  rig.disk.plant('/n1/identity', identity)
  assert.equal(rig.open().shard(1).lastIndex(), 3)
})

test('if the log is gone and the identity is not, every shard is damaged', () => {
  const rig = new Rig()
  rig.open()
  rig.write(append(1, entries(1, 3, 1)))
  const path = rig.segment()
  rig.disk.kill()
  rig.disk.fail(path)
  assert.match(rig.open().shard(1).damaged ?? '', /the log is gone/)
  assert.match(rig.restart().shard(2).damaged ?? '', /the log is gone/)
})

test("the lock of a dead process is taken over, and so is an empty one, and one with this process's own id", () => {
  const rig = new Rig()
  rig.open()
  rig.disk.plant('/n1/node.pid', Buffer.from('4711\n'))
  rig.restart()
  rig.disk.plant('/n1/node.pid', Buffer.alloc(0))
  rig.restart()
  rig.alive.add(100)
  rig.restart()
  rig.disk.plant('/n1/node.pid', Buffer.from('4711\n'))
  rig.alive.add(4711)
  const error = refusal(() => rig.restart())
  assert.equal(error.code, 'LOCKED')
  assert.match(error.message, /4711/)
})

test('a disk error at a start is reported with its reason', () => {
  const rig = new Rig()
  rig.disk.faults.fails = operation => operation === 'sync'
  assert.equal(refusal(() => rig.open()).code, 'DISK')
  rig.disk.faults.fails = null
  rig.disk.faults.quotaBytes = 1000
  assert.equal(refusal(() => rig.open()).code, 'DISK_FULL')
})
