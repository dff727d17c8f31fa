// Planted bugs are replacements of text in src/: one that no longer fits would prove nothing.

import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { test } from 'node:test'
import { PLANTED } from '../../sim/planted.ts'

test('each planted bug finds the text that it replaces, once', () => {
  const stale: string[] = []
  for (const { name, edits } of PLANTED) {
    const texts = new Map<string, string>()
    for (const { file, from, to } of edits) {
      const parts = (texts.get(file) ?? readFileSync(file, 'utf8')).split(from)
      if (parts.length !== 2) stale.push(`${name}: ${file} has its text ${parts.length - 1} times`)
      texts.set(file, parts.join(to))
    }
  }
  assert.deepEqual(stale, [])
})

test('the tests that must catch a planted bug exist', () => {
  const missing = PLANTED.filter(
    ({ caughtBy }) => 'tests' in caughtBy && globSync(caughtBy.tests).length === 0,
  )
  assert.deepEqual(missing, [])
})
