// A majority of the disks is damaged or gone: the cluster refuses, and `slotcast recover` makes it start again.

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { cpSync, existsSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { ONLY_FULL } from '../support/full.ts'
import { PROGRAM } from '../support/program.ts'
import { LocalCluster } from './cluster.ts'
import { append, awaitEqual, exchange, said, slotcast } from './operator.ts'
import { NewestSegment } from './wal-files.ts'

const settings = { storage: { segment_bytes: 4 * 1024 * 1024 } }

test('two of three logs with flipped bits: refused, planned, recovered, and told until acknowledged', {
  timeout: 300_000,
  skip: ONLY_FULL,
}, async () => {
  await LocalCluster.run({ settings }, async cluster => {
    const keys = await cluster.keyOfEachShard('orders')
    const before = await append(cluster, keys, 200)
    const dirs = cluster.nodes.map(node => node.dataDir)
    const out = join(cluster.directory, 'new')
    assert.match((await slotcast('recover', 'plan', ...dirs)).text, /n1 is in use by/)
    for (const node of cluster.nodes) await node.terminate()
    const healthy = await slotcast('recover', 'plan', ...dirs)
    assert.match(healthy.text, /Nothing is lost/)
    assert.equal(healthy.code, 0)

    for (const number of [1, 2]) {
      const segment = new NewestSegment(cluster.node(number).dataDir)
      const hit = segment.records[segment.records.length >> 1]
      segment.flip((hit?.next ?? 0) - 9)
    }
    for (const node of cluster.nodes) node.start()
    await said(() => cluster.readiness(1), /damaged.*slotcast recover/)
    await sleep(3_000)
    assert.notEqual(await cluster.readiness(3), null)
    for (const node of cluster.nodes) await node.kill()

    const plan = await slotcast('recover', 'plan', ...dirs)
    assert.match(plan.text, /NO MAJORITY/)
    assert.equal(plan.code, 10)
    const apply = ['recover', 'apply', '--out', out]
    const unasked = await slotcast(...apply, ...dirs)
    assert.match(unasked.text, /then pass --accept-loss/)
    assert.ok(!existsSync(out))
    const done = await slotcast(...apply, '--accept-loss', ...dirs)
    assert.equal(done.code, 0, done.text)
    assert.match((await slotcast(...apply, ...dirs)).text, /new exists/)

    exchange(cluster.nodes, out)
    // With a majority of them: no copy is taken for an old one.
    for (const number of [1, 2]) cluster.node(number).start()
    await cluster.awaitReady([1, 2])
    cluster.node(3).start()
    await cluster.awaitReady()
    await awaitEqual(cluster, before)

    const address = ['--address', cluster.grpcAddress(2)]
    const status = await slotcast('ctl', 'status', ...address)
    assert.match(status.text, /the cluster was recovered at .* may be missing/)
    assert.equal(status.code, 10)
    const ready = await (await fetch(`http://127.0.0.1:${cluster.httpPort(1)}/readyz`)).text()
    assert.match(ready, /^ready\n.*the cluster was recovered at/s)
    assert.match(cluster.node(3).log, /the cluster was recovered at/)
    assert.equal((await slotcast('ctl', 'recovery', 'acknowledge', ...address)).code, 0)
    assert.doesNotMatch((await slotcast('ctl', 'status', ...address)).text, /was recovered/)
    // A slow first write is reported for a while, too, and so is the election that gives n3 its shard back.
    await said(async () => {
      const { code, text } = await slotcast('ctl', 'status', ...address)
      return `${code} ${text}`
    }, /^0 The cluster is healthy/)
  })
})

test('two of three disks are gone: the third has what it had, and its old directory stays out', {
  skip: ONLY_FULL,
  timeout: 300_000,
}, async () => {
  await LocalCluster.run({ settings }, async cluster => {
    const keys = await cluster.keyOfEachShard('orders')
    const before = await append(cluster, keys, 100)
    await awaitEqual(cluster, before)
    const third = cluster.node(3)
    await third.kill()
    await append(cluster, keys, 10)
    for (const number of [1, 2]) {
      await cluster.node(number).kill()
      rmSync(cluster.node(number).dataDir, { recursive: true })
    }
    const out = join(cluster.directory, 'new')
    const files = readdirSync(join(third.dataDir, 'wal'))
    const plan = await slotcast('recover', 'plan', third.dataDir)
    assert.match(plan.text, /n1: no directory was given/)
    assert.deepEqual(readdirSync(join(third.dataDir, 'wal')), files)
    const apply = ['recover', 'apply', '--accept-loss', '--out', out, third.dataDir]
    await killAmid(apply, `${out}.unfinished`)
    assert.ok(!existsSync(out))
    const done = await slotcast(...apply)
    assert.equal(done.code, 0, done.text)

    exchange(cluster.nodes, out)
    for (const node of cluster.nodes) node.start()
    await cluster.awaitReady()
    await awaitEqual(cluster, before)

    // The old directory comes back under its name.
    await third.kill()
    rmSync(third.dataDir, { recursive: true })
    cpSync(`${third.dataDir}.before`, third.dataDir, { recursive: true })
    third.start()
    await said(() => cluster.readiness(3), /the cluster knows n3 with another data directory/)
    await cluster.node(2).kill()
    await sleep(4_000)
    assert.notEqual(await cluster.readiness(1), null, 'the old n3 gives no vote')
  })
})

/** Runs `slotcast` and kills it as soon as there is something at `path`. */
async function killAmid(args: readonly string[], path: string): Promise<void> {
  const child = spawn(process.execPath, [PROGRAM, ...args], { stdio: 'ignore' })
  const ended = new Promise(resolve => child.once('exit', resolve))
  while (child.exitCode === null && !existsSync(join(path, 'n1/wal'))) await sleep(1)
  child.kill('SIGKILL')
  await ended
  assert.ok(existsSync(path), 'it was killed in the middle')
}
