// How the console shows bytes, JSON, figures and times, and reads what a user types.

import assert from 'node:assert/strict'
import { isUtf8 } from 'node:buffer'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { segmentOf } from '../../../src/api/address.ts'
import { hexDump, nameOf, short, visible } from '../../../src/console/text/bytes.ts'
import * as format from '../../../src/console/text/format.ts'
import { indented, isJson } from '../../../src/console/text/json.ts'
import { patternOf } from '../../../src/console/text/pattern.ts'
import { parseRanges } from '../../../src/console/text/slots.ts'

const names = fc.oneof(
  fc.constantFrom('', '.', '..', 'b64=YQ', 'a/b?c#d', '\ufeffa'),
  fc.string({ unit: 'binary' }),
  fc.uint8Array().map(array => {
    const bytes = Buffer.from(array)
    return isUtf8(bytes) ? bytes.toString() : { base64: bytes.toString('base64') }
  }),
)

test('every name comes back from its address', async () => {
  await fc.assert(fc.property(names, name => assert.deepEqual(nameOf(segmentOf(name)), name)))
})

test('characters that cannot be seen, or change others, are written out', async () => {
  assert.equal(visible('a\u202eb\0\n\u200bé'), 'a\\u202eb\\u0000\\n\\u200bé')
  assert.equal(visible('a\nb\r', '\n'), 'a\nb\\r')
  assert.equal(visible({ base64: '/0E=' }), '\\xffA')
  assert.equal(short('abcdef', 3), 'abc…')
  assert.equal(short('abc', 3), 'abc')
  await fc.assert(fc.property(names, name => /^\P{Cc}{0,11}$/u.test(short(name, 10))))
})

test('a hex dump has sixteen bytes on a line', () => {
  const lines = hexDump(Buffer.from('0123456789abcdef\xff!', 'latin1')).split('\n')
  assert.equal(lines[1], `000010  ff 21${' '.repeat(44)}.!`)
})

test('JSON is indented, and keeps its numbers and repeated names', async () => {
  assert.equal(
    indented('{"a":12345678901234567890,"a":[]}'),
    '{\n  "a": 12345678901234567890,\n  "a": []\n}',
  )
  const shallow = fc.jsonValue({ maxDepth: 5 })
  await fc.assert(
    fc.property(
      shallow,
      value => indented(JSON.stringify(value)) === JSON.stringify(value, null, 2),
    ),
  )
  assert.ok(indented('['.repeat(10_000)).length < 500_000)
  assert.deepEqual(['[1]', '1', '{a}'].map(isJson), [true, false, false])
})

test('figures are short, and a dash if they are unknown', () => {
  assert.deepEqual([0, 1023, 1536, 2 ** 34, null].map(format.size), [
    '0 B',
    '1,023 B',
    '1.5 KiB',
    '16 GiB',
    '–',
  ])
  assert.deepEqual([0.42, 999, 90_000, 3e8].map(format.duration), [
    '0.4 ms',
    '999 ms',
    '1.5 min',
    '3.5 d',
  ])
  assert.deepEqual([0, 0.01, 2.34, 18_420.2].map(format.rate), [
    '0/s',
    '< 0.1/s',
    '2.3/s',
    '18,420/s',
  ])
  assert.deepEqual(['n2 is down', 'the end.'].map(format.sentence), ['n2 is down.', 'The end.'])
})

test('a form gives a duration back as it got it', async () => {
  await fc.assert(
    fc.property(fc.nat(), ms => format.parseDuration(format.exactDuration(ms)) === ms),
  )
  assert.deepEqual(['1.5h', '5 m', '30', '-1 s'].map(format.parseDuration), [
    5_400_000,
    300_000,
    null,
    null,
  ])
})

test('a position is an ID, a local time or an age', () => {
  const now = new Date(2026, 2, 1, 12)
  const at = (day: number, hour: number, minute: number) =>
    String(new Date(2026, 2, day, hour, minute).getTime())
  const read = (text: string) => format.parsePosition(text, now)
  assert.deepEqual(['5-1', '9:30', '2026-03-07 14:30', '2026-03-07', '5 min'].map(read), [
    '5-1',
    at(1, 9, 30),
    at(7, 14, 30),
    at(7, 0, 0),
    at(1, 11, 55),
  ])
  assert.deepEqual(['', 'soon', '25:61', '2026-13-01'].map(read), [null, null, null, null])
})

test('a search is a pattern only if it looks like one', () => {
  assert.deepEqual(['ord', 'shop:*', 'a\\b'].map(patternOf), ['*ord*', 'shop:*', '*a\\\\b*'])
})

test('ranges of slots are checked', () => {
  assert.deepEqual(parseRanges('0-9, 16383'), [
    { first: 0, last: 9 },
    { first: 16_383, last: 16_383 },
  ])
  for (const text of ['', '9-0', '16384', '1,,2'])
    assert.throws(() => parseRanges(text), /not a slot/)
})
