// Sizes and durations of `slotcast ctl`.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { bytesText } from '../../../../src/base/readable.ts'
import {
  durationText,
  parseBytes,
  parseCount,
  parseDuration,
  parseMs,
} from '../../../../src/cli/ctl/values.ts'

test('sizes and durations are read with their units, and printed', () => {
  const sizes = ['0', '1023', '1536', '8M', '8mib', '2GB'].map(text =>
    bytesText(parseBytes('x', text)),
  )
  assert.deepEqual(sizes, ['0 B', '1023 B', '1.5 KiB', '8.0 MiB', '8.0 MiB', '2.0 GiB'])
  const times = ['0s', '1ms', '90s', '600m', '1d'].map(text =>
    durationText(parseDuration('x', text)),
  )
  assert.deepEqual(times, ['0s', '1s', '1m 30s', '10h', '24h'])
})

test('anything else is refused under the name of the value', () => {
  for (const parse of [parseBytes, parseCount, parseDuration])
    for (const text of ['', '-1', '1.5', '1e3', '8X', '9'.repeat(20)])
      assert.throws(() => parse('--x', text), /: --x (is|needs) /)
  assert.throws(() => parseDuration('--x', '10'), /needs a unit, such as 10s or 10ms/)
})

test('a bare number is milliseconds only where Redis has it so, and seconds are not likely meant', () => {
  assert.equal(parseMs('--lease', '30000', 'ms'), 30_000)
  assert.throws(() => parseMs('--lease', '30', 'ms'), /--lease needs a unit/)
  assert.throws(() => parseMs('--ttl', '30000'), /--ttl needs a unit/)
})

test('a copy rate counts in 1024s, and is read as it is printed', () => {
  for (const text of ['8M', '8m', '8mb', '8.0 MiB/s'])
    assert.equal(parseBytes('x', text), 8n << 20n)
})
