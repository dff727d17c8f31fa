// The files of the console as the HTTP door serves them, compiled from the sources.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { after, test } from 'node:test'
import { ConsoleAssets } from '../../../../src/server/http/console-assets.ts'
import { strictFaults } from '../../../support/strict-faults.ts'

const assets = new ConsoleAssets(strictFaults)
const server = createServer((request, response) => {
  if (!assets.serve(request, response, request.url ?? '')) response.writeHead(418).end()
})
await once(server.listen(0, '127.0.0.1'), 'listening')
after(() => server.close().closeAllConnections())

const root = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
const get = (path: string, init?: RequestInit) => fetch(root + path, init)

test('the page names its files relatively, and they are compressed and kept for ever', async () => {
  const page = await get('')
  assert.equal(page.headers.get('cache-control'), 'no-cache')
  assert.match(page.headers.get('content-security-policy') ?? '', /script-src 'self';/)
  const paths = Array.from(
    (await page.text()).matchAll(/(?:src|href)="(.*?)"/g),
    ([, path = '']) => path,
  )
  const types: (string | null)[] = []
  for (const path of paths) {
    assert.match(path, /^assets\/console-\w{8}\.\w+$/)
    const gzipped = await get(path)
    const plain = await get(path, { headers: { 'accept-encoding': 'gzip;q=0, identity' } })
    assert.equal(gzipped.headers.get('content-encoding'), 'gzip')
    assert.equal(plain.headers.get('content-encoding'), null)
    assert.equal(await gzipped.text(), await plain.text())
    assert.match(plain.headers.get('cache-control') ?? '', /immutable/)
    types.push(plain.headers.get('content-type'))
  }
  assert.deepEqual(types, [
    'image/svg+xml',
    'text/css; charset=utf-8',
    'text/javascript; charset=utf-8',
  ])
})

test('a page that the browser has is not sent again', async () => {
  const etag = (await get('', { method: 'HEAD' })).headers.get('etag') ?? ''
  assert.equal((await get('', { headers: { 'if-none-match': etag } })).status, 304)
  assert.equal((await get('', { headers: { 'if-none-match': 'W/"other"' } })).status, 200)
})

test('nothing else is served', async () => {
  assert.equal((await get('assets/..%2F..%2Fpackage.json')).status, 404)
  assert.equal((await get('', { method: 'POST', body: 'x' })).status, 405)
  assert.equal((await get('metrics')).status, 418)
})
