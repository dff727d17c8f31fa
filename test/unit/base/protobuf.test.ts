// The hand-written reader and writer beside those of @bufbuild/protobuf, which the generated code uses.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import * as fc from 'fast-check'
import { ProtobufError, ProtobufReader } from '../../../src/base/protobuf-reader.ts'
import { ProtobufWriter } from '../../../src/base/protobuf-writer.ts'

type Field =
  | { readonly kind: 'uint' | 'fixed32'; readonly field: number; readonly value: number }
  | { readonly kind: 'int64'; readonly field: number; readonly value: bigint }
  | { readonly kind: 'bytes'; readonly field: number; readonly value: Uint8Array }
  | { readonly kind: 'text'; readonly field: number; readonly value: string }
  | { readonly kind: 'uints'; readonly field: number; readonly value: readonly number[] }
  | { readonly kind: 'message'; readonly field: number; readonly value: readonly Field[] }

const field = fc.integer({ min: 1, max: 15 })
const uint = fc.oneof(fc.nat({ max: 300 }), fc.maxSafeNat())
const record = <K extends string, V>(kind: K, value: fc.Arbitrary<V>) =>
  fc.record({ kind: fc.constant(kind), field, value })
const { message } = fc.letrec<{ message: readonly Field[] }>(tie => ({
  message: fc.array(
    fc.oneof(
      { depthSize: 'small' },
      record('uint', uint),
      record('fixed32', fc.nat({ max: 0xffff_ffff })),
      record('int64', fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n })),
      record('bytes', fc.uint8Array({ maxLength: 300 })),
      record('text', fc.string({ unit: 'binary', maxLength: 100 })),
      record('uints', fc.array(uint, { maxLength: 30 })),
      record('message', tie('message')),
    ) as fc.Arbitrary<Field>,
    { maxLength: 6 },
  ),
}))
const runs = { seed: 11, numRuns: 500 }

function write(writer: ProtobufWriter, fields: readonly Field[], guess: number): void {
  for (const each of fields) {
    writer.reserve(1024)
    switch (each.kind) {
      case 'int64':
        writer.byte(each.field << 3)
        writer.int64(each.value)
        break
      case 'bytes':
        writer.bytes(each.field, each.value)
        break
      case 'text':
        writer.text(each.field, each.value)
        break
      case 'uints':
        writer.uints(each.field, each.value)
        break
      case 'message': {
        const at = writer.open(each.field, guess)
        write(writer, each.value, guess)
        writer.reserve(16)
        writer.close(at)
        break
      }
      default:
        writer[each.kind](each.field, each.value)
    }
  }
}

function expected(fields: readonly Field[]): Uint8Array {
  const writer = new BinaryWriter()
  for (const each of fields) {
    if (each.value === 0) continue
    if ((each.kind === 'bytes' || each.kind === 'uints') && each.value.length === 0) continue
    if (each.kind === 'uint') writer.tag(each.field, WireType.Varint).uint64(each.value)
    else if (each.kind === 'fixed32') writer.tag(each.field, WireType.Bit32).fixed32(each.value)
    else if (each.kind === 'int64') writer.tag(each.field, WireType.Varint).int64(each.value)
    else {
      writer.tag(each.field, WireType.LengthDelimited)
      if (each.kind === 'bytes') writer.bytes(each.value)
      else if (each.kind === 'text') writer.bytes(Buffer.from(each.value))
      else if (each.kind === 'message') writer.bytes(expected(each.value))
      else if (each.kind === 'uints') {
        writer.fork()
        for (const item of each.value) writer.uint64(item)
        writer.join()
      }
    }
  }
  return writer.finish()
}

test('the writer makes the bytes of BinaryWriter, whatever length is guessed and however often the buffer grows', async () => {
  await fc.assert(
    fc.property(message, fc.constantFrom(0, 100, 200, 20_000), (fields, guess) => {
      const writer = new ProtobufWriter(Buffer.alloc(1))
      write(writer, fields, guess)
      assert.deepEqual(Buffer.from(writer.take()), Buffer.from(expected(fields)))
    }),
    runs,
  )
})

/** All tags and values of a message, with the position after each. */
function readOurs(bytes: Buffer): unknown[] {
  const reader = new ProtobufReader(bytes)
  const found: unknown[] = []
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    const type = tag & 7
    if (type === WireType.Varint) found.push(tag, BigInt(reader.int64()))
    else if (type === WireType.Bit32) found.push(tag, reader.fixed32())
    else if (type === WireType.LengthDelimited) found.push(tag, reader.bytes().toString('hex'))
    else {
      reader.skip(tag)
      found.push(tag)
    }
    found.push(reader.position)
  }
  return found
}

function readTheirs(bytes: Buffer): unknown[] {
  const reader = new BinaryReader(bytes)
  const found: unknown[] = []
  while (reader.pos < reader.len) {
    const [number, type] = reader.tag()
    const tag = number * 8 + type
    if (type === WireType.Varint) found.push(tag, BigInt(reader.int64()))
    else if (type === WireType.Bit32) found.push(tag, reader.fixed32())
    else if (type === WireType.LengthDelimited) {
      found.push(tag, Buffer.from(reader.bytes()).toString('hex'))
    } else {
      reader.skip(type)
      found.push(tag)
    }
    found.push(reader.pos)
  }
  return found
}

test('the reader finds what BinaryReader finds', async () => {
  await fc.assert(
    fc.property(message, fields => {
      const bytes = Buffer.from(expected(fields))
      assert.deepEqual(readOurs(bytes), readTheirs(bytes))
    }),
    runs,
  )
})

test('any bytes are read as BinaryReader reads them, or refused with a ProtobufError', async () => {
  let read = 0
  let refused = 0
  await fc.assert(
    fc.property(fc.uint8Array({ minLength: 1, maxLength: 12 }), array => {
      const bytes = Buffer.from(array)
      let ours: unknown[]
      try {
        ours = readOurs(bytes)
      } catch (error) {
        assert.ok(error instanceof ProtobufError, String(error))
        refused += 1
        return
      }
      assert.deepEqual(ours, readTheirs(bytes))
      read += 1
    }),
    { seed: 12, numRuns: 20_000 },
  )
  assert.ok(read > 100 && refused > 100, `${read} were read, ${refused} refused`)
})

test('a nested message is a bound, and can be left before its end', () => {
  const writer = new ProtobufWriter()
  const at = writer.open(1)
  writer.uint(2, 300)
  writer.uint(3, 5)
  writer.close(at)
  writer.uint(4, 7)
  const reader = new ProtobufReader(writer.take())
  assert.equal(reader.tag(), (1 << 3) | 2)
  const outer = reader.open()
  assert.equal(reader.tag(), 2 << 3)
  assert.throws(() => reader.bytes(), ProtobufError, '300 bytes are not in the message')
  reader.close(outer)
  assert.equal(reader.tag(), 4 << 3)
  assert.equal(reader.uint(), 7)
  assert.equal(reader.tag(), 0)
})

test('numbers above 2^53 - 1 are exact as int64, refused as uint, and above as varint', () => {
  const bytes = Buffer.from(new BinaryWriter().uint64(2n ** 53n).finish())
  assert.equal(new ProtobufReader(bytes).int64(), 2n ** 53n)
  assert.throws(() => new ProtobufReader(bytes).uint(), ProtobufError)
  assert.ok(new ProtobufReader(bytes).varint() > Number.MAX_SAFE_INTEGER)
})

test('bytes that were taken are not written again', () => {
  const writer = new ProtobufWriter()
  const taken: { readonly bytes: Buffer; readonly copy: Buffer }[] = []
  for (let i = 1; i < 2000; i += 1) {
    writer.reserve(200)
    writer.bytes(1, Buffer.alloc(i % 190, i))
    const bytes = writer.take()
    taken.push({ bytes, copy: Buffer.from(bytes) })
  }
  for (const { bytes, copy } of taken) assert.ok(bytes.equals(copy))
})

test('a nested message that is longer than guessed is not written beyond a full buffer', () => {
  const text = Buffer.alloc(200, 'x')
  const nest = (inner: Uint8Array): Uint8Array =>
    new BinaryWriter().tag(1, WireType.LengthDelimited).bytes(inner).finish()
  const expected = Buffer.from(nest(nest(nest(text))))
  // Tag and length take two bytes each time, and three where the length is known.
  const bytes = 2 + 2 + 3 + text.length
  const writer = new ProtobufWriter(Buffer.alloc(bytes))
  writer.reserve(bytes)
  const outer = writer.open(1)
  const inner = writer.open(1)
  writer.bytes(1, text)
  writer.close(inner)
  writer.close(outer)
  assert.deepEqual(Buffer.from(writer.take()), expected)
})
