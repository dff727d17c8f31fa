// The HTTP/2 windows of uploads: wide for a distant client that has logged in, and never beyond the node's budget.

import assert from 'node:assert/strict'
import { EventEmitter, once } from 'node:events'
import { type ClientHttp2Session, connect, type Http2Session } from 'node:http2'
import { type TestContext, test } from 'node:test'
import { SessionRequest } from '../../../src/gen/slotcast/v1/command_service.ts'
import { StringServiceSetRequest } from '../../../src/gen/slotcast/v1/string_service.ts'
import { prefixed } from '../../../src/grpc/grpc-message.ts'
import { OK } from '../../../src/machine/replies/reply.ts'
import { GrpcServer } from '../../../src/server/grpc/server.ts'
import { UploadWindow, WINDOW_BYTES } from '../../../src/server/upload-window.ts'
import { openDistantLink } from '../../support/distant-link.ts'
import { quiet } from '../../support/logger.ts'
import { until } from '../../support/until.ts'
import { FakeBroker } from './grpc/fake-broker.ts'

const KIB = 1024
const MIB = 1024 * KIB
const ROUND_TRIP_MS = 70
const SESSION = '/slotcast.v1.CommandService/Session'
const VALUE = Buffer.alloc(500_000)
const KEY = Buffer.from('k')
const SET = { tag: 1n, argv: [Buffer.from('SET'), KEY, VALUE], producer: undefined }
const FRAME = prefixed(SessionRequest.encode({ calls: [SET] }).finish())
const SHORT_FRAME = prefixed(
  SessionRequest.encode({ calls: [{ ...SET, argv: [Buffer.from('GET'), KEY] }] }).finish(),
)
const UNARY = prefixed(
  StringServiceSetRequest.encode(
    StringServiceSetRequest.fromPartial({ key: KEY, value: VALUE }),
  ).finish(),
)

/** A client of a real server. `windows` has each window that the server has announced. */
async function distantClient(t: TestContext) {
  const broker = new FakeBroker()
  broker.script = () => OK
  const server = new GrpcServer(broker, {
    host: '127.0.0.1',
    port: 0,
    nodeName: 'n1',
    logger: quiet,
  })
  const port = await new Promise<number>(resolve => server.listen((_, bound) => resolve(bound)))
  const link = await openDistantLink(port, ROUND_TRIP_MS)
  const session = connect(`http://127.0.0.1:${link.port}`, { maxSessionMemory: 1_000 })
  t.after(() => {
    session.destroy()
    link.close()
    server.kill()
  })
  const windows: number[] = []
  session.on('error', () => {})
  session.on('remoteSettings', ({ initialWindowSize = 0 }) => windows.push(initialWindowSize))
  await once(session, 'remoteSettings')
  return { broker, session, windows }
}

function begin(session: ClientHttp2Session, path: string) {
  const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc' }
  return session.request(headers).on('error', () => {})
}

async function statusOf(session: ClientHttp2Session, path: string, bytes: Buffer) {
  const call = begin(session, path).resume().end(bytes)
  return (await once(call, 'trailers'))[0]['grpc-status']
}

for (const [name, path, bytes, calls] of [
  ['a session', SESSION, Buffer.concat(Array(16).fill(FRAME)), 1],
  ['unary calls', '/slotcast.v1.StringService/Set', UNARY, 16],
] as const)
  test(`a distant client may send megabytes in a round trip, by ${name}`, async t => {
    const { broker, session, windows } = await distantClient(t)
    // A busy machine makes a link look slower for a while.
    while (!windows.some(window => window >= 2 * MIB)) {
      const before = broker.asked.length
      const sent = Array.from({ length: calls }, () => statusOf(session, path, bytes))
      assert.deepEqual(new Set(await Promise.all(sent)), new Set(['0']))
      assert.equal(broker.asked.length - before, 16)
      assert.ok(before < 64, `the windows were ${windows}`)
    }
  })

test('a client that has not logged in keeps the narrow window', async t => {
  const { session, windows } = await distantClient(t)
  const call = begin(session, '/grpc.health.v1.Health/Check').resume()
  await new Promise(resolve => call.write(prefixed(VALUE).subarray(0, 200_000), resolve))
  assert.deepEqual(windows, [WINDOW_BYTES - 1])
})

test('calls that are not read narrow the window, are counted, and go on later', async t => {
  const { broker, session, windows } = await distantClient(t)
  const bytes = Buffer.concat(Array(8).fill(FRAME))
  await statusOf(session, SESSION, bytes)
  assert.ok(windows.length > 1)
  const before = broker.asked.length
  broker.takesMax = 0
  const held = Buffer.concat([SHORT_FRAME, bytes])
  const sent = Array.from({ length: 10 }, () => statusOf(session, SESSION, held))
  await until(() => broker.asked.length === before + 10, 'each call is paused')
  await until(() => windows.at(-1) === WINDOW_BYTES, 'the window is narrow')
  await new Promise(resolve => session.ping(resolve))
  const uploaded = session.socket.bytesWritten - bytes.length
  assert.ok(uploaded < 20 * MIB, `${uploaded} bytes were sent`)
  await until(() => broker.received.bytes > 0.9 * uploaded, 'they are counted')
  broker.takesMax = Number.POSITIVE_INFINITY
  for (const { client } of broker.sessions.slice(1)) client.resume()
  assert.deepEqual(new Set(await Promise.all(sent)), new Set(['0']))
  assert.equal(broker.asked.length, before + 90)
  await until(() => broker.received.bytes < 20_000, 'only the connection is counted')
})

/** Plays connections in a time of their own. */
function played(t: TestContext, free = 1024 * MIB) {
  let now = 0
  t.mock.timers.enable({ apis: ['setInterval'] })
  t.mock.method(performance, 'now', () => now)
  const pass = (ms: number): void => {
    now += ms
    t.mock.timers.tick(ms)
  }
  const pool = { budget: { free }, bytes: 0 }
  const open = (roundTripMs = ROUND_TRIP_MS) => {
    const seen = { stream: WINDOW_BYTES, connection: WINDOW_BYTES, pings: 0, counted: 0 }
    const session = Object.assign(new EventEmitter(), {
      destroyed: false,
      pendingSettingsAck: false,
      ping: () => (seen.pings += 1),
      setLocalWindowSize: (bytes: number) => (seen.connection = bytes),
      settings: (settings: { initialWindowSize: number }) =>
        (seen.stream = settings.initialWindowSize),
    })
    const take = (bytes: number): boolean => {
      seen.counted += bytes
      return true
    }
    const window = new UploadWindow(session as unknown as Http2Session, { take }, pool)
    pass(roundTripMs)
    session.emit('localSettings')
    /** @returns the widest window meanwhile */
    const upload = (bytesPerMs: number, ms: number, pieceBytes = 4 * KIB): number => {
      let widest = 0
      for (let left = bytesPerMs * ms; left > 0; left -= pieceBytes) {
        pass(pieceBytes / bytesPerMs)
        window.arrived(pieceBytes)
        widest = Math.max(widest, seen.stream)
      }
      return widest
    }
    return { seen, session, window, upload }
  }
  return { pool, pass, open }
}

test('a window follows the length and the speed of the link', t => {
  const { open } = played(t)
  const fast = open()
  assert.equal(fast.upload(50_000, 100), 4 * MIB)
  assert.equal(fast.seen.connection, 4 * MIB)
  assert.equal(open(0.3).upload(50_000, 100), MIB)
  assert.equal(open(0.3).upload(100, 5_000), WINDOW_BYTES)
  assert.equal(open().upload(100, 5_000), WINDOW_BYTES)
  assert.equal(open().upload(1_500, 5_000), 512 * KIB)
  // This link is slow, but each of its pieces comes at once.
  assert.ok(open().upload(200, 10_000, 64 * KIB) <= 512 * KIB)
})

test('a link that turns slow gets signs of life, and then a narrow window', t => {
  const { seen, upload } = played(t).open()
  upload(50_000, 100)
  const before = seen.pings
  upload(100, 700)
  assert.equal(seen.stream, 4 * MIB)
  assert.ok(seen.pings >= before + 2)
  upload(100, 2_000)
  assert.equal(seen.stream, WINDOW_BYTES)
})

test('all windows fit into a quarter of the budget, and idle or closed connections give theirs back', t => {
  const { pool, pass, open } = played(t, 32 * MIB)
  const all = Array.from({ length: 4 }, () => open())
  const widths = all.map(({ upload }) => upload(100_000, 30) - WINDOW_BYTES)
  assert.equal(
    pool.bytes,
    widths.reduce((a, b) => a + b),
  )
  assert.ok(pool.bytes > 7 * MIB && pool.bytes <= 8 * MIB, `${widths}`)
  for (const { session } of all.slice(0, 1)) session.destroyed = true
  pass(20)
  assert.ok(pool.bytes < 5 * MIB)
  for (let i = 0; i < 3; i += 1) pass(1_000)
  assert.equal(pool.bytes, 0)
})

test('a client that ignores the narrow window has all of its backlog counted', t => {
  const { pass, open } = played(t)
  const { seen, session, window, upload } = open()
  upload(50_000, 100)
  const stream = Object.assign(new EventEmitter(), { readableLength: 0 })
  window.watch(stream as never)
  session.pendingSettingsAck = true
  for (let i = 0; i < 5; i += 1) pass(1_000)
  assert.equal(seen.stream, WINDOW_BYTES)
  stream.readableLength = 4 * MIB
  pass(20)
  assert.equal(seen.counted, 4 * MIB - WINDOW_BYTES)
  stream.emit('close')
  pass(20)
  assert.equal(seen.counted, 0)
})
