import assert from 'node:assert/strict'
import { test } from 'node:test'
import { PagedMap } from '../../../src/base/paged-map.ts'
import { Prng } from '../../sim/prng.ts'

test('pages have the keys of the moment in their order, after few changes and after many', () => {
  const [map, random] = [new PagedMap<number>(), new Prng('pages')]
  const someKey = () => (random.chance(0.01) ? '' : `k${random.below(3_000)}`)
  for (const changes of [0, 5, 2_000, 1, 300, 300, 300, 300, 7]) {
    for (let i = 0; i < changes; i += 1)
      if (random.chance(0.6)) map.set(someKey(), i)
      else map.delete(someKey())
    for (const after of [null, '', someKey(), 'z']) {
      const expected = [...map.keys()].filter(key => after === null || key > after).sort()
      assert.deepEqual([...map.keysAfter(after)], expected)
    }
  }
})
