// The index of a table goes into packs, and the state that is read back has the usual bytes.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { crc32c, joinCrc32c } from '../../../../../../src/base/crc32c.ts'
import { Machine } from '../../../../../../src/machine/machine.ts'
import { TableQueue } from '../../../../../support/delivery/table-queue.ts'
import { useSmallTables } from '../../../../../support/small-tables.ts'
import { append, CONF, entries, Rig, seeded } from '../../../../storage/rig.ts'

test('the checksum of a tile continues that of the bytes before it', () => {
  const bytes = seeded(1).bytes(70_000)
  for (const at of [0, 1, 7, 4_464, 69_999, 70_000]) {
    const [before, tile] = [bytes.subarray(0, at), bytes.subarray(at)]
    assert.equal(joinCrc32c(crc32c(before), crc32c(tile), tile.length), crc32c(bytes))
  }
})

test('snapshots write only the arrays that have changed, also after a start', t => {
  t.after(useSmallTables({ hashes: 2 ** 42, records: 2 ** 30 }))
  const [q, rig] = [new TableQueue('tiles', 0), new Rig()]
  rig.open()
  rig.write(append(1, entries(1, 9, 1)))
  /** @returns the bytes of tiles that were written, and of all tiles */
  const take = (machine, index) => {
    const meta = { index, term: 1, conf: CONF }
    const [cut, draft] = [machine.snapshot(), rig.storage.snapshots.create(1, meta)]
    for (let holes = []; ; holes = []) {
      const chunk = cut.next(300, holes)
      if (chunk === null) break
      draft.add(chunk, holes)
    }
    draft.commit(error => assert.equal(error, null))
    rig.loop.run()
    rig.write({ shard: 1, hardState: null, entries: [], snapshot: meta })
    let checksum = 0
    const write = bytes => (checksum = crc32c(bytes, checksum))
    rig.storage.snapshots.open(1, meta).readAll({ write })
    assert.equal(checksum, machine.checksum())
    return [draft.writtenBytes - draft.ownBytes, draft.size - draft.ownBytes]
  }
  for (let i = 0; i < 600; i += 1) q.add(`a${i}`)
  const [first, all] = take(q.machine, 1)
  assert.ok(first === all && all > 400 * 8)
  for (let i = 0; i < 30; i += 1) q.add(`b${i}`)
  const [second] = take(q.machine, 2)
  assert.ok(second > 0 && second < all / 4, `${second} of ${all} bytes`)

  const { snapshots } = rig.crash()
  const machine = new Machine()
  const builder = machine.restore()
  snapshots.open(1, snapshots.newest(1)).readAll(builder)
  builder.finish()
  assert.equal(machine.checksum(), q.machine.checksum())
  // The disk has padded the small pack with zeros, which count as dead bytes.
  assert.ok(take(machine, 3)[0] <= second)
})
