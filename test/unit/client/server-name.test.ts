// What the client says and checks in a TLS handshake.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { createServer } from 'node:tls'
import { credentials } from '@grpc/grpc-js'
import { makeTrialCertificates } from '../../../src/cli/dev/trial-certificates.ts'
import { trialPaths } from '../../../src/cli/dev/trial-paths.ts'
import { type AccessOptions, credentialsOf } from '../../../src/client/credentials.ts'
import { dial } from '../../../src/client/session/dial.ts'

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

// On an older Node.js these tests claim version 25. test/package/install.test.ts runs them on a real one that is newer.
if (Number.parseInt(process.versions.node, 10) < 25)
  Object.defineProperty(process.versions, 'node', { value: '25.0.0' })

for (const [way, access] of Object.entries(ways)) {
  test(`${way}: a host name is the server name, and an IP address is not sent as one`, async () => {
    const hosts = ['localhost', '127.0.0.1']
    assert.deepEqual((await handshake('localhost', hosts, access)).names, ['localhost'])
    assert.deepEqual((await handshake('127.0.0.1', hosts, access)).names, ['127.0.0.1.'])
  })

  test(`${way}: the certificate must still name the IP address`, async () => {
    const { names, error } = await handshake('127.0.0.1', ['localhost'], access)
    assert.deepEqual(names, [])
    assert.match(error, /IP: 127\.0\.0\.1 is not in the cert/)
  })
}
