// A snapshot on its way from the sender of one node to the receiver of another.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { limits } from '../../../../src/base/limits.ts'
import type { Message } from '../../../../src/raft/message.ts'
import { Outbox } from '../../../../src/replica/loop/outbox.ts'
import type { Envelope, SnapshotChunk } from '../../../../src/replica/ports.ts'
import type { Replica } from '../../../../src/replica/replica.ts'
import { SnapshotReceiver } from '../../../../src/replica/snapshots/snapshot-receiver.ts'
import { SnapshotSender } from '../../../../src/replica/snapshots/snapshot-sender.ts'
import { message } from '../../raft/lone.ts'
import { append, CONF, entries, Rig as StorageRig } from '../../storage/rig.ts'

const SHARD = 1
const INDEX = 5
const STATE = Buffer.alloc(limits.snapshotChunkBytes * 6 + 17, 'state')

/** Node 1 sends to node 2. `spoil` may change a chunk, or lose it by null. */
function rig(
  spoil: (chunk: SnapshotChunk) => SnapshotChunk | null = chunk => chunk,
  isCopy = false,
) {
  const [from, to] = [new StorageRig(), new StorageRig()]
  from.open()
  to.open()
  from.write(append(SHARD, entries(1, INDEX, 1)))
  from.snapshot(SHARD, INDEX, STATE)
  let now = 0
  const clock = {
    now: () => now,
    monotonic: () => now,
    soon: () => {},
    after: () => ({ cancel() {} }),
  }
  const inFlight: { readonly to: number; readonly envelope: Envelope }[] = []
  const network = {
    send: (peer: number, envelope: Envelope) => inFlight.push({ to: peer, envelope }) > 0,
  }
  const [outbox, answers] = [
    new Outbox(network, clock, () => {}),
    new Outbox(network, clock, () => {}),
  ]
  const schedule = (): void => {}
  const reports: boolean[] = []
  const sender = new SnapshotSender({
    logBytes: 0,
    copyBytesPerSecond: () => limits.snapshotChunkBytes / 20,
    clock,
    storage: from.storage,
    outbox,
    logger: from.logger,
    schedule,
    report: (_shard, _peer, ok) => reports.push(ok),
    onUnreadable: () => {},
  })
  const receiver = new SnapshotReceiver(to.storage, answers, to.logger, schedule)
  const received: Buffer[] = []
  const offers: Message[] = []
  const replica = {
    id: 2,
    applied: 0,
    damage: null,
    machine: {
      restore: () => ({
        write: (bytes: Uint8Array) => received.push(Buffer.from(bytes)),
        finish() {},
      }),
    },
    offerSnapshot: (offer: Message) => offers.push(offer),
    receive() {},
  } as unknown as Replica<unknown>
  const deliver = ({ envelope }: { readonly envelope: Envelope }): void => {
    for (const chunk of envelope.chunks) {
      const arrived = spoil(chunk)
      if (arrived !== null) receiver.receiveChunk(1, arrived, replica)
    }
    for (const ack of envelope.acks) sender.receiveAck(2, ack)
    for (const each of envelope.messages) receiver.receive(1, SHARD, each.message, replica)
  }
  /** Runs for `ms`, a slice and a round of messages each. */
  const pass = (ms: number): void => {
    for (const end = now + ms; now < end; now += 100) {
      sender.slice()
      for (const storage of [from, to]) storage.loop.run()
      outbox.flush()
      answers.flush()
      for (const each of inFlight.splice(0)) deliver(each)
    }
  }
  const snapshot = { index: INDEX, term: 1, conf: CONF }
  sender.send(SHARD, message('snapshot', 1, { to: 2, term: 1, snapshot }), isCopy)
  return { pass, received, offers, reports, to, sender }
}

test('the message follows when the receiver has the whole snapshot on disk', () => {
  const { pass, received, offers, reports, to } = rig()
  pass(300)
  assert.deepEqual([offers.length, reports.length], [0, 0])
  pass(3_000)
  assert.ok(Buffer.concat(received).equals(STATE))
  assert.deepEqual([offers.length, reports], [1, [true]])
  assert.equal(to.storage.snapshots.newest(SHARD)?.index, INDEX)
})

test('lost chunks are sent again', () => {
  const lost = new Set<number>()
  const { pass, received, reports } = rig(chunk => {
    if (lost.has(chunk.offset)) return chunk
    lost.add(chunk.offset)
    return null
  })
  pass(30_000)
  assert.ok(Buffer.concat(received).equals(STATE))
  assert.deepEqual([lost.size, reports], [7, [true]])
})

test('a chunk that was changed on its way ends the transfer', () => {
  const { pass, offers, reports } = rig(chunk => ({ ...chunk, checksum: chunk.checksum ^ 1 }))
  pass(1_000)
  assert.deepEqual([offers.length, reports], [0, [false]])
})

test('a copy keeps to its rate, however low, and tells its progress', () => {
  const { pass, received, reports, sender } = rig(undefined, true)
  pass(50_000)
  assert.equal(received.length, 3)
  const { bytesSent, bytesTotal } = sender.copyOf(SHARD) ?? {}
  assert.deepEqual([bytesSent, bytesTotal], [3 * limits.snapshotChunkBytes, STATE.length])
  pass(80_000)
  assert.deepEqual([reports, sender.copyOf(SHARD)], [[true], null])
})
