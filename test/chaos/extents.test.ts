// A stream whose old entries are on disk goes through kills, damaged files and a move of its slot, and loses nothing.

import assert from 'node:assert/strict'
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { slotOf } from '../../src/base/slot.ts'
import { fullTest, ONLY_FULL } from '../support/full.ts'
import { until } from '../support/until.ts'
import { Writer } from './actors.ts'
import { LocalCluster, type LocalNode } from './cluster.ts'
import { askAt, Connection, fieldOf, listOf, type Plain, Refused, textOf } from './connection.ts'
import { Load } from './load.ts'
import {
  askFor,
  awaitExtents,
  extentFigure,
  extentNames,
  extentPath,
  WITHIN_MS,
} from './long-stream.ts'
import { slotcast } from './operator.ts'

/** In shard 2 at first. */
const KEY = '{c}orders'
const KiB = 1024
const STORAGE = { extent_bytes: 64 * KiB, extent_cache_bytes: 128 * KiB, scrub_ms: 1_000 }

/** Waits until the stream has got so many more extents. */
async function grow(cluster: LocalCluster, more: number): Promise<void> {
  const before = Number(fieldOf(await awaitExtents(cluster, KEY, 1), 'extents'))
  await awaitExtents(cluster, KEY, before + more)
}

async function killAll(cluster: LocalCluster): Promise<void> {
  // With a snapshot, the oldest entries are only in their files.
  for (const { number } of cluster.nodes) await askAt(cluster.respPort(number), ['BGSAVE'])
  await grow(cluster, 4)
  await Promise.all(cluster.nodes.map(node => node.kill()))
  for (const node of cluster.nodes) node.start()
  await cluster.awaitReady()
}

/** Flips bits at the leader and at a follower, and deletes a file at the other one. */
async function damage(cluster: LocalCluster, names: readonly string[]): Promise<void> {
  const leader = await cluster.leaderOf(KEY)
  const nodeAfter = (steps: number): LocalNode => cluster.node(((leader - 1 + steps) % 3) + 1)
  const [first = '', second = '', third = ''] = names
  const sound = new Map(names.map(name => [name, readFileSync(extentPath(nodeAfter(0), name))]))
  const flip = (node: LocalNode, name: string, at: number): void => {
    const bytes = readFileSync(extentPath(node, name))
    // From the end that the header names, since zeros fill the last page.
    const place = at < 0 ? bytes.readUInt32LE(8) + at : at
    bytes.writeUInt8(bytes.readUInt8(place) ^ 4, place)
    writeFileSync(extentPath(node, name), bytes, { flag: 'r+' })
  }
  // A block of the same file on two nodes, and an index.
  flip(nodeAfter(0), first, 1_000)
  flip(nodeAfter(1), first, 40 * KiB)
  flip(nodeAfter(1), second, -10)
  rmSync(extentPath(nodeAfter(2), third))
  const isWhole = (path: string, bytes: Buffer): boolean =>
    existsSync(path) && readFileSync(path).equals(bytes)
  const areWhole = (): boolean =>
    cluster.nodes.every(node =>
      [...sound].every(([name, bytes]) => isWhole(extentPath(node, name), bytes)),
    )
  // The leader's reader meets the damage. On the followers only the scrubber does.
  assert.ok(listOf(await askFor(cluster, KEY, 'XRANGE', KEY, '-', '+')).length > 0)
  await until(areWhole, 'the files are whole again', WITHIN_MS, 50)
  for (const { number } of cluster.nodes) {
    const isCounted = async (): Promise<boolean> =>
      (await extentFigure(cluster, number, 'extents_repaired_total')) > 0 &&
      (await extentFigure(cluster, number, 'extents_missing')) === 0
    await until(isCounted, `n${number} counts its repairs`, WITHIN_MS, 50)
  }
}

async function moveSlot(cluster: LocalCluster): Promise<void> {
  const operator = await Connection.open(cluster.respPort(1))
  let reply: Plain = null
  const isAsked = async (): Promise<boolean> => {
    reply = await operator.ask(['SLOTCAST', 'MOVE-SLOTS', slotOf(Buffer.from(KEY)), 3], WITHIN_MS)
    return !(reply instanceof Refused)
  }
  await until(isAsked, 'the request is taken', WITHIN_MS, 100)
  const status = ['CLUSTER', 'MIGRATION', 'STATUS', 'ID', Number(fieldOf(reply, 'request_id'))]
  const state = async (): Promise<Plain> => fieldOf(listOf(await operator.ask(status))[0], 'state')
  await until(async () => (await state()) !== 'in_progress', 'the move ends', WITHIN_MS, 20)
  assert.equal(await state(), 'completed')
  operator.close()
}

/** What operators see, once nobody writes. */
async function checkFigures(cluster: LocalCluster): Promise<void> {
  const storage = await awaitExtents(cluster, KEY, 7)
  const figure = (name: string): number => Number(fieldOf(storage, name))
  const onDisk = figure('disk-bytes')
  const length = await askFor(cluster, KEY, 'XLEN', KEY)
  assert.equal(figure('memory-entries') + figure('disk-entries'), length)
  assert.ok(onDisk > figure('memory-bytes'), JSON.stringify(storage))
  const { text } = await slotcast('ctl', 'streams', '--address', cluster.grpcAddress(1))
  assert.match(text, /SIZE +ON-DISK.*\n.*orders.* [\d.]+ [KM]iB +[\d.]+ [KM]iB/)
  const isInStatus = async (): Promise<boolean> => {
    const shards = listOf(
      fieldOf(await askAt(cluster.respPort(1), ['SLOTCAST', 'SHARDS']), 'shards'),
    )
    return shards.some(shard => Number(fieldOf(shard, 'bytes')) > onDisk)
  }
  await until(isInStatus, 'the size of its shard has the bytes on disk', WITHIN_MS, 50)
  for (const { number } of cluster.nodes) {
    const ask = (...args: string[]): Promise<Plain> => askAt(cluster.respPort(number), args)
    assert.doesNotMatch(JSON.stringify(await ask('COMMAND', 'LIST')), /slotcast\./)
    const refusal = await ask('slotcast.close', KEY, '0123456789abcdef', '1')
    assert.match(refusal instanceof Refused ? refusal.text : textOf(refusal), /unknown command/)
  }
}

fullTest('kills, damaged extents and a move lose no entry', { timeout: 300_000 }, async () => {
  await LocalCluster.run({ settings: { storage: STORAGE } }, async cluster => {
    const load = new Load(cluster, [KEY])
    const large = new Writer(cluster, load.notes, KEY, 5, 4 * KiB)
    await load.start()
    large.start()
    const isWritten = (name: string): boolean =>
      cluster.nodes.every(node => existsSync(extentPath(node, name)))
    const written = (): string[] => extentNames(cluster.node(1)).filter(isWritten)
    await until(() => written().length >= 3, 'all nodes have three extents', WITHIN_MS, 50)
    const oldest = written()
    await killAll(cluster)
    await damage(cluster, oldest)
    await moveSlot(cluster)
    await grow(cluster, 2)
    await large.stop()
    await load.stop()
    const line = await load.judge()
    await checkFigures(cluster)
    console.log(`extents: ${line}`)
  })
})

test('two nodes go on with a block that only the third has whole', {
  timeout: 120_000,
  skip: ONLY_FULL,
}, async () => {
  const storage = { extent_bytes: 64 * KiB, log_tail_bytes: 64 * KiB }
  await LocalCluster.run({ settings: { storage } }, async cluster => {
    // The shard may return to its home at any moment.
    const ask = async (...args) => {
      const reply = await askAt(cluster.respPort(await cluster.leaderOf(KEY)), args)
      return reply?.word === 'MOVED' ? ask(...args) : reply
    }
    const [behind, damaged, third] = cluster.nodes
    await behind.kill()
    for (let i = 1; i <= 60; i += 1)
      await askFor(cluster, KEY, 'XADD', KEY, i, 'v', 'x'.repeat(12 * KiB))
    await awaitExtents(cluster, KEY, 6)
    await ask('XGROUP', 'CREATE', KEY, 'g', 0)
    for (const { number } of [damaged, third]) await askAt(cluster.respPort(number), ['SAVE'])
    const [name] = extentNames(damaged)
    const sound = readFileSync(extentPath(damaged, name))
    writeFileSync(extentPath(damaged, name), sound.with(1_000, sound[1_000] ^ 4), { flag: 'r+' })
    await third.kill()
    behind.start()
    await askFor(cluster, KEY, 'SET', `${KEY}:mate`, 1)
    // The other shards elect on their own, and only a ready node shows its warnings.
    await cluster.awaitReady([behind.number, damaged.number])
    for (const { number } of [behind, damaged]) {
      const isReported = async () =>
        /^slotcast_extents_unrepaired\S* 1$/m.test(await cluster.metrics(number))
      await until(isReported, `n${number} reports the damage`, WITHIN_MS, 50)
      const readiness = await fetch(`http://127.0.0.1:${cluster.httpPort(number)}/readyz`)
      assert.match(await readiness.text(), /is damaged here.*start n3/)
    }
    const read = ['XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', KEY, '>']
    for (const command of [read, ['EVAL', 'return redis.call(unpack(ARGV))', 1, KEY, ...read]])
      assert.match((await ask(...command)).text, /^TRYAGAIN .* damaged on disk/)
    assert.equal(await ask('INCR', `${KEY}:mate`), 2)
    third.start()
    const areWhole = () =>
      cluster.nodes.every(node => readFileSync(extentPath(node, name)).equals(sound))
    await until(areWhole, 'the files are whole again', WITHIN_MS, 50)
    assert.equal((await askFor(cluster, KEY, ...read))[0][1].length, 60)
  })
})
