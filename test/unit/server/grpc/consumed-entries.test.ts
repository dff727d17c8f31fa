// The entries that Consume writes by hand, as the generated code reads them.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { ProtobufWriter } from '../../../../src/base/protobuf-writer.ts'
import { ConsumeResponse } from '../../../../src/gen/slotcast/v1/consume.ts'
import { array, integer, NULL_ARRAY } from '../../../../src/machine/replies/reply.ts'
import { half } from '../../../../src/machine/stream/stream-id.ts'
import { ConsumedEntries } from '../../../../src/server/grpc/consume/consumed-entries.ts'
import * as read from '../../../../src/server/grpc/mapping/reading.ts'

const KEY = Buffer.from('k')
const word = fc
  .constantFrom(0, 1, 30, 100, 127, 128, 16_300, 70_000)
  .map(length => Buffer.alloc(length, `${length}`))
const number = fc.oneof(fc.constant(0n), fc.bigInt(0n, 2n ** 64n - 1n)).map(half)
const item = fc
  .tuple(
    fc.record({ ms: number, seq: number }),
    fc.option(fc.array(fc.tuple(word, word), { minLength: 1, maxLength: 4 })),
    fc.option(
      fc.tuple(fc.constantFrom(0, 999, 1_000, 2 ** 45), fc.constantFrom(0, 3, 2n ** 63n - 1n)),
    ),
  )
  .map(([id, fields, claim]) => {
    const words = fields?.flat() ?? []
    let at = 0
    const bounds = words.flatMap(({ length }) => {
      at += length
      return [at - length, at]
    })
    const body =
      fields === null ? NULL_ARRAY : { kind: 'bulks', bytes: Buffer.concat(words), bounds }
    return array([{ kind: 'id', id }, body, ...(claim ?? []).map(each => integer(each))])
  })

test('entries have the same content as in the typed calls', async () => {
  const property = fc.property(
    fc.array(item),
    fc.boolean(),
    fc.nat(1e5),
    (items, claims, guess) => {
      const frame = new ProtobufWriter()
      const written = new ConsumedEntries(frame, KEY, guess)
      for (const each of items) written.add(each, { managed: null, isReplay: false, claims })
      written.close('1-2')
      const entries = items.map(read.entry).map(({ history, ...entry }) => ({
        entry: { ...entry, history: claims ? history : undefined },
        redelivered:
          history !== undefined &&
          (history.deliveryCount + history.idle.seconds > 0n || history.idle.nanos > 0),
        deliveriesBefore: claims ? history?.deliveryCount : undefined,
        idleBefore: claims ? history?.idle : undefined,
        lease: undefined,
        series: undefined,
      }))
      const expected = [{ key: KEY, entries, resumeToken: Buffer.from('1-2') }]
      assert.deepEqual(ConsumeResponse.decode(frame.take()).entries, expected)
    },
  )
  await fc.assert(property, { numRuns: 200, seed: 31 })
})
