// A call belongs to the client of its connection, and so does the user that the client's certificate names.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { type ClientHttp2Session, connect as connectHttp2 } from 'node:http2'
import { connect } from 'node:net'
import { test } from 'node:test'
import { connect as connectTls } from 'node:tls'
import { Metrics } from '../../../../src/base/metrics.ts'
import { HealthService } from '../../../../src/gen/grpc/health/v1/health.ts'
import { Descriptors } from '../../../../src/server/descriptors.ts'
import type { ServerCall } from '../../../../src/server/grpc/call.ts'
import { Clients } from '../../../../src/server/grpc/clients.ts'
import { makeCertificates, openTls } from '../../../support/certificates.ts'
import { quiet } from '../../../support/logger.ts'
import { freePort } from '../../../support/ports.ts'
import { FakeBroker } from './fake-broker.ts'

const paths = await makeCertificates('alice')

test('a client without a certificate stays so, although another one comes from the same port', async t => {
  const users: (string | null)[] = []
  const { tls, files } = openTls(paths, {
    ...{ clientCertificates: 'optional', certificateUser: 'name' },
  })
  const clients = new Clients(new FakeBroker(), {
    ...{ host: '0.0.0.0', port: 0, descriptors: new Descriptors(1_000), tls, logger: quiet },
    limits: { keepaliveMs: 0, keepaliveTimeoutMs: 0, streamsMax: 10, messageBytesMax: 1_000 },
    metrics: new Metrics(),
  })
  clients.serve(HealthService, {
    check: (call: ServerCall<unknown, unknown>) => {
      users.push(call.certificateUser)
      call.end()
    },
  })
  const port = await new Promise<number>(resolve => clients.listen((_, bound) => resolve(bound)))
  const sessions: ClientHttp2Session[] = []
  t.after(() => {
    for (const session of sessions) session.destroy()
    clients.kill()
    files.close()
  })
  const localPort = await freePort()
  const ask = async (session: ClientHttp2Session): Promise<void> => {
    const call = session.request({
      ':method': 'POST',
      ':path': HealthService.check.path,
      'content-type': 'application/grpc',
    })
    call.resume().end()
    await once(call, 'end')
  }
  const dial = async (host: string, certificate: object): Promise<ClientHttp2Session> => {
    const socket = connect({ port, host, localAddress: '127.0.0.1', localPort })
    await once(socket, 'connect')
    const shared = { ca: readFileSync(paths.ca), servername: 'localhost', ALPNProtocols: ['h2'] }
    const secure = connectTls({ socket, ...shared, ...certificate })
    const session = connectHttp2('https://localhost', { createConnection: () => secure })
    sessions.push(session)
    await ask(session)
    return session
  }
  const stranger = await dial('127.0.0.1', {})
  await dial('127.0.0.2', {
    cert: readFileSync(paths.clientCertificate),
    key: readFileSync(paths.clientKey),
  })
  await ask(stranger)
  assert.deepEqual(users, [null, 'alice', null])
})
