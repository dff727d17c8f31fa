// Which failures of a connection `slotcast ctl --wait` waits out, and which it reports at once.

import assert from 'node:assert/strict'
import dns from 'node:dns'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import {
  createServer as createPlainServer,
  createSecureServer,
  type OutgoingHttpHeaders,
} from 'node:http2'
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net'
import { type TestContext, test } from 'node:test'
import type { Access } from '../../../../src/cli/access-flags.ts'
import { Connection } from '../../../../src/cli/ctl/connection.ts'
import { mayPass } from '../../../../src/cli/ctl/patience.ts'
import { STATUS } from '../../../../src/grpc/grpc-status.ts'
import { makeCertificates } from '../../../support/certificates.ts'
import { freePort } from '../../../support/ports.ts'

const [own, foreign] = [await makeCertificates(), await makeCertificates()]
const TRUSTING: Access = { tls: { ca: readFileSync(own.ca) } }

async function listen(t: TestContext, server: Server, host = '127.0.0.1'): Promise<string> {
  server.on('connection', (socket: Socket) => t.after(() => socket.destroy()))
  t.after(() => server.close())
  await once(server.listen(0, host), 'listening')
  return `${host}:${(server.address() as AddressInfo).port}`
}

function answering(headers: OutgoingHttpHeaders): Server {
  return createPlainServer().on('stream', stream => stream.respond(headers, { endStream: true }))
}

function secure(requestCert = false): Server {
  const [cert, key, ca] = [own.certificate, own.key, own.ca].map(path => readFileSync(path))
  return createSecureServer({ cert, key, ca, requestCert, rejectUnauthorized: requestCert })
}

async function waitsFor(address: string, access: Access = {}): Promise<boolean> {
  const call = new Connection(address, access).call('/a.B/C', Buffer.alloc(0), 30_000)
  return mayPass(
    await call.then(
      () => assert.fail('the call has worked'),
      (error: unknown) => error,
    ),
  )
}

for (const [how, access] of [
  ['without TLS', {}],
  ['with TLS', TRUSTING],
] as const) {
  test(`a refused connection may pass, ${how}`, async () => {
    assert.equal(await waitsFor(`127.0.0.1:${await freePort()}`, access), true)
  })

  test(`a name that does not resolve may pass, ${how}`, async t => {
    const unknown = Object.assign(new Error('getaddrinfo ENOTFOUND'), { code: 'ENOTFOUND' })
    const { mock } = t.mock.method(
      dns,
      'lookup',
      (_name: string, _options: object, done: (error: Error) => void) =>
        setImmediate(done, unknown),
    )
    assert.equal(await waitsFor('node-1.invalid:7101', access), true)
    assert.ok(mock.callCount() > 0)
  })

  test(`a proxy without a node behind it may pass, ${how}`, async t => {
    for (const end of ['destroy', 'resetAndDestroy'] as const)
      assert.equal(
        await waitsFor(
          await listen(
            t,
            createServer(socket => socket[end]()),
          ),
          access,
        ),
        true,
      )
  })
}

test('the status of an answer decides, and not its text', async t => {
  const waitsAfter = async (code: number, text: string): Promise<boolean> =>
    waitsFor(await listen(t, answering({ 'grpc-status': code, 'grpc-message': text })))
  assert.equal(await waitsAfter(STATUS.UNAVAILABLE, 'WRONGPASS'), true)
  for (const code of [
    STATUS.UNAUTHENTICATED,
    STATUS.PERMISSION_DENIED,
    STATUS.INVALID_ARGUMENT,
    STATUS.UNIMPLEMENTED,
  ])
    assert.equal(await waitsAfter(code, 'LOADING'), false, `status ${code}`)
  assert.equal(await waitsFor(await listen(t, answering({ ':status': 502 }))), true)
  assert.equal(await waitsFor(await listen(t, answering({ ':status': 404 }))), false)
})

test('a port with another protocol does not pass', async t => {
  const redis = createServer(socket => socket.on('error', () => {}).end('-ERR unknown command\r\n'))
  assert.equal(await waitsFor(await listen(t, redis)), false)
})

test('a mismatch of TLS does not pass', async t => {
  const [open, demanding] = [await listen(t, secure()), await listen(t, secure(true))]
  const stranger = {
    cert: readFileSync(foreign.clientCertificate),
    key: readFileSync(foreign.clientKey),
  }
  const cases: readonly (readonly [string, string, Access])[] = [
    ['only the server has TLS', open, {}],
    ['only the client has TLS', await listen(t, answering({})), TRUSTING],
    ['another authority', open, { tls: { ca: readFileSync(foreign.ca) } }],
    ['another name', await listen(t, secure(), '127.0.0.2'), TRUSTING],
    ['no client certificate', demanding, TRUSTING],
    ['a foreign client certificate', demanding, { tls: { ...TRUSTING.tls, ...stranger } }],
  ]
  for (const [what, address, access] of cases)
    assert.equal(await waitsFor(address, access), false, what)
})
