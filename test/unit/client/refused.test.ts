// Nodes that do not let calls begin, because the login is wrong or they are starting.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { protectedMode } from '../../../src/broker/refusals.ts'
import { DeadlineError, InDoubtError, ReplyError } from '../../../src/client/errors.ts'
import { until } from '../../support/until.ts'
import { PlayedCluster } from './played-nodes.ts'

const WRONG = 'WRONGPASS invalid username-password pair or user is disabled.'
const isWrong = (error: unknown): boolean =>
  error instanceof ReplyError && error.code === 'WRONGPASS' && !error.retryable

test('connect with a wrong login, or without the right to the map, says so', async () => {
  const others = ['NOAUTH Authentication required.', 'NOPERM User u has none', 'DENIED no password']
  await PlayedCluster.run(2, async cluster => {
    for (const refusal of [WRONG, ...others]) {
      for (const node of cluster.nodes) node.refusal = refusal
      await assert.rejects(cluster.client({ connectMs: 800 }), new ReplyError(refusal))
    }
    for (const node of cluster.nodes) node.refusal = 'LOADING The node does not know its users yet'
    await assert.rejects(cluster.client({ connectMs: 800 }), DeadlineError)
  })
})

test('when a password changes and connections break, everything fails with that reason', async () => {
  await PlayedCluster.run(2, async cluster => {
    const client = await cluster.client({ deadlineMs: 500, producer: { id: 'p', epoch: 1 } })
    assert.equal(await client.command('SET', 'k', 'v'), 'n1')
    const consumer = client.consume({ group: 'g', consumer: 'c', streams: ['s'], stopMs: 10 })
    const subscription = client.subscribe({ channels: ['c'] })
    await subscription.ready
    await until(() => cluster.node(1).consumed.length > 0, 'it consumes')
    for (const node of cluster.nodes) {
      node.refusal = WRONG
      node.hangUp()
    }
    const reads = [client.command('GET', 'k'), consumer.next(), subscription.next()]
    const failed = Promise.all(reads.map(one => assert.rejects(one as Promise<unknown>, isWrong)))
    // The first may have been on its way when the connection broke.
    await client.command('SET', 'k', 'v').catch(() => {})
    await assert.rejects(client.execute(['SET', 'k', 'v'], { marked: false }), isWrong)
    await failed
    const count = (what: 'streams' | 'watches'): number =>
      cluster.nodes.reduce((sum, node) => sum + node[what], 0)
    const [streams, watches] = [count('streams'), count('watches')]
    assert.ok(streams > 2, 'refused calls count')
    // The pause before it is longer than theirs would be.
    await until(() => count('watches') > watches, 'the map is asked for again', 30_000)
    assert.equal(count('streams'), streams, 'they are not tried for ever')
  })
})

test('a write in doubt whose login is refused then is neither lost, nor reported as refused', async () => {
  await PlayedCluster.run(1, async cluster => {
    const node = cluster.node(1)
    for (const deadlineMs of [1_000, 10_000]) {
      // Each refusal makes the pause of a client longer.
      const client = await cluster.client()
      await client.command('SET', 'k', 'v')
      const before = node.heard
      node.isMute = true
      const write = client.execute(['INCR', 'n'], { deadlineMs })
      const inDoubt = assert.rejects(write, InDoubtError)
      inDoubt.catch(() => {})
      await until(() => node.heard > before, 'it is sent')
      const { lost } = client.stats
      const { refused } = node
      node.refusal = WRONG
      node.hangUp()
      await until(() => client.stats.lost > lost, 'the connection broke')
      node.isMute = false
      // The time is too short for another attempt.
      if (deadlineMs === 1_000) await inDoubt
      else await until(() => node.refused > refused + 2, 'the client is refused')
      node.refusal = ''
      if (deadlineMs > 1_000) assert.equal(await write, 'n1')
      await client.close()
    }
  })
})

test('a write that meets a starting node is sent again, also without a producer number', async () => {
  await PlayedCluster.run(1, async cluster => {
    const client = await cluster.client()
    const node = cluster.node(1)
    node.refusal = 'LOADING The node does not know its users yet'
    const write = client.execute(['SET', 'k', 'v'], { marked: false })
    await until(() => node.refused > 2, 'it is tried')
    node.refusal = ''
    assert.equal(await write, 'n1')
    assert.equal(node.commands, 1)
  })
})

test('a write that meets protected mode was not done, and says so', async () => {
  await PlayedCluster.run(1, async cluster => {
    const client = await cluster.client({ deadlineMs: 500 })
    const node = cluster.node(1)
    node.refusal = protectedMode.text
    await assert.rejects(
      client.execute(['SET', 'k', 'v'], { marked: false }),
      new ReplyError(protectedMode.text),
    )
    assert.equal(node.commands, 0)
  })
})

test('a session that is refused leaves the calls of the others alone', async () => {
  await PlayedCluster.run(1, async cluster => {
    const client = await cluster.client()
    const node = cluster.node(1)
    await client.command('SET', 'k', 'v')
    node.isMute = true
    const write = client.execute(['SET', 'k', 'v'], { marked: false })
    await until(() => node.heard === 2, 'the write is there')
    node.refusal = WRONG
    const pop = client.command('BLPOP', 'k', 0)
    await until(() => node.refused > 0, 'the session of the blocking call is refused')
    node.refusal = ''
    node.isMute = false
    assert.deepEqual(await Promise.all([write, pop]), ['n1', 'n1'])
    assert.equal(client.stats.lost, 0)
  })
})
