import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { Argv } from '../../../src/base/argv.ts'
import { limits } from '../../../src/base/limits.ts'
import {
  FAULT_COUNT,
  FAULT_COUNT_LINE,
  FAULT_LENGTH,
  FAULT_LENGTH_LINE,
  FAULT_NO_DOLLAR,
  FAULT_TOO_LARGE,
  fitsEntry,
  INCOMPLETE,
  parseMultibulk,
  parseNext,
} from '../../../src/base/multibulk.ts'

function parse(text: string, argv = new Argv()): number {
  const bytes = Buffer.from(text, 'latin1')
  return parseMultibulk(argv, bytes, 0, bytes.length)
}

test('a command gives the same result at once and byte by byte', async () => {
  const args = fc.array(fc.uint8Array({ maxLength: 40 }), { minLength: 1, maxLength: 6 })
  await fc.assert(
    fc.property(args, fc.nat(20), (parts, before) => {
      const wire = Argv.of(...parts).buffer
      const bytes = Buffer.concat([Buffer.alloc(before, 0x2a), wire, Buffer.from('*1\r\n')])
      const argv = new Argv()
      for (let to = before + 1; to < before + wire.length; to += 1)
        assert.equal(parseMultibulk(argv, bytes, before, to), INCOMPLETE, `cut at ${to}`)
      assert.equal(parseMultibulk(argv, bytes, before, bytes.length), before + wire.length)
      assert.equal(argv.start, before)
      assert.equal(argv.end, before + wire.length)
      assert.deepEqual(
        parts.map((_, i) => Buffer.from(argv.bytes(i))),
        parts.map(part => Buffer.from(part)),
      )
      assert.equal(argv.count, parts.length)
    }),
    { seed: 2, numRuns: 60 },
  )
})

test('a command after another one has the same words whether they are compared or parsed', async () => {
  const word = fc.constantFrom('', 'a', 'b', 'ab', 'a longer word', '$1\r\na\r\n')
  const words = fc.array(word, { minLength: 1, maxLength: 5 })
  await fc.assert(
    fc.property(words, words, (first, next) => {
      const [before, wire] = [Argv.of(...first), Argv.of(...next)]
      const bytes = Buffer.concat([before.buffer, wire.buffer])
      const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
      const argv = new Argv()
      const from = parseMultibulk(argv, bytes, 0, bytes.length)
      const alike = first.findIndex((text, i) => text !== next[i] || i === first.length - 1)
      const same = first.length === next.length ? alike : 0
      assert.equal(parseNext(argv, view, from), same)
      if (same === 0) return
      assert.deepEqual(
        next.map((_, i) => argv.latin1(i)),
        next,
      )
      assert.deepEqual([argv.count, argv.start, argv.end], [next.length, from, bytes.length])
    }),
    { seed: 3, numRuns: 2000 },
  )
})

test('a count of zero or minus one is a command without arguments', () => {
  const argv = new Argv()
  assert.equal(parse('*0\r\n', argv), 4)
  assert.equal(argv.count, 0)
  assert.equal(parse('*-1\r\n', argv), 5)
  assert.equal(argv.count, 0)
})

test('each kind of malformed command has its error', () => {
  assert.equal(parse('PING\r\n'), FAULT_COUNT)
  assert.equal(parse('*x\r\n'), FAULT_COUNT)
  assert.equal(parse('*\r\n'), FAULT_COUNT)
  assert.equal(parse('*1\rx'), FAULT_COUNT)
  assert.equal(parse(`*${limits.argsMax + 1}\r\n`), FAULT_COUNT)
  assert.equal(parse(`*${'1'.repeat(limits.inlineBytesMax + 2)}`), FAULT_COUNT_LINE)
  assert.equal(parse('*1\r\n:1\r\n'), FAULT_NO_DOLLAR)
  assert.equal(parse('*1\r\n$x\r\n'), FAULT_LENGTH)
  assert.equal(parse('*1\r\n$-1\r\n'), FAULT_LENGTH)
  assert.equal(parse(`*1\r\n$${limits.valueBytesMax + 1}\r\n`), FAULT_LENGTH)
  assert.equal(parse(`*1\r\n$${'1'.repeat(limits.inlineBytesMax + 2)}`), FAULT_LENGTH_LINE)
})

test('a command above the limit is refused before its bytes arrive', () => {
  const value = limits.valueBytesMax
  const head = Buffer.from(`*3\r\n$${value}\r\n`)
  const next = Buffer.from(`\r\n$${value}\r\n`)
  const bytes = Buffer.concat([head, Buffer.alloc(value), next])
  assert.equal(parseMultibulk(new Argv(), bytes, 0, bytes.length), FAULT_TOO_LARGE)
})

test('random bytes cause no exception and no read beyond the end', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 64 }), noise => {
      const bytes = Buffer.concat([Buffer.from('*2\r\n$1\r\n'), Buffer.from(noise)])
      assert.ok(parseMultibulk(new Argv(), bytes, 0, bytes.length) <= bytes.length)
    }),
    { seed: 3 },
  )
})

test('what fits an entry can be read again @long', () => {
  const isRead = (argv: Argv) => parseMultibulk(new Argv(), argv.buffer, 0, argv.end) === argv.end
  const { valueBytesMax: value, argsMax, commandBytesMax } = limits
  const commandOf = (...sizes: readonly number[]) =>
    Argv.from(sizes.map(size => Buffer.allocUnsafe(size)))
  const [longest, tooLong] = [commandOf(value, 1), commandOf(value + 1)]
  // Their frames take 30 bytes.
  const rest = commandBytesMax - value - 30
  const [largest, tooLarge] = [commandOf(value, rest), commandOf(value, rest + 1)]
  const words = new Array<string>(argsMax).fill('')
  const [most, tooMany] = [Argv.from(words), Argv.from([...words, ''])]
  for (const argv of [longest, largest, most]) assert.ok(fitsEntry(argv) && isRead(argv))
  for (const argv of [tooLong, tooLarge, tooMany]) assert.ok(!fitsEntry(argv))
  for (const argv of [tooLong, tooMany]) assert.ok(!isRead(argv))
})
