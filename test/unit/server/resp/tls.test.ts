// The RESP door with TLS.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { after, test } from 'node:test'
import { connect, type SecureVersion } from 'node:tls'
import { RespServer } from '../../../../src/server/resp/server.ts'
import { makeCertificates, openTls } from '../../../support/certificates.ts'
import { quiet } from '../../../support/logger.ts'
import { Rig } from '../../broker/rig.ts'

const paths = await makeCertificates()

test('a connection over the limit gets an error', async () => {
  const { tls, files } = openTls(paths)
  const { broker, metrics } = new Rig()
  broker.settings.clientsMax = 0
  const door = new RespServer(broker, { host: '127.0.0.1', port: 0, logger: quiet, metrics, tls })
  after(() => {
    files.close()
    door.stop(() => {})
  })
  await new Promise(resolve => door.listen(resolve))
  for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] satisfies SecureVersion[]) {
    const ca = readFileSync(paths.ca)
    const socket = connect({ port: door.port, host: '127.0.0.1', ca, maxVersion })
    let text = ''
    socket.on('data', bytes => {
      text += bytes
    })
    await new Promise(resolve => socket.on('close', resolve))
    assert.equal(text, '-ERR max number of clients reached\r\n')
  }
})
