// StreamService.AppendMany on a real broker and state machine.

import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { promisify } from 'node:util'
import { credentials, status } from '@grpc/grpc-js'
import { BATCH_LEVEL } from '../../../../src/base/level.ts'
import {
  StreamServiceAppendManyRequest,
  StreamServiceClient,
} from '../../../../src/gen/slotcast/v1/stream_service.ts'
import { GrpcServer } from '../../../../src/server/grpc/server.ts'
import { quiet } from '../../../support/logger.ts'
import { Rig } from '../../broker/rig.ts'
import { plain } from '../../machine/run.ts'

const rig = new Rig({ mode: 'standalone', level: BATCH_LEVEL })
const options = { host: '127.0.0.1', port: 0, nodeName: 'n1', logger: quiet }
const server = new GrpcServer(rig.broker, options)
const port = await promisify(server.listen.bind(server))()
const client = new StreamServiceClient(`127.0.0.1:${port}`, credentials.createInsecure())

after(() => {
  client.close()
  server.kill()
})

const entryOf = value => ({ fields: [{ name: Buffer.from('n'), value: Buffer.from(value) }] })
const mark = sequence => ({ producerId: 'p', epoch: 1, sequence })
const stored = key => plain(rig.client().ask('XRANGE', key, '-', '+'))

function append(key, entries, more = {}) {
  const request = { key: Buffer.from(key), entries, ...more }
  return promisify(client.appendMany.bind(client))(
    StreamServiceAppendManyRequest.fromPartial(request),
  )
}

test('each entry gets its ID, and a linked batch waits for the one before it', async () => {
  const second = () => append('s', ['c', 'd'].map(entryOf), { producer: mark(2n), after: 1n })
  await assert.rejects(second(), { code: status.ABORTED })
  const first = await append('s', ['a', 'b'].map(entryOf), { producer: mark(1n) })
  const ids = [...first.ids, ...(await second()).ids]
  assert.deepEqual((await second()).ids, ids.slice(2))
  assert.deepEqual(
    stored('s'),
    ['a', 'b', 'c', 'd'].map((value, i) => [ids[i], ['n', value]]),
  )
})

test('delayed entries tell where they wait, and no_create appends nothing', async () => {
  const schedule = { $case: 'delay', value: { seconds: 60n } }
  const { ids, waitingKey } = await append('d', ['a', 'b'].map(entryOf), { schedule })
  assert.deepEqual(
    stored(waitingKey).map(([id]) => id),
    ids,
  )
  assert.deepEqual((await append('none', [entryOf('a')], { noCreate: true })).ids, [])
})

test('a bad batch is refused whole', async () => {
  await assert.rejects(append('bad', []), /entries is empty/)
  await assert.rejects(append('bad', [entryOf('a'), { fields: [] }]), /entry 2 of 2/)
  await assert.rejects(append('bad', Array(1001).fill(entryOf('a'))), /1 to 1000 entries/)
  assert.deepEqual(stored('bad'), [])
})
