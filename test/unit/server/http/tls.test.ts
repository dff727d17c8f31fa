// The HTTP door with TLS.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { request } from 'node:https'
import { after, test } from 'node:test'
import { slotOf } from '../../../../src/base/slot.ts'
import { Descriptors } from '../../../../src/server/descriptors.ts'
import { HttpServer } from '../../../../src/server/http/server.ts'
import { makeCertificates, openTls } from '../../../support/certificates.ts'
import { quiet } from '../../../support/logger.ts'
import { Rig } from '../../broker/rig.ts'

const paths = await makeCertificates()
const room = new Descriptors(200)
const { tls, files } = openTls(paths, { room })
const { broker, metrics } = new Rig()
const door = new HttpServer({
  ...{ listen: { host: '127.0.0.1', port: 0 }, metrics, logger: quiet, tls, broker },
  ...{ ready: () => null, topology: () => ({}), secret: () => '' },
  origins: { allowed: [], hosts: [] },
})
await new Promise(resolve => door.open(resolve))
after(() => {
  files.close()
  door.close(() => {})
})

function post(path: string, headers: Record<string, string> = {}): Promise<IncomingMessage> {
  const url = `https://127.0.0.1:${door.port}${path}`
  const options = { ca: readFileSync(paths.ca), method: 'POST', headers, agent: false }
  return new Promise((resolve, reject) => {
    const asked = request(url, options, response => resolve(response.resume()))
    asked.on('error', reject)
    asked.end('{"n":"1"}')
  })
}

/** A key that node 1 leads, or not. */
function keyOf(isHere: boolean): string {
  for (let i = 0; ; i += 1) if (slotOf(Buffer.from(`k${i}`)) < 5461 === isHere) return `k${i}`
}

test('a redirect goes on with TLS', async () => {
  const { statusCode, headers } = await post(`/v1/streams/${keyOf(false)}`)
  assert.equal(statusCode, 307)
  assert.match(headers.location ?? '', /^https:/)
})

test('pages that the node serves with TLS may use it, and those without TLS may not', async () => {
  const path = `/v1/streams/${keyOf(true)}`
  const statuses = ['https', 'http'].map(async scheme => {
    const origin = `${scheme}://127.0.0.1:${door.port}`
    return (await post(path, { origin })).statusCode
  })
  assert.deepEqual(await Promise.all(statuses), [201, 403])
})

test('health checks go on when clients have taken all places', async () => {
  while (room.take());
  const { status } = await fetch(`http://127.0.0.1:${door.port}/healthz`)
  assert.equal(status, 200)
})
