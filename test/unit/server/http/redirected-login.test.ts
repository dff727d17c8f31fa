// A client that is redirected to another node logs in there again: addresses are logged by proxies, so they carry no
// login.

import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { slotOf } from '../../../../src/base/slot.ts'
import { HttpServer } from '../../../../src/server/http/server.ts'
import { systemClock } from '../../../../src/system/ports.ts'
import { quiet } from '../../../support/logger.ts'
import { Rig } from '../../broker/rig.ts'

const BOARD = 'https://board.example.org'
const rig = new Rig({ clock: systemClock })
const door = new HttpServer({
  listen: { host: '127.0.0.1', port: 0 },
  metrics: rig.metrics,
  logger: quiet,
  ready: () => null,
  topology: () => ({}),
  broker: rig.broker,
  origins: { allowed: [BOARD], hosts: [] },
  secret: () => 'the id of this cluster',
})
const basic = `Basic ${Buffer.from('default:secret').toString('base64')}`

before(() => new Promise<void>(resolve => door.open(() => resolve())))
after(() => new Promise<void>(resolve => door.close(resolve)))

function keyElsewhere(): string {
  for (let i = 0; ; i += 1) if (slotOf(Buffer.from(`k${i}`)) >= 5461) return `k${i}`
}

function post(path: string, headers: Record<string, string>): Promise<Response> {
  const url = `http://127.0.0.1:${door.port}${path}`
  return fetch(url, { method: 'POST', body: '{"a": 1}', headers, redirect: 'manual' })
}

test('the address of a redirect lets nobody in, and a page can read that it has to log in there', async () => {
  assert.equal(
    rig.client(true, 'resp').ask('CONFIG', 'SET', 'requirepass', 'secret').kind,
    'simple',
  )
  rig.broker.flush()
  const first = await post(`/v1/streams/${keyElsewhere()}`, { origin: BOARD, authorization: basic })
  assert.equal(first.status, 307)
  const { pathname, search } = new URL(first.headers.get('location') ?? '')
  const page = { origin: 'null' }
  const next = await post(pathname + search, page)
  assert.equal(next.status, 401)
  assert.equal(next.headers.get('access-control-allow-origin'), 'null')
  assert.equal((await post(pathname + search, {})).status, 401)
  // This node redirects it once more, as the next one does while the leader changes.
  assert.equal((await post(pathname + search, { ...page, authorization: basic })).status, 307)
})
