// Wrong logins at the servers of gRPC and HTTP: what they cost the node, and that they cost nobody else anything.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { request } from 'node:http'
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2'
import { connect as connectTcp, type Socket } from 'node:net'
import { after, test } from 'node:test'
import { WatchTopologyResponse } from '../../../src/gen/slotcast/v1/cluster_service.ts'
import { StringServiceGetRequest } from '../../../src/gen/slotcast/v1/string_service.ts'
import { MessageReader, prefixed } from '../../../src/grpc/grpc-message.ts'
import { GrpcServer } from '../../../src/server/grpc/server.ts'
import { HttpServer } from '../../../src/server/http/server.ts'
import { quiet } from '../../support/logger.ts'
import { until } from '../../support/until.ts'
import { Rig } from '../broker/rig.ts'

const GET = '/slotcast.v1.StringService/Get'
const SESSION = '/slotcast.v1.CommandService/Session'
const WATCH = '/slotcast.v1.ClusterService/WatchTopology'
const REQUEST = prefixed(
  Buffer.from(StringServiceGetRequest.encode({ key: Buffer.from('k') }).finish()),
)
/** Wrong logins that may wait: of one connection, and of all. */
const OF_ONE = 256
const OF_ALL = 4096

const rig = new Rig({ mode: 'standalone' })
const admin = rig.client()

function acl(...args: string[]): void {
  const reply = admin.ask('ACL', ...args)
  assert.notEqual(reply.kind, 'error', 'text' in reply ? reply.text : '')
  rig.broker.flush()
}

acl('SETUSER', 'u', 'on', '>right', '~*', '&*', '+@all')
acl('SETUSER', 'default', 'off')

const grpc = new GrpcServer(rig.broker, {
  host: '127.0.0.1',
  port: 0,
  nodeName: 'n1',
  logger: quiet,
})
const port = await new Promise<number>(resolve => grpc.listen((_, bound) => resolve(bound)))
const http = new HttpServer({
  listen: { host: '127.0.0.1', port: 0 },
  metrics: rig.metrics,
  logger: quiet,
  ready: () => null,
  topology: () => ({}),
  broker: rig.broker,
  origins: { allowed: [], hosts: [] },
  secret: () => '',
  connectionsMax: 4,
})
await new Promise<void>(resolve => http.open(() => resolve()))

const ends: (ClientHttp2Session | Socket)[] = []
after(() => {
  for (const end of ends) end.destroy()
  grpc.kill()
  http.close(() => {})
})

function basic(password: string): string {
  return `Basic ${Buffer.from(`u:${password}`).toString('base64')}`
}

async function dial(): Promise<ClientHttp2Session> {
  const session = connect(`http://127.0.0.1:${port}`, { maxSendHeaderBlockLength: 2 ** 20 })
  session.on('error', () => {})
  ends.push(session)
  await once(session, 'remoteSettings')
  return session
}

function begin(session: ClientHttp2Session, path: string, authorization: string) {
  const type = { 'content-type': 'application/grpc', te: 'trailers' }
  const call = session.request({ ':method': 'POST', ':path': path, ...type, authorization })
  return call.on('error', () => {})
}

/** The status of a call, or null if its connection broke. */
function statusOf(call: ClientHttp2Stream): Promise<string | null> {
  call.resume()
  return new Promise(resolve => {
    const look = (headers: Record<string, unknown>): void => {
      if (headers['grpc-status'] !== undefined) resolve(String(headers['grpc-status']))
    }
    call.on('response', look)
    call.on('trailers', look)
    call.on('close', () => resolve(null))
  })
}

async function settle(): Promise<void> {
  for (let i = 0; i < 20; i += 1) await new Promise(resolve => setImmediate(resolve))
}

test('what a client sends before its refusal counts as received', async () => {
  const session = await dial()
  await settle()
  const before = rig.broker.received.bytes
  const calls = Array.from({ length: 20 }, () => begin(session, SESSION, basic('x'.repeat(1_000))))
  for (const call of calls) call.write(Buffer.alloc(60_000))
  await until(() => rig.broker.received.bytes > before + 20 * 64 * 1024, 'it is counted')
  const statuses = calls.map(statusOf)
  rig.clock.advance(500)
  assert.deepEqual(new Set(await Promise.all(statuses)), new Set(['16']))
  for (const call of calls) call.close()
  await until(() => rig.broker.received.bytes <= before, 'it is forgotten')
})

test('too many wrong logins end only their own calls, also on a shared connection', async () => {
  const shared = await dial()
  const standing = begin(shared, WATCH, basic('right')).end(prefixed(Buffer.alloc(0)))
  await once(standing, 'data')
  const wrong = Array.from({ length: OF_ONE + 4 }, () => statusOf(begin(shared, GET, basic('x'))))
  assert.deepEqual(await Promise.all(wrong.slice(OF_ONE)), ['8', '8', '8', '8'])
  assert.equal(await statusOf(begin(shared, GET, basic('right')).end(REQUEST)), '0')
  rig.clock.advance(500)
  assert.deepEqual(new Set(await Promise.all(wrong.slice(0, OF_ONE))), new Set(['16']))
  assert.equal(standing.closed, false)
  shared.destroy()
})

test('the oldest wrong login of all connections makes room for another @long', async () => {
  // Otherwise those who hold most of it would be cut off before.
  rig.broker.received.max = Number.POSITIVE_INFINITY
  const good = await dial()
  const standing = begin(good, SESSION, basic('right'))
  const refused: Promise<string | null>[] = []
  for (let i = 0; i < OF_ALL / OF_ONE; i += 1) {
    const one = await dial()
    for (let k = 0; k < OF_ONE; k += 1) refused.push(statusOf(begin(one, GET, basic('x'))))
  }
  await settle()
  // The table is full: the oldest refusal makes room for that of a client that does nothing else wrong.
  const late = statusOf(begin(good, GET, basic('old')))
  assert.equal(await refused[0], '16')
  rig.clock.advance(500)
  assert.equal(await late, '16')
  assert.deepEqual(new Set(await Promise.all(refused)), new Set(['16']))
  assert.equal(good.destroyed || standing.destroyed, false)
})

type Page = { readonly status: number; readonly text: string }

function ask(path: string, authorization?: string, body = ''): Promise<Page> {
  const headers = authorization === undefined ? {} : { authorization }
  const method = body === '' ? 'GET' : 'POST'
  return new Promise((resolve, reject) => {
    const asked = request({ port: http.port, path, method, headers, agent: false }, response => {
      let text = ''
      response.on('data', part => (text += part))
      response.on('end', () => resolve({ status: response.statusCode ?? 0, text }))
    })
    asked.on('error', reject)
    asked.end(body)
  })
}

test('a password that this node learns within the half second is right', async () => {
  const status = statusOf(begin(await dial(), GET, basic('new')).end(REQUEST))
  const page = ask('/v1/streams/s', basic('new'), '{"a":1}')
  await settle()
  acl('SETUSER', 'u', '>new')
  acl('LOG', 'RESET')
  rig.clock.advance(500)
  assert.equal(await status, '0')
  assert.equal((await page).status, 201)
  assert.deepEqual(admin.ask('ACL', 'LOG'), { kind: 'array', items: [] }, 'it was no wrong login')
  acl('SETUSER', 'u', '<new')
})

test('connections that wait for a refusal make room for health checks', async () => {
  const head = `GET /metrics HTTP/1.1\r\nhost: n1\r\nauthorization: ${basic('x')}\r\n\r\n`
  const strangers = Array.from({ length: 4 }, () => connectTcp(http.port, '127.0.0.1'))
  ends.push(...strangers)
  for (const stranger of strangers) stranger.on('error', () => {}).write(head)
  await settle()
  assert.deepEqual(await ask('/healthz'), { status: 200, text: 'ok\n' })
  rig.clock.advance(500)
})

test('ACL LOG names the address of clients of typed calls', async () => {
  acl('SETUSER', 'few', 'on', '>few', '+ping')
  const session = await dial()
  const login = `Basic ${Buffer.from('few:few').toString('base64')}`
  assert.equal(await statusOf(begin(session, GET, login).end(REQUEST)), '7')
  const { localPort } = session.socket as Socket
  const bytes = JSON.stringify(admin.ask('ACL', 'LOG', '1'), (_, value) =>
    value?.type === 'Buffer' ? Buffer.from(value.data).toString() : value,
  )
  assert.match(bytes, new RegExp(`addr=127.0.0.1:${localPort} `))
})

test('a change of users sends no map, and ends the watch of a login that is wrong now', async () => {
  acl('SETUSER', 'u', '>other')
  const call = begin(await dial(), WATCH, basic('other'))
  const status = statusOf(call)
  let maps = 0
  const reader = new MessageReader(2 ** 20)
  call.on('data', bytes => {
    reader.add(bytes)
    for (let next = reader.next(); next !== null; next = reader.next()) {
      WatchTopologyResponse.decode(next)
      maps += 1
    }
  })
  call.end(prefixed(Buffer.alloc(0)))
  await until(() => maps === 1, 'the map')
  acl('SETUSER', 'few', '+get')
  await settle()
  rig.broker.topologyChanged()
  await until(() => maps === 2, 'a map after a change of the map')
  acl('SETUSER', 'u', '<other')
  assert.equal(await status, '16')
  assert.equal(maps, 2)
})
