// Which copy of a shard a cluster goes on from, and what is said of the others.

import assert from 'node:assert/strict'
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { META_SHARD } from '../../../src/base/types.ts'
import { openStopped } from '../../../src/recover/stopped-directory.ts'
import { type ShardFinding, survey } from '../../../src/recover/survey.ts'
import { NewestSegment } from '../../chaos/wal-files.ts'
import { entry, SHARD, START, StoppedCluster, takeSnapshot, write } from './stopped-cluster.ts'

/** What is found of the shard, closed again. */
async function find(...paths: string[]): Promise<ShardFinding> {
  const directories = paths.map(openStopped)
  try {
    const { shards } = await survey(directories, null)
    return shards.find(({ shard }) => shard === SHARD) as ShardFinding
  } finally {
    for (const directory of directories) directory.close()
  }
}

function nodesOf({ copies }: ShardFinding): number[] {
  return copies.map(({ node }) => node)
}

test('the best copy has the last entry with the highest term, then with the highest index', async t => {
  const cluster = await StoppedCluster.make(t)
  await cluster.append([1, 2, 3], 1, 1, 5)
  await cluster.append([1], 1, 6, 20)
  await cluster.append([2], 3, 6, 7)
  await cluster.append([3], 3, 6, 9)
  const finding = await find(...cluster.paths)
  assert.deepEqual(nodesOf(finding), [3, 2, 1])
  assert.equal(finding.isServed, true)
  assert.equal(finding.newest, START + 9_000)
})

test('without a majority of undamaged copies the shard is not served', async t => {
  const cluster = await StoppedCluster.make(t)
  await cluster.append([1, 2, 3], 1, 1, 30)
  assert.equal((await find(cluster.path(1), cluster.path(3))).isServed, true)
  assert.equal((await find(cluster.path(3))).isServed, false)
  const segment = new NewestSegment(cluster.path(1))
  segment.flip((segment.records[12]?.next ?? 0) - 9)
  const before = cluster.print()
  const finding = await find(cluster.path(1), cluster.path(3))
  assert.deepEqual(nodesOf(finding), [3, 1])
  assert.equal(finding.copies[1]?.damage, 'lost')
  assert.equal(finding.isServed, false)
  // What a start would repair stays as it is.
  assert.deepEqual(cluster.print(), before)
})

test('a directory with a damaged identity can be the best copy, but counts as damaged', async t => {
  const cluster = await StoppedCluster.make(t)
  await cluster.append([1, 2], 1, 1, 5)
  await cluster.append([2], 1, 6, 6)
  const path = `${cluster.path(2)}/identity`
  writeFileSync(path, readFileSync(path, 'latin1').replace('boot', 'boat'))
  const finding = await find(cluster.path(1), cluster.path(2))
  assert.deepEqual(nodesOf(finding), [2, 1])
  assert.match(finding.copies[0]?.reason ?? '', /n2\/identity is damaged/)
  assert.equal(finding.isServed, false)
})

test('an old copy is detected by what the others remember, and does not count for a majority', async t => {
  const cluster = await StoppedCluster.make(t)
  await cluster.append([1, 2], 1, 1, 5)
  cpSync(cluster.path(1), `${cluster.path(1)}.old`, { recursive: true })
  await cluster.append([1, 2], 1, 6, 8)
  await cluster.on(2, async storage => {
    storage.noteAcknowledged(SHARD, [1, 8])
    await write(storage, SHARD, [entry(1, 9, 'x')])
  })
  const remembered = await find(`${cluster.path(1)}.old`, cluster.path(2))
  assert.match(remembered.copies[1]?.reason ?? '', /n2 knows that it had entry 8/)
  assert.equal(remembered.isServed, false)

  await cluster.on(2, async storage => {
    const incarnation = readFileSync(`${cluster.path(1)}/identity`, 'latin1')
    const [, id = ''] = /incarnation (\w+)/.exec(incarnation) ?? []
    storage.rememberPeers(
      new Map([[1, { incarnation: id, boot: 99, run: 'f'.repeat(32), returns: 0 }]]),
    )
  })
  assert.match((await find(...cluster.paths)).copies[1]?.reason ?? '', /n2 has met start 99/)
})

test('acknowledged entries that no copy has are counted', async t => {
  const cluster = await StoppedCluster.make(t)
  await cluster.append([1, 2, 3], 1, 1, 5)
  await cluster.on(3, async storage => {
    storage.noteAcknowledged(SHARD, [1, 5, 2, 12])
    await write(storage, SHARD, [entry(1, 6, 'x')])
  })
  assert.equal((await find(cluster.path(3))).lost, 6)
})

test('the newest snapshot that fits the best copy is used, from any directory', async t => {
  const cluster = await StoppedCluster.make(t)
  await cluster.append([1, 2, 3], 1, 1, 10)
  await cluster.append([2], 1, 11, 12)
  await cluster.on(1, storage => takeSnapshot(storage, SHARD, 8, 'state'))
  await cluster.on(3, storage => takeSnapshot(storage, SHARD, 6, 'state'))
  const { copies, base } = await find(...cluster.paths)
  assert.deepEqual([copies[0]?.node, base?.node, base?.snapshot?.index], [2, 1, 8])
})

test('directories that do not belong together are refused by name', async t => {
  const cluster = await StoppedCluster.make(t)
  const other = await StoppedCluster.make(t)
  const one = cluster.path(1)
  await assert.rejects(find(one, one), /are both of n1/)
  await assert.rejects(find(one, other.path(2)), /another data directory counts for n2/)
  assert.throws(() => openStopped(cluster.parent), /is not the data directory of a node/)
  await cluster.on(1, async () => {
    assert.throws(() => openStopped(one), /n1 is in use by/)
  })
  rmSync(`${one}/identity`)
  await assert.rejects(find(one), /the file `identity` of one directory must be intact/)
})

test('the error names an entry of the meta shard that cannot be applied', async t => {
  const cluster = await StoppedCluster.make(t)
  await cluster.on(1, storage => write(storage, META_SHARD, [entry(1, 2, 'no command')]))
  await assert.rejects(find(cluster.path(1)), /--skip 0\/2/)
})
