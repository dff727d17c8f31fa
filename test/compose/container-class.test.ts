// `slotcast/testcontainers`: Redis clients, the TypeScript client and browsers reach the node at its mapped ports.

import assert from 'node:assert/strict'
import { before, test } from 'node:test'
import { Redis } from 'ioredis'
import { GenericContainer, Wait } from 'testcontainers'
import { connect } from '../../src/client/index.ts'
import { SlotcastContainer } from '../../src/testing/container.ts'
import { fullTest } from '../support/full.ts'
import { buildImage, noEngine } from './engine.ts'

const patience = { skip: noEngine, timeout: 900_000 }

let image = ''

before(async () => {
  if (noEngine === false) image = await buildImage()
}, patience)

test('all clients reach the same data, without a password', patience, async () => {
  await using node = await new SlotcastContainer(image).start()
  const redis = new Redis(node.getRedisUrl(), { retryStrategy: null })
  await redis.xadd('orders', '*', 'item', 'book')
  const client = await connect({ seeds: [node.getGrpcAddress()] })
  assert.equal(await client.command('XLEN', 'orders'), 1)
  await client.close()
  assert.match(await (await fetch(node.getHttpUrl())).text(), /<title>Slotcast/)
  const program = `
    import { connect } from 'slotcast/client'
    const client = await connect('${node.getInternalGrpcAddress()}', { connectMs: 10_000 })
    await client.command('XADD', 'orders', '*', 'from', 'container')
    await client.close()`
  await using _other = await new GenericContainer(image)
    .withEntrypoint(['node', '--input-type=module', '--eval', program])
    .withWaitStrategy(Wait.forOneShotStartup())
    .start()
  assert.equal(await redis.xlen('orders'), 2)
})

fullTest('with a password, only those who know it do', patience, async () => {
  await using node = await new SlotcastContainer(image).withPassword('p@ss word').start()
  const redis = new Redis(node.getRedisUrl(), { retryStrategy: null })
  assert.equal(await redis.lpush('jobs', 'one'), 1)
  await assert.rejects(connect({ seeds: [node.getGrpcAddress()] }), /NOAUTH/)
  assert.match((await node.exec(['slotcast', 'ctl', 'exec', 'LLEN', 'jobs'])).output, /1/)
})
