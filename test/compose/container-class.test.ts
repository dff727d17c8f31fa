// `slotcast/testcontainers`: Redis clients, the TypeScript client and browsers reach the node at its mapped ports.

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { before, test } from 'node:test'
import { Redis } from 'ioredis'
import { GenericContainer } from 'testcontainers'
import { connect } from '../../src/client/index.ts'
import { SlotcastContainer } from '../../src/testing/container.ts'
import { noEngine } from './engine.ts'

const ROOT = join(import.meta.dirname, '../..')
const IMAGE = 'slotcast:testcontainers'
const patience = { skip: noEngine, timeout: 900_000 }

before(async () => {
  if (noEngine !== false) return
  await GenericContainer.fromDockerfile(ROOT, 'cluster/Dockerfile').build(IMAGE, {
    deleteOnExit: false,
  })
}, patience)

test('all clients reach the same data, without a password', patience, async () => {
  await using node = await new SlotcastContainer(IMAGE).start()
  const redis = new Redis(node.getRedisUrl(), { retryStrategy: null })
  await redis.xadd('orders', '*', 'item', 'book')
  const client = await connect({ seeds: [node.getGrpcAddress()] })
  assert.equal(await client.command('XLEN', 'orders'), 1)
  await client.close()
  assert.match(await (await fetch(node.getHttpUrl())).text(), /<title>Slotcast/)
})

test('with a password, only those who know it do', patience, async () => {
  await using node = await new SlotcastContainer(IMAGE).withPassword('p@ss word').start()
  const redis = new Redis(node.getRedisUrl(), { retryStrategy: null })
  assert.equal(await redis.lpush('jobs', 'one'), 1)
  await assert.rejects(connect({ seeds: [node.getGrpcAddress()] }), /NOAUTH/)
  assert.match((await node.exec(['slotcast', 'ctl', 'exec', 'LLEN', 'jobs'])).output, /1/)
})
