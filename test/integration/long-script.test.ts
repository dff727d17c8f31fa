// A script that never ends holds its own shard and nothing else, and is undone.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { slotOfKey } from '../../src/base/slot.ts'
import { LocalCluster } from '../chaos/cluster.ts'
import { Connection, listOf, Refused, textOf } from '../chaos/connection.ts'
import { ONLY_FULL } from '../support/full.ts'
import { until } from '../support/until.ts'

const NODES = [1, 2, 3]
const WAIT_MS = 120_000
const ENDLESS = `for i = 1, 42000 do redis.call('RPUSH', KEYS[1], i) end
  while true do redis.call('LSET', KEYS[1], -1, 'x') end`

test('other shards, PING and heartbeats go on during an endless script', {
  skip: ONLY_FULL,
  timeout: 240_000,
}, async () => {
  await LocalCluster.run({ nodes: 3, settings: { shards: 6 } }, async cluster => {
    const open = node => Connection.open(cluster.respPort(node))
    const nodes = await Promise.all(NODES.map(open))
    const terms = () =>
      Promise.all(
        NODES.map(async node => (await cluster.metrics(node)).match(/^slotcast_shard_term.*/gm)),
      )
    // A node that starts late gets its shards only after a while.
    const areAtHome = async () => {
      const ranges = listOf(await nodes[0].ask(['CLUSTER', 'SLOTS']))
      const ports = ranges.map(range => range[2][1])
      return NODES.every(node => ports.filter(port => port === cluster.respPort(node)).length === 2)
    }
    await until(areAtHome, 'each node leads two shards', WAIT_MS, 50)
    await cluster.awaitReady()
    // More than two election timeouts.
    for (const node of nodes) await node.ask(['CONFIG', 'SET', 'script-work-max', '2500'])
    const [own] = nodes
    const led = []
    for (let i = 0; i < 60; i += 1)
      if (!((await own.ask(['SET', `k${i}`, '0'])) instanceof Refused)) led.push(`k${i}`)
    led.sort((a, b) => slotOfKey(a) - slotOfKey(b))
    const [held, other] = [`{${led[0]}}list`, led.at(-1)]
    const before = await terms()
    assert.ok(before.every(each => each.length > 1))

    const [writer, computer] = await Promise.all([1, 2].map(open))
    let isRunning = true
    const replies = Promise.all([
      writer.ask(['EVAL', ENDLESS, '1', held], WAIT_MS).finally(() => {
        isRunning = false
      }),
      computer.ask(['EVAL', 'while true do end', '0'], WAIT_MS),
    ])
    let writes = 0
    while (isRunning) {
      writes += 1
      assert.equal(await own.ask(['INCR', other], WAIT_MS), writes)
      for (const node of nodes) assert.equal(textOf(await node.ask(['PING'], WAIT_MS)), 'PONG')
      // It reads figures of the held shard.
      await own.ask(['INFO', 'everything'], WAIT_MS)
      await cluster.metrics(1)
    }
    for (const { text } of await replies)
      assert.equal(text, 'ERR script stopped after 2500000000 units of work; nothing was changed')
    assert.ok(writes > 5, `${writes} writes were answered meanwhile`)
    assert.equal(await own.ask(['EXISTS', held], WAIT_MS), 0)
    assert.deepEqual(await terms(), before)
    assert.match(
      (await own.ask(['EVAL', ENDLESS, '1', held])).text,
      /did not run: it was just stopped/,
    )

    const kill = async (name = 'SCRIPT') => {
      const reply = await own.ask([name, 'KILL'])
      return reply instanceof Refused ? reply.text.split(' ')[0] : textOf(reply)
    }
    assert.equal(await kill(), 'NOTBUSY')
    const alone = writer.ask(['EVAL', 'while true do end', '0'], WAIT_MS)
    await until(async () => (await kill()) === 'OK', 'a script without keys is killed', WAIT_MS, 5)
    assert.match((await alone).text, /Script killed by user/)
    writer.ask(['EVAL', 'while true do end', '1', held], WAIT_MS).catch(() => {})
    await until(
      async () => (await kill('FUNCTION')) === 'UNKILLABLE',
      'one with keys is not',
      WAIT_MS,
      5,
    )
    for (const connection of [...nodes, writer, computer]) connection.close()
  })
})
