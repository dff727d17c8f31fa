// Replies between nodes: each keeps its kind, and the bytes are those of peer.proto.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { ProtobufError } from '../../../../src/base/protobuf-reader.ts'
import { decodeReply, encodeReply } from '../../../../src/broker/forwarding/reply-codec.ts'
import { ForwardedReply } from '../../../../src/gen/slotcast/peer/v1/peer.ts'
import {
  array,
  bulk,
  fail,
  integer,
  type Reply,
  SHAPES,
} from '../../../../src/machine/replies/reply.ts'
import { HALF_MAX, half } from '../../../../src/machine/stream/stream-id.ts'

const bytes = fc.uint8Array({ maxLength: 700, size: 'max' }).map(each => Buffer.from(each))
const text = fc.string({ unit: 'grapheme', maxLength: 50, size: 'max' })
const idHalf = fc.bigInt(0n, HALF_MAX).map(half)
const isSafe = (value: bigint): boolean => Number.isSafeInteger(Number(value))

const leaf: fc.Arbitrary<Reply> = fc.oneof(
  text.map(fail),
  fc.constant<Reply>({
    ...fail('MOVED 0 a:1'),
    redirect: { kind: 'MOVED', slot: 0, epoch: 2 ** 40, shard: 2, leader: 3 },
    retryMs: 5,
  }),
  fc
    .tuple(fc.constantFrom('simple', 'text', 'verbatim', 'double', 'big-number'), text)
    .map(([kind, t]) => ({ kind, text: t })),
  fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n).map(n => integer(isSafe(n) ? Number(n) : n)),
  bytes.map(bulk),
  fc.tuple(idHalf, idHalf).map(([ms, seq]): Reply => ({ kind: 'id', id: { ms, seq } })),
  fc.constantFrom<Reply>({ kind: 'null' }, { kind: 'null-array' }),
)
const { reply } = fc.letrec<{ reply: Reply }>(tie => ({
  reply: fc.oneof(
    { maxDepth: 3 },
    leaf,
    fc
      .tuple(fc.constantFrom('array', 'map', 'pairs', 'set'), fc.array(tie('reply')))
      .map(([kind, items]) => ({ kind, items })),
  ),
}))

test('a reply decodes to itself, also after the generated code has read and written it', async () => {
  const property = fc.property(reply, value => {
    const body = encodeReply(value)
    const again = Buffer.from(ForwardedReply.encode(ForwardedReply.decode(body)).finish())
    assert.deepEqual(decodeReply(body), value)
    assert.deepEqual(decodeReply(again), value)
  })
  await fc.assert(property, { seed: 1, numRuns: 200 })
})

test('of an array of bulk strings only the strings travel', () => {
  for (const shape of SHAPES) {
    const sent = { kind: 'bulks', bytes: Buffer.from('..ab..c1'), shape } as const
    const got = decodeReply(encodeReply({ ...sent, bounds: [2, 4, 5, 5, 6, 7, 7, 8] }))
    assert.deepEqual(got, { ...sent, bytes: Buffer.from('abc1'), bounds: [0, 2, 2, 2, 2, 3, 3, 4] })
  }
})

test('any bytes are decoded or refused with a ProtobufError', async () => {
  const property = fc.property(reply, fc.nat(), fc.nat(255), (value, at, byte) => {
    const body = encodeReply(value)
    body[at % body.length] = byte
    try {
      decodeReply(body)
    } catch (error) {
      assert.ok(error instanceof ProtobufError, String(error))
    }
  })
  await fc.assert(property, { seed: 2, numRuns: 300 })
  let deep = array([])
  for (let i = 0; i < 200; i += 1) deep = array([deep])
  assert.throws(() => decodeReply(encodeReply(deep)), /nested too deeply/)
})
