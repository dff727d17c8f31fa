import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { Glob, readGlob } from '../../../src/machine/glob.ts'

function globMatch(pattern: string, text: string, ignoresCase = false): boolean {
  return new Glob(pattern, ignoresCase).matches(text)
}

/** A simple matcher that tries all possibilities. */
function slowly(pattern: string, text: string): boolean {
  const head = pattern[0]
  if (head === undefined) return text === ''
  if (head === '*')
    return slowly(pattern.slice(1), text) || (text !== '' && slowly(pattern, text.slice(1)))
  if (text === '') return false
  if (head === '?') return slowly(pattern.slice(1), text.slice(1))
  if (head === '\\' && pattern.length > 1)
    return pattern[1] === text[0] && slowly(pattern.slice(2), text.slice(1))
  return head === text[0] && slowly(pattern.slice(1), text.slice(1))
}

test('patterns match', () => {
  const cases: [string, string, boolean][] = [
    // As in Redis.
    ['*', '', false],
    ['a*c', 'abbbc', true],
    ['a*c', 'abbb', false],
    ['h?llo', 'hello', true],
    ['h?llo', 'hllo', false],
    ['h[ae]llo', 'hallo', true],
    ['h[^e]llo', 'hello', false],
    ['h[a-c]llo', 'hbllo', true],
    ['h[c-a]llo', 'hbllo', true],
    ['[a-]', '-', false],
    ['[]a', 'a', false],
    ['[^]', 'x', true],
    ['[abc', 'c', true],
    ['[\\]]', ']', true],
    ['\\*', '*', true],
    ['\\*', 'x', false],
    ['a\\', 'a\\', true],
    ['\u00ff*', '\u00ffx', true],
    ['', '', true],
    ['', 'a', false],
    ['a**', 'a', true],
  ]
  for (const [pattern, text, matches] of cases)
    assert.equal(globMatch(pattern, text), matches, `${pattern} ${text}`)
  assert.ok(globMatch('FOO[A-C]\\X', 'foobx', true))
  assert.ok(!globMatch('FOO', 'foo'))
})

test('`*`, `?` and escapes match as in an exhaustive search', async () => {
  const letters = fc.array(fc.constantFrom('a', 'b', '*', '?', '\\'), { maxLength: 8 })
  const text = fc.array(fc.constantFrom('a', 'b', '\\'), { maxLength: 8 })
  await fc.assert(
    fc.property(letters, text, (p, t) => {
      const wanted = t.length === 0 ? p.length === 0 : slowly(p.join(''), t.join(''))
      assert.equal(globMatch(p.join(''), t.join('')), wanted)
    }),
    { seed: 8, numRuns: 1000 },
  )
})

test('a pattern with many `*` is fast', () => {
  assert.equal(globMatch(`${'a*'.repeat(1000)}b`, 'a'.repeat(5000)), false)
})

test('a pattern with more than a thousand `*` matches nothing, except for one at the end', () => {
  const text = 'a'.repeat(3000)
  assert.equal(globMatch('*?'.repeat(1000), text), true)
  assert.equal(globMatch('**?'.repeat(1000), text), true, 'stars side by side are one')
  assert.equal(globMatch(`${'*?'.repeat(1000)}*`, text), true)
  assert.equal(globMatch('*?'.repeat(1001), text), false)
})

test('classes match as in Redis, with signed bytes and without case', () => {
  // Bytes above 0x7f are negative: this class goes from 0xff over 0 to `a`.
  assert.equal(globMatch('[a-\u00ff]', 'b'), false)
  assert.equal(globMatch('[a-\u00ff]', 'A'), true)
  assert.equal(globMatch('[a-Z]', 'b', true), false)
})

test('pieces with wildcards are found at any length', () => {
  const text = `${'ab'.repeat(500)}c${'ba'.repeat(500)}`
  for (const length of [1, 31, 32, 33, 64, 65, 500]) {
    const piece = `${'?'.repeat(length - 1)}c`
    assert.equal(globMatch(`*${piece}*`, text), true, `${length}`)
    assert.equal(globMatch(`*${piece}?b*`, text), false, `${length}`)
  }
})

test('a long pattern is allowed if its pieces are short', () => {
  assert.ok(readGlob('*?'.repeat(50_000)) instanceof Glob)
  assert.ok(!(readGlob('?'.repeat(1025)) instanceof Glob))
  assert.ok(!(readGlob('*?'.repeat(70_000)) instanceof Glob))
})

test('long pieces that nearly match everywhere match nowhere', () => {
  const text = 'a'.repeat(65_000)
  for (const pattern of [
    `*${'?'.repeat(500)}${'a'.repeat(500)}b?*`,
    `*[${'a'.repeat(1000)}]b*`,
    `${'*a'.repeat(500)}b`,
    `*${'a'.repeat(1000)}b*`,
  ])
    assert.equal(globMatch(pattern, text), false)
})
