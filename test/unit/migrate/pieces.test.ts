// What `verify` asks of the target at once stays small, whatever a page of the source holds.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { piecesOf } from '../../../src/migrate/verify/compare-value.ts'

test('a page is cut by its bytes, between elements', () => {
  const large = 'x'.repeat(5_000_000)
  const lengths = (page, width) => [...piecesOf(page, width)].map(piece => piece.length)
  assert.deepEqual(lengths([], 1), [])
  assert.deepEqual(lengths(['a', 'b', large, ['1-0', ['f', large]], 'c'], 1), [3, 1, 1])
  assert.deepEqual(lengths(['a', '1', large, '2', 'b', '3'], 2), [4, 2])
})
