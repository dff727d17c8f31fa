import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { doubleOfText, doubleText } from '../../../src/base/double-text.ts'

test('doubles are printed as Redis 8.0 prints them', () => {
  const texts = [
    ...['0', '-0', '-7', '100000000', '1700000000001', '-1700000000001', '9007199254740991'],
    ...['4611686018427387904', '9223372036854776000', '1e+19', '123456789012340000000', '1.2e+21'],
    ...['0.1', '-2.5', '0.001', '0.000001', '1e-7', '1.2345e-4', '0.0012345678', '5e-324'],
    ...['9999.123456789', '12345.678901', '1.23456789012e+4', 'inf', '-inf', 'nan'],
  ]
  for (const text of texts) assert.equal(doubleText(doubleOfText(text)), text)
})

test('every double reads back as itself, from at most 25 bytes', async () => {
  const property = fc.property(fc.oneof(fc.double(), fc.maxSafeInteger()), value => {
    const text = doubleText(value)
    assert.equal(doubleOfText(text), value)
    assert.ok(text.length <= 25, text)
  })
  await fc.assert(property, { seed: 1, numRuns: 5000 })
})
