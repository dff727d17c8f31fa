// What the library packs is what its caller gave, and a flood of results comes in slices and in order.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ProtobufWriter } from '../../../src/base/protobuf-writer.ts'
import { PackedFields, writePacked, writeWords } from '../../../src/client/append/packed-fields.ts'
import { afterSending, paceResult } from '../../../src/client/append/result-pacer.ts'
import { Call } from '../../../src/gen/slotcast/v1/command_service.ts'
import { Prng } from '../../sim/prng.ts'
import { unpacked } from '../../support/packed-entries.ts'

const bytesOf = word => Buffer.from(typeof word === 'object' ? word : `${word}`)

/** The arguments that `write` makes in a buffer of `bytes`. */
function written(bytes: number, write: (writer: ProtobufWriter) => void): Buffer[] {
  const writer = new ProtobufWriter(Buffer.alloc(bytes))
  write(writer)
  return Call.decode(writer.take()).argv.map(bytesOf)
}

test('entries keep their words in both forms, whatever lies between them', () => {
  const random = new Prng('packed fields')
  const reused = Buffer.from('name')
  const names = [['f'], ['f'], ['é', 7], [reused], ['n'.repeat(20_000)], ['']]
  const texts = ['x', 'é', '€', '😀', '\ud800'].flatMap(unit =>
    [0, 32, 33, 43, 64, 127, 128, 5_461, 5_462, 16_384].map(length => unit.repeat(length)),
  )
  const values = [...texts, 1.5, 2n ** 64n, reused, Buffer.alloc(20_000, 1)]
  for (let round = 0; round < 100; round += 1) {
    const expected: Buffer[][] = []
    const entries: PackedFields[] = []
    for (let shape = random.pick(names); entries.length < 6; reused[0] += 1) {
      if (random.chance(0.4)) shape = random.pick(names)
      const fields = shape.flatMap(name => [name, random.pick(values)])
      const entry = new PackedFields(fields)
      if (random.chance(0.3)) continue
      entries.push(entry)
      expected.push(fields.map(bytesOf))
    }
    const bytes = entries.reduce((sum, entry) => sum + entry.bytes, 0)
    const [word] = written(bytes, writer => writePacked(writer, entries, bytes))
    assert.deepEqual(
      unpacked([...['XADDMANY', 'PACKED'].map(bytesOf), word]).slice(1),
      expected.flatMap(fields => [bytesOf(fields.length / 2), ...fields]),
    )
    assert.deepEqual(
      entries.map(entry => written(entry.bytes, writer => writeWords(writer, entry))),
      expected,
    )
  }
})

test('results come in slices, in their order', async () => {
  const given: number[] = []
  const all = Array.from({ length: 2_500 }, (_, i) => i)
  for (const each of all) paceResult(result => given.push(result), each)
  const counts = [given.length]
  while (given.length < all.length) {
    await afterSending()
    counts.push(given.length)
  }
  assert.deepEqual(counts, [1_024, 2_048, 2_500])
  assert.deepEqual(given, all)
})

test('an entry keeps its bytes while the memory of answered ones is used again', () => {
  const [waiting, buffers] = [[], new Set()]
  for (let i = 0; i < 3_000; i += 1) {
    const value = `${i}`.padEnd(1_000, '.')
    const entry = new PackedFields(['v', value])
    buffers.add(entry.buffer)
    if (i % 500 === 0) waiting.push({ entry, value })
    else entry.chunk.release()
  }
  for (const { entry, value } of waiting)
    assert.equal(entry.buffer.toString('latin1', entry.to - 1_000, entry.to), value)
  assert.equal(buffers.size, waiting.length + 1)
})
