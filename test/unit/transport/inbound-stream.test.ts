// The receiving end of a stream, at servers that do not do what a peer does.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer, type IncomingHttpHeaders, type ServerHttp2Stream } from 'node:http2'
import type { AddressInfo, Socket } from 'node:net'
import { after, test } from 'node:test'
import { Opening, PeerServiceService } from '../../../src/gen/slotcast/peer/v1/peer.ts'
import { prefixed } from '../../../src/grpc/grpc-message.ts'
import { InboundStream, type InboundStreamOptions } from '../../../src/transport/inbound-stream.ts'
import { freePort } from '../../support/ports.ts'

let answer: (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => void = () => {}
const sockets: Socket[] = []
const server = createServer()
server.on('connection', socket => sockets.push(socket))
server.on('stream', (stream, headers) => {
  stream.on('error', () => {})
  if (headers[':path'] === PeerServiceService.receive.path) answer(stream, headers)
})
await once(server.listen(0, '127.0.0.1'), 'listening')
after(() => server.close())
const { port: PORT } = server.address() as AddressInfo

const OPENING = Opening.create({ to: 2 })
const message = (text: string): Buffer => prefixed(Buffer.from(text))

type Ended = { readonly error: NodeJS.ErrnoException; readonly got: string[] }

function optionsFor(port: number): InboundStreamOptions {
  const address = { host: '127.0.0.1', port }
  const peer = { name: 'n2', host: address.host }
  return { address, peer, lock: null, request: () => ({ method: 'receive', message: OPENING }) }
}

function receive(port = PORT, each: (inlet: InboundStream) => void = () => {}): Promise<Ended> {
  const got: string[] = []
  return new Promise(resolve => {
    const inlet: InboundStream = new InboundStream(optionsFor(port), {
      connected: () => got.push('connected'),
      message: bytes => {
        got.push(String(bytes))
        each(inlet)
      },
      ended: error => resolve({ error, got }),
    })
  })
}

test('messages come before the end, and the request is that of gRPC', async () => {
  const asked = new Promise(resolve => {
    answer = (stream, headers) => {
      stream.once('data', bytes => resolve([headers['content-type'], headers['te'], bytes]))
      stream.write(message('one'))
      stream.end(message('two'))
    }
  })
  assert.deepEqual((await receive()).got, ['connected', 'one', 'two'])
  const request = prefixed(Opening.encode(OPENING).finish())
  assert.deepEqual(await asked, ['application/grpc', 'trailers', request])
})

test('a refused or reset connection ends with its error', async () => {
  const refused = await receive(await freePort())
  assert.equal(refused.error.code, 'ECONNREFUSED')
  assert.deepEqual(refused.got, [])
  answer = stream => stream.write(message('one'))
  const { error } = await receive(PORT, () => sockets.at(-1)?.resetAndDestroy())
  assert.equal(error.code, 'ECONNRESET')
})

test('a status ends the call with its text, and only that of an earlier build brings the old frames', async () => {
  const before = sockets.length
  const unknown = { 'grpc-status': '12', 'grpc-message': 'unknown%20method%' }
  answer = stream => stream.respond(unknown, { endStream: true })
  assert.equal((await receive()).error.message, 'unknown method%')
  assert.equal(sockets.length, before + 1)
})

test('messages are small until the peer is accepted, and bounded after that', async () => {
  const large = 'x'.repeat(3_000_000)
  answer = stream =>
    stream.write(
      Buffer.concat([message('welcome'), message(large), Buffer.from([0, 0x7f, 0, 0, 0])]),
    )
  const stranger = await receive()
  assert.deepEqual(stranger.got, ['connected', 'welcome'])
  assert.match(stranger.error.message, /larger than max \(3000000 vs/)
  const peer = await receive(PORT, inlet => inlet.accept())
  assert.ok(peer.got.length === 3 && peer.got[2] === large)
  assert.match(peer.error.message, /larger than max \(2130706432 vs/)
})

test('nothing is handed on after the inlet is closed', async () => {
  answer = stream => stream.write(Buffer.concat(Array(100_000).fill(message('next'))))
  assert.deepEqual((await receive(PORT, inlet => inlet.close())).got, ['connected', 'next'])
})

test('a connection that brings messages is seldom pinged', async () => {
  let pings = 0
  answer = stream => {
    stream.session?.on('ping', () => {
      pings += 1
    })
    const timer = setInterval(() => stream.write(message('next')), 50)
    setTimeout(() => {
      clearInterval(timer)
      stream.end()
    }, 3_400)
  }
  await receive()
  assert.ok(pings >= 1 && pings <= 3, `${pings} pings`)
})
