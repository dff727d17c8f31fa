// The messages of a slot move, as bytes.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { decodeMessage, encodeMessage } from '../../../../src/control/moves/message.ts'

const FILL = { kind: 'fill', move: 1, attempt: 2, number: 3, bytes: Buffer.from('k') } as const
const BYTES = Buffer.from('01000000000000f03f000000000000004000000000000008406b', 'hex')

test('a fill has the bytes that other builds expect', () => {
  assert.deepEqual(encodeMessage(FILL), BYTES)
  assert.deepEqual(decodeMessage(BYTES), FILL)
})

test('a message that is cut off, of an unknown kind, or without whole numbers is ignored', () => {
  for (let length = 0; length < BYTES.length - 1; length += 1)
    assert.equal(decodeMessage(BYTES.subarray(0, length)), null)
  assert.equal(decodeMessage(Buffer.from(BYTES).fill(99, 0, 1)), null)
  for (const move of [Number.NaN, 0.5, 2 ** 53])
    assert.equal(decodeMessage(encodeMessage({ ...FILL, move })), null)
})
