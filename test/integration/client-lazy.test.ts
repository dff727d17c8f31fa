// A client that is made while no node can be reached.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createConnection, createServer } from 'node:net'
import { pipeline } from 'node:stream'
import { test } from 'node:test'
import { connect } from '../../src/client/index.ts'
import { startCluster } from '../../src/testing/cluster.ts'
import { until } from '../support/until.ts'

test('a lazy client waits for its first node', { timeout: 120_000 }, async t => {
  let target = 0
  const door = createServer(socket => {
    if (target === 0) socket.destroy()
    else pipeline(socket, createConnection(target, '127.0.0.1'), socket, () => {})
  })
  await once(door.listen(0, '127.0.0.1').unref(), 'listening')
  const seed = `127.0.0.1:${door.address().port}`
  const open = async (options = {}) => {
    const client = await connect(`slotcast://${seed}`, { lazy: true, ...options })
    t.after(() => client.close())
    return client
  }

  const impatient = await open({ deadlineMs: 200 })
  const idle = impatient.work(['other'], () => {})
  const failure = { name: 'DeadlineError' }
  await assert.rejects(impatient.queue('mail').add(1), failure)
  await assert.rejects(impatient.queue('mail').get('a'), failure)
  await assert.rejects(impatient.command('PING'), failure)
  await assert.rejects(impatient.ready(), failure)
  await impatient.close()
  await idle.done

  const client = await open({ deadlineMs: 60_000 })
  const seen = []
  client.work(['mail'], job => void seen.push(job.data))
  const subscription = client.subscribe({ channels: ['news'] })
  const consumer = client.consume({ group: 'g', consumer: 'c', streams: ['orders'] })
  const waiting = Promise.all([
    client.queue('mail').add('ann'),
    client.streams.append('orders', { item: 'book' }),
    subscription.ready,
    consumer.next(),
  ])
  await using cluster = await startCluster({ nodes: 1 })
  target = Number(cluster.seeds[0].split(':')[1])
  await waiting
  await until(() => seen.length > 0, 'the job runs', 30_000)
  assert.deepEqual(seen, ['ann'])
  await client.close()
})

test('a lazy client that has reached no node says why', async t => {
  const closed = createServer().listen(0, '127.0.0.1')
  await once(closed, 'listening')
  const seed = `127.0.0.1:${closed.address().port}`
  await once(closed.close(), 'close')
  const client = await connect(seed, { lazy: true, deadlineMs: 1_000 })
  t.after(() => client.close())
  const namesSeed = ({ message }) => message.includes(`ECONNREFUSED ${seed}`)
  await assert.rejects(client.queue('mail').add(1), namesSeed)
  await assert.rejects(client.command('PING'), namesSeed)
})
