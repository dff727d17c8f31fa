import assert from 'node:assert/strict'
import { test } from 'node:test'
import { TouchedKeys } from '../../../src/machine/touched-keys.ts'

test('touched keys are returned once, with the number of their last change', () => {
  const touched = new TouchedKeys()
  for (const [i, key] of ['a', 'b', 'a', 'c'].entries()) touched.add(key, i + 1)
  assert.deepEqual(touched.take(), ['a', 'b', 'c'])
  assert.deepEqual(
    ['a', 'b', 'c', 'd'].map(key => touched.changeOf(key)),
    [3, 2, 4, 0],
  )
  assert.deepEqual(touched.take(), [])
  touched.add('a', 5)
  touched.addAll(6)
  touched.add('b', 7)
  assert.equal(touched.take(), 'all')
  assert.deepEqual(
    ['a', 'b', 'd'].map(key => touched.changeOf(key)),
    [6, 7, 6],
  )
  assert.deepEqual(touched.take(), [])
  touched.add('c', 8)
  assert.deepEqual(touched.take(), ['c'])
  assert.equal(touched.changeOf('a'), 0)
})
