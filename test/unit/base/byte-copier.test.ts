// ByteCopier copies exactly the piece that it is given, by each of its three ways.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ByteCopier } from '../../../src/base/byte-copier.ts'

test('a piece of any length arrives whole, and its neighbours stay as they were', () => {
  const source = Buffer.from(Array.from({ length: 320 }, (_, i) => 1 + (i % 251))).subarray(3)
  const target = Buffer.alloc(320).subarray(5)
  const copier = new ByteCopier()
  for (let length = 0; length <= 300; length += 1) {
    const expected = Buffer.alloc(target.length)
    source.copy(expected, 7, 2, 2 + length)
    copier.copy(source, 2, 2 + length, target.fill(0), 7)
    assert.deepEqual(target, expected, `${length} bytes`)
  }
})
