// The gRPC door with TLS.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { type ClientHttp2Session, connect, constants } from 'node:http2'
import { after, test } from 'node:test'
import { StringServiceGetRequest } from '../../../../src/gen/slotcast/v1/string_service.ts'
import { prefixed } from '../../../../src/grpc/grpc-message.ts'
import { bulk } from '../../../../src/machine/replies/reply.ts'
import { GrpcServer } from '../../../../src/server/grpc/server.ts'
import type { ClientTlsOptions } from '../../../../src/tls/client-tls.ts'
import { makeCertificates, openTls } from '../../../support/certificates.ts'
import { quiet } from '../../../support/logger.ts'
import { FakeBroker } from './fake-broker.ts'

const paths = await makeCertificates()
const ca = readFileSync(paths.ca)

async function open(
  keepaliveMs: number,
  keepaliveTimeoutMs: number,
  rules: Partial<ClientTlsOptions> = {},
): Promise<number> {
  const broker = new FakeBroker()
  broker.script = () => bulk(Buffer.from('v'))
  const limits = { keepaliveMs, keepaliveTimeoutMs, streamsMax: 10, messageBytesMax: 1_000 }
  const { tls, files } = openTls(paths, rules)
  const options = { host: '0.0.0.0', port: 0, nodeName: 'n1', logger: quiet, limits, tls }
  const door = new GrpcServer(broker, options)
  after(() => {
    door.kill()
    files.close()
  })
  return new Promise(resolve => door.listen((_, bound) => resolve(bound)))
}

async function statusOfGet(session: ClientHttp2Session): Promise<unknown> {
  const call = session.request({
    ':method': 'POST',
    ':path': '/slotcast.v1.StringService/Get',
    'content-type': 'application/grpc',
    te: 'trailers',
  })
  call.end(
    prefixed(Buffer.from(StringServiceGetRequest.encode({ key: Buffer.from('k') }).finish())),
  )
  call.resume()
  const [trailers] = await once(call, 'trailers')
  return trailers['grpc-status']
}

test('a client that only answers pings stays connected', async t => {
  const session = connect(`https://localhost:${await open(50, 2_000)}`, { ca })
  t.after(() => session.destroy())
  assert.equal(await statusOfGet(session), '0')
  const since = performance.now()
  while (performance.now() - since < 2_500) await once(session, 'ping')
  assert.equal(await statusOfGet(session), '0')
})

test('a client without TLS is told that it needs it', async t => {
  const session = connect(`http://127.0.0.1:${await open(0, 0)}`)
  t.after(() => session.destroy())
  session.on('error', () => {})
  const [code, , text] = await once(session, 'goaway')
  assert.equal(code, constants.NGHTTP2_INADEQUATE_SECURITY)
  assert.equal(String(text), 'TLS is required')
})

test('where TLS is optional, a client without it is served', async t => {
  const session = connect(`http://127.0.0.1:${await open(0, 0, { acceptsPlain: true })}`)
  t.after(() => session.destroy())
  assert.equal(await statusOfGet(session), '0')
})
