// `slotcast recover apply` makes equal directories of one new cluster, or changes nothing.

import assert from 'node:assert/strict'
import { existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { META_SHARD } from '../../../src/base/types.ts'
import { entriesOf, stateOf } from '../../../src/recover/log-reader.ts'
import { type ApplyFlags, apply, plan } from '../../../src/recover/recover.ts'
import type { Storage } from '../../../src/storage/storage.ts'
import { MetaMachine } from '../../../src/topology/meta-machine.ts'
import type { SlotMap } from '../../../src/topology/slot-map.ts'
import {
  entry,
  openStorage,
  SHARD,
  StoppedCluster,
  takeSnapshot,
  write,
} from './stopped-cluster.ts'

const silent = (): void => {}

async function mapIn(storage: Storage): Promise<SlotMap> {
  const machine = new MetaMachine()
  const snapshot = storage.snapshots.newest(META_SHARD)
  assert.ok(snapshot !== null)
  const writer = machine.restore()
  for await (const part of stateOf(storage, META_SHARD, snapshot)) writer.write(part)
  writer.finish()
  return machine.map
}

/** What a node of the new cluster has of the shard, and its map. */
async function contentOf(out: string, node: number) {
  const storage = openStorage(join(out, `n${node}`), node)
  const log = storage.shard(SHARD)
  const texts: string[] = []
  for await (const entries of entriesOf(log, log.firstIndex())) {
    for (const { index, term, data } of entries) {
      texts.push(`${index} ${term} ${Buffer.from(data).subarray(16).toString()}`)
    }
  }
  const snapshot = storage.snapshots.newest(SHARD)?.index ?? 0
  const { hardState } = log.state
  const { damage } = log
  const { incarnation } = storage.dataDir
  const map = await mapIn(storage)
  storage.close()
  return { shard: { texts, snapshot, hardState, damage }, incarnation, map }
}

test('all nodes get the best copy, and a map that names only their new directories', async t => {
  const cluster = await StoppedCluster.make(t)
  await cluster.append([2, 3], 1, 1, 10)
  await cluster.on(3, storage => takeSnapshot(storage, SHARD, 8, 'state'))
  await cluster.append([2], 4, 11, 12)
  const before = cluster.print()
  const out = join(cluster.parent, 'new')
  const flags: ApplyFlags = { out, acceptLoss: true }
  await assert.rejects(apply([cluster.path(2)], { out }, silent), /then pass --accept-loss/)
  assert.deepEqual(cluster.print(), before)
  mkdirSync(`${out}.unfinished/n1`, { recursive: true })
  await apply([cluster.path(2), cluster.path(3)], flags, silent)
  assert.deepEqual(readdirSync(out), ['n1', 'n2', 'n3', 'recovery.txt'])
  assert.ok(!existsSync(`${out}.unfinished`))
  assert.deepEqual(
    cluster.print().filter(line => !line.startsWith(out)),
    before,
  )

  const contents = [1, 2, 3].map(node => contentOf(out, node))
  const [first, ...others] = await Promise.all(contents)
  assert.ok(first !== undefined)
  assert.deepEqual(first.shard, {
    texts: ['9 1 1/9', '10 1 1/10', '11 4 4/11', '12 4 4/12'],
    snapshot: 8,
    hardState: { term: 4, vote: 0, commit: 8 },
    damage: null,
  })
  for (const { shard, map } of others) assert.deepEqual([shard, map], [first.shard, first.map])
  const incarnations = [first, ...others].map(({ incarnation }) => incarnation)
  assert.deepEqual(
    [...first.map.nodes.values()].map(({ incarnation }) => incarnation),
    incarnations,
  )
  assert.match(first.map.clusterId, /^[0-9a-f]{32}$/)

  await assert.rejects(apply(cluster.paths, flags, silent), /new exists/)
  const mixed = [cluster.path(2), join(out, 'n3')]
  await assert.rejects(plan(mixed, silent), /n2 is of cluster old, others are of [0-9a-f]{32}/)
})

test('an entry is skipped on all nodes and saved in a file, unless a node has applied it', async t => {
  const cluster = await StoppedCluster.make(t)
  await cluster.append([1, 2, 3], 1, 1, 5)
  const [first, second] = ['new', 'newer'].map(name => join(cluster.parent, name))
  assert.ok(first !== undefined && second !== undefined)
  const skip = (index: number): ApplyFlags => ({ out: first, skip: { shard: SHARD, index } })
  await assert.rejects(apply(cluster.paths, skip(6), silent), /the log ends at entry 5/)
  await apply(cluster.paths, skip(3), silent)
  const { shard, map } = await contentOf(first, 2)
  assert.deepEqual(shard.texts, ['1 1 1/1', '2 1 1/2', '3 1 ', '4 1 1/4', '5 1 1/5'])
  assert.deepEqual(map.recovery?.losses, ['shard 1: entry 3 was passed over'])
  const kept = readFileSync(join(first, 'skipped-1-3.entry'))
  assert.equal(kept.subarray(16).toString(), '1/3')

  // Once more: what was lost before is still told.
  const paths = [1, 2, 3].map(node => join(first, `n${node}`))
  const again = { out: second, skip: { shard: SHARD, index: 3 } }
  await assert.rejects(apply(paths, again, silent), /that entry has no commands/)
  await apply(paths, { ...again, skip: { shard: SHARD, index: 4 } }, silent)
  const losses = (await contentOf(second, 1)).map.recovery?.losses
  assert.deepEqual(
    losses,
    [3, 4].map(index => `shard 1: entry ${index} was passed over`),
  )

  await cluster.on(2, storage => takeSnapshot(storage, SHARD, 4, 'state'))
  const needless = { out: join(cluster.parent, 'newest'), skip: { shard: SHARD, index: 3 } }
  await assert.rejects(apply(cluster.paths, needless, silent), /n2 has applied that entry/)
})

test('an entry of the meta shard can be skipped too', async t => {
  const cluster = await StoppedCluster.make(t)
  for (const node of [1, 2, 3]) {
    await cluster.on(node, storage => write(storage, META_SHARD, [entry(1, 2, 'no command')]))
  }
  const out = join(cluster.parent, 'new')
  await assert.rejects(apply(cluster.paths, { out }, silent), /--skip 0\/2/)
  await apply(cluster.paths, { out, skip: { shard: META_SHARD, index: 2 } }, silent)
  assert.equal((await contentOf(out, 1)).map.nodes.size, 3)
})
