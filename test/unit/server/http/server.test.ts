// The HTTP server: the response of each path, and requests that are not HTTP.

import assert from 'node:assert/strict'
import { connect } from 'node:net'
import { after, before, test } from 'node:test'
import type { OperationalError } from '../../../../src/base/errors.ts'
import { Metrics } from '../../../../src/base/metrics.ts'
import { HttpServer } from '../../../../src/server/http/server.ts'
import { quiet } from '../../../support/logger.ts'
import { Rig } from '../../broker/rig.ts'

let reason: string | null = 'shard 2 has no leader'
const needs = ['shard 1 has no leader']
const metrics = new Metrics()
metrics.counter('turns_total', 'Rounds.').add(5)
const server = make(0)

function make(port: number): HttpServer {
  return new HttpServer({
    listen: { host: '127.0.0.1', port },
    metrics,
    logger: quiet,
    ready: () => reason,
    canStop: () => needs,
    topology: () => ({ epoch: 3 }),
    broker: new Rig().broker,
    signpost: () => 'RESP is 7001, gRPC is 7101',
    origins: { allowed: [], hosts: [] },
    secret: () => '',
  })
}

function open(which: HttpServer): Promise<OperationalError | null> {
  return new Promise(resolve => which.open(resolve))
}

before(async () => assert.equal(await open(server), null))
after(() => new Promise<void>(resolve => server.close(resolve)))

function get(path: string, init?: RequestInit): Promise<Response> {
  return fetch(`http://127.0.0.1:${server.port}${path}`, init)
}

/** Everything that comes after `input`, until the server closes the connection. */
function say(input: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect(server.port, '127.0.0.1')
    let output = ''
    socket.on('data', bytes => {
      output += bytes.toString('latin1')
    })
    socket.on('error', reject)
    socket.on('close', () => resolve(output))
    socket.write(input, 'latin1')
  })
}

test('clients of Redis and gRPC are told the right port', async () => {
  for (const input of ['*1\r\n$4\r\nPING\r\n', 'PING\r\n', 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n']) {
    const output = await say(input)
    assert.match(output, /^HTTP\/1\.1 400 Bad Request\r\n/)
    assert.match(output, /\r\n\r\nthis port speaks HTTP; RESP is 7001, gRPC is 7101\n$/)
  }
  const large = `GET / HTTP/1.1\r\nx: ${'x'.repeat(100_000)}\r\n\r\n`
  assert.match(await say(large), /^HTTP\/1\.1 431 .*headers have more than 16384 bytes/s)
  // After a response nothing is written that could be taken for a part of it.
  const twice = await say('GET /healthz HTTP/1.1\r\nhost: localhost\r\n\r\nnonsense\r\n\r\n')
  assert.doesNotMatch(twice, /speaks/)
})

test('/healthz answers while the process lives', async () => {
  const response = await get('/healthz')
  assert.equal(response.status, 200)
  assert.equal(await response.text(), 'ok\n')
})

test('/readyz answers 503 with the reason, and 200 when the node serves', async () => {
  const waiting = await get('/readyz')
  assert.equal(waiting.status, 503)
  assert.equal(await waiting.text(), 'shard 2 has no leader\n')
  reason = null
  assert.equal((await get('/readyz?verbose')).status, 200)
})

test('/can-stop answers 503 with the shards that need the node, and 200 if there is none', async () => {
  const needed = await get('/can-stop')
  assert.deepEqual(
    [needed.status, await needed.text()],
    [503, 'cannot stop\nshard 1 has no leader\n'],
  )
  needs.length = 0
  assert.equal((await get('/can-stop')).status, 200)
})

test('/metrics is text for Prometheus', async () => {
  const response = await get('/metrics')
  assert.equal(response.headers.get('content-type'), 'text/plain; version=0.0.4; charset=utf-8')
  assert.match(await response.text(), /^slotcast_turns_total 5$/m)
})

test('/v1/topology is JSON', async () => {
  assert.deepEqual(await (await get('/v1/topology')).json(), { epoch: 3 })
})

test('other paths are not found, other methods not allowed', async () => {
  assert.equal((await get('/nothing')).status, 404)
  assert.equal((await get('/healthz', { method: 'POST', body: 'x' })).status, 405)
  const head = await get('/healthz', { method: 'HEAD' })
  assert.equal(head.status, 200)
  assert.equal(await head.text(), '')
})

test('no response runs as a page, is shown in a frame, or tells its address to others', async () => {
  const paths = ['/', '/healthz', '/metrics', '/v1/streams/a', '/v1/streams/a/events?after=x']
  const answers = await Promise.all(paths.map(path => get(path, { redirect: 'manual' })))
  answers.push(await get('/', { headers: { origin: 'http://evil.example.org' } }))
  for (const { headers } of answers) {
    assert.match(
      headers.get('content-security-policy') ?? '',
      /^default-src 'none';.* frame-ancestors 'none'$/,
    )
    assert.equal(headers.get('x-content-type-options'), 'nosniff')
    assert.equal(headers.get('referrer-policy'), 'no-referrer')
  }
  assert.match(await say('nonsense\r\n\r\n'), /\r\ncontent-security-policy: default-src 'none';/)
})

test('a port in use is reported in one line', async () => {
  const error = await open(make(server.port))
  assert.equal(error?.code, 'PORT')
  assert.equal(
    error?.message,
    `cannot listen for HTTP on 127.0.0.1:${server.port}: the port is in use`,
  )
})
