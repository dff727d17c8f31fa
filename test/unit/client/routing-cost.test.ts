// How much a slow or failed node delays a call: one redirect, or one timeout.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { until } from '../../support/until.ts'
import { PlayedCluster } from './played-nodes.ts'

const SILENCE_MS = 300
/** Beyond a timeout: looking for the leader, jitter, a machine that is busy. */
const SLACK_MS = 700

/** Makes `leader` lead, and waits until the new map has arrived. */
async function lead(cluster: PlayedCluster, leader: string): Promise<void> {
  cluster.lead(leader)
  await new Promise(resolve => setTimeout(resolve, 50))
}

test('a node that hangs delays its calls by one timeout, and later ones not at all', async () => {
  await PlayedCluster.run(3, async cluster => {
    const client = await cluster.client({ silenceMs: SILENCE_MS })
    assert.equal(await client.command('SET', 'k', 'v'), 'n1')
    cluster.node(1).isMute = true
    const since = performance.now()
    const calls = Array.from({ length: 50 }, () => client.command('SET', 'k', 'v'))
    await new Promise(resolve => setTimeout(resolve, 50))
    // The other nodes elect a leader and push the new map. The node that hangs may be the one that pushes it, and does
    // not.
    cluster.node(1).watchers.clear()
    cluster.lead('n2')
    const answers = await Promise.all(calls)
    const ms = performance.now() - since
    assert.ok(answers.every(answer => answer === 'n2'))
    assert.ok(ms < SILENCE_MS + SLACK_MS, `${Math.round(ms)} ms`)
    assert.equal(client.stats.lost, 1)
    assert.equal(client.stats.redirects, 0)
    const later = performance.now()
    assert.equal(await client.command('SET', 'k', 'v'), 'n2')
    assert.ok(performance.now() - later < SILENCE_MS)
    assert.equal(client.stats.lost, 1)
    const questions = cluster.nodes.reduce((sum, node) => sum + node.questions, 0)
    assert.ok(questions <= 1, `${questions} questions for the map`)
  })
})

test('silence after a redirect is not blamed on the redirect', async () => {
  await PlayedCluster.run(2, async cluster => {
    const client = await cluster.client()
    assert.equal(await client.command('SET', 'k', 'v'), 'n1')
    cluster.node(1).redirectTo = 'n2'
    cluster.node(2).isMute = true
    await assert.rejects(client.execute(['SET', 'k', 'v'], { deadlineMs: 1_000 }), /no answer came/)
  })
})

test('a former leader costs one redirect, and later calls none', async () => {
  await PlayedCluster.run(2, async cluster => {
    const client = await cluster.client()
    assert.equal(await client.command('SET', 'k', 'v'), 'n1')
    cluster.node(1).redirectTo = 'n2'
    assert.equal(await client.command('SET', 'k', 'v'), 'n2')
    const some = Array.from({ length: 20 }, () => client.command('SET', 'k', 'v'))
    assert.ok((await Promise.all(some)).every(answer => answer === 'n2'))
    assert.equal(client.stats.redirects, 1)
    assert.equal(client.stats.retries, 0)
    assert.equal(
      cluster.nodes.reduce((sum, { questions }) => sum + questions, 0),
      0,
    )
  })
})

test('a client that is pushed the map does not ask for it while there is no leader, and uses each push at once', async () => {
  await PlayedCluster.run(2, async cluster => {
    const client = await cluster.client({ deadlineMs: 5_000 })
    assert.equal(await client.command('SET', 'k', 'v'), 'n1')
    await lead(cluster, '')
    const calls = Array.from({ length: 50 }, () => client.command('SET', 'k', 'v'))
    await new Promise(resolve => setTimeout(resolve, 300))
    cluster.lead('n2')
    assert.ok((await Promise.all(calls)).every(answer => answer === 'n2'))
    // Nor afterwards.
    await new Promise(resolve => setTimeout(resolve, 1_100))
    assert.equal(client.stats.questions, 0)
    assert.equal(client.stats.watches, 1)
    // A push that never comes is not waited for.
    await lead(cluster, '')
    cluster.leader = 'n1'
    assert.equal(await client.command('SET', 'k', 'v'), 'n1')
    assert.equal(client.stats.questions, 1)
    assert.equal(client.stats.watches, 2)
  })
})

test('a client leaves the node that pushes its map for one that knows more leaders', async () => {
  await PlayedCluster.run(2, async cluster => {
    const client = await cluster.client({ deadlineMs: 5_000 })
    const watches = () => cluster.nodes.map(node => node.watches)
    await until(() => watches().includes(1), 'a node pushes the map')
    await lead(cluster, '')
    const call = client.command('SET', 'k', 'v')
    await until(() => cluster.nodes.some(node => node.questions > 0), 'the other node is asked')
    await new Promise(resolve => setTimeout(resolve, 100))
    assert.equal(client.stats.watches, 1)
    cluster.leader = 'n2'
    assert.equal(await call, 'n2')
    assert.equal(client.stats.watches, 2)
    await until(() => watches().join() === '1,1', 'the other node pushes the map')
  })
})

test('a leader that is cut off does not keep a client whose map still names it', async () => {
  await PlayedCluster.run(2, async cluster => {
    const client = await cluster.client({ deadlineMs: 5_000 })
    await until(() => cluster.nodes.some(node => node.watches > 0), 'a node pushes the map')
    assert.equal(await client.command('SET', 'k', 'v'), 'n1')
    cluster.node(1).isCutOff = true
    cluster.leader = 'n2'
    assert.equal(await client.command('SET', 'k', 'v'), 'n2')
  })
})

test('in a long outage a client asks less and less often', async () => {
  await PlayedCluster.run(1, async cluster => {
    const client = await cluster.client({ deadlineMs: 4_000 })
    await lead(cluster, '')
    await assert.rejects(client.command('SET', 'k', 'v'))
    assert.ok(client.stats.questions <= 7, `${client.stats.questions} questions in 4 s`)
  })
})

test('a node that stays slow is given up less and less often; after an answer the first timeout applies again', async () => {
  await PlayedCluster.run(1, async cluster => {
    const client = await cluster.client({ silenceMs: 100 })
    cluster.node(1).isMute = true
    await assert.rejects(client.execute(['GET', 'k'], { deadlineMs: 4_000 }))
    const { lost } = client.stats
    // If the timeout did not grow: about one each 150 ms.
    assert.ok(lost >= 2 && lost <= 6, `${lost} connections were given up in 4 s`)
    cluster.node(1).isMute = false
    assert.equal(await client.command('GET', 'k'), 'n1')
    cluster.node(1).isMute = true
    const call = client.command('GET', 'k')
    await new Promise(resolve => setTimeout(resolve, 400))
    assert.ok(client.stats.lost > lost, 'an answer makes it a well node again')
    cluster.node(1).isMute = false
    assert.equal(await call, 'n1')
  })
})
