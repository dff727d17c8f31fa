// The last lines of the log stay within their bounds.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RecentLines } from '../../../src/system/recent-lines.ts'

test('the oldest lines go, by number and by size, and one huge line pushes out none', () => {
  const recent = new RecentLines()
  for (let i = 0; i < 2_500; i += 1) recent.add(`${i}\n`)
  recent.add('x'.repeat(1_000_000))
  assert.deepEqual(recent.text.split('\n', 1), ['500'])
  assert.ok(recent.text.endsWith('\n2499\n'))
  for (let i = 0; i < 600; i += 1) recent.add(`${'y'.repeat(1_023)}\n`)
  assert.equal(recent.text.length, 512 * 1024)
})
