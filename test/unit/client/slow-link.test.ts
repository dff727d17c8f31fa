// Large writes and replies over a slow link: neither side takes a slow peer for a failed one, and both notice a failed
// one.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Client } from '../../../src/client/client.ts'
import { DeadlineError, InDoubtError } from '../../../src/client/errors.ts'
import { settingsOf } from '../../../src/client/options.ts'
import { bulk, OK } from '../../../src/machine/replies/reply.ts'
import type { GrpcLimits } from '../../../src/server/grpc/clients.ts'
import { GrpcServer } from '../../../src/server/grpc/server.ts'
import { quiet } from '../../support/logger.ts'
import { until } from '../../support/until.ts'
import { FakeBroker } from '../server/grpc/fake-broker.ts'
import { PlayedCluster } from './played-nodes.ts'
import { SlowLink } from './slow-link.ts'

const SILENCE_MS = 600
const BYTES_PER_MS = 1_000
/** Takes the link longer than a node may be silent, and is more than a PING can pass. */
const LARGE = Buffer.alloc(2 * SILENCE_MS * BYTES_PER_MS)
const SILENT = /the node was silent/

type Rig = { readonly client: Client; readonly link: SlowLink; readonly broker: FakeBroker }

/** One node behind a slow link. */
async function slowly(
  scenario: (rig: Rig) => Promise<void>,
  bytesPerMs = BYTES_PER_MS,
  limits?: GrpcLimits,
): Promise<void> {
  const broker = new FakeBroker()
  broker.script = ([name]) => (name === 'GET' ? bulk(LARGE) : OK)
  const options = { host: '127.0.0.1', port: 0, nodeName: 'n1', logger: quiet }
  const door = new GrpcServer(broker, limits === undefined ? options : { ...options, limits })
  const port = await new Promise<number>(resolve => door.listen((_, bound) => resolve(bound)))
  const link = new SlowLink(port, bytesPerMs)
  const address = { host: '127.0.0.1', port: await link.listen() }
  const node = { id: 1, name: 'n1', hostLabel: '', resp: address, grpc: address }
  const shard = { id: 1, voters: [1], ranges: [{ first: 0, last: 16_383 }] }
  broker.view = { ...broker.view, nodes: new Map([[1, node]]), shards: new Map([[1, shard]]) }
  broker.leader = 1
  const seeds = [`127.0.0.1:${address.port}`]
  const client = new Client(settingsOf({ seeds, silenceMs: SILENCE_MS, deadlineMs: 60_000 }))
  try {
    await client.ready()
    await scenario({ client, link, broker })
  } finally {
    await client.close()
    link.close()
    door.kill()
  }
}

const UNMARKED = { marked: false }

test('several large writes arrive once each over a slow link', async () => {
  await slowly(async ({ client, broker }) => {
    const keys = ['a', 'b', 'c']
    const writes = keys.map(key => client.execute(['SET', key, LARGE], UNMARKED))
    assert.deepEqual(await Promise.all(writes), ['OK', 'OK', 'OK'])
    const done = broker.asked.filter(({ args }) => args[0] === 'SET')
    assert.deepEqual(
      done.map(({ args }) => args[1]),
      keys,
    )
    assert.equal(client.stats.lost, 0)
  })
})

test('a large reply arrives over a slow link', async () => {
  await slowly(async ({ client }) => {
    const reply = await client.execute(['GET', 'k'], { as: 'bytes' })
    assert.equal((reply as Buffer).length, LARGE.length)
    assert.equal(client.stats.lost, 0)
  })
})

test('a large message to a subscriber counts as a sign of life', async () => {
  await PlayedCluster.run(1, async cluster => {
    const node = cluster.node(1)
    const link = new SlowLink(node.port, BYTES_PER_MS)
    node.port = await link.listen()
    try {
      const client = await cluster.client()
      const heartbeatMs = SILENCE_MS / 2
      const subscription = client.subscribe({ channels: ['news'], heartbeatMs })
      await until(() => node.asked.length > 0, 'it was asked for')
      node.publish('news', 1, { payload: LARGE })
      for await (const message of subscription) {
        assert.equal('payload' in message && message.payload.length, LARGE.length)
        break
      }
      assert.equal(node.begun, 1)
    } finally {
      link.close()
    }
  })
})

test('a node that hangs during a large write or reply is noticed', async () => {
  for (const args of [
    ['SET', 'k', LARGE],
    ['GET', 'k'],
  ]) {
    await slowly(async ({ client, link }) => {
      const ended = assert.rejects(client.execute(args, UNMARKED))
      setTimeout(() => {
        link.isStuck = true
      }, SILENCE_MS)
      await until(() => client.stats.lost === 1, 'it is noticed')
      await client.close()
      await ended
    })
  }
})

test('a node that hangs is noticed when there is no room for a PING', async () => {
  await slowly(async ({ client, link }) => {
    await client.command('SET', 'k', 'v')
    link.isStuck = true
    const writes = Array.from({ length: 20 }, () => client.execute(['SET', 'k', LARGE], UNMARKED))
    await assert.rejects(Promise.race(writes), SILENT)
    link.close()
    await client.close()
    await Promise.allSettled(writes)
  })
})

test('a write to a node that hangs before it accepts the connection is not in doubt', async () => {
  await slowly(async ({ client, link }) => {
    link.isStuck = true
    const write = client.execute(['SET', 'k', 'v'], { ...UNMARKED, deadlineMs: 2 * SILENCE_MS })
    await assert.rejects(write, DeadlineError)
    assert.ok(client.stats.lost > 0)
  })
})

test('a write that waits for a large one until its deadline is not done', async () => {
  await slowly(async ({ client, broker }) => {
    const large = client.execute(['SET', 'large', LARGE])
    const late = client.execute(['SET', 'late', 'x'], { deadlineMs: SILENCE_MS / 2 })
    await assert.rejects(late, DeadlineError)
    assert.equal(await large, 'OK')
    await client.execute(['SET', 'next', 'x'])
    assert.equal(
      broker.asked.some(({ args }) => args[1] === 'late'),
      false,
    )
  })
})

test('when the connection breaks, only the write that was being sent is in doubt', async () => {
  await slowly(async ({ client, link }) => {
    const writes = ['a', 'b', 'c'].map(key => client.execute(['SET', key, LARGE], UNMARKED))
    const ended = Promise.allSettled(writes)
    setTimeout(() => link.close(), SILENCE_MS / 2)
    await assert.rejects(writes[0] as Promise<unknown>, InDoubtError)
    await client.close()
    const reasons = (await ended).map(end => end.status === 'rejected' && end.reason.name)
    assert.deepEqual(reasons, ['InDoubtError', 'ClosedError', 'ClosedError'])
  })
})

test('a client whose answer to a ping is delayed by its own upload is not cut off', async () => {
  const limits = { keepaliveMs: 100, keepaliveTimeoutMs: 300, streamsMax: 10, messageBytesMax: 1e6 }
  // HTTP/2 lets 64 KiB be on their way, which is twice the time that an answer may take.
  await slowly(
    async ({ client }) => {
      const write = client.execute(['SET', 'k', LARGE.subarray(0, 200_000)], UNMARKED)
      assert.equal(await write, 'OK')
    },
    100,
    limits,
  )
})
