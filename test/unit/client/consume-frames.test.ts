// The reader and the writer of Consume's frames, against the generated code.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readFrame } from '../../../src/client/consume/frame-reader.ts'
import { writeFrame } from '../../../src/client/consume/frame-writer.ts'
import { Entry } from '../../../src/client/entry.ts'
import { ConsumeRequest, ConsumeResponse } from '../../../src/gen/slotcast/v1/consume.ts'

const [key, resumeToken, name, value, empty] = ['k', '2-0', 'n', 'v'.repeat(300), ''].map(text =>
  Buffer.from(text),
)
const duration = { seconds: 2n, nanos: 5_000_000 }
const entries = [
  { entry: { id: '1-0', fields: [{ name, value }, { name }, { value }] } },
  {
    entry: { id: '2-0', deleted: true, history: {} },
    redelivered: true,
    deliveriesBefore: 300n,
    idleBefore: duration,
    lease: duration,
  },
  { entry: { id: '3-0' }, deliveriesBefore: 0n, lease: {} },
]
const encoded = frame =>
  Buffer.from(ConsumeResponse.encode(ConsumeResponse.fromPartial(frame)).finish())

test('a frame is read whole, and keeps no view of its bytes', () => {
  const rest = { opened: { nodeId: 'n1' }, settled: [{ tag: 7n }], goAway: { reason: 'r' } }
  const bytes = encoded({ ...rest, entries: [{ key, resumeToken, entries }] })
  const frame = readFrame(bytes)
  bytes.fill(0)
  const usual = { isDeleted: false, redelivered: false, deliveries: null, leaseMs: null }
  const read = [
    { ...usual, entry: new Entry('1-0', [name, value, name, empty, empty, value]) },
    {
      entry: new Entry('2-0', []),
      isDeleted: true,
      redelivered: true,
      deliveries: 300,
      leaseMs: 2_005,
    },
    { ...usual, entry: new Entry('3-0', []), deliveries: 0, leaseMs: 0 },
  ]
  assert.deepEqual(frame, {
    ...ConsumeResponse.decode(encoded(rest)),
    entries: [{ key, resumeToken, entries: read }],
  })
})

test('a frame is written whole, with acks of any length', () => {
  const ids = length => Array.from({ length }, (_, i) => `${'9'.repeat(1 + (i % 20))}-${i}`)
  const frame = ConsumeRequest.fromPartial({
    credit: { entries: 5n },
    acks: [1, 5, 7, 900, 1_024].map(length => ({ tag: BigInt(length), key, ids: ids(length) })),
    nacks: [{ tag: 2n, key, ids: ids(2), reason: 'r' }],
  })
  assert.deepEqual(ConsumeRequest.decode(writeFrame(frame)), frame)
})

test('a frame that is cut short is refused', () => {
  const bytes = encoded({ entries: [{ key, entries }] })
  for (let end = 1; end < bytes.length; end += 1)
    assert.throws(() => readFrame(bytes.subarray(0, end)), { name: 'ProtobufError' })
})
