import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { LinkedMap } from '../../../src/base/linked-map.ts'

test('it equals a Map whose entries are ordered by their last insertion', async () => {
  const step = fc.record({
    what: fc.constantFrom('put', 'put', 'put', 'delete', 'clear'),
    key: fc.integer({ min: 0, max: 12 }),
  })
  await fc.assert(
    fc.property(fc.array(step), steps => {
      const tested = new LinkedMap<number, number>()
      const model = new Map<number, number>()
      for (const [i, { what, key }] of steps.entries()) {
        if (what === 'put') {
          model.delete(key)
          model.set(key, i)
          tested.setLast(key, i)
        } else if (what === 'delete') {
          assert.equal(tested.delete(key), model.delete(key))
        } else if (i % 5 === 0) {
          model.clear()
          tested.clear()
        }
        assert.deepEqual([...tested], [...model])
        assert.equal(tested.size, model.size)
        assert.equal(tested.get(key), model.get(key))
        assert.equal(tested.has(key), model.has(key))
      }
    }),
    { seed: 1 },
  )
})

test('entries may be deleted during iteration', () => {
  const map = new LinkedMap<number, number>()
  for (let i = 0; i < 6; i += 1) map.setLast(i, i)
  const seen: number[] = []
  for (const [key] of map) {
    seen.push(key)
    map.delete(key)
    if (key === 2) map.setLast(7, 7)
  }
  assert.deepEqual(seen, [0, 1, 2, 3, 4, 5, 7])
  assert.equal(map.size, 0)
})
