import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SmallMap } from '../../../src/base/small-map.ts'

const KEYS = [0, 1, 2]
const CHOICES = 2 * KEYS.length + 1
const STEPS = 5

test('it equals a Map after every short sequence of changes', () => {
  for (let sequence = 0; sequence < CHOICES ** STEPS; sequence += 1) {
    const [small, map] = [new SmallMap<number, number>(), new Map<number, number>()]
    for (let step = 0; step < STEPS; step += 1) {
      const choice = Math.floor(sequence / CHOICES ** step) % CHOICES
      for (const each of [small, map]) {
        if (choice === CHOICES - 1) each.clear()
        else if (choice % 2 === 0) each.set(choice >> 1, step)
        else each.delete(choice >> 1)
      }
    }
    const view = each =>
      JSON.stringify([
        each.size,
        [...each.entries()],
        KEYS.map(key => [each.has(key), each.get(key)]),
      ])
    assert.equal(view(small), view(map))
    assert.equal(
      small.some(step => step === 2),
      [...map.values()].includes(2),
    )
  }
})
