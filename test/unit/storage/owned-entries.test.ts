import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ownedEntries } from '../../../src/storage/owned-entries.ts'

test('entries are copied only if they would keep a much larger buffer in memory', () => {
  const read = Buffer.alloc(1000, 'abc')
  const entries = (count: number) =>
    Array.from({ length: count }, (_, i) => ({
      term: 1,
      index: i + 1,
      kind: 'normal',
      data: read.subarray(100 * i, 100 * i + 100),
    }))
  const few = ownedEntries(entries(4))
  assert.deepEqual(few, entries(4))
  assert.deepEqual(
    few.map(({ data }) => data.buffer.byteLength),
    [400, 400, 400, 400],
  )
  assert.ok(ownedEntries(entries(5)).every(({ data }) => data.buffer === read.buffer))
})
