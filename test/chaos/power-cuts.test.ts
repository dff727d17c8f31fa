// All nodes lose their power at once, again and again, while a stream's entries move to disk.
//
// SLOTCAST_POWER_CUTS says how often.

import assert from 'node:assert/strict'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { IS_FULL } from '../support/full.ts'
import { Writer } from './actors.ts'
import { LocalCluster } from './cluster.ts'
import { fieldOf } from './connection.ts'
import { type CuttableDisk, withCuttableDisk } from './cuttable-disk.ts'
import { Load } from './load.ts'
import { awaitExtents, extentFigure } from './long-stream.ts'

const { SLOTCAST_POWER_CUTS: CUTS = IS_FULL ? '2' : '1' } = process.env
const KEY = 'orders'
const KiB = 1024
/** Snapshots soon replace the log, so most entries are only in their extents. */
const STORAGE = {
  extent_bytes: 64 * KiB,
  segment_bytes: 1024 * KiB,
  snapshot_log_bytes: 1024 * KiB,
  log_tail_bytes: 0,
}

async function grow(cluster: LocalCluster, more: number): Promise<void> {
  const before = Number(fieldOf(await awaitExtents(cluster, KEY, 1), 'extents'))
  await awaitExtents(cluster, KEY, before + more)
}

async function cutPower(cluster: LocalCluster, disk: CuttableDisk): Promise<void> {
  await Promise.all(cluster.nodes.map(node => node.kill()))
  const unsynced = join(disk.directory, 'unsynced')
  writeFileSync(unsynced, 'lost')
  disk.cut()
  assert.ok(!existsSync(unsynced) || readFileSync(unsynced).length === 0, 'the disk forgets')
  for (const node of cluster.nodes) node.start()
  await cluster.awaitReady()
}

test('power cuts lose no entry', { timeout: 120_000 + Number(CUTS) * 60_000 }, t =>
  withCuttableDisk(t, 2048, disk => {
    const dataDirs = Object.fromEntries([1, 2, 3].map(n => [n, join(disk.directory, `n${n}`)]))
    return LocalCluster.run({ dataDirs, settings: { storage: STORAGE } }, async cluster => {
      const load = new Load(cluster, [KEY])
      const large = new Writer(cluster, load.notes, KEY, 5, 4 * KiB)
      await load.start()
      large.start()
      for (let cut = 0; cut < Number(CUTS); cut += 1) {
        await grow(cluster, 12 + (cut % 5))
        await cutPower(cluster, disk)
      }
      await grow(cluster, 2)
      await large.stop()
      await load.stop()
      t.diagnostic(await load.judge())
      // A repair from a peer would hide that a node had not synced a file.
      for (const { number } of cluster.nodes) {
        assert.doesNotMatch(cluster.node(number).log, /"msg":"[^"]*(damaged|missing)/)
        assert.equal(await extentFigure(cluster, number, 'extents_missing'), 0)
      }
    })
  }),
)
