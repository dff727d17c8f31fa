// Keepalive keeps a client that reads large replies slowly, and closes one that neither reads nor answers.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { connect } from 'node:http2'
import { type AddressInfo, connect as connectTcp, createServer, type Socket } from 'node:net'
import { describe, type TestContext, test } from 'node:test'
import { SessionRequest } from '../../../../src/gen/slotcast/v1/command_service.ts'
import { prefixed } from '../../../../src/grpc/grpc-message.ts'
import { bulk } from '../../../../src/machine/replies/reply.ts'
import { ClientLiveness } from '../../../../src/server/client-liveness.ts'
import { GrpcServer } from '../../../../src/server/grpc/server.ts'
import { makeCertificates, openTls } from '../../../support/certificates.ts'
import { quiet } from '../../../support/logger.ts'
import { until } from '../../../support/until.ts'
import { SlowLink } from '../../client/slow-link.ts'
import { FakeBroker } from './fake-broker.ts'

const LIMITS = {
  keepaliveMs: 500,
  keepaliveTimeoutMs: 500,
  streamsMax: 1_000,
  messageBytesMax: 1e5,
}
const BYTES_PER_MS = 1_000
/** Takes the link three times as long as a client may be silent. */
const TOTAL_BYTES = 3_000_000
/** So large that the client sends no updates of it. */
const WINDOW_BYTES = 2 ** 28
const GET = { tag: 1n, argv: [Buffer.from('GET'), Buffer.from('k')], producer: undefined }
const REQUEST = prefixed(SessionRequest.encode({ calls: [GET] }).finish())

const paths = await makeCertificates()

/** A client behind a slow link. Its `get` resolves to the status and the size of a reply. */
async function slowClient(t: TestContext, hasTls: boolean, replyBytes: number) {
  const broker = new FakeBroker()
  broker.script = () => bulk(Buffer.alloc(replyBytes))
  const { tls = null, files } = hasTls ? openTls(paths) : {}
  const options = { host: '127.0.0.1', port: 0, nodeName: 'n1', logger: quiet, limits: LIMITS, tls }
  const door = new GrpcServer(broker, options)
  const port = await new Promise<number>(resolve => door.listen((_, bound) => resolve(bound)))
  const link = new SlowLink(port, BYTES_PER_MS)
  const session = connect(`${hasTls ? 'https' : 'http'}://127.0.0.1:${await link.listen()}`, {
    ca: readFileSync(paths.ca),
    settings: { initialWindowSize: WINDOW_BYTES },
  })
  t.after(() => {
    session.destroy()
    link.close()
    door.kill()
    files?.close()
  })
  await once(
    session.on('error', () => {}),
    'remoteSettings',
  )
  session.setLocalWindowSize(WINDOW_BYTES)
  const get = (): Promise<{ status: unknown; bytes: number }> =>
    new Promise(resolve => {
      const answer = { status: undefined as unknown, bytes: 0 }
      const path = '/slotcast.v1.CommandService/Session'
      const call = session.request({
        ':method': 'POST',
        ':path': path,
        'content-type': 'application/grpc',
      })
      call.on('data', bytes => {
        answer.bytes += bytes.length
      })
      call.on('trailers', trailers => {
        answer.status = trailers['grpc-status']
      })
      call.on('error', () => {}).on('close', () => resolve(answer))
      call.end(REQUEST)
    })
  return { broker, link, session, get }
}

describe('keepalive', { concurrency: true }, () => {
  for (const hasTls of [false, true]) {
    const how = hasTls ? 'with TLS' : 'without TLS'
    for (const count of [1, 100])
      test(`${count} replies arrive over a slow link ${how}`, async t => {
        const { get } = await slowClient(t, hasTls, TOTAL_BYTES / count)
        for (const { status, bytes } of await Promise.all(Array.from({ length: count }, get))) {
          assert.equal(status, '0')
          assert.ok(bytes > TOTAL_BYTES / count)
        }
      })

    test(`a client that stops reading is closed, and its reply is let go, ${how}`, async t => {
      const { broker, link, session, get } = await slowClient(t, hasTls, 5 * TOTAL_BYTES)
      void get()
      await once(session, 'ping')
      link.isStuck = true
      assert.ok(broker.received.bytes > 0)
      await until(() => broker.received.bytes === 0, 'the connection is closed')
    })
  }
})

test('a write that goes on is a sign of life, but not one that the system takes at once', async t => {
  const server = createServer({ pauseOnConnect: true }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const socket = connectTcp((server.address() as AddressInfo).port, '127.0.0.1')
  const [[reader]] = await Promise.all([once(server, 'connection'), once(socket, 'connect')])
  t.after(() => {
    for (const end of [socket, reader as Socket]) end.destroy()
    server.close()
  })
  const pulse = new ClientLiveness(socket, () => {}, 0)
  let now = performance.now()
  const isAlive = (): boolean => {
    now += 1
    return pulse.sampleSilence(now) === 0
  }
  assert.equal(isAlive(), false)
  socket.write('ping')
  assert.equal(isAlive(), false)
  socket.write(Buffer.alloc(64_000_000))
  assert.equal(isAlive(), false)
  await until(() => {
    reader.read()
    return isAlive()
  }, 'the write goes on')
  assert.ok(socket.writableLength > 0, 'the write is not finished')
})
