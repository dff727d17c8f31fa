import assert from 'node:assert/strict'
import { EventEmitter } from 'node:events'
import { test } from 'node:test'
import {
  type CallResult,
  SessionRequest,
  SessionResponse,
} from '../../../../src/gen/slotcast/v1/command_service.ts'
import type { GrpcFailure } from '../../../../src/grpc/grpc-message.ts'
import { array, bulk, fail, integer, OK } from '../../../../src/machine/replies/reply.ts'
import { ArgvBuilder } from '../../../../src/server/grpc/argv-builder.ts'
import type { ClientStream } from '../../../../src/server/grpc/client-stream.ts'
import { SessionStream, type SessionTools } from '../../../../src/server/grpc/session-stream.ts'
import { FakeBroker } from './fake-broker.ts'

/** The call as far as a session sees it. */
class FakeCall extends EventEmitter {
  readonly address = 'c:1'
  readonly frames: SessionResponse[] = []
  room = true
  paused = false
  ended = false
  failure: GrpcFailure | null = null
  isCut = false

  write(bytes: Buffer, written: () => void): boolean {
    this.frames.push(SessionResponse.decode(bytes))
    if (this.room) written()
    return this.room
  }

  end(refusal?: GrpcFailure): void {
    if (refusal === undefined) this.ended = true
    else this.failure = refusal
  }

  cut(): void {
    this.isCut = true
  }

  takePermit(): null {
    return null
  }

  pause(): void {
    this.paused = true
  }

  resume(): void {
    this.paused = false
  }

  get results(): CallResult[] {
    return this.frames.flatMap(frame => frame.results)
  }

  /** Results as `tag:outcome`. */
  get told(): string[] {
    return this.results.map(({ tag, outcome }) => `${tag}:${outcome?.$case}`)
  }
}

function open() {
  const broker = new FakeBroker()
  const gathered = new Set<ClientStream>()
  const tools: SessionTools = {
    broker,
    args: new ArgvBuilder(),
    gathered: session => gathered.add(session),
  }
  broker.onFlush(() => {
    for (const session of gathered) session.flush()
    gathered.clear()
  })
  const call = new FakeCall()
  const session = new SessionStream(call as never, tools, 's:1')
  return { broker, call, session }
}

function send(call: FakeCall, ...calls: readonly [number, ...string[]][]): void {
  const frame = {
    calls: calls.map(([tag, ...argv]) => ({
      tag: BigInt(tag),
      argv: argv.map(word => Buffer.from(word)),
      producer: undefined,
    })),
  }
  call.emit('data', Buffer.from(SessionRequest.encode(frame).finish()))
}

const turn = (): Promise<void> => new Promise(resolve => setImmediate(() => setImmediate(resolve)))

test('answers of a turn are sent in one frame, with their tags and the epoch of the map', async () => {
  const { broker, call } = open()
  broker.script = args => (args[0] === 'LATER' ? null : integer(args.length))
  send(call, [1, 'A'], [2, 'LATER'], [3, 'B', 'x'])
  send(call, [4, 'C', 'x', 'y'])
  assert.equal(call.frames.length, 0, 'nothing leaves before the turn ends')
  await turn()
  assert.equal(call.frames.length, 1)
  assert.equal(call.frames[0]?.configEpoch, 7n)
  assert.deepEqual(call.told, ['1:reply', '3:reply', '4:reply'])
  const later = broker.asked[1]
  later?.session.client.answer(later.tag, array([bulk(Buffer.from('x')), OK]))
  broker.script = () => OK
  send(call, [5, 'D'])
  await turn()
  assert.deepEqual(call.told.slice(3), ['2:reply', '5:reply'])
  assert.equal(call.ended, false)
})

test('redirects and errors are answers, and do not end the session', async () => {
  const { broker, call } = open()
  broker.atOnce = true
  const redirect = { kind: 'MOVED', slot: 3999, epoch: 7, shard: 1, leader: 2 } as const
  broker.script = args =>
    args[0] === 'XADD'
      ? { kind: 'error', text: 'MOVED 3999 127.0.0.1:7102', redirect }
      : fail(args[0] === 'XLEN' ? 'CLUSTERDOWN no leader' : 'ERR é')
  send(call, [1, 'XADD'], [2, 'XLEN'], [3, 'NO'])
  assert.equal(call.frames.length, 1, 'what is refused at once leaves at once')
  const [moved, down, wrong] = call.results.map(result => result.outcome)
  assert.ok(moved?.$case === 'redirect')
  assert.equal(moved.value.text, 'MOVED 3999 127.0.0.1:7102')
  assert.equal(moved.value.moved?.leader?.port, 7102)
  assert.equal(moved.value.moved?.replicas.length, 2)
  assert.deepEqual(moved.value.moved?.range, { first: 0, last: 8191 })
  assert.ok(down?.$case === 'error')
  assert.equal(down.value.code, 'CLUSTERDOWN')
  assert.ok((down.value.retryDelay?.nanos ?? 0) > 0)
  assert.deepEqual(wrong, {
    $case: 'error',
    value: { code: 'ERR', text: 'ERR é', retryDelay: undefined, reason: 'ERR' },
  })
  assert.equal(call.failure, null)
})

test('a call without arguments and CLIENT REPLY are refused before they reach the broker', () => {
  const { broker, call } = open()
  send(call, [1], [2, 'client', 'reply', 'OFF'])
  assert.deepEqual(call.told, ['1:error', '2:error'])
  assert.equal(broker.asked.length, 0)
})

test('a malformed frame ends the session with INVALID_ARGUMENT', () => {
  const { broker, call } = open()
  call.emit('data', Buffer.from([0x0a, 0x05, 0x12]))
  assert.equal(call.failure?.code, 3)
  assert.match(call.failure?.details ?? '', /malformed SessionRequest/)
  assert.equal(broker.sessions[0]?.ended, true)
})

test('when the broker takes no more commands, the rest of the frame waits and reading stops', async () => {
  const { broker, call } = open()
  broker.takesMax = 2
  broker.script = () => OK
  send(call, [1, 'A'], [2, 'B'], [3, 'C'])
  assert.equal(broker.asked.length, 2)
  assert.equal(call.paused, true)
  call.emit('end')
  await turn()
  assert.deepEqual(call.told, ['1:reply', '2:reply'])
  assert.equal(call.ended, false, 'a call was read and not yet handed on')
  broker.takesMax = 2
  broker.sessions[0]?.client.resume()
  assert.equal(broker.asked.length, 3)
  assert.equal(call.paused, false)
  await turn()
  assert.deepEqual(call.told, ['1:reply', '2:reply', '3:reply'])
  assert.equal(call.ended, true)
})

test('thousands of calls in a frame are handed on in several turns', async () => {
  const { broker, call } = open()
  broker.script = () => OK
  send(call, ...Array.from({ length: 10_000 }, (_, i): [number] => [i + 1]))
  call.emit('end')
  assert.ok(call.results.length < 5_000, `${call.results.length} at once`)
  assert.equal(call.paused, true)
  while (!call.ended) await turn()
  assert.equal(call.results.length, 10_000)
})

test('no frames are read from a client that does not read its answers', async () => {
  const { broker, call } = open()
  broker.script = () => OK
  call.room = false
  send(call, [1, 'A'])
  await turn()
  assert.equal(call.paused, true)
  call.room = true
  call.emit('drain')
  assert.equal(call.paused, false)
})

test('unread bytes of a client are counted, and beyond the limit its connection is closed', async () => {
  const { broker, call } = open()
  const large = bulk(Buffer.alloc(16 * 1024 * 1024))
  broker.script = () => large
  call.write = (_bytes: Buffer) => false
  for (let i = 0; i < 3; i += 1) send(call, [i, 'A'])
  await turn()
  const [session] = broker.sessions
  const left = session?.left ?? 0
  assert.ok(left > 3 * 16 * 1024 * 1024)
  broker.settings.unreadMax = 1024 * 1024
  send(call, [3, 'A'])
  await turn()
  assert.ok((session?.left ?? 0) < left + 1024, 'an error came in place of the reply')
  session?.client.cut?.('too much')
  await turn()
  assert.equal(session?.ended, true)
  assert.equal(call.isCut, true)
})

test('a large frame is sent before the turn ends', async () => {
  const { broker, call } = open()
  const reply = bulk(Buffer.alloc(400_000))
  broker.script = () => reply
  for (let i = 0; i < 5; i += 1) send(call, [i, 'A'])
  await turn()
  assert.deepEqual(
    call.frames.map(frame => frame.results.length),
    [3, 2],
  )
})

test('calls in flight are still answered after the last frame of the client', async () => {
  const { broker, call } = open()
  broker.script = args => (args[0] === 'LATER' ? null : OK)
  send(call, [1, 'LATER'], [2, 'A'])
  call.emit('end')
  await turn()
  assert.deepEqual(call.told, ['2:reply'])
  assert.equal(call.ended, false)
  const later = broker.asked[0]
  broker.script = () => null
  later?.session.client.answer(later.tag, OK)
  broker.sessions[0]?.client.close('flush')
  await turn()
  assert.deepEqual(call.told, ['2:reply', '1:reply'])
  assert.equal(call.ended, true)
  assert.equal(broker.sessions[0]?.ended, true)
})

test('the session ends at once when its client disconnects', () => {
  const { broker, call } = open()
  broker.script = () => null
  send(call, [1, 'XREAD'])
  call.emit('close')
  assert.equal(broker.sessions[0]?.ended, true)
  broker.asked[0]?.session.client.answer(1, OK)
  assert.equal(call.frames.length, 0)
})
