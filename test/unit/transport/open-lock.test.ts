// The lock of a node as it starts: what cannot be used, and what operators are told.

import 'reflect-metadata'
import assert from 'node:assert/strict'
import { KeyObject, webcrypto } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { X509CertificateGenerator } from '@peculiar/x509'
import { CertificateFiles } from '../../../src/tls/certificate-files.ts'
import { type LockOptions, openLock } from '../../../src/transport/open-lock.ts'
import { Authority } from '../../support/authority.ts'
import { quiet } from '../../support/logger.ts'

const authority = await Authority.make()
const options: LockOptions = {
  isOptional: false,
  secret: '8k2Jq0vXw4TzLr7NcPbY1mDsHgF5aE3u',
  secretFile: null,
  certificates: null,
  refused: null,
  logger: quiet,
}

test('an optional lock is something that operators should know', () => {
  assert.deepEqual(openLock(options).warnings(), [])
  const [warning = ''] = openLock({ ...options, isOptional: true }).warnings()
  assert.match(warning, /^node.peer.mode is optional: /)
})

test('a secret or a certificate that cannot be used ends the start', async () => {
  const short = { ...options, secret: 'changeme' }
  assert.throws(() => openLock(short), { code: 'CONFIG', message: /^node.peer.secret has / })
  const algorithm = { name: 'RSASSA-PKCS1-v1_5', hash: 'SHA-256' }
  const size = { modulusLength: 1024, publicExponent: new Uint8Array([1, 0, 1]) }
  const keys = await webcrypto.subtle.generateKey({ ...algorithm, ...size }, true, [
    'sign',
    'verify',
  ])
  const made = await X509CertificateGenerator.createSelfSigned({
    name: 'CN=n1',
    keys,
    signingAlgorithm: algorithm,
  })
  const paths = {
    key: join(authority.directory, 'weak.key'),
    certificate: join(authority.directory, 'weak.pem'),
    ca: authority.ca,
  }
  writeFileSync(paths.certificate, made.toString('pem'))
  const key = KeyObject.from(keys.privateKey).export({ type: 'pkcs8', format: 'pem' })
  writeFileSync(paths.key, key)
  const certificates = new CertificateFiles({ paths, audience: 'nodes', logger: quiet })
  after(() => certificates.close())
  const weak = { ...options, certificates }
  assert.throws(() => openLock(weak), { code: 'CONFIG', message: /certificate: .*key too small/ })
})
