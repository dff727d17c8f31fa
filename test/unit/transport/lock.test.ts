// What holds for each kind of lock.

import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { after, test } from 'node:test'
import { connect, type TLSSocket } from 'node:tls'
import { parseCertificate } from '../../../src/tls/certificate.ts'
import { CertificateLock } from '../../../src/transport/certificate-lock.ts'
import type { PeerAuth } from '../../../src/transport/lock.ts'
import { keysIn, SecretLock } from '../../../src/transport/secret-lock.ts'
import { Authority } from '../../support/authority.ts'

const authority = await Authority.make()
const { ca } = authority
const made = await authority.sign('n1')
const certificate = parseCertificate(
  { ...made, ca },
  {
    certificate: readFileSync(made.certificate),
    key: readFileSync(made.key),
    ca: readFileSync(ca),
  },
)
const keys = keysIn(randomBytes(32).toString('hex'))
const never = { onChange: () => {} }
const psk = { psk: keys[0]?.bytes ?? Buffer.alloc(0), identity: keys[0]?.name ?? '' }

const cases: readonly [string, PeerAuth, object][] = [
  [
    'a secret',
    new SecretLock({ current: keys, ...never }, false),
    {
      pskCallback: () => psk,
      ciphers: 'ECDHE-PSK-CHACHA20-POLY1305',
      maxVersion: 'TLSv1.2',
    },
  ],
  [
    'certificates',
    new CertificateLock({ current: certificate, ...never }, null, false),
    { cert: certificate.cert, key: certificate.key, ca: certificate.ca },
  ],
]

for (const [name, lock, options] of cases) {
  test(`with ${name}, a session is not continued without its proof, and each has fresh keys`, async () => {
    const tls = lock.serve()
    tls.on('secureConnection', (socket: TLSSocket) => socket.on('error', () => {}).end('welcome'))
    const server = createServer(socket => tls.emit('connection', socket))
    await once(server.listen(0, '127.0.0.1'), 'listening')
    after(() => server.close())
    const { port } = server.address() as AddressInfo
    const dial = async (session?: Buffer): Promise<{ isReused: boolean; sessions: Buffer[] }> => {
      const sessions: Buffer[] = []
      const address = { port, host: '127.0.0.1', checkServerIdentity: () => undefined }
      const socket = connect({ ...address, ...options, ...(session && { session }) })
      socket.on('session', (each: Buffer) => sessions.push(each)).resume()
      await once(socket, 'secureConnect')
      const { type } = socket.getEphemeralKeyInfo() as { type?: string }
      assert.ok(type !== undefined)
      const isReused = socket.isSessionReused()
      const last = socket.getSession()
      if (last !== undefined) sessions.push(last)
      await once(socket, 'close')
      return { isReused, sessions }
    }
    const { sessions } = await dial()
    assert.ok(sessions.length > 0)
    for (const session of sessions) assert.equal((await dial(session)).isReused, false)
  })
}
