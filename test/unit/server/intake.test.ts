// While memory is short, long commands come in one at a time by every protocol, and short ones pass them.
//
// The monotonic clock stands still, so no permit expires. One that is not given back makes a test hang.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect } from 'node:net'
import { after, mock, test } from 'node:test'
import { LEVELS } from '../../../src/base/level.ts'
import type { Permit } from '../../../src/broker/sessions/intake.ts'
import { GrpcServer } from '../../../src/server/grpc/server.ts'
import { HttpServer } from '../../../src/server/http/server.ts'
import { RespServer } from '../../../src/server/resp/server.ts'
import { encode } from '../../chaos/connection.ts'
import { quiet } from '../../support/logger.ts'
import { until } from '../../support/until.ts'
import { UPLOADERS } from '../../support/uploaders.ts'
import { Rig } from '../broker/rig.ts'

const MiB = 1024 * 1024
const PATIENCE = { timeout: 30_000 }
const LONG = 'x'.repeat(200_000)

const rig = new Rig({ mode: 'standalone', level: LEVELS.max })
const { broker, metrics } = rig
const { intake } = broker
let now = rig.clock.time
mock.method(rig.clock, 'monotonic', () => now)
broker.settings.memoryBytesMax = 16 * MiB
mock.method(rig.ports.process, 'memory', () => ({
  resident: 0,
  heap: 0,
  heapReserved: 0,
  buffers: 18 * MiB,
}))

const listen = { host: '127.0.0.1', port: 0 }
const resp = new RespServer(broker, { ...listen, logger: quiet, metrics })
const grpc = new GrpcServer(broker, { ...listen, logger: quiet, nodeName: 'n1' })
const http = new HttpServer({
  ...{ listen, metrics, broker, logger: quiet, origins: { allowed: [], hosts: [] } },
  ...{ ready: () => null, topology: () => ({}), secret: () => '' },
})
await new Promise(resolve => resp.listen(resolve))
await new Promise(resolve => http.open(resolve))
const ports = {
  resp: resp.port,
  http: http.port,
  grpc: await new Promise<number>(resolve => grpc.listen((_, port) => resolve(port))),
}
const turns = setInterval(() => {
  rig.clock.advance(2)
  rig.shard().run()
  broker.flush()
}, 1)
after(() => {
  clearInterval(turns)
  grpc.kill()
  resp.stop(() => {})
  http.close(() => {})
})

const requests = mock.method(intake, 'request').mock
const waiting = (): number => requests.calls.filter(({ result }) => result === null).length

/** Waits for the only permit that there is room for. */
async function occupy(): Promise<Permit> {
  const { promise, resolve } = Promise.withResolvers<Permit>()
  const permit = intake.request(MiB, null, resolve) ?? (await promise)
  requests.resetCalls()
  return permit
}

for (const [name, open] of Object.entries(UPLOADERS))
  test(`${name}: long commands wait for their turn`, PATIENCE, async () => {
    const permit = await occupy()
    const leaving = await open(ports, name, LONG)
    const staying = await Promise.all([1, 2, 3].map(() => open(ports, name, LONG)))
    leaving.send().catch(() => {})
    const errors = staying.map(async ({ send }) => (await send()) + (await send()))
    await until(() => waiting() === 4, 'all wait')
    leaving.close()
    const short = await (name === 'gzip' ? UPLOADERS.unary : open)(ports, name, 'x'.repeat(2_000))
    assert.equal(await short.send(), '')
    assert.deepEqual(rig.client().await('XLEN', name), { kind: 'integer', value: 1 })
    intake.release(permit)
    assert.deepEqual(await Promise.all(errors), ['', '', ''])
    intake.release(await occupy())
    for (const each of [short, ...staying]) each.close()
  })

test('an open transaction keeps its permit until that expires', PATIENCE, async () => {
  const socket = connect(ports.resp, '127.0.0.1')
  for (const words of [['MULTI'], ...Array(8).fill(['SET', 'k', 'x'.repeat(10_000)])]) {
    socket.write(encode(words))
    await once(socket, 'data')
  }
  requests.resetCalls()
  const other = await UPLOADERS.unary(ports, 'other', LONG)
  const error = other.send()
  await until(() => waiting() === 1, 'it waits')
  now += 2_000
  assert.equal(await error, '')
  other.close()
  socket.destroy()
})

test('calls are refused when too many wait, and outcomes of jobs go first', PATIENCE, async () => {
  const permit = await occupy()
  const { send, close } = await UPLOADERS.unary(ports, 'crowd', LONG)
  const errors = Array.from({ length: 20 }, send)
  assert.match(await Promise.race(errors), /Too many requests wait for memory/)
  await until(() => waiting() === 20, 'all have asked')
  const urgent = new Promise<Permit>(resolve => intake.request(MiB, null, resolve, true))
  intake.release(permit)
  intake.release(await urgent)
  assert.deepEqual(rig.client().await('XLEN', 'crowd'), { kind: 'integer', value: 0 })
  assert.equal((await Promise.all(errors)).filter(error => error === '').length, 7)
  close()
})

test(
  'a short command waits on a busy node, also after its client has closed its side',
  PATIENCE,
  async () => {
    const share = broker.received.open(() => {})
    share.take(MiB)
    const permits = Array.from({ length: 32 }, () => intake.request(16 * 1024, null, () => {}))
    requests.resetCalls()
    const socket = connect(ports.resp, '127.0.0.1').end(encode(['SET', 'k', 'x'.repeat(2_000)]))
    await until(() => waiting() === 1, 'it waits')
    for (const permit of permits) intake.release(permit as Permit)
    assert.equal((await socket.toArray()).join(''), '+OK\r\n')
    share.close()
  },
)
