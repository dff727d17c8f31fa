// ASCII text, and GET's reply, which is made from such text without a buffer.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { isAscii } from '../../../src/base/ascii.ts'
import { Text } from '../../../src/machine/string/text.ts'
import { Encoder } from '../../../src/server/resp/encoder.ts'

test('tells ASCII from other text', () => {
  assert.equal(isAscii(''), true)
  assert.equal(isAscii('plain\r\n\x00\x7f'), true)
  assert.equal(isAscii('caf\xe9'), false)
})

test('a string has the same bytes in its reply, whatever they are', () => {
  for (const length of [0, 1, 23, 24, 64, 65, 300])
    for (const last of ['x', '\x7f', '\x80', '\xff']) {
      const content = `${'a'.repeat(length)}${last}`
      const encoder = new Encoder()
      encoder.encode(new Text(content).reply(), 2)
      const expected = `$${content.length}\r\n${content}\r\n`
      assert.equal(encoder.last().latin1Slice(), expected)
    }
})
