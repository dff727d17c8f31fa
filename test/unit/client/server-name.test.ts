// What the client says and checks in a TLS handshake.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { createServer } from 'node:tls'
import { type ChannelCredentials, credentials } from '@grpc/grpc-js'
import { makeTrialCertificates } from '../../../src/cli/dev/trial-certificates.ts'
import { trialPaths } from '../../../src/cli/dev/trial-paths.ts'
import { type AccessOptions, credentialsOf } from '../../../src/client/credentials.ts'
import { dial } from '../../../src/client/session/dial.ts'
import { withValidServerName } from '../../../src/client/session/server-name.ts'

/** Calls a server whose certificate is for `hosts`. It ends each connection, so the call fails in any case. */
async function handshake(host: string, hosts: string[], access: (ca: Buffer) => AccessOptions) {
  const directory = mkdtempSync(join(tmpdir(), 'slotcast-tls-'))
  after(() => rmSync(directory, { recursive: true, force: true }))
  await makeTrialCertificates(directory, hosts, 'alice')
  const paths = trialPaths(directory)
  const served = { cert: readFileSync(paths.certificate), key: readFileSync(paths.key) }
  // Only a client that has accepted the certificate sends data.
  const names = new Set<unknown>()
  const server = createServer({ ...served, ALPNProtocols: ['h2'] }, socket =>
    socket
      .on('error', () => {})
      .once('data', () => {
        names.add(socket.servername)
        socket.destroy()
      }),
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  const client = dial(`${host}:${port}`, credentialsOf(access(readFileSync(paths.ca))))
  const same = (bytes: Buffer) => bytes
  const error = await new Promise(resolve =>
    client.makeUnaryRequest('/a/b', same, same, Buffer.alloc(0), resolve),
  )
  client.close()
  server.close()
  return { names: [...names], error: String(error) }
}

const ways: Record<string, (ca: Buffer) => AccessOptions> = {
  tls: ca => ({ tls: { ca } }),
  credentials: ca => ({
    credentials: credentials.createSsl(ca).compose(credentials.createEmpty()),
  }),
}

// test/package/install.test.ts runs these tests on the newest Node.js too.
for (const [way, access] of Object.entries(ways)) {
  test(`${way}: a host name is the server name, and an IP address sends none`, async () => {
    const hosts = ['localhost', '127.0.0.1']
    assert.deepEqual((await handshake('localhost', hosts, access)).names, ['localhost'])
    assert.deepEqual((await handshake('127.0.0.1', hosts, access)).names, [false])
  })

  test(`${way}: the certificate must still name the IP address`, async () => {
    const { names, error } = await handshake('127.0.0.1', ['localhost'], access)
    assert.deepEqual(names, [])
    assert.match(error, /IP: 127\.0\.0\.1 is not in the cert/)
  })
}

test('an IPv6 address sends no name and is checked, and a name loses its final dot', () => {
  const given = credentials.createSsl()
  const optionsOf = (own: ChannelCredentials, path: string) =>
    own._createSecureConnector({ scheme: 'dns', path }, {}).connectionOptions
  const corrected = (path: string) => optionsOf(withValidServerName(given, path), path)
  const { host, servername } = corrected('[::1]:7101')
  assert.deepEqual([host, servername], ['::1', undefined])
  assert.equal(corrected('n1.example.:7101').servername, 'n1.example')
  // The application may use its credentials for other channels.
  assert.equal(optionsOf(given, '[::1]:7101').servername, '::1')
})

/** Credentials whose connectors `change` has made like those of another version of grpc-js. */
function ofOtherVersion(ca: Buffer, change: (connector: object) => object): AccessOptions {
  const given = credentials.createSsl(ca)
  const create = given._createSecureConnector.bind(given)
  given._createSecureConnector = (...args) => change(create(...args))
  return { credentials: given }
}

const changes = {
  'hides its options': connector => ({
    connect: socket => connector.connect(socket),
    waitForReady: () => connector.waitForReady(),
    getCallCredentials: () => connector.getCallCredentials(),
    destroy: () => connector.destroy(),
  }),
  'gives Node.js no host'(connector) {
    delete connector.connectionOptions.host
    return connector
  },
}

for (const [how, change] of Object.entries(changes))
  test(`the IP address is still checked if grpc-js ${how}`, async () => {
    const access = (ca: Buffer) => ofOtherVersion(ca, change)
    assert.equal((await handshake('127.0.0.1', ['127.0.0.1'], access)).names.length, 1)
    const { names, error } = await handshake('127.0.0.1', ['localhost'], access)
    assert.deepEqual(names, [])
    assert.match(error, /IP: 127\.0\.0\.1 is not in the cert/)
  })
