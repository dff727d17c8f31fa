import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Group } from '../../../../../src/machine/stream/groups/group.ts'
import { Groups } from '../../../../../src/machine/stream/groups/groups.ts'
import { SlowestGroupHeap } from '../../../../../src/machine/stream/groups/slowest-group-heap.ts'
import { MIN_ID } from '../../../../../src/machine/stream/stream-id.ts'

const make = (): Group => new Group(MIN_ID, null)

test('groups are in the byte order of their names, whatever the order of their creation', () => {
  const groups = new Groups()
  for (const name of ['m', 'z', 'a', '\xff', '', 'b']) groups.add(name, make())
  assert.deepEqual(
    [...groups].map(([name]) => name),
    ['', 'a', 'b', 'm', 'z', '\xff'],
  )
  groups.delete('\xff')
  groups.add('y', make())
  groups.add('n', make())
  assert.deepEqual(
    [...groups].map(([name]) => name),
    ['', 'a', 'b', 'm', 'n', 'y', 'z'],
  )
})

test('whether all groups have read an entry is known without asking each of them', () => {
  let asked = 0
  const laggard = new SlowestGroupHeap()
  for (let i = 1; i <= 10_000; i += 1) {
    const lastId = { ms: i, seq: 0 }
    const group = {
      number: i,
      get lastId() {
        asked += 1
        return lastId
      },
    }
    laggard.put(group, i)
  }
  asked = 0
  for (let i = 0; i < 100; i += 1) assert.equal(laggard.lowest()?.ms, 1)
  assert.ok(asked <= 200, `${asked} groups asked for 100 entries`)
})
