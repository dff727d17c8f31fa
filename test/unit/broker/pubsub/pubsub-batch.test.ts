// Pub/sub batches: the bytes are those of peer.proto, and malformed ones are refused.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { Argv } from '../../../../src/base/argv.ts'
import { Publication } from '../../../../src/broker/pubsub/publication.ts'
import {
  PubSubBatch,
  type PubSubBatchReader,
  readPubSubBatch,
  type SubscriptionUpdate,
} from '../../../../src/broker/pubsub/pubsub-batch.ts'
import { PubSub } from '../../../../src/gen/slotcast/peer/v1/peer.ts'

type Said =
  | { readonly channel: string; readonly payload: string; readonly sequence: number }
  | { readonly subscriptionUpdate: SubscriptionUpdate }
  | { readonly asked: true }

function read(bytes: Buffer): { readonly said: Said[]; readonly whole: boolean } {
  const said: Said[] = []
  const reader: PubSubBatchReader = {
    publication: ({ source, channelFrom, channelTo, payloadFrom, payloadTo, sequence }) => {
      const channel = source.toString('latin1', channelFrom, channelTo)
      const payload = source.toString('latin1', payloadFrom, payloadTo)
      said.push({ channel, payload, sequence })
    },
    subscriptionUpdate: subscriptionUpdate => said.push({ subscriptionUpdate }),
    subscriptionsRequested: () => said.push({ asked: true }),
    subscriptionsConfirmed: confirmed => said.push({ confirmed }),
  }
  return { whole: readPubSubBatch(bytes, new Publication(), reader), said }
}

const text = fc.uint8Array({ maxLength: 300 }).map(bytes => Buffer.from(bytes).toString('latin1'))
const message = fc.record(
  {
    channel: text,
    payload: text,
    sequence: fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER }),
  },
  { noNullPrototype: true },
)
const hashes = fc.array(fc.integer({ min: 0, max: 2 ** 52 - 1 }), { maxLength: 20 })
const subscriptionUpdate: fc.Arbitrary<SubscriptionUpdate> = fc.record(
  {
    anew: fc.boolean(),
    channels: hashes,
    leftChannels: hashes,
    patterns: fc.array(text, { maxLength: 5 }),
    leftPatterns: fc.array(text, { maxLength: 5 }),
    version: fc.nat(),
    base: fc.nat(),
  },
  { noNullPrototype: true },
)

function put(pubSubBatch: PubSubBatch, channel: string, payload: string, sequence: number): void {
  const message = new Publication()
  message.fill(Argv.of('PUBLISH', Buffer.from(channel, 'latin1'), Buffer.from(payload, 'latin1')))
  message.sequence = sequence
  pubSubBatch.publish(message)
}

test('a batch returns what was written to it, in order', async () => {
  await fc.assert(
    fc.property(fc.array(message, { maxLength: 30 }), subscriptionUpdate, (messages, wanted) => {
      const pubSubBatch = new PubSubBatch()
      for (const { channel, payload, sequence } of messages)
        put(pubSubBatch, channel, payload, sequence)
      assert.equal(pubSubBatch.publications, messages.length)
      pubSubBatch.requestSubscriptions()
      pubSubBatch.subscriptionUpdate(wanted)
      const { said, whole } = read(pubSubBatch.take())
      assert.ok(whole)
      assert.deepEqual(said, [...messages, { asked: true }, { subscriptionUpdate: wanted }])
      assert.equal(pubSubBatch.length, 0)
    }),
    { seed: 1, numRuns: 200 },
  )
})

test('the generated code reads the same from the bytes', () => {
  const pubSubBatch = new PubSubBatch()
  put(pubSubBatch, 'news', 'x'.repeat(200), 300)
  pubSubBatch.requestSubscriptions()
  pubSubBatch.subscriptionUpdate({
    anew: true,
    channels: [1, 2 ** 52 - 1],
    leftChannels: [7],
    patterns: ['a*'],
    leftPatterns: ['b?'],
    version: 300,
    base: 299,
  })
  const decoded = PubSub.decode(pubSubBatch.take())
  assert.equal(decoded.ask, true)
  assert.equal(decoded.publications.length, 1)
  assert.equal(Buffer.from(decoded.publications[0]?.channel ?? []).toString(), 'news')
  assert.equal(decoded.publications[0]?.payload.length, 200)
  assert.equal(Number(decoded.publications[0]?.sequence), 300)
  assert.equal(decoded.subscriptions?.anew, true)
  assert.equal(Number(decoded.subscriptions?.version), 300)
  assert.equal(Number(decoded.subscriptions?.base), 299)
  assert.deepEqual(decoded.subscriptions?.channels.map(Number), [1, 2 ** 52 - 1])
  assert.deepEqual(decoded.subscriptions?.leftChannels.map(Number), [7])
  assert.deepEqual(
    decoded.subscriptions?.patterns.map(bytes => Buffer.from(bytes).toString()),
    ['a*'],
  )
})

test('fields of a newer build are skipped', () => {
  const pubSubBatch = new PubSubBatch()
  put(pubSubBatch, 'c', 'm', 1)
  const extra = Buffer.from([0x9a, 0x06, 2, 1, 2, 0x98, 0x06, 5, 0x9d, 0x06, 1, 2, 3, 4])
  const { said, whole } = read(Buffer.concat([extra, pubSubBatch.take(), extra]))
  assert.ok(whole)
  assert.deepEqual(said, [{ channel: 'c', payload: 'm', sequence: 1 }])
})

test('a batch that is cut off anywhere is refused', () => {
  const pubSubBatch = new PubSubBatch()
  put(pubSubBatch, 'channel', 'payload', 70_000)
  const bytes = pubSubBatch.take()
  for (let length = 1; length < bytes.length; length += 1)
    assert.equal(read(bytes.subarray(0, length)).whole, false, `${length}`)
})

test('any bytes are read or refused, never beyond their end', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 200 }), array => {
      read(Buffer.from(array))
    }),
    { seed: 2, numRuns: 3000 },
  )
})

test('bytes that were taken do not change until they are reclaimed', () => {
  const pubSubBatch = new PubSubBatch()
  const takes: { readonly bytes: Buffer; readonly copy: Buffer }[] = []
  for (let i = 0; i < 10; i += 1) {
    put(pubSubBatch, 'c', String(i).repeat(50), i + 1)
    const bytes = pubSubBatch.take()
    takes.push({ bytes, copy: Buffer.from(bytes) })
  }
  for (const { bytes, copy } of takes) assert.ok(bytes.equals(copy))
  pubSubBatch.reclaim()
  put(pubSubBatch, 'c', 'last', 11)
  const last = pubSubBatch.take()
  put(pubSubBatch, 'c', 'again', 12)
  assert.deepEqual(read(last).said, [{ channel: 'c', payload: 'last', sequence: 11 }])
  assert.equal(pubSubBatch.take().buffer, takes.at(-1)?.bytes.buffer, 'what was given back is used')
})
