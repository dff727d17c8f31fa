// The JSON API over a broker whose commands a test answers: bad input, silent nodes, viewers and slow readers.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { after, beforeEach, test } from 'node:test'
import type { Argv } from '../../../../src/base/argv.ts'
import type { ForwarderPort } from '../../../../src/broker/forwarding/port.ts'
import { record } from '../../../../src/broker/record.ts'
import { array, fail, NULL_ARRAY, type Reply, ZERO } from '../../../../src/machine/replies/reply.ts'
import { entryReply } from '../../../../src/machine/stream/stream.ts'
import { HttpServer } from '../../../../src/server/http/server.ts'
import { quiet } from '../../../support/logger.ts'
import { until } from '../../../support/until.ts'
import { Rig } from '../../broker/rig.ts'

const rig = new Rig()
/** The commands that were forwarded, and how many of them have neither a reply nor a cancel. */
let asked: string[] = []
let open = 0
/** Null: no reply comes. */
let answer: (command: string) => Reply | null
let topology: unknown

const execute: ForwarderPort['execute'] = (_caller, _target, argv: Argv, done) => {
  const command = Array.from({ length: argv.count }, (_, i) => argv.latin1(i)).join(' ')
  asked.push(command)
  const reply = answer(command)
  if (reply !== null) setImmediate(() => done(reply))
  else open += 1
  return () => {
    if (reply === null) open -= 1
  }
}
rig.broker.forwarder.execute = execute

const server = new HttpServer({
  listen: { host: '127.0.0.1', port: 0 },
  metrics: rig.metrics,
  logger: quiet,
  ready: () => null,
  topology: () => topology,
  broker: rig.broker,
  origins: { allowed: ['https://board.example.org'], hosts: [] },
  secret: () => '',
})
await new Promise(resolve => server.open(resolve))
after(() => new Promise<void>(resolve => server.close(resolve)))
beforeEach(() => {
  asked = []
  answer = () => record({})
  topology = {}
})

const send = (method: string, path: string, init: RequestInit = {}) =>
  fetch(`http://127.0.0.1:${server.port}/v1/${path}`, { method, ...init })

/** A client that reads nothing until it is resumed. */
function silentClient(path: string): Socket {
  const socket = connect(server.port, '127.0.0.1').on('error', () => {})
  socket.write(`GET /v1/${path} HTTP/1.1\r\nhost: localhost\r\n\r\n`)
  return socket
}

function entry(ms: number, bytes: number): Reply {
  return entryReply({ ms, seq: 0 }, Buffer.alloc(1 + bytes, 'a'), [0, 1, 1, 1 + bytes])
}

const GROUP = 'streams/k/groups/g'
const WRONG: readonly (readonly [
  method: string,
  path: string,
  body: string | null,
  error: RegExp,
])[] = [
  ['GET', 'queues?count=501', null, /^count: .*500/],
  ['GET', 'queues?count=x', null, /^count: .*number/],
  ['GET', 'queues?sort=age', null, /^sort: .*"length"/],
  ['GET', 'streams/k/jobs?state=dead&tennant=a', null, /no tennant in its query: it takes state, /],
  ['GET', 'topology?a', null, /no a in its query: it has no parameters/],
  ['GET', 'events?constructor=1', null, /no constructor in its query: it has no parameters/],
  ['DELETE', 'streams/k/queue?tenant=a', null, /no tenant in its query: use queue\/remove/],
  ['GET', 'history?group=g', null, /needs key/],
  ['GET', 'streams/k/entries/x', null, /^id: expected an entry ID/],
  ['GET', 'streams/k/groups//pending', null, /group is empty/],
  ['DELETE', 'clients/2/1', null, /^node: /],
  ['DELETE', `${GROUP}/consumers/c?force=yes`, null, /^force: /],
  ['POST', 'streams/k/trim', null, /maxLength.*or.*minId/],
  ['POST', 'streams/k/trim', '{"maxLength": -1}', /^maxLength: /],
  ['POST', `${GROUP}/release`, '{', /not JSON/],
  ['POST', `${GROUP}/release`, '{"ids": []}', /^ids: /],
  ['POST', `${GROUP}/release`, `{"consumer": "${'c'.repeat(2 ** 19)}"}`, /body is over/],
  ['PATCH', `${GROUP}/settings`, '{"lease": 1}', /"lease"/],
  ['PATCH', `${GROUP}/settings`, '{}', /no setting/],
]

test('bad input gets 400 with its place, and runs no command', async () => {
  for (const [method, path, body, error] of WRONG) {
    const response = await send(method, path, { body })
    assert.equal(response.status, 400, path)
    assert.match(((await response.json()) as { error: string }).error, error)
  }
  assert.deepEqual(asked, [])
})

test('other websites get nothing, and allowed ones may send PATCH and DELETE', async () => {
  for (const headers of [{ origin: 'https://evil.example' }, { 'sec-fetch-site': 'cross-site' }]) {
    assert.equal((await send('GET', 'events', { headers })).status, 403)
    assert.equal((await send('POST', 'cluster/nodes/n1/drain', { headers })).status, 403)
  }
  assert.deepEqual(asked, [])
  const { headers } = await send('OPTIONS', 'slowlog', {
    headers: { origin: 'https://board.example.org' },
  })
  assert.match(headers.get('access-control-allow-methods') ?? '', /PATCH, DELETE/)
  assert.match(headers.get('access-control-allow-headers') ?? '', /x-requested-with/)
})

test('a node that does not answer is missing, and a leader that does not answer means 503', async () => {
  answer = () => null
  const [log, entries] = await Promise.all([
    send('GET', 'slowlog'),
    send('GET', 'streams/k/entries'),
  ])
  assert.deepEqual(((await log.json()) as { missing: unknown }).missing, ['n1', 'n2', 'n3'])
  assert.deepEqual([entries.status, entries.headers.get('retry-after'), open], [503, '1', 0])
})

test('a page asks for fewer entries when their reply is too large', async () => {
  answer = command =>
    command.endsWith('COUNT 1')
      ? array([entry(9 - asked.length, 5 * 2 ** 20)])
      : fail('ERR the reply is too large for this node')
  const page = (await (await send('GET', 'streams/k/entries')).json()) as {
    entries: []
    next: string
  }
  assert.deepEqual([page.entries.length, page.next], [2, '5-0'])
})

test('a forwarded tail begins after the entry that was the last when it opened', async () => {
  const last = array([array([ZERO, array([entry(7, 1)])])])
  answer = command => (command.includes('BLOCK') ? null : command.endsWith('+') ? last : NULL_ARRAY)
  const response = await send('GET', 'streams/k/events?forward=true')
  await until(() => open === 1, 'the read')
  assert.match(asked.at(-1) ?? '', /STREAMS k 7-0$/)
  await response.body?.cancel()
  await until(() => open === 0, 'the cancel')
})

test('viewers share an overview, and the last one takes its commands along', async () => {
  answer = () => null
  const viewers = await Promise.all(Array.from({ length: 20 }, () => send('GET', 'events')))
  assert.equal(asked.filter(command => command === 'SLOTCAST OVERVIEW').length, 1)
  assert.ok(open > 0)
  for (const { body } of viewers) await body?.cancel()
  await until(() => open === 0, 'the cancel')
})

test('an overview whose reports are refused says that their figures are missing', async () => {
  const none = array([])
  answer = command =>
    /FINDINGS|OVERVIEW/.test(command)
      ? fail('TRYAGAIN too many reports are under way')
      : record({ problems: none, notes: none, nodes: none })
  const { verdict } = (await (await send('GET', 'overview')).json()) as { verdict: unknown }
  assert.deepEqual(verdict, { level: 'warning', text: 'The figures of n1, n2, n3 are missing' })
})

test('event streams that wait behind another one end with their connection', async () => {
  answer = () => null
  const socket = silentClient('events')
  for (const path of ['events', 'streams/k/events?forward=true'])
    socket.write(`GET /v1/${path} HTTP/1.1\r\nhost: localhost\r\n\r\n`)
  const streams = async () =>
    /^slotcast_http_event_streams (\d+)/m.exec(await (await send('GET', '../metrics')).text())?.[1]
  await until(async () => (await streams()) === '3', 'three event streams')
  socket.destroy()
  await until(async () => (await streams()) === '0' && open === 0, 'their end')
})

test('a viewer that does not read gets only the newest map', async () => {
  answer = () => null
  const mapOf = (epoch: number) => ({ filler: 'x'.repeat(2 ** 24), epoch })
  let made = 0
  topology = { toJSON: () => mapOf(made++) }
  const viewer = silentClient('events')
  for (let count = 1; count <= 4; count += 1) {
    await until(() => made === count, 'the next map')
    if (count < 4) rig.broker.topologyChanged()
  }
  let tail = ''
  const epochs = new Set<string>()
  viewer.on('data', part => {
    tail = tail.slice(-20) + part
    for (const [, epoch] of tail.matchAll(/"epoch":(\d)/g)) epochs.add(epoch as string)
  })
  await until(() => epochs.has('3'), 'the newest map')
  assert.deepEqual([...epochs], ['0', '3'])
  viewer.destroy()
  await until(() => open === 0, 'the cancel')
})

test('large responses that nobody reads are limited', async t => {
  const large = array([entry(1, 2 ** 24)])
  answer = command => (command.startsWith('XRANGE') ? large : record({}))
  t.mock.getter(rig.broker.settings, 'unreadMax', () => 3 * 2 ** 24)
  const status = async (): Promise<number> => {
    const response = await send('GET', 'streams/k/entries/1-0')
    await response.arrayBuffer()
    return response.status
  }
  const reader = silentClient('streams/k/entries/1-0')
  await once(reader, 'readable')
  assert.equal(await status(), 503)
  reader.destroy()
  await until(async () => (await status()) === 200, 'room for the next one')
})

test('a script is asked for its login without the dialog of the browser', async () => {
  rig.client().ask('ACL', 'SETUSER', 'default', '>secret')
  const challenge = async (headers: Record<string, string>) =>
    (await send('GET', 'session', { headers })).headers.get('www-authenticate') ?? ''
  assert.match(await challenge({}), /^Basic /)
  assert.match(await challenge({ 'x-requested-with': 'console' }), /^Bearer /)
})
