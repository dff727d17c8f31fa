// The entries of one shard: how many to keep, what is read from disk, and what a log never contains.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { append, entries, entry, Rig } from './rig.ts'

test('the tail of a log has as many entries as fit the limit', () => {
  const rig = new Rig()
  rig.open()
  rig.write(append(1, entries(1, 9, 1)))
  const log = rig.storage.shard(1)
  assert.equal(log.stored.tailFrom(9, 0), 10)
  assert.equal(log.stored.tailFrom(9, 1_000_000), 1)
  // These entries have equal sizes, so a limit of 4 sizes holds 4 of them.
  const one = [...Array(200).keys()].find(bytes => log.stored.tailFrom(9, bytes) === 9) ?? 0
  assert.ok(one > 0)
  assert.equal(log.stored.tailFrom(9, 4 * one), 6)
  assert.equal(log.stored.tailFrom(8, 4 * one), 5)
})

test('entries whose data is not in memory are fetched', () => {
  const rig = new Rig({ cacheBytesPerShard: 2000 })
  rig.open()
  for (let i = 1; i <= 20; i += 1) rig.write(append(1, entries(i, 1, 1, 300)))
  const log = rig.storage.shard(1)
  assert.equal(log.entries(2, 6, 1e6), 'not-now')
  assert.notEqual(log.entries(19, 21, 1e6), 'not-now')
  let error: unknown = 'never'
  log.stored.fetch(2, 6, 1e6, result => {
    error = result
  })
  rig.loop.run()
  assert.equal(error, null)
  const found = log.entries(2, 6, 1e6)
  assert.ok(typeof found !== 'string')
  assert.deepEqual(
    found.map(item => [item.index, item.data.length, item.data[0]]),
    [2, 3, 4, 5].map(i => [i, 300, i]),
  )
})

test('a fetch returns no entries that were replaced meanwhile', () => {
  const rig = new Rig({ cacheBytesPerShard: 0 })
  rig.open()
  rig.write(append(1, entries(1, 4, 1, 100)))
  const log = rig.storage.shard(1)
  let error: unknown = 'never'
  log.stored.fetch(2, 5, 1e6, result => {
    error = result
  })
  // While the read is in flight, entry 2 is replaced, and 3 and 4 are removed.
  log.stored.append({ entries: [entry(2, 2)], checksums: [0], segment: 1, offset: 3000 })
  rig.loop.run()
  assert.equal(error, null)
  const found = log.entries(2, 3, 1e6)
  assert.ok(typeof found !== 'string')
  assert.equal(found[0]?.term, 2)
})

test('an entry that leaves a gap is a broken invariant', () => {
  const rig = new Rig()
  rig.open()
  assert.throws(() => rig.write(append(1, [entry(2, 1)])), /does not follow/)
})

test('terms that decrease within a log are a broken invariant', () => {
  const rig = new Rig()
  rig.open()
  rig.write(append(1, [entry(1, 3)]))
  assert.throws(() => rig.write(append(1, [entry(2, 2)])), /terms of a log never decrease/)
})

test('released entries leave the cache, except the newest, and can still be fetched', () => {
  const KiB = 1024
  const rig = new Rig({ cacheBytesPerShard: 1024 * KiB, segmentBytes: 4096 * KiB })
  rig.open()
  const write = (from: number, to: number) => {
    for (let i = from; i <= to; i += 1) rig.write(append(1, entries(i, 1, 1, 50 * KiB)))
  }
  write(1, 10)
  const log = rig.storage.shard(1)
  const firstCached = () =>
    [...Array(31).keys()].find(i => i > 0 && Array.isArray(log.entries(i, i + 1, 1e6)))
  log.stored.release(10)
  assert.equal(firstCached(), 1, 'a log that fits stays whole')
  write(11, 30)
  log.stored.release(20)
  assert.equal(firstCached(), 21)
  log.stored.release(30)
  assert.equal(firstCached(), 26)
  log.stored.fetch(22, 23, 1e6, error => assert.equal(error, null))
  rig.loop.run()
  assert.equal(log.entries(22, 23, 1e6)[0].data[0], 22)
})
