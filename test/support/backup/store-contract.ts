// What every `ObjectStore` must do.

import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { test } from 'node:test'
import type { ObjectStore } from '../../../src/objects/object-store.ts'

const bytes = (text: string): Buffer => Buffer.from(text)

/** @param open gives an empty store each time */
export function keepsStoreContract(open: () => ObjectStore): void {
  test('an object is written once', async () => {
    const store = open()
    assert.equal(await store.read('a/b'), null)
    assert.equal(await store.create('a/b', bytes('first')), 'created')
    assert.equal(await store.create('a/b', bytes('second')), 'exists')
    assert.deepEqual(await store.read('a/b'), bytes('first'))
  })

  test('of several writers at once, one wins', async () => {
    const store = open()
    for (const name of ['p/1', 'p/2']) {
      const bodies = Array.from({ length: 4 }, () => randomBytes(20_000))
      const outcomes = await Promise.all(bodies.map(body => store.create(name, body)))
      const winners = bodies.filter((_, i) => outcomes[i] === 'created')
      assert.equal(winners.length, 1)
      assert.deepEqual(await store.read(name), winners[0])
    }
  })

  test('a range is cut at the end of the object', async () => {
    const store = open()
    const body = randomBytes(100_000)
    await store.create('o', body)
    const ranges = [
      [0, 1],
      [0, 40_000],
      [7, 40_000],
      [7, 50_000],
      [99_999, 1],
      [60_000, 50_000],
      [100_000, 5],
      [200_000, 5],
      [0, 0],
      [7, 0],
    ] as const
    // A cache answers the second time.
    for (const [offset, length] of [...ranges, ...ranges]) {
      const read = await store.read('o', { offset, length })
      assert.ok(read?.equals(body.subarray(offset, offset + length)), `${length} from ${offset}`)
    }
    assert.deepEqual(await store.read('o'), body)
    assert.equal(await store.read('absent', { offset: 0, length: 5 }), null)
  })

  test('an empty object is not an absent one', async () => {
    const store = open()
    await store.create('empty', bytes(''))
    assert.deepEqual(await store.read('empty'), bytes(''))
    assert.deepEqual(await store.read('empty', { offset: 0, length: 8 }), bytes(''))
  })

  test('a list has what lies directly in a folder, in order', async () => {
    const store = open()
    assert.deepEqual(await store.list(''), [])
    for (const name of ['f/3', 'f/1', 'f/2/deep/x', 'f/2/y', 'f/10', 'f2/z', 'top'])
      await store.create(name, bytes(name))
    assert.deepEqual(await store.list(''), ['f/', 'f2/', 'top'])
    assert.deepEqual(await store.list('f/'), ['1', '10', '2/', '3'])
    assert.deepEqual(await store.list('f/', '1'), ['10', '2/', '3'])
    assert.deepEqual(await store.list('f/', '11'), ['2/', '3'])
    assert.deepEqual(await store.list('f/', '3'), [])
    assert.deepEqual(await store.list('absent/'), [])
  })

  test('a removed object can be written again', async () => {
    const store = open()
    await store.create('f/a', bytes('old'))
    await store.create('f/b', bytes('stays'))
    await store.remove('f/a')
    await store.remove('f/a')
    assert.equal(await store.read('f/a'), null)
    assert.deepEqual(await store.list('f/'), ['b'])
    assert.equal(await store.create('f/a', bytes('new')), 'created')
    assert.deepEqual(await store.read('f/a'), bytes('new'))
  })
}
