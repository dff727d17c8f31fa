import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  decodeBatch,
  encodeBatch,
  type ForwardBatch,
} from '../../../../src/broker/forwarding/batch.ts'
import { PeerFlow, WINDOW_BYTES } from '../../../../src/broker/forwarding/flow.ts'
import { Forwarding } from '../../../../src/gen/slotcast/peer/v1/peer.ts'

function flow(run: number, bodyBytes = 0): PeerFlow {
  const made = new PeerFlow(run, () => {})
  if (bodyBytes > 0) made.send({ kind: 'reply', id: 7, body: Buffer.alloc(bodyBytes), offset: 0 })
  return made
}

function taken(from: PeerFlow): ForwardBatch {
  const batch = from.take()
  assert.ok(batch !== null)
  return batch
}

test('a full window holds bodies until the peer acknowledges, and lets signals pass', () => {
  const [sender, receiver] = [flow(1, 3 * WINDOW_BYTES), flow(2)]
  receiver.receive(taken(sender))
  assert.equal(sender.take(), null)
  sender.signal('probe', 8)
  assert.deepEqual(
    taken(sender).parts.map(({ kind }) => kind),
    ['probe'],
  )
  sender.receive(taken(receiver))
  assert.equal(taken(sender).parts[0]?.offset, WINDOW_BYTES)
  assert.equal(receiver.take(), null, 'it acknowledges once')
})

test('a window that was lost opens after one whole interval', () => {
  const sender = flow(1, 3 * WINDOW_BYTES)
  taken(sender)
  sender.reopenIfStalled()
  assert.equal(sender.take(), null)
  sender.reopenIfStalled()
  taken(sender)
})

test('a batch counts once, and a new process begins anew', () => {
  const receiver = flow(2)
  const batch = taken(flow(1, 10))
  assert.equal(receiver.receive(batch).length, 1)
  assert.equal(receiver.receive(batch).length, 0)
  assert.equal(receiver.receive(taken(flow(3, 5))).length, 1)
})

test('a batch has the bytes of the generated code, and parts of unknown kinds are left out', () => {
  const sender = flow(2 ** 47, 100_000)
  for (const kind of ['cancel', 'probe', 'open', 'unknown', 'busy'] as const) sender.signal(kind, 9)
  const batch = taken(sender)
  const bytes = encodeBatch(batch)
  const generated = Forwarding.decode(bytes)
  assert.deepEqual(Buffer.from(Forwarding.encode(generated).finish()), bytes)
  const kinds = JSON.stringify(Forwarding.toJSON(generated)).match(/(?<=KIND_)\w+/g)
  assert.deepEqual(
    kinds,
    batch.parts.map(({ kind }) => kind.toUpperCase()),
  )
  assert.deepEqual(decodeBatch(Buffer.concat([bytes, Buffer.from([0x22, 2, 0x08, 99])])), batch)
})
