// A full disk: whoever has room leads. Where nobody has, what grows is
// refused with a clear error, what shrinks and what reads goes on. The nodes live, and
// recover when space returns.
//
// The data of one node, or of all, stands on a small file system in memory; a file beside
// the data takes the space and gives it back.

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fullTest } from '../support/full.ts'
import { GROUP } from './actors.ts'
import { Client } from './client.ts'
import { LocalCluster } from './cluster.ts'
import { entriesOf, listOf, type Plain, Refused, readEntriesOf } from './connection.ts'
import { Load } from './load.ts'
import { withSmallDisk } from './small-disk.ts'

const MiB = 1024 * 1024
const SIZE_MIB = 64
const settings = {
  storage: {
    segment_bytes: 2 * MiB,
    snapshot_log_bytes: 2 * MiB,
    log_tail_bytes: 1 * MiB,
    disk_reserve_bytes: 12 * MiB,
  },
}

async function replyOf(client: Client, key: string, args: readonly (string | number)[]) {
  const { reply } = await client.perform({ args, key, expects: ['MISCONF'] })
  return reply
}

/** Asks again and again until the reply is as wanted. */
async function until(ask: () => Promise<Plain>, wanted: (reply: Plain) => boolean): Promise<Plain> {
  for (let i = 0; i < 200; i += 1) {
    const reply = await ask()
    if (wanted(reply)) return reply
    await sleep(100)
  }
  assert.fail('never came about')
}

const isFull = (reply: Plain): boolean => reply instanceof Refused && reply.word === 'MISCONF'

/** What a leader with a full disk refuses, and what it goes on doing. @returns how many entries are left */
async function checkLeader(client: Client, key: string): Promise<number> {
  const ask = (...args: (string | number)[]): Promise<Plain> => replyOf(client, key, args)
  const add = (): Promise<Plain> => ask('XADD', key, '*', 'v', 'x')
  const refused = await until(add, isFull)
  assert.match((refused as Refused).text, /disk of this node is full/)
  const before = entriesOf(await ask('XRANGE', key, '-', '+'))
  const got = readEntriesOf(
    await ask('XREADGROUP', 'GROUP', GROUP, 'me', 'COUNT', 4, 'STREAMS', key, '>'),
  )
  assert.equal(got.length, 4, 'deliveries go on')
  assert.equal(await ask('XACK', key, GROUP, ...got.map(({ id }) => id)), 4)
  assert.equal(await ask('XDEL', key, before[5]?.id ?? ''), 1)
  assert.equal(await ask('XLEN', key), before.length - 1)
  assert.equal(await ask('XTRIM', key, 'MAXLEN', before.length - 3), 2)
  assert.equal(listOf(await ask('XREAD', 'COUNT', 2, 'STREAMS', key, '0')).length, 1)
  assert.ok(isFull(await ask('XGROUP', 'CREATE', key, 'other', '0')), 'a new group grows')
  assert.ok(isFull(await add()), 'it is still refused')
  return before.length - 3
}

/** Whether a node says of itself that its disk is nearly full. */
async function knowsFullDisk(cluster: LocalCluster, node: number): Promise<boolean> {
  const health = await fetch(`http://127.0.0.1:${cluster.httpPort(node)}/readyz`)
  return (await health.text()).includes('disk is nearly full')
}

/**
 * Waits until each node has looked at its disk. The first to look hands its shards to the
 * others, which accept what grows until they look as well.
 */
async function allKnowFullDisks(cluster: LocalCluster): Promise<void> {
  for (const node of [1, 2, 3]) while (!(await knowsFullDisk(cluster, node))) await sleep(20)
}

const patience = { timeout: 240_000 }

fullTest(
  'where all disks are full a leader refuses what grows, and nothing else',
  patience,
  async t => {
    await withSmallDisk(t, SIZE_MIB, async (disk, directory) => {
      const dataDirs = {
        1: join(directory, 'n1'),
        2: join(directory, 'n2'),
        3: join(directory, 'n3'),
      }
      await LocalCluster.run({ settings, dataDirs }, async cluster => {
        const own = (await cluster.keyOfEach('orders'))[0] as string
        const client = new Client(cluster)
        const ask = (...args: (string | number)[]): Promise<Plain> => replyOf(client, own, args)
        assert.equal(await ask('XGROUP', 'CREATE', own, GROUP, '0', 'MKSTREAM'), 'OK')
        for (let i = 0; i < 20; i += 1) await ask('XADD', own, '*', 'v', `${i}`)
        disk.fill(8 * MiB)
        await allKnowFullDisks(cluster)
        const left = await checkLeader(client, own)
        assert.equal(await ask('XLEN', own), left)
        disk.empty()
        await until(
          () => ask('XADD', own, '*', 'v', 'again'),
          reply => typeof reply === 'string',
        )
        client.close()
      })
    })
  },
)

fullTest('a node whose disk is full leaves its shard to others, and lives', patience, async t => {
  await withSmallDisk(t, SIZE_MIB, async (disk, directory) => {
    await LocalCluster.run({ settings, dataDirs: { 1: join(directory, 'n1') } }, async cluster => {
      const keys = await cluster.keyOfEach('orders')
      // A key of the shard that the node leads, and none that the load uses.
      const own = `full{${keys[0]}}`
      const client = new Client(cluster)
      disk.fill(4 * MiB)
      const begun = performance.now()
      const add = (): Promise<Plain> => replyOf(client, own, ['XADD', own, '*', 'v', 'x'])
      // Commands that are refused meanwhile were certainly not executed. Then another node leads.
      while (cluster.node(1).isRunning && !(await knowsFullDisk(cluster, 1))) await add()
      await until(add, reply => typeof reply === 'string')
      const handedOver = performance.now() - begun
      // Now nothing at all is left, and all shards go on growing: their majority has room.
      disk.fill(0)
      const load = new Load(cluster, keys)
      await load.start()
      const big = `big{${keys[0]}}`
      const pad = 'x'.repeat(64 * 1024)
      for (let i = 0; i < 200; i += 1)
        assert.equal(typeof (await replyOf(client, big, ['XADD', big, '*', 'v', pad])), 'string')
      assert.ok(cluster.node(1).isRunning, 'the node lives')
      disk.empty()
      client.close()
      await load.stop()
      const verdict = await load.judge()
      console.log(`a full disk: handed over after ${handedOver.toFixed()} ms; ${verdict}`)
    })
  })
})
