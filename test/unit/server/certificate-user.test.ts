// At every server, a client is the user whom its certificate names, if the node is told so.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { request } from 'node:https'
import { after, test } from 'node:test'
import { connect } from 'node:tls'
import { Client, credentials } from '@grpc/grpc-js'
import { Metrics } from '../../../src/base/metrics.ts'
import { withValidServerName } from '../../../src/client/session/server-name.ts'
import { CommandServiceService } from '../../../src/gen/slotcast/v1/command_service.ts'
import { GrpcServer } from '../../../src/server/grpc/server.ts'
import { HttpServer } from '../../../src/server/http/server.ts'
import { RespServer } from '../../../src/server/resp/server.ts'
import { makeCertificates, openTls } from '../../support/certificates.ts'
import { quiet } from '../../support/logger.ts'
import { Rig } from '../broker/rig.ts'

const paths = await makeCertificates('alice')
const ca = readFileSync(paths.ca)
const cert = readFileSync(paths.clientCertificate)
const key = readFileSync(paths.clientKey)
const rig = new Rig({ mode: 'standalone' })
const { broker } = rig
const admin = rig.client()
admin.ask('ACL', 'SETUSER', 'alice', 'on', '+acl|whoami', '+info')
admin.ask('ACL', 'SETUSER', 'default', '>secret')
const address = { host: '127.0.0.1', port: 0 }

for (const certificateUser of ['name', 'off'] as const) {
  const { tls, files } = openTls(paths, { clientCertificates: 'optional', certificateUser })
  const common = { logger: quiet, metrics: new Metrics(), tls }
  const isAlice = certificateUser === 'name'
  after(() => files.close())

  test(`RESP, certificate_user ${certificateUser}`, async t => {
    const server = new RespServer(broker, { ...address, ...common })
    await new Promise(resolve => server.listen(resolve))
    t.after(() => server.stop(() => {}))
    const ask = (certificate: object): Promise<string> =>
      new Promise((resolve, reject) => {
        const socket = connect({ port: server.port, host: '127.0.0.1', ca, ...certificate })
        socket.once('data', bytes => {
          socket.destroy()
          resolve(bytes.toString())
        })
        socket.on('error', reject).write('ACL WHOAMI\r\n')
      })
    assert.match(await ask({ cert, key }), isAlice ? /^\$5\r\nalice\r\n$/ : /^-NOAUTH/)
    assert.match(await ask({}), /^-NOAUTH/)
  })

  test(`gRPC, certificate_user ${certificateUser}`, async t => {
    const server = new GrpcServer(broker, { ...address, ...common, nodeName: 'n1' })
    const port = await new Promise<number>(resolve => server.listen((_, bound) => resolve(bound)))
    t.after(() => server.kill())
    const { path, requestSerialize, responseDeserialize } = CommandServiceService.execute
    const ask = (...pair: Buffer[]): Promise<string> =>
      new Promise(resolve => {
        const host = `127.0.0.1:${port}`
        const client = new Client(
          host,
          withValidServerName(credentials.createSsl(ca, ...pair), host),
        )
        const asked = {
          argv: ['ACL', 'WHOAMI'].map(word => Buffer.from(word)),
          producer: undefined,
        }
        client.makeUnaryRequest(
          path,
          requestSerialize,
          responseDeserialize,
          asked,
          (error, answer) => {
            client.close()
            resolve(error?.details ?? JSON.stringify(answer?.reply))
          },
        )
      })
    const answer = await ask(key, cert)
    assert.equal(answer.includes(JSON.stringify(Buffer.from('alice'))), isAlice, answer)
    assert.match(await ask(), /^NOAUTH/)
  })

  test(`HTTP, certificate_user ${certificateUser}`, async t => {
    const server = new HttpServer({
      ...{ listen: address, ...common, broker, ready: () => null, topology: () => ({}) },
      ...{ origins: { allowed: [], hosts: [] }, secret: () => '' },
    })
    await new Promise(resolve => server.open(resolve))
    t.after(() => server.close(() => {}))
    const ask = (certificate: object): Promise<number | undefined> =>
      new Promise((resolve, reject) => {
        const url = `https://127.0.0.1:${server.port}/metrics`
        const asked = request(url, { ca, agent: false, ...certificate }, response => {
          response.resume()
          resolve(response.statusCode)
        })
        asked.on('error', reject).end()
      })
    assert.deepEqual([await ask({ cert, key }), await ask({})], [isAlice ? 200 : 401, 401])
  })
}
