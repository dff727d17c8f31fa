// Data directories that come back from the past, on real file systems: copies made by `cp -a`
// while a node runs or after it stopped, of one node, of two and of all.

import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { rmSync } from 'node:fs'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { ONLY_FULL } from '../support/full.ts'
import { LocalCluster, type LocalNode } from './cluster.ts'
import { Load } from './load.ts'

const STORAGE = { segment_bytes: 4 * 1024 * 1024 }

function copyOf(node: LocalNode): void {
  const copy = `${node.dataDir}.old`
  for (;;) {
    rmSync(copy, { recursive: true, force: true })
    const { status, stderr } = spawnSync('cp', ['-a', node.dataDir, copy], { encoding: 'utf8' })
    if (status === 0) return
    // A running node may rename a temporary file after `cp` has listed it.
    assert.ok(node.isRunning && /\.tmp\b/.test(stderr), stderr)
  }
}

function restore({ dataDir }: LocalNode): void {
  rmSync(dataDir, { recursive: true })
  execFileSync('cp', ['-a', `${dataDir}.old`, dataDir])
}

for (const old of [[1], [1, 2]]) {
  const names = old.map(number => `n${number}`).join(' and ')
  test(`${names} with an old copy, started before the only one who knows better: nothing is forgotten`, {
    skip: ONLY_FULL,
    timeout: 180_000,
  }, async () => {
    await LocalCluster.run({ settings: { storage: STORAGE } }, async cluster => {
      const load = new Load(cluster, await cluster.keyOfEach('orders'))
      await load.start()
      await sleep(1_500)
      for (const number of old) copyOf(cluster.node(number))
      await cluster.node(2).kill()
      await sleep(3_000)
      await load.stop()
      for (const number of [1, 3]) await cluster.node(number).kill()
      for (const number of old) restore(cluster.node(number))
      for (const number of [1, 2]) cluster.node(number).start()
      const waits = /copy or an old one: .* an answer from n3/
      for (let i = 0; i < 600; i += 1) {
        if (waits.test((await cluster.readiness(1)) ?? 'ready')) break
        await sleep(100)
      }
      // Time enough for many elections.
      await sleep(5_000)
      assert.match((await cluster.readiness(1)) ?? 'ready', waits)
      cluster.node(3).start()
      await cluster.awaitReady()
      console.log(`${names} went back: ${await load.judge()}`)
    })
  })
}

test('all directories copied after a stop, and put back, serve again', {
  skip: ONLY_FULL,
  timeout: 180_000,
}, async () => {
  await LocalCluster.run({ settings: { storage: STORAGE } }, async cluster => {
    const load = new Load(cluster, await cluster.keyOfEach('orders'))
    await load.start()
    await sleep(1_500)
    await load.stop()
    for (const node of cluster.nodes) await node.terminate()
    for (const node of cluster.nodes) copyOf(node)
    for (const node of cluster.nodes) restore(node)
    for (const node of cluster.nodes) node.start()
    await cluster.awaitReady()
    console.log(`all went to copies: ${await load.judge()}`)
  })
})
