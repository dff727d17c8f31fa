// Nodes with default settings on small volumes, and a node with little memory. PASS_MIB=2048 runs the long form.

import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fullTest } from '../support/full.ts'
import { until } from '../support/until.ts'
import { Client } from './client.ts'
import { LocalCluster } from './cluster.ts'
import { askAt, Connection, Refused } from './connection.ts'
import { awaitExtents } from './long-stream.ts'
import { withSmallDisk } from './small-disk.ts'

const MiB = 1024 * 1024
const PASS_MIB = Number(process.env['PASS_MIB'] ?? 32)
const VALUE = 'x'.repeat(MiB / 4)
const WITHIN_MS = 60_000
const settings = { storage: { segment_bytes: 64 * MiB } }
const patience = { timeout: 600_000 }

async function healthAt(cluster: LocalCluster, node: number) {
  return JSON.stringify(await askAt(cluster.respPort(node), ['SLOTCAST', 'HEALTH']))
}

function awaitHealth(cluster: LocalCluster, node: number, pattern: RegExp) {
  const matches = async () => pattern.test(await healthAt(cluster, node))
  return until(matches, `health matches ${pattern}`, WITHIN_MS, 100)
}

async function gauge(cluster: LocalCluster, node: number, name: string) {
  return Number(new RegExp(`^${name} (.*)`, 'm').exec(await cluster.metrics(node))?.[1])
}

fullTest(
  'a full node, leader of one shard and follower of another, is paused and catches up',
  patience,
  t =>
    withSmallDisk(t, 400, (disk, directory) =>
      LocalCluster.run({ settings, dataDirs: { 1: join(directory, 'n1') } }, async cluster => {
        const keys = (await cluster.keyOfEach('orders')).slice(0, 2)
        const client = new Client(cluster)
        let longestMs = 0
        const add = async (key: string) => {
          const since = performance.now()
          const args = ['XADD', key, 'MAXLEN', 200, '*', 'v', VALUE]
          const isTaken = async () =>
            typeof (await client.perform({ args, key, expects: ['MISCONF'] })).reply === 'string'
          await until(isTaken, 'a write is taken', 10_000, 50)
          longestMs = Math.max(longestMs, performance.now() - since)
        }
        const pass = async (mib: number) => {
          for (let i = 0; i < 2 * mib; i += 1) await Promise.all(keys.map(add))
        }
        await pass(24)
        for (const key of keys) await awaitExtents(cluster, key, 1)
        {
          using _ = disk.keepFull(Number(process.env['LEFT_MIB'] ?? 0) * MiB)
          while (!/n1 is paused.*enlarge its volume/.test(await healthAt(cluster, 3))) await pass(1)
          await pass(PASS_MIB)
          for (const node of [2, 3]) {
            await askAt(cluster.respPort(node), ['SAVE'])
            assert.doesNotMatch(cluster.node(node).log, /sending a snapshot/)
            assert.ok((await gauge(cluster, node, 'slotcast_wal_segments')) < 16)
          }
          const used = await gauge(cluster, 1, 'slotcast_memory_used_bytes')
          console.log(
            `the longest write took ${longestMs.toFixed()} ms; n1 uses ${(used / MiB).toFixed()} MiB`,
          )
        }
        const since = performance.now()
        await awaitHealth(cluster, 3, /"healthy",1/)
        const reader = await Connection.open(cluster.respPort(1))
        await reader.ask(['READONLY'], WITHIN_MS)
        for (const key of keys) {
          const args = ['XREVRANGE', key, '+', '-', 'COUNT', '1']
          const { reply } = await client.perform({ args, key })
          const hasIt = async () =>
            JSON.stringify(await reader.ask(args, WITHIN_MS)) === JSON.stringify(reply)
          await until(hasIt, 'n1 has the last entry', WITHIN_MS, 100)
        }
        const snapshots = cluster.node(1).log.split('snapshot received').length - 1
        console.log(
          `caught up in ${(performance.now() - since).toFixed()} ms, with ${snapshots} snapshots`,
        )
        assert.ok(snapshots <= 2 * keys.length)
        reader.close()
        client.close()
      }),
    ),
)

fullTest('a single node whose disk was full takes writes again without a restart', patience, t =>
  withSmallDisk(t, 248, (_, directory) =>
    LocalCluster.run(
      { nodes: 1, noSlots: true, settings, dataDirs: { 1: join(directory, 'n1') } },
      async cluster => {
        const connection = await Connection.open(cluster.respPort(1))
        const push = () => connection.ask(['RPUSH', 'list', VALUE], 10_000)
        for (let round = 0; round < 2; round += 1) {
          let length = 0
          for (let refused = 0; refused < 12;) {
            const reply = await push()
            refused = reply instanceof Refused ? refused + 1 : 0
            if (reply instanceof Refused) assert.equal(reply.word, 'MISCONF')
            else length = Number(reply)
            if (refused > 0) await sleep(100)
          }
          assert.ok(length > 200, `${length} values`)
          assert.equal(await connection.ask(['DEL', 'list'], 10_000), 1)
          const since = performance.now()
          await until(async () => (await push()) === 1, 'a write is taken', 10_000, 50)
          console.log(
            `full at ${length / 4} MiB, free after ${(performance.now() - since).toFixed()} ms`,
          )
        }
        connection.close()
      },
    ),
  ),
)

fullTest('OOM, health and /readyz name a node whose memory is too small', patience, () =>
  LocalCluster.run({ node: { memory_bytes: '2gb' } }, async cluster => {
    const key = (await cluster.keyOfEach('list'))[0] as string
    const small = cluster.node(3)
    const file = small.files[1] as string
    await small.kill()
    writeFileSync(file, readFileSync(file, 'utf8').replace('2gb', '256mb'))
    const client = new Client(cluster)
    const ask = async (...args: string[]) => (await client.perform({ args, key })).reply
    for (let i = 0; i < 256; i += 1) await ask('RPUSH', key, VALUE, VALUE, VALUE, VALUE)
    small.start()
    await awaitHealth(cluster, 1, /n3: its memory is full.*node.memory_bytes/)
    assert.match(
      JSON.stringify(await ask('RPUSH', key, 'x')),
      /OOM command not allowed.*memory of n3 is full.*node.memory_bytes/,
    )
    const isUnready = async () =>
      /does not fit this node.*256 MiB/.test((await cluster.readiness(3)) ?? '')
    await until(isUnready, 'n3 is not ready', WITHIN_MS, 100)
    console.log(await cluster.readiness(3))
    await small.kill()
    await until(
      async () => typeof (await ask('RPUSH', key, 'x')) === 'number',
      'the others go on',
      10_000,
      100,
    )
    client.close()
  }),
)
