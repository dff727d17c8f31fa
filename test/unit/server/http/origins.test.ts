// Which web pages may use the HTTP door: requests with the headers that browsers send.

import assert from 'node:assert/strict'
import { type IncomingHttpHeaders, request } from 'node:http'
import { after, before, test } from 'node:test'
import { slotOf } from '../../../../src/base/slot.ts'
import { HttpServer } from '../../../../src/server/http/server.ts'
import { systemClock } from '../../../../src/system/ports.ts'
import { quiet } from '../../../support/logger.ts'
import { Rig } from '../../broker/rig.ts'

const BOARD = 'https://board.example.org'
const rig = new Rig({ clock: systemClock })
const door = new HttpServer({
  listen: { host: '127.0.0.1', port: 0 },
  metrics: rig.metrics,
  logger: quiet,
  ready: () => 'shard 1 has no leader',
  topology: () => ({}),
  broker: rig.broker,
  origins: {
    allowed: [BOARD, 'http://localhost:*', 'http://[::1]:3000'],
    hosts: ['n1.example.net', 'node-1'],
  },
  secret: () => 'the id of this cluster',
})
const here = keyWhere(slot => slot < 5461)
const elsewhere = keyWhere(slot => slot >= 5461)

function keyWhere(fits: (slot: number) => boolean): string {
  for (let i = 0; ; i += 1) if (fits(slotOf(Buffer.from(`k${i}`)))) return `k${i}`
}

before(() => new Promise<void>(resolve => door.open(() => resolve())))
after(() => new Promise<void>(resolve => door.close(resolve)))

type Answer = {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly body: string
}

/** Resolves with the first bytes of the body, because event streams do not end. */
function send(
  method: string,
  path: string,
  headers: Record<string, string>,
  body = '',
): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const sent = request(
      { host: '127.0.0.1', port: door.port, method, path, headers },
      response => {
        const answer = (data: unknown): void => {
          const { statusCode: status = 0, headers } = response
          resolve({ status, headers, body: String(data ?? '') })
          sent.destroy()
        }
        response.once('data', answer)
        response.once('end', () => answer(''))
      },
    )
    sent.on('error', reject)
    sent.end(body)
  })
}

const stream = `/v1/streams/${here}`
const append = (headers: Record<string, string>): Promise<Answer> =>
  send('POST', stream, headers, '{"a": 1}')

for (const origin of [BOARD, 'http://localhost', 'http://localhost:5173', 'http://[::1]:3000']) {
  test(`a page of ${origin} reads and writes`, async () => {
    const asked = { 'access-control-request-method': 'POST' }
    const preflight = await send('OPTIONS', stream, { origin, ...asked })
    assert.equal(preflight.status, 204)
    assert.match(preflight.headers['access-control-allow-methods'] ?? '', /POST/)
    assert.match(preflight.headers['access-control-allow-headers'] ?? '', /content-type/)
    const answers = [
      preflight,
      await append({ origin }),
      await send('GET', `${stream}/events?after=0`, { origin }),
      // A page must be able to read the error, so that its author can correct the request.
      await send('POST', stream, { origin }, 'not JSON'),
      await send('GET', '/nothing', { origin }),
    ]
    assert.deepEqual(
      answers.map(({ status }) => status),
      [204, 201, 200, 400, 404],
    )
    for (const { headers } of answers) {
      assert.equal(headers['access-control-allow-origin'], origin)
      assert.equal(headers.vary, 'Origin')
    }
  })
}

const FOREIGN = [
  'https://evil.example.org',
  'null',
  '',
  'http://board.example.org',
  `${BOARD}:8443`,
  `${BOARD}.evil.example`,
  'https://localhost:5173',
  'http://localhost.evil.example:5173',
  'http://[::1]:3001',
]
for (const origin of FOREIGN) {
  test(`a page of ${origin || 'an empty origin'} is refused, whatever it requests`, async () => {
    for (const [method, path] of [
      ['OPTIONS', stream],
      ['POST', stream],
      ['GET', `${stream}/events`],
      ['GET', '/v1/topology'],
      ['GET', '/metrics'],
    ] as const) {
      const { status, headers } = await send(method, path, { origin }, '')
      assert.equal(status, 403, `${method} ${path}`)
      assert.equal(headers['access-control-allow-origin'], undefined)
      assert.equal(headers.vary, 'Origin')
    }
  })
}

test("a page that is redirected to the stream's leader may come there without an origin", async () => {
  const path = `/v1/streams/${elsewhere}/events?after=0`
  const first = await send('GET', path, { origin: BOARD })
  assert.equal(first.status, 307)
  assert.equal(first.headers['access-control-allow-origin'], BOARD)
  const { pathname, search } = new URL(first.headers.location ?? '')
  const url = pathname + search
  // This node redirects it once more, as the next one does while the leader changes.
  const second = await send('GET', url, { origin: 'null' })
  assert.equal(second.status, 307)
  assert.equal(second.headers['access-control-allow-origin'], 'null')
  assert.equal((await send('OPTIONS', url, { origin: 'null' })).status, 204)
  // The pass is valid for this address only.
  for (const forged of [
    url.replace('after=0', 'after=1'),
    url.replace(elsewhere, here),
    url.replace(/pass=\d/, 'pass=9'),
    url.replace(/.$/, last => (last === '0' ? '1' : '0')),
    path,
  ]) {
    assert.equal((await send('GET', forged, { origin: 'null' })).status, 403, forged)
  }
})

test('a pass expires after a minute', async t => {
  const { headers } = await send('GET', `/v1/streams/${elsewhere}/events`, { origin: BOARD })
  const { pathname, search } = new URL(headers.location ?? '')
  const now = Date.now()
  t.mock.method(Date, 'now', () => now + 61_000)
  assert.equal((await send('GET', pathname + search, { origin: 'null' })).status, 403)
})

test('a website whose name resolves to this machine is refused, whatever it requests', async () => {
  const host = `evil.example.org:${door.port}`
  assert.equal((await append({ host, origin: `http://${host}` })).status, 403)
  for (const path of [`${stream}/events`, '/v1/topology', '/metrics', '/']) {
    const { status, body } = await send('GET', path, { host })
    assert.equal(status, 403, path)
    assert.equal(body, `${host} is not a name of this node: see node.admin.allow_hosts\n`)
  }
})

test('a load balancer asks for the health under any name, and learns no reasons', async () => {
  const host = 'broker.example.org'
  assert.equal((await send('GET', '/healthz', { host })).status, 200)
  const { status, body } = await send('GET', '/readyz', { host })
  assert.deepEqual([status, body], [503, 'not ready\n'])
  assert.equal((await send('GET', '/readyz', {})).body, 'shard 1 has no leader\n')
})

for (const host of ['127.0.0.1:7301', '[::1]:7301', 'localhost', 'node-1:7301', 'N1.example.net']) {
  test(`clients may use ${host} for this node, and so may its own pages`, async () => {
    assert.equal((await append({ host })).status, 201)
    assert.equal((await append({ host, origin: `http://${host}` })).status, 201)
  })
}

test("the node's own page uses the API through a port-forward and a proxy with TLS", async () => {
  for (const origin of ['http://localhost:18080', 'https://n1.example.net']) {
    const headers = { origin, host: new URL(origin).host, 'sec-fetch-site': 'same-origin' }
    assert.equal((await send('DELETE', `${stream}/entries/9-9`, headers)).status, 200, origin)
  }
})

test('an image or a link on a foreign page follows no stream', async () => {
  const path = `${stream}/events?after=0`
  for (const site of ['cross-site', 'same-site']) {
    assert.equal((await send('GET', path, { 'sec-fetch-site': site })).status, 403)
  }
  // A user who typed the address.
  assert.equal((await send('GET', path, { 'sec-fetch-site': 'none' })).status, 200)
})

test('a page that only a * allows cannot delete a stream or change the cluster', async () => {
  const origin = 'http://localhost:5173'
  const first = await send('GET', `/v1/streams/${elsewhere}/events`, { origin })
  const { search } = new URL(first.headers.location ?? '')
  for (const [method, path] of [
    ['DELETE', stream],
    ['POST', `${stream}/trim`],
    ['PATCH', `${stream}/groups/g/settings`],
    ['POST', '/v1/cluster/nodes/n2/remove'],
    ['POST', '/v1/cluster/tokens'],
  ] as const) {
    const { status, body } = await send(method, path, { origin })
    assert.deepEqual([status, body.includes('named without a *')], [403, true], path)
    assert.equal((await send(method, path + search, { origin: 'null' })).status, 403, path)
  }
  assert.equal((await send('DELETE', `${stream}/entries/9-9`, { origin: BOARD })).status, 200)
})
