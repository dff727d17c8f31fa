import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type KeyRecord, NOWHERE } from '../../../../src/machine/keys/key-record.ts'
import { KeyStore } from '../../../../src/machine/keys/key-store.ts'
import { Prng } from '../../../../src/machine/prng.ts'
import { Text } from '../../../../src/machine/string/text.ts'

function add(store: KeyStore, number: number): KeyRecord {
  return store.add(`k${number}`, new Text(number), number, 0, 0)
}

test('a key is found by its rank, however many before it are dead', () => {
  const prng = new Prng()
  const store = new KeyStore()
  const { order } = store
  let living: KeyRecord[] = []
  let number = 0
  let most = 0
  for (let round = 0; round < 60; round += 1) {
    for (let i = prng.below(400); i >= 0; i -= 1) {
      number += 1 + prng.below(3)
      living.push(add(store, number))
    }
    // Neighbours, as queues delete them, and some others.
    const from = prng.below(living.length)
    const to = from + prng.below(300)
    const dying = new Set(living.filter((_, i) => (i >= from && i < to) || prng.below(40) === 0))
    for (const each of dying) store.remove(each)
    living = living.filter(each => !dying.has(each))
    most = Math.max(most, order.places)
    for (let rank = 0; rank < living.length; rank += 1 + prng.below(50))
      assert.equal(store.read(order.nth(rank)), living[rank])
    assert.equal(store.read(order.nth(living.length - 1)), living.at(-1))
  }
  assert.ok(most > 3000, `${most} places are more than a page`)
})

test('a page with more dead than living keys closes its gaps', () => {
  const store = new KeyStore()
  const all = Array.from({ length: 1000 }, (_, i) => add(store, i + 1))
  for (const each of all.slice(0, 600)) store.remove(each)
  assert.ok(store.order.places < 500)
  const seen: number[] = []
  assert.equal(
    store.order.scan(700, 3, location => seen.push(store.numberOf(location))),
    703,
  )
  assert.deepEqual(seen, [700, 701, 702])
})

test('random draws find living keys, uniformly distributed', () => {
  const prng = new Prng()
  const store = new KeyStore()
  const all = Array.from({ length: 20_000 }, (_, i) => add(store, i + 1))
  // Removes random keys until few are left.
  const living = new Set(all)
  while (living.size > 300) {
    const dying = all[prng.below(all.length)] as KeyRecord
    if (living.delete(dying)) store.remove(dying)
  }
  const found = new Map<KeyRecord, number>()
  const DRAWS = 100_000
  for (let draw = 0; draw < DRAWS; draw += 1) {
    const location = store.order.any(prng)
    if (location === NOWHERE) continue
    const drawn = store.read(location)
    found.set(drawn, (found.get(drawn) ?? 0) + 1)
  }
  const hits = [...found.values()].reduce((sum, count) => sum + count, 0)
  assert.ok(hits > DRAWS / 6, `${hits} of ${DRAWS} draws found a living key`)
  assert.deepEqual(new Set(found.keys()), living)
  assert.ok(Math.max(...found.values()) < 3 * (hits / living.size))
})
