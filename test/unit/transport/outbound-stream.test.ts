// The buffer of a link: Raft messages and pub/sub have separate limits, and what waits is written at once.

import assert from 'node:assert/strict'
import { EventEmitter } from 'node:events'
import { test } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import { Hello, Frame as Message } from '../../../src/gen/slotcast/peer/v1/peer.ts'
import { MessageReader, prefixed } from '../../../src/grpc/grpc-message.ts'
import type { Envelope } from '../../../src/replica/ports.ts'
import { decodeFrame, type PeerFrame } from '../../../src/transport/frames.ts'
import { OutboundStream } from '../../../src/transport/outbound-stream.ts'
import { append } from './end.ts'

const KiB = 1024
const MAX = 64 * KiB

/** A stream that takes nothing until it is told to. */
class Stuck extends EventEmitter {
  readonly frames: PeerFrame[] = []
  writes = 0
  flushes = 0
  isEnded = false
  readonly #reader = new MessageReader(MAX * KiB)
  #taken: (() => void) | undefined

  cut(): void {}

  flush(): void {
    this.flushes += 1
  }

  write(frame: Message): void {
    this.writePrefixed(prefixed(Message.encode(frame).finish()))
  }

  writePrefixed(bytes: Buffer, taken?: () => void): void {
    assert.equal(this.#taken, undefined, 'one write at a time')
    this.writes += 1
    this.#reader.add(Buffer.from(bytes))
    for (let frame = this.#reader.next(); frame !== null; frame = this.#reader.next())
      this.frames.push(decodeFrame(frame))
    this.#taken = taken
  }

  end(): void {
    this.isEnded = true
  }

  /** Takes what was written. */
  take(): void {
    const taken = this.#taken
    this.#taken = undefined
    taken?.()
  }

  /** Takes everything. */
  takeAll(): void {
    while (this.#taken !== undefined) this.take()
  }

  get indexes(): number[] {
    return this.frames.flatMap(frame =>
      frame.kind === 'envelope' ? frame.envelope.messages.map(({ message }) => message.index) : [],
    )
  }
}

function stuckOutlet(): { readonly stuck: Stuck; readonly outlet: OutboundStream; closed: number } {
  const stuck = new Stuck()
  const mark = { incarnation: 'i', boot: 1, run: 'r', returns: 0 }
  const facts = { protocol: 1, cluster: 'c', fingerprint: 'f', node: 1, holdsData: false }
  const hello = Hello.fromPartial({ ...facts, ...mark })
  const made = { stuck, closed: 0 }
  const outlet = new OutboundStream(stuck, hello, MAX, () => {
    made.closed += 1
  })
  return Object.assign(made, { outlet })
}

function pubsub(bytes: number): Envelope {
  return { ...append(1), messages: [], pubsub: Buffer.alloc(bytes) }
}

const raft = append(1, Buffer.alloc(10 * KiB))

test('waiting pub/sub messages take no room from Raft', () => {
  const { outlet } = stuckOutlet()
  for (let i = 0; i < 10; i += 1) assert.ok(outlet.send(pubsub(10 * KiB)) > 0)
  let sent = 0
  while (outlet.send(raft) > 0) sent += 1
  assert.ok(sent >= 5 && sent <= 6, String(sent))
})

test('waiting Raft messages take no room from pub/sub, and an empty link takes a message of any size', async () => {
  const { outlet, stuck } = stuckOutlet()
  assert.equal(outlet.room, Number.POSITIVE_INFINITY)
  while (outlet.send(raft) > 0);
  assert.ok(outlet.room > MAX && outlet.room < Number.POSITIVE_INFINITY)
  outlet.send(pubsub(10 * KiB))
  assert.equal(outlet.room, MAX / 2 - 10 * KiB)
  outlet.send(pubsub(100 * KiB))
  assert.equal(outlet.room, 0)
  await turn()
  assert.equal(outlet.room, 0)
  stuck.takeAll()
  assert.equal(outlet.room, Number.POSITIVE_INFINITY)
})

test('the pub/sub batch of a large envelope has a frame of its own, after the messages', async () => {
  const { outlet, stuck } = stuckOutlet()
  const messages = [...append(1, Buffer.alloc(9 * KiB * KiB)).messages]
  outlet.send({ ...append(1), messages, pubsub: Buffer.alloc(5) })
  await turn()
  stuck.takeAll()
  const sent = stuck.frames.flatMap(frame => (frame.kind === 'envelope' ? [frame.envelope] : []))
  assert.equal(
    sent.reduce((sum, envelope) => sum + envelope.messages.length, 0),
    1,
  )
  assert.deepEqual(
    sent.map(envelope => envelope.pubsub.length),
    [0, 5],
  )
})

test('the envelopes of a turn, and those that wait for a write, are one write', async () => {
  const { outlet, stuck } = stuckOutlet()
  for (const index of [1, 2, 3]) outlet.send(append(index))
  assert.equal(stuck.writes, 1, 'the welcome')
  await turn()
  assert.equal(stuck.writes, 2)
  for (const index of [4, 5]) {
    outlet.send(append(index))
    await turn()
  }
  assert.deepEqual(stuck.indexes, [1, 2, 3])
  stuck.takeAll()
  assert.equal(stuck.writes, 3)
  assert.deepEqual(stuck.indexes, [1, 2, 3, 4, 5])
})

test('what was sent leaves at once if it is asked for, and the rest of the turn after it', async () => {
  const { outlet, stuck } = stuckOutlet()
  outlet.flush()
  assert.equal(stuck.writes, 1, 'the welcome')
  for (const index of [1, 2]) outlet.send(append(index))
  outlet.flush()
  assert.deepEqual(stuck.indexes, [1, 2])
  outlet.send(append(3))
  outlet.flush()
  await turn()
  assert.deepEqual([stuck.writes, stuck.flushes], [2, 1])
  stuck.takeAll()
  assert.deepEqual(stuck.indexes, [1, 2, 3])
})

test('the stream ends after everything that was taken, and the goodbye', async () => {
  const { outlet, stuck } = stuckOutlet()
  outlet.send(append(1))
  await turn()
  outlet.send(append(2))
  outlet.goodbye()
  assert.equal(outlet.send(append(3)), 0)
  assert.ok(!stuck.isEnded)
  stuck.takeAll()
  assert.ok(stuck.isEnded)
  assert.deepEqual(stuck.indexes, [1, 2])
  assert.equal(stuck.frames.at(-1)?.kind, 'goodbye')
})

test('the end of a stream is told once, and not when this node ended it', () => {
  const first = stuckOutlet()
  first.stuck.emit('close')
  assert.equal(first.closed, 1)
  const second = stuckOutlet()
  second.outlet.end()
  second.stuck.emit('close')
  assert.equal(second.closed, 0)
})
