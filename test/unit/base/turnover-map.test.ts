// A TurnoverMap behaves as a Map, also when it has moved.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { TurnoverMap } from '../../../src/base/turnover-map.ts'

test('it keeps its entries and their order through many insertions and deletions', () => {
  const [map, model] = [new TurnoverMap<number, number>(), new Map<number, number>()]
  for (let i = 0; i < 10_000; i += 1) {
    for (const each of [map, model]) each.set((i * 7) % 501, i)
    const key = (i * 13) % 499
    assert.deepEqual([map.get(key), map.has(key)], [model.get(key), model.has(key)])
    assert.equal(map.delete(key), model.delete(key))
  }
  assert.ok(model.size > 100)
  assert.deepEqual([map.size, [...map]], [model.size, [...model]])
  assert.deepEqual([...map.keys(), ...map.values()], [...model.keys(), ...model.values()])
  map.clear()
  assert.equal(map.size, 0)
})
