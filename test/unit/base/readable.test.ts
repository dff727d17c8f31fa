// A name and an age have one spelling, in findings, `slotcast ctl` and the console.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { age, stateText } from '../../../src/api/display.ts'
import { spellName } from '../../../src/base/readable.ts'
import { parseName, shownName } from '../../../src/cli/ctl/shell-words.ts'
import { shortName } from '../../../src/console/text/bytes.ts'

const SPELLINGS: readonly (readonly [name: string | Buffer, spelled: string])[] = [
  ['shop:{eu}/orders', 'shop:{eu}/orders'],
  ['café', 'café'],
  ['', '""'],
  ['a\nb', '"a\\nb"'],
  ['a\\nb', '"a\\\\nb"'],
  ['two words ', '"two words "'],
  ['say "x"', '"say \\"x\\""'],
  ['\x1b[2J\u202e\u2028', '"\\u001b[2J\\u202e\\u2028"'],
  ['\ufeffa', '"\\ufeffa"'],
  [Buffer.from([0xff, 0x0a, 0x22, 0x41]), '"\\xff\\x0a\\"A"'],
]

test('ctl and the console spell a name alike', () => {
  for (const [name, spelled] of SPELLINGS) {
    const json = typeof name === 'string' ? name : { base64: name.toString('base64') }
    assert.deepEqual([shownName(Buffer.from(name)), shortName(json)], [spelled, spelled])
  }
})

test('a long name is cut between characters', () => {
  assert.equal(spellName(Buffer.from('€'.repeat(99)), 3), '€€€…')
  assert.equal(spellName(Buffer.from('😀'.repeat(3)), 3), '😀😀😀')
  assert.equal(spellName(Buffer.from('😀'.repeat(4)), 3), '😀😀😀…')
  assert.equal(spellName(Buffer.alloc(99, 0xff), 2), '"\\xff\\xff"…')
})

test('ctl takes the base64 that --json prints for a name', () => {
  const name = Buffer.from([0xff, 0xfe])
  assert.deepEqual(parseName(`b64=${name.toString('base64')}`), name)
})

test('an age is in whole units', () => {
  const ages = [null, -5, 999, 1_500, 74_000, 120_000, 7_199_000, 3 * 86_400_000].map(age)
  assert.deepEqual(ages, ['–', '0 ms', '999 ms', '1 s', '74 s', '2 min', '119 min', '3 days'])
})

test('only a flowing group that is known to deliver nothing is waiting', () => {
  assert.deepEqual(
    [0, 0.2, null, undefined].map(rate => stateText('flowing', rate)),
    ['waiting', 'flowing', 'flowing', 'flowing'],
  )
  assert.equal(stateText('stuck', 0), 'stuck')
})
