import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { Argv } from '../../../../src/base/argv.ts'
import { limits } from '../../../../src/base/limits.ts'
import { parseMultibulk } from '../../../../src/base/multibulk.ts'
import { ArgvBuilder } from '../../../../src/server/grpc/argv-builder.ts'

const wire = (args: ArgvBuilder): Buffer =>
  args.argv.buffer.subarray(args.argv.start, args.argv.end)

test('arguments are written in the wire form of log entries', async () => {
  const args = new ArgvBuilder()
  const word = fc.uint8Array({ maxLength: 200 })
  await fc.assert(
    fc.property(fc.array(word, { minLength: 1, maxLength: 30 }), row => {
      args.begin()
      for (const bytes of row) args.bytes(bytes)
      assert.equal(args.finish(), null)
      const expected = Argv.of(...row)
      assert.deepEqual(wire(args), expected.buffer)
      const parsed = new Argv()
      const { buffer, start, end } = args.argv
      assert.equal(parseMultibulk(parsed, buffer, start, end), end)
      for (const [i, bytes] of row.entries()) {
        assert.deepEqual(new Uint8Array(args.argv.bytes(i)), bytes)
        assert.equal(parsed.from(i), args.argv.from(i))
      }
    }),
    { seed: 1, numRuns: 200 },
  )
})

test('text is written in UTF-8, whatever its length', () => {
  const args = new ArgvBuilder()
  const row = ['', 'a', 'é', '😀', 'x'.repeat(24), 'x'.repeat(25), 'ü'.repeat(24), 'ü'.repeat(4000)]
  args.begin()
  for (const text of row) args.text(text)
  args.add(-7, 18446744073709551615n)
  assert.equal(args.finish(), null)
  assert.deepEqual(wire(args), Argv.of(...row, '-7', '18446744073709551615').buffer)
})

test('the buffer grows for many or large arguments, and is small again for the next command', () => {
  const args = new ArgvBuilder()
  const large = Buffer.alloc(3 * 1024 * 1024, 0x61)
  args.begin()
  for (let i = 0; i < 500; i += 1) args.text(`w${i}`)
  args.bytes(large)
  assert.equal(args.finish(), null)
  assert.equal(args.argv.count, 501)
  assert.deepEqual(args.argv.bytes(500), large)
  args.begin()
  args.text('PING')
  assert.equal(args.finish(), null)
  assert.equal(args.argv.buffer.length < 1024 * 1024, true)
  assert.equal(wire(args).toString(), '*1\r\n$4\r\nPING\r\n')
})

test('an argument or a command over its limit is refused', () => {
  const args = new ArgvBuilder()
  args.begin()
  args.bytes(Buffer.alloc(limits.valueBytesMax + 1))
  assert.match(args.finish() ?? '', /an argument is over/)
  const half = Buffer.alloc(limits.commandBytesMax / 2 - 100)
  args.begin()
  args.bytes(half)
  args.bytes(half)
  assert.equal(args.finish(), null)
  args.begin()
  for (let i = 0; i < 3; i += 1) args.bytes(half)
  args.text('small')
  assert.match(args.finish() ?? '', /the command over/)
})

test('a command that is finished can be parsed, up to its last byte', () => {
  const args = new ArgvBuilder()
  const head = '*2\r\n$16777216\r\n\r\n$16777000\r\n\r\n'.length
  const rest = limits.commandBytesMax - limits.valueBytesMax - head
  for (const [length, isFine] of [
    [rest, true],
    [rest + 1, false],
  ] as const) {
    args.begin()
    args.bytes(Buffer.alloc(limits.valueBytesMax))
    args.bytes(Buffer.alloc(length))
    assert.equal(args.finish() === null, isFine)
    if (!isFine) continue
    const { buffer, start, end } = args.argv
    assert.equal(parseMultibulk(new Argv(), buffer, start, end), end)
  }
})
