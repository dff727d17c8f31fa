// Addresses at which a connection hangs instead of being refused, as that of a Service whose pod has just gone.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { type TestContext, test } from 'node:test'
import { credentialsOf } from '../../../src/client/credentials.ts'
import { Call, NO_SLOT } from '../../../src/client/session/call.ts'
import { Node, type NodeHost } from '../../../src/client/session/node.ts'
import { JobServiceService } from '../../../src/gen/slotcast/v1/job_service.ts'
import { eventually } from '../../support/until.ts'
import { PlayedCluster } from './played-nodes.ts'

const NEVER_MS = 600_000

async function listen(t: TestContext, take: (socket: Socket) => void): Promise<number> {
  const server = createServer(socket => {
    t.after(() => socket.destroy())
    take(socket.on('error', () => {}))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.after(() => void server.close())
  return (server.address() as AddressInfo).port
}

test('calls leave a connection that hangs as soon as the map names another leader', t =>
  PlayedCluster.run(2, async cluster => {
    cluster.leader = 'n2'
    const client = await cluster.client({ silenceMs: NEVER_MS })
    await client.command('SET', 'k', 'first')
    let dials = 0
    cluster.node(1).port = await listen(t, () => dials++)
    cluster.node(2).redirectTo = 'n1'
    const writes = ['a', 'b'].map(value => client.execute(['SET', 'k', value], { marked: false }))
    await eventually(() => dials > 0)
    cluster.node(2).redirectTo = ''
    cluster.lead('n2')
    await Promise.all(writes)
    assert.deepEqual(cluster.node(2).executed, ['first', 'a', 'b'])
  }))

test('a call on a job waits for a connection only for half of silenceMs', { timeout: 60_000 }, t =>
  PlayedCluster.run(2, async cluster => {
    const { get } = JobServiceService
    cluster.node(2).serve({ get }, { get: (_, answer) => answer(null, {}) })
    let dials = 0
    cluster.node(1).port = await listen(t, () => dials++)
    const seeds = [`127.0.0.1:${cluster.node(2).port}`]
    const client = await cluster.client({ seeds, silenceMs: NEVER_MS, deadlineMs: NEVER_MS })
    const before = dials
    const read = client.queue('q').get('a')
    await eventually(() => dials > before)
    const now = performance.now.bind(performance)
    t.mock.method(performance, 'now', () => now() + 0.6 * NEVER_MS)
    assert.equal(await read, undefined)
  }),
)

test('only silence gives a node more time, and broken connections do not', async t => {
  let hangs = false
  const port = await listen(t, socket => hangs || socket.resetAndDestroy())
  let lost = (): void => {}
  const host = { lost: () => lost() } as unknown as NodeHost
  const options = { credentials: credentialsOf({}), chance: () => 0, maxInFlight: 1 }
  const factorAfterLoss = (node: Node): Promise<number> =>
    new Promise(resolve => {
      lost = () => resolve(node.factor)
      node.send(new Call(['GET', 'k'], 'text', NO_SLOT, true, false))
    })
  const refusing = new Node(`127.0.0.1:${port}`, host, { ...options, silenceMs: NEVER_MS })
  assert.deepEqual([await factorAfterLoss(refusing), await factorAfterLoss(refusing)], [1, 1])
  hangs = true
  const silent = new Node(`127.0.0.1:${port}`, host, { ...options, silenceMs: 20 })
  assert.deepEqual([await factorAfterLoss(silent), await factorAfterLoss(silent)], [2, 4])
})
