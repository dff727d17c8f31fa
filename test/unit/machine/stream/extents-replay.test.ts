// What a group that reads history costs the disk and the cache.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../src/base/argv.ts'
import { UNBOUNDED } from '../../../../src/base/grant.ts'
import { LEVELS } from '../../../../src/base/level.ts'
import { ExtentCache } from '../../../../src/machine/stream/extents/extent-cache.ts'
import { payloadOf } from '../../../support/delivery/leader.ts'
import { StoredMachine } from '../../../support/memory-extents.ts'
import { snapshotBytes } from '../run.ts'

const ENTRIES = 200

/** A replica with a group before 199 entries in an extent, one in each block. */
function replica(hasClient: boolean, cache?: ExtentCache) {
  const stored = new StoredMachine(cache)
  let index = 0
  const write = (line: string): void => {
    const payload = payloadOf(1, [Argv.from(line.split(' ')).buffer], LEVELS.max, UNBOUNDED)
    stored.apply(payload, ++index, hasClient ? [] : null)
  }
  write('slotcast.block-entries 1')
  for (let i = 1; i <= ENTRIES; i += 1) write(`XADD s ${i}-0 f ${'v'.repeat(900 + i)}`)
  write('XGROUP CREATE s g 0')
  write('slotcast.close s 0000000000000001 200000')
  const bytesOf = () => snapshotBytes(stored.machine)
  return { stored, write, bytesOf }
}

test('a replica without the client reads no block, and stops at the same entry', () => {
  const [leader, follower] = [replica(true), replica(false)]
  const [extent] = follower.stored.machine.namedExtents()
  follower.stored.disk.get(extent.name).fill(0, 0, extent.size - extent.indexBytes)
  // Two entries fit exactly in one of these sizes.
  for (let size = 1_850; size < 1_900; size += 1) {
    for (const { write } of [leader, follower]) {
      write('XGROUP SETID s g 0')
      write(`XREADGROUP GROUP g c MAXSIZE ${size} STREAMS s >`)
    }
    assert.ok(leader.bytesOf().equals(follower.bytesOf()), `MAXSIZE ${size}`)
  }
  assert.equal(follower.stored.machine.keyspace.inspect('s').groups.get('g').pending.size, 3)
  assert.equal(follower.stored.cache.counts.unforeseen, 0)
})

test('a replay leaves only the last spans that it has passed in the cache', () => {
  const cache = new ExtentCache({ capacity: () => 1e9, spanBytes: 1_000, onWanted: () => {} })
  const { stored, write } = replica(true, cache)
  for (let i = 0; i < ENTRIES; i += 1) {
    write('XREADGROUP GROUP g c COUNT 1 STREAMS s >')
    stored.load()
  }
  assert.ok(cache.counts.misses < 5, `${cache.counts.misses} misses`)
  assert.ok(cache.bytes > 10_000 && cache.bytes < 50_000, `${cache.bytes} bytes`)
})

test('the block that returns to an emptied tail is foreseen, also behind deleted ones', () => {
  const cache = new ExtentCache({ capacity: () => 0, spanBytes: 1, onWanted: () => {} })
  const { write } = replica(true, cache)
  for (const ms of [ENTRIES - 1, ENTRIES - 2, ENTRIES]) write(`XDEL s ${ms}-0`)
  assert.equal(cache.counts.unforeseen, 0)
})
