// What `slotcast ctl` makes of each way in which a server can end a call.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { constants, createServer, type ServerHttp2Stream } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { type TestContext, test } from 'node:test'
import { Connection } from '../../../../src/cli/ctl/connection.ts'
import { prefixed } from '../../../../src/grpc/grpc-message.ts'
import { STATUS } from '../../../../src/grpc/grpc-status.ts'

type Answer = (stream: ServerHttp2Stream) => void

/** Makes one call to a server that treats it with `answer`. */
async function callWith(t: TestContext, answer: Answer): Promise<Buffer> {
  const server = createServer()
  server.on('session', session => t.after(() => session.destroy()))
  server.on('stream', (stream: ServerHttp2Stream) => answer(stream.on('error', () => {})))
  t.after(() => server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  return new Connection(`127.0.0.1:${port}`, {}).call('/a.B/C', Buffer.from('hello'), 30_000)
}

const withHeaders =
  (headers: Record<string, string | number>): Answer =>
  stream =>
    stream.respond(headers, { endStream: true })

function respond(stream: ServerHttp2Stream, trailers: Record<string, string>): ServerHttp2Stream {
  stream.respond({ ':status': 200 }, { waitForTrailers: true })
  return stream.once('wantTrailers', () => stream.sendTrailers(trailers))
}

test('a call sends its request, and returns the message of the response', async t => {
  const echo: Answer = stream => stream.pipe(respond(stream, { 'grpc-status': '0' }))
  assert.equal(String(await callWith(t, echo)), 'hello')
})

const FAILURES: readonly (readonly [string, Answer, number, string])[] = [
  [
    'a status in the headers',
    withHeaders({ 'grpc-status': '5', 'grpc-message': 'no%20such%20key' }),
    STATUS.NOT_FOUND,
    'no such key',
  ],
  [
    'a status after a message',
    stream =>
      respond(stream, { 'grpc-status': '10', 'grpc-message': 'late' }).end(prefixed(Buffer.of(1))),
    STATUS.ABORTED,
    'late',
  ],
  [
    'a text that is wrongly encoded',
    withHeaders({ 'grpc-status': '2', 'grpc-message': 'at%20100%' }),
    STATUS.UNKNOWN,
    'at%20100%',
  ],
  [
    'OK without a message',
    withHeaders({ 'grpc-status': '0' }),
    STATUS.INTERNAL,
    'the answer is empty',
  ],
  [
    'the answer of a web server',
    withHeaders({ ':status': 404 }),
    STATUS.UNAVAILABLE,
    'the answer is HTTP 404, not gRPC',
  ],
  [
    'a compressed message',
    stream => respond(stream, { 'grpc-status': '0' }).end(Buffer.of(1, 0, 0, 0, 0)),
    STATUS.INTERNAL,
    'a message with the flag 1, but no grpc-encoding',
  ],
  [
    'a reset',
    stream => stream.close(constants.NGHTTP2_INTERNAL_ERROR),
    STATUS.UNAVAILABLE,
    'the connection was lost',
  ],
]

for (const [what, answer, code, message] of FAILURES)
  test(`a call fails on ${what}`, t => assert.rejects(callWith(t, answer), { code, message }))
