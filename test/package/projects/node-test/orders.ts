// The tests of an application that has installed the package.

import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { test } from 'node:test'
import { type Client, connect } from 'slotcast/client'
import { startCluster, type TestNode } from 'slotcast/testing'

interface Order {
  item: string
}

test('an order survives the death of its leader', async () => {
  let dataDir = ''
  {
    await using cluster = await startCluster()
    dataDir = cluster.dataDir
    const client: Client = await cluster.connect()
    const order: Order = { item: 'book' }
    await client.streams.append('orders', order)
    // @ts-expect-error: a queue knows its data
    await client.queue<Order>('invoices').add({ item: 1 })
    const killed: TestNode = await cluster.killLeader('orders')
    assert.ok(cluster.nodes.includes(killed))
    assert.equal(await client.command('XLEN', 'orders'), 1)
  }
  assert.equal(existsSync(dataDir), false)
})

test('a cluster that is not stopped does not keep the tests from ending', async () => {
  // @ts-expect-error: the types know the sizes
  await assert.rejects(startCluster({ nodes: 2 }), /nodes must be/)
  const { seeds } = await startCluster({ nodes: 1 })
  const client = await connect({ seeds })
  assert.equal(await client.command('PING'), 'PONG')
  await client.close()
})
