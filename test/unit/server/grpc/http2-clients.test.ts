// What clients may do on the wire: every encoding, every mistake, and what no library would do.
//
// A client here is an HTTP/2 connection of Node.js, so that each frame is as the test wants it.

import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { type ClientHttp2Session, type ClientHttp2Stream, connect, constants } from 'node:http2'
import { connect as connectTcp, type Socket } from 'node:net'
import { after, test } from 'node:test'
import { setTimeout as sleep, setImmediate as turn } from 'node:timers/promises'
import { deflateSync, gzipSync } from 'node:zlib'
import { status as codes } from '@grpc/grpc-js'
import { SessionRequest, SessionResponse } from '../../../../src/gen/slotcast/v1/command_service.ts'
import { StringServiceGetRequest } from '../../../../src/gen/slotcast/v1/string_service.ts'
import { MessageReader, PREFIX_BYTES, prefixed } from '../../../../src/grpc/grpc-message.ts'
import { bulk, fail, OK } from '../../../../src/machine/replies/reply.ts'
import { GrpcServer } from '../../../../src/server/grpc/server.ts'
import { GrpcListener } from '../../../../src/server/grpc-listener.ts'
import { quiet } from '../../../support/logger.ts'
import { until } from '../../../support/until.ts'
import { FakeBroker } from './fake-broker.ts'

const GET = '/slotcast.v1.StringService/Get'
const SESSION = '/slotcast.v1.CommandService/Session'
const MESSAGE_BYTES_MAX = 100_000
const STREAMS_MAX = 100

type Rig = { readonly server: GrpcServer; readonly broker: FakeBroker; readonly port: number }

async function open(keepaliveMs = 20_000, keepaliveTimeoutMs = 10_000): Promise<Rig> {
  const broker = new FakeBroker()
  const limits = {
    ...{ keepaliveMs, keepaliveTimeoutMs },
    ...{ streamsMax: STREAMS_MAX, messageBytesMax: MESSAGE_BYTES_MAX },
  }
  const options = { host: '127.0.0.1', port: 0, nodeName: 'n1', logger: quiet, limits }
  const server = new GrpcServer(broker, options)
  const port = await new Promise<number>(resolve => server.listen((_, bound) => resolve(bound)))
  return { server, broker, port }
}

const { server, broker, port } = await open()
const sessions: ClientHttp2Session[] = []
after(() => {
  for (const session of sessions) session.destroy()
  server.kill()
})

function dial(to = port): ClientHttp2Session {
  // Node.js itself would not send longer headers.
  const session = connect(`http://127.0.0.1:${to}`, { maxSendHeaderBlockLength: 2 ** 20 })
  session.on('error', () => {})
  sessions.push(session)
  return session
}

type Headers = Readonly<Record<string, string>>

function begin(session: ClientHttp2Session, path: string, headers: Headers = {}) {
  const type = { 'content-type': 'application/grpc', te: 'trailers' }
  const call = session.request({ ':method': 'POST', ':path': path, ...type, ...headers })
  return call.on('error', () => {})
}

/** Unlike `once`, it does not fail when there is an error first. */
function closed(end: ClientHttp2Session | ClientHttp2Stream | Socket): Promise<void> {
  return new Promise(resolve => end.once('close', resolve))
}

type Answer = { readonly headers: Readonly<Record<string, unknown>>; readonly bytes: number }

/** The headers and trailers of the answer in one. */
async function answerOf(call: ClientHttp2Stream): Promise<Answer> {
  let headers = {}
  let bytes = 0
  for (const event of ['response', 'trailers'])
    call.on(event, more => {
      headers = { ...headers, ...more }
    })
  call.on('data', part => {
    bytes += part.length
  })
  await closed(call)
  return { headers, bytes }
}

const KEY = Buffer.from(StringServiceGetRequest.encode({ key: Buffer.from('k') }).finish())
const REQUEST = prefixed(KEY)

function compressed(message: Buffer, flag = 1): Buffer {
  const bytes = prefixed(message)
  bytes[0] = flag
  return bytes
}

const long = Buffer.alloc(5)
long.writeUInt32BE(MESSAGE_BYTES_MAX + 1, 1)
const encoded = (encoding: string): Headers => ({ 'grpc-encoding': encoding })
const within = (timeout: string): Headers => ({ 'grpc-timeout': timeout })

test('each request has the status that gRPC has for it', async () => {
  broker.script = () => bulk(Buffer.from('v'))
  const cases: readonly (readonly [string, Buffer, Headers, codes, string?])[] = [
    ['a plain one', REQUEST, {}, codes.OK],
    ['one with a deadline', REQUEST, within('10S'), codes.OK],
    ['one with a deadline in ten thousand years', REQUEST, within('99999999H'), codes.OK],
    ['a subtype', REQUEST, { 'content-type': 'application/grpc+proto' }, codes.OK],
    ['gzip', compressed(gzipSync(KEY)), encoded('gzip'), codes.OK],
    ['deflate', compressed(deflateSync(KEY)), encoded('deflate'), codes.OK],
    ['gzip that is declared and not used', REQUEST, encoded('gzip'), codes.OK],
    ['an unknown encoding', compressed(KEY), encoded('br'), codes.UNIMPLEMENTED, 'br'],
    ['an undeclared encoding', compressed(KEY), {}, codes.INTERNAL, 'no%20grpc-encoding'],
    ['an unknown flag', compressed(KEY, 2), encoded('gzip'), codes.INTERNAL],
    ['gzip that is none', compressed(KEY), encoded('gzip'), codes.INTERNAL, 'malformed'],
    [
      'gzip that becomes too long',
      compressed(gzipSync(Buffer.alloc(MESSAGE_BYTES_MAX + 1))),
      ...[encoded('gzip'), codes.RESOURCE_EXHAUSTED, 'inflated'],
    ] as const,
    ['a message that is too long', long, {}, codes.RESOURCE_EXHAUSTED, 'larger%20than%20max'],
    ['a malformed message', prefixed(Buffer.from([0xff])), {}, codes.INTERNAL, 'malformed'],
    ['half a message', REQUEST.subarray(0, -1), {}, codes.INTERNAL, 'inside%20a%20message'],
    ['no message', Buffer.alloc(0), {}, codes.UNIMPLEMENTED, 'no%20request'],
    ['two messages', Buffer.concat([REQUEST, REQUEST]), {}, codes.UNIMPLEMENTED, 'more%20than'],
    ['a deadline that is none', REQUEST, within('soon'), codes.INTERNAL, 'soon'],
    ['an unknown method', REQUEST, { ':path': '/a.B/C%' }, codes.UNIMPLEMENTED, '/a.B/C%25'],
  ]
  const session = dial()
  for (const [name, bytes, headers, code, details = ''] of cases) {
    const call = begin(session, GET, headers)
    call.end(bytes)
    const { headers: answer, bytes: length } = await answerOf(call)
    assert.equal(answer[':status'], 200, name)
    assert.equal(answer['grpc-status'], String(code), `${name}: ${answer['grpc-message']}`)
    assert.ok(String(answer['grpc-message']).includes(details), String(answer['grpc-message']))
    assert.equal(length > 0, code === codes.OK, name)
    if (headers['grpc-encoding'] !== undefined)
      assert.equal(answer['grpc-accept-encoding'], 'identity,deflate,gzip')
  }
  assert.equal(broker.received.bytes < 20_000, true, 'only the connection is counted')
})

test('what is no gRPC is answered with 415', async () => {
  const session = dial()
  const types = ['text/html', 'application/grpc-web', 'application/grpc-web+proto']
  for (const headers of [...types.map(type => ({ 'content-type': type })), { ':method': 'GET' }]) {
    const call = begin(session, GET, headers as Headers)
    call.end()
    assert.equal((await answerOf(call)).headers[':status'], 415)
  }
})

test('the text of an error is percent-encoded', async () => {
  broker.script = () => fail('ERR é 100%')
  const call = begin(dial(), GET)
  call.end(REQUEST)
  assert.equal((await answerOf(call)).headers['grpc-message'], 'ERR%20%C3%A9%20100%25')
})

function frame(tag: number, ...argv: readonly string[]): Buffer {
  const calls = [
    { tag: BigInt(tag), argv: argv.map(word => Buffer.from(word)), producer: undefined },
  ]
  return prefixed(SessionRequest.encode({ calls }).finish())
}

/** The tags that a session answers, as they come. */
function tagsOf(call: ClientHttp2Stream): number[] {
  const tags: number[] = []
  const reader = new MessageReader(100 * MESSAGE_BYTES_MAX)
  call.on('data', bytes => {
    reader.add(bytes)
    for (let next = reader.next(); next !== null; next = reader.next())
      for (const { tag } of SessionResponse.decode(next).results) tags.push(Number(tag))
  })
  return tags
}

test('messages are read wherever they are cut, also those that come while the call is paused', async () => {
  const frames = Array.from({ length: 30 }, (_, i) => frame(i, 'SET', 'k', 'x'.repeat(i)))
  const expected = frames.map((_, i) => i)
  const bytes = Buffer.concat(frames)
  for (const size of [1, 7, bytes.length]) {
    broker.script = () => OK
    const call = begin(dial(), SESSION)
    const tags = tagsOf(call)
    for (let at = 0; at < bytes.length; at += size) call.write(bytes.subarray(at, at + size))
    // The broker takes a few at a time. The call may have ended its side by then.
    call.end()
    const seen = broker.sessions.length
    await until(() => broker.sessions.length > seen, 'the session is open')
    while (!call.closed) {
      broker.takesMax = 4
      broker.sessions.at(-1)?.client.resume()
      await turn()
    }
    broker.takesMax = Number.POSITIVE_INFINITY
    assert.deepEqual(tags, expected, `pieces of ${size}`)
  }
})

test('a stream gets its headers before it has sent anything', { timeout: 20_000 }, async () => {
  const call = begin(dial(), SESSION)
  const [headers] = await once(call, 'response')
  assert.deepEqual([headers[':status'], headers['grpc-status']], [200, undefined])
  call.close()
})

test('a session that ends inside a message or its prefix fails', async () => {
  broker.script = () => OK
  const session = dial()
  for (const length of [2, PREFIX_BYTES, PREFIX_BYTES + 2]) {
    const call = begin(session, SESSION).end(frame(1, 'GET', 'k').subarray(0, length))
    assert.equal((await answerOf(call)).headers['grpc-status'], String(codes.INTERNAL))
  }
})

test('a status closes the stream of a client that still sends', { timeout: 20_000 }, async () => {
  const session = dial()
  for (const [path, code] of [
    ['/a.B/C', codes.UNIMPLEMENTED],
    [GET, codes.RESOURCE_EXHAUSTED],
    [SESSION, codes.RESOURCE_EXHAUSTED],
  ] as const) {
    const call = begin(session, path)
    call.write(long)
    assert.equal((await answerOf(call)).headers['grpc-status'], String(code))
    assert.equal(call.rstCode, constants.NGHTTP2_NO_ERROR)
  }
})

test('a client that does not read its answers is not read either @long', async () => {
  broker.script = () => bulk(Buffer.alloc(50_000))
  const call = begin(dial(), SESSION)
  call.pause()
  const before = broker.asked.length
  for (let i = 0; i < 2_000; i += 1) call.write(frame(i, 'GET', 'k'.repeat(200)))
  let asked = 0
  // As long as more are asked.
  do {
    asked = broker.asked.length - before
    for (let i = 0; i < 100; i += 1) await turn()
  } while (broker.asked.length - before > asked || asked === 0)
  assert.ok(asked < 1_000, `${asked} were asked`)
  const tags = tagsOf(call)
  call.resume()
  call.end()
  await closed(call)
  assert.equal(tags.length, 2_000)
})

test('a compressed message is kept when the call is paused while it is inflated', async () => {
  broker.script = () => bulk(Buffer.alloc(200_000))
  const call = begin(dial(), SESSION, encoded('gzip'))
  const tags = tagsOf(call)
  const second = frame(2, 'GET', randomBytes(30_000).toString('hex')).subarray(PREFIX_BYTES)
  // The answer to the first is not read, which pauses the call.
  call.pause()
  call.end(Buffer.concat([frame(1, 'GET', 'k'), compressed(gzipSync(second))]))
  await until(() => call.readableLength > 0, 'an answer has come')
  await sleep(50)
  call.resume()
  await closed(call)
  assert.deepEqual(tags, [1, 2])
})

test('reflection reads no further while its answers are not read', async () => {
  const path = '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo'
  const file = Buffer.from('slotcast/v1/producer.proto')
  const request = prefixed(Buffer.concat([Buffer.from([0x1a, file.length]), file]))
  const count = 5_000
  const call = begin(dial(), path)
  call.pause()
  let isSent = false
  call.write(Buffer.concat(Array(count).fill(request)), () => {
    isSent = true
  })
  await until(() => call.readableLength > 0, 'an answer has come')
  for (let i = 0; i < 500; i += 1) await turn()
  assert.equal(isSent, false)
  let answers = 0
  const reader = new MessageReader(MESSAGE_BYTES_MAX)
  call.on('data', bytes => {
    reader.add(bytes)
    while (reader.next() !== null) answers += 1
  })
  call.resume()
  call.end()
  await closed(call)
  assert.equal(answers, count)
})

test('a call that its client resets ends at once, with whatever code and whether it is read or not', async () => {
  for (const code of [constants.NGHTTP2_CANCEL, constants.NGHTTP2_NO_ERROR])
    for (const takesMax of [1, 1_000]) {
      broker.script = () => null
      broker.takesMax = takesMax
      const call = begin(dial(), SESSION)
      const before = broker.asked.length
      for (let i = 0; i < 3; i += 1) call.write(frame(i, 'BLPOP', 'k', '0'))
      await until(() => broker.asked.length > before, 'it waits')
      await new Promise(resolve => call.write(frame(3, 'BLPOP', 'k', '0'), resolve))
      call.close(code)
      const asked = broker.asked.at(-1)
      await until(() => asked?.session.ended === true, `its session ends after ${code}`)
    }
  broker.takesMax = Number.POSITIVE_INFINITY
})

test('an incomplete message is counted until its call ends', async () => {
  const session = dial()
  const before = broker.received.bytes
  const head = prefixed(Buffer.alloc(90_000)).subarray(0, 50_000)
  const calls = Array.from({ length: 5 }, () => begin(session, SESSION))
  for (const call of calls) call.write(head)
  await until(() => broker.received.bytes > before + 5 * 90_000, 'they are counted')
  for (const call of calls) call.close()
  await until(() => broker.received.bytes < before + 20_000, 'they are forgotten')
})

test('what a client has not read is counted after its call has ended', async () => {
  broker.script = () => bulk(Buffer.alloc(50_000))
  for (const headers of [{}, within('300m')]) {
    const session = dial()
    await once(session, 'remoteSettings')
    const before = broker.received.bytes
    const call = begin(session, SESSION, headers)
    call.pause()
    for (let i = 0; i < 40; i += 1) call.write(frame(i, 'GET', 'k'))
    // Either the client ends the call, or its deadline does.
    if (headers['grpc-timeout'] === undefined) call.end()
    await until(() => broker.received.bytes > before + 1_500_000, 'the answers are counted')
    assert.equal(broker.sessions.at(-1)?.ended, true)
    call.resume()
    call.end()
    await closed(call)
    await until(() => broker.received.bytes < before + 1_000, 'they are forgotten')
  }
})

test('a paused call for which nothing waits counts little more than its window', async () => {
  broker.script = () => bulk(Buffer.alloc(200_000))
  const session = dial()
  await once(session, 'remoteSettings')
  const before = broker.received.bytes
  const call = begin(session, SESSION)
  call.pause()
  call.write(frame(1, 'GET', 'k'))
  await until(() => call.readableLength > 0, 'an answer has come')
  const counted = broker.received.bytes - before
  assert.ok(counted > 64 * 1024 && counted < 80 * 1024, `${counted} bytes`)
  call.close()
  await until(() => broker.received.bytes <= before, 'it is forgotten')
})

test('long headers that a call keeps are counted', async () => {
  const session = dial()
  await once(session, 'remoteSettings')
  for (const name of [':authority', 'grpc-encoding']) {
    const before = broker.received.bytes
    const call = begin(session, SESSION, { [name]: 'x'.repeat(50_000) })
    await until(() => broker.received.bytes > before + 50_000, `${name} is counted`)
    call.close()
    await until(() => broker.received.bytes <= before, `${name} is forgotten`)
  }
})

test('huge headers and too many calls cost at most the connection that brings them', async () => {
  const huge = Object.fromEntries(['a', 'b', 'c'].map(name => [name, 'x'.repeat(70_000)]))
  const refused = begin(dial(), GET, huge)
  refused.end(REQUEST)
  assert.equal((await answerOf(refused)).headers['grpc-status'], undefined)
  broker.script = () => null
  const session = dial()
  await once(session, 'remoteSettings')
  const before = broker.sessions.length
  const calls = Array.from({ length: 3 * STREAMS_MAX }, () => begin(session, SESSION))
  for (const call of calls) call.write(frame(1, 'BLPOP', 'k', '0'))
  await until(() => broker.sessions.length >= before + STREAMS_MAX, 'as many begin as may')
  for (let i = 0; i < 100; i += 1) await turn()
  assert.equal(broker.sessions.length, before + STREAMS_MAX)
  session.destroy()
  broker.script = () => OK
})

/** Begins a call that waits. @returns a function that has it answered, and checks the answer */
async function bystander(session: ClientHttp2Session): Promise<() => Promise<void>> {
  broker.script = () => null
  const before = broker.asked.length
  const answer = answerOf(begin(session, GET).end(REQUEST))
  await until(() => broker.asked.length > before, 'it waits')
  const asked = broker.asked.at(-1)
  return async () => {
    asked?.session.client.answer(asked.tag, bulk(Buffer.from('v')))
    assert.equal((await answer).headers['grpc-status'], '0')
  }
}

test('a session that is cut off loses its call and its unread answers, and the connection stays', async () => {
  const session = dial()
  const answered = await bystander(session)
  broker.script = () => bulk(Buffer.alloc(2_000_000))
  const call = begin(session, SESSION).pause()
  call.write(frame(1, 'GET', 'k'))
  await until(() => call.readableLength > 0, 'an answer has come')
  broker.sessions.at(-1)?.client.cut?.('it reads too little')
  const { bytes } = await answerOf(call)
  assert.deepEqual([call.rstCode, bytes < 200_000], [constants.NGHTTP2_INTERNAL_ERROR, true])
  await answered()
})

test('when too much is received, the largest calls are reset, and the connection stays', async t => {
  const own = await open()
  t.after(() => own.server.kill())
  own.broker.received.max = 250_000
  own.broker.script = () => OK
  const session = dial(own.port)
  const modest = begin(session, SESSION)
  const tags = tagsOf(modest)
  const head = prefixed(Buffer.alloc(90_000)).subarray(0, 1_000)
  const greedy = Array.from({ length: 10 }, () => begin(session, SESSION).resume())
  for (const call of greedy) call.write(head)
  const reset = (): number =>
    greedy.filter(({ rstCode }) => rstCode === constants.NGHTTP2_INTERNAL_ERROR).length
  await until(() => reset() >= 8, 'all but two are reset')
  modest.write(frame(1, 'GET', 'k'))
  await until(() => tags.length === 1, 'the modest call is answered')
  assert.ok(own.broker.received.bytes <= 250_000)
  for (const call of [modest, ...greedy]) call.close()
  await until(() => own.broker.received.bytes === 6 * 1024, 'only the connection is counted')
})

/** More than Node.js allows by default of resets, of refused calls and of invalid frames. */
const MANY = 2_500

test('any number of cancelled calls ends only those calls', async () => {
  const session = dial()
  const answered = await bystander(session)
  const before = broker.asked.length
  for (let begun = 0; begun < MANY;) {
    const calls = Array.from({ length: STREAMS_MAX / 4 }, () => begin(session, GET).end(REQUEST))
    begun += calls.length
    while (broker.asked.length < before + begun) {
      assert.ok(!calls.some(call => call.closed), `a call was ended after ${begun}`)
      await turn()
    }
    for (const call of calls) call.close(constants.NGHTTP2_CANCEL)
  }
  await answered()
})

test('a client at the limit of calls that replaces them all the time keeps its connection', async () => {
  const session = dial()
  const answered = await bystander(session)
  let calls: ClientHttp2Stream[] = []
  for (let begun = 0; begun < MANY; begun += calls.length) {
    const before = broker.asked.length
    for (const call of calls) call.close(constants.NGHTTP2_CANCEL)
    calls = Array.from({ length: STREAMS_MAX - 1 }, () => begin(session, GET).end(REQUEST))
    // Node.js refuses a call that it reads together with the reset that made room for it.
    const refused = (): number => calls.filter(call => call.closed).length
    await until(
      () => broker.asked.length - before + refused() >= calls.length,
      'they begin',
      5_000,
      0,
    )
  }
  await answered()
})

test('refused calls whose requests have arrived do not stay open', {
  timeout: 20_000,
}, async () => {
  const session = dial()
  await once(session, 'remoteSettings')
  const one = async (): Promise<void> => {
    for (let i = 0; i < 100; i += 1) {
      const { headers } = await answerOf(begin(session, '/a.B/C').end(Buffer.alloc(5_000)))
      assert.equal(headers['grpc-status'], String(codes.UNIMPLEMENTED))
    }
  }
  await Promise.all(Array.from({ length: 40 }, one))
})

test('calls beyond the limit that begin before it is known are refused, so that they can be retried', async () => {
  broker.script = () => null
  const session = connect(`http://127.0.0.1:${port}`, { peerMaxConcurrentStreams: MANY })
  sessions.push(session.on('error', () => {}))
  const before = broker.asked.length
  const calls = Array.from({ length: MANY }, () => begin(session, GET).end(REQUEST))
  await Promise.all(calls.slice(STREAMS_MAX).map(closed))
  const ends = new Set(calls.slice(STREAMS_MAX).map(({ rstCode }) => rstCode))
  assert.deepEqual([...ends], [constants.NGHTTP2_REFUSED_STREAM])
  const answers = calls.slice(0, STREAMS_MAX).map(answerOf)
  await until(() => broker.asked.length === before + STREAMS_MAX, 'the others wait')
  for (const { session, tag } of broker.asked.slice(before))
    session.client.answer(tag, bulk(Buffer.from('v')))
  for (const { headers } of await Promise.all(answers)) assert.equal(headers['grpc-status'], '0')
})

test('every status fits into 8 KiB of headers, and keeps its code and the start of its text', async () => {
  const session = dial()
  const check = async (call: ClientHttp2Stream, code: codes, text: string): Promise<void> => {
    const { headers } = await answerOf(call)
    const sizes = Object.entries(headers).map(([name, value]) => `${name}${value}`.length + 32)
    assert.ok(sizes.reduce((a, b) => a + b) <= 8192, `${text.slice(0, 30)}: ${sizes}`)
    assert.equal(headers['grpc-status'], String(code))
    const told = decodeURI(String(headers['grpc-message']))
    assert.ok(told.length > 200 && text.startsWith(told), told)
  }
  for (const character of ['x', '%', 'é', '订', '😀', 'x😀']) {
    const text = `NOGROUP ${character.repeat(5_000)}`
    broker.script = () => fail(text)
    await check(begin(session, GET).end(REQUEST), codes.NOT_FOUND, text)
  }
  const name = '%'.repeat(30_000)
  await check(begin(session, `/${name}`).end(), codes.UNIMPLEMENTED, `unknown method /${name}`)
  const late = begin(session, GET, within(name)).end()
  await check(late, codes.INTERNAL, `invalid grpc-timeout: ${name}`)
  const packed = begin(session, SESSION, encoded(name)).end(compressed(KEY))
  await check(packed, codes.UNIMPLEMENTED, `messages compressed by ${name}`)
  // In trailers, after a message.
  broker.script = () => OK
  const stream = begin(session, SESSION, encoded(name))
  stream.once('data', () => stream.end(compressed(KEY))).write(frame(1, 'GET', 'k'))
  await check(stream, codes.UNIMPLEMENTED, `messages compressed by ${name}`)
})

test('a silent client is pinged before it is disconnected, however short the timeout is', async t => {
  const own = await open(2_000, 200)
  t.after(() => own.server.kill())
  const session = dial(own.port)
  const pinged = once(session, 'ping').then(() => 'pinged')
  assert.equal(await Promise.race([pinged, closed(session)]), 'pinged')
})

test('a client that is cut off while its bytes are read loses its socket after that', async t => {
  const seen: (boolean | undefined)[] = []
  const own = new GrpcListener<() => void>({
    ...{ host: '127.0.0.1', port: 0, streamsMax: 1 },
    ...{ admit: (_, end) => end, left: () => {}, failed: () => {} },
    call: (stream, _, end) => {
      stream.on('data', () => {
        end()
        seen.push(stream.session?.socket.destroyed)
      })
    },
  })
  t.after(() => own.close())
  const session = dial(await new Promise(resolve => own.listen((_, bound) => resolve(bound))))
  begin(session, GET).write(REQUEST)
  await closed(session)
  assert.deepEqual(seen, [false])
})

test('a client of HTTP/1 is disconnected', async () => {
  const socket = connectTcp(port, '127.0.0.1')
  socket.on('error', () => {})
  socket.write('GET / HTTP/1.1\r\nhost: localhost\r\n\r\n')
  socket.resume()
  await closed(socket)
})

test('a server that stops answers the calls in progress, and takes no others', async () => {
  const own = await open()
  own.broker.script = () => null
  const session = dial(own.port)
  const call = begin(session, GET)
  call.end(REQUEST)
  await until(() => own.broker.asked.length === 1, 'it waits')
  const answer = answerOf(call)
  const goaway = once(session, 'goaway')
  const stopped = new Promise<void>(resolve => own.server.stop(resolve))
  assert.equal((await goaway)[0], constants.NGHTTP2_NO_ERROR)
  assert.equal((await answerOf(begin(session, GET))).headers['grpc-status'], undefined)
  const asked = own.broker.asked[0]
  asked?.session.client.answer(asked.tag, bulk(Buffer.from('v')))
  assert.equal((await answer).headers['grpc-status'], '0')
  await stopped
})
