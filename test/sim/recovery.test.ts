// `slotcast recover` on the directories of simulated nodes that stopped in the middle of a replacement or a slot move.

import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { after, test } from 'node:test'
import { slotsIn } from '../../src/base/slot-ownership.ts'
import type { NodeId, ShardId } from '../../src/base/types.ts'
import { Machine } from '../../src/machine/machine.ts'
import { isJoint } from '../../src/raft/membership.ts'
import { BaseExtents } from '../../src/recover/base-extents.ts'
import { apply } from '../../src/recover/recover.ts'
import { lossesOf } from '../../src/recover/report.ts'
import { slotOwnersOf } from '../../src/recover/slot-claims.ts'
import { openStopped } from '../../src/recover/stopped-directory.ts'
import { type RecoverySurvey, replay, survey } from '../../src/recover/survey.ts'
import { NodeDisk } from '../../src/storage/node-disk.ts'
import { readBelonging } from '../../src/storage/roster-file.ts'
import { ONLY_FULL } from '../support/full.ts'
import { DATA_DIR } from './cluster.ts'
import { ElasticScenario, slotsOf } from './elastic-scenario.ts'
import { KEY } from './scenario.ts'

const SLOTS = slotsOf(KEY)
const parent = mkdtempSync(join(tmpdir(), 'slotcast-recovery-'))
after(() => rmSync(parent, { recursive: true, force: true }))

/** Copies the data directory of `node` to the real disk. @returns its path there */
function save({ cluster }: ElasticScenario, node: NodeId): string {
  const { disk } = cluster.machine(node)
  const directory = mkdtempSync(join(parent, `n${node}-`))
  for (const path of disk.paths().filter(each => !/lock$/i.test(each))) {
    const target = path.replace(DATA_DIR, directory)
    mkdirSync(dirname(target), { recursive: true })
    writeFileSync(target, disk.bytes(path))
  }
  return directory
}

async function surveyed<T>(
  paths: readonly string[],
  work: (found: RecoverySurvey, extents: BaseExtents) => Promise<T>,
): Promise<T> {
  const directories = paths.map(openStopped)
  try {
    const found = await survey(directories, null)
    return await work(found, await BaseExtents.of(found, directories))
  } finally {
    for (const directory of directories) directory.close()
  }
}

/** Recovers, and checks that the new cluster agrees with its map. @returns the checksum of the slot of KEY */
async function recovered(paths: readonly string[]): Promise<number> {
  const out = join(mkdtempSync(join(parent, 'new-')), 'out')
  await apply(paths, { out, acceptLoss: true }, () => {})
  const made = readdirSync(out)
    .filter(name => /^n\d+$/.test(name))
    .map(name => join(out, name))
  let checksum = 0
  await surveyed(made, async ({ meta: { map }, shards }) => {
    assert.deepEqual(
      shards.filter(each => !each.isServed).map(each => each.shard),
      [],
    )
    assert.equal(map.moves.size, 0)
    for (const path of made) {
      const { identity, roster } = readBelonging(new NodeDisk(), path)
      const listed = roster?.nodes.find(({ id }) => id === identity?.nodeId)
      assert.deepEqual(
        [roster?.clusterId, listed?.incarnation],
        [map.clusterId, identity?.incarnation],
      )
    }
    for (const { shard, copies, base } of shards.slice(1)) {
      const machine = new Machine()
      assert.ok(copies[0] !== undefined)
      await replay(machine, base, copies[0].log, null)
      const { ranges, fence, importing } = machine.ownership
      assert.deepEqual([ranges, fence, importing], [map.shard(shard)?.ranges, null, null])
      assert.deepEqual([map.load, machine.load.state.id], [undefined, 0])
      if (map.ownerOf(SLOTS[0]?.first ?? 0) === shard) checksum = machine.slotChecksum(SLOTS)
    }
  })
  rmSync(out, { recursive: true })
  return checksum
}

function begin(name: string, nodes: number, shards: number, replicas: number): ElasticScenario {
  const s = new ElasticScenario(name, { nodes, shards, replicas })
  s.meta({ kind: 'SET', settings: { autoBalance: false } })
  assert.equal(s.add(s.client()).outcome, 'ok')
  s.settle()
  return s
}

function machineOf(s: ElasticScenario, shard: ShardId): Machine {
  return s.replica(s.leaderOf(shard), shard)?.machine as Machine
}

test('majority-lost-in-the-middle-of-a-move: the slot goes to its newest keys, whichever steps the copies are from', {
  skip: ONLY_FULL,
}, async () => {
  const s = begin('recover a move', 3, 2, 1)
  const from = s.ownerOf(KEY)
  const to = 3 - from
  const [source, target] = [machineOf(s, from), machineOf(s, to)]
  const before = source.slotChecksum(SLOTS)
  const saveBoth = () => ({ source: save(s, s.leaderOf(from)), target: save(s, s.leaderOf(to)) })
  const saveWhen = (what: string, holds: () => boolean) => {
    s.until(what, holds)
    return saveBoth()
  }
  const idle = saveBoth()
  const request = s.requestSlots(SLOTS, to)
  const arriving = saveWhen('it arrives', () => target.ownership.importing !== null)
  const fenced = saveWhen('it is fenced', () => source.ownership.fence !== null)
  const whole = saveWhen('it is whole', () => target.ownership.importing?.phase === 'whole')
  s.awaitRequest(request)
  assert.equal(s.add(s.client()).outcome, 'ok')
  const done = saveBoth()
  const ownerOf = (paths: readonly string[]): Promise<ShardId> =>
    surveyed(paths, async (found, extents) => {
      const ranges = (await slotOwnersOf(found, extents, null, parent))?.ranges.get(to) ?? []
      return slotsIn(ranges).includes(SLOTS[0]?.first ?? 0) ? to : from
    })
  for (const early of [idle, arriving, fenced, whole]) {
    assert.equal(await ownerOf([early.source, arriving.target]), from)
    assert.equal(await ownerOf([early.source, done.target]), to)
  }
  assert.equal(await ownerOf([idle.source, whole.target]), to)
  assert.equal(await recovered([whole.source, whole.target]), before)
  assert.equal(await recovered([done.source, whole.target]), before)
  assert.equal(await recovered([fenced.source, done.target]), target.slotChecksum(SLOTS))
  // The third node knows of the commit, but only the source has the keys.
  assert.equal(await recovered([fenced.source, arriving.target, save(s, 3)]), before)
})

test('a recovery ends an open load, and says so', async () => {
  const s = new ElasticScenario('recover a load', { nodes: 3, shards: 1, replicas: 3 })
  s.meta({ kind: 'BEGIN-LOAD', name: 'open', isExclusive: true })
  s.until('the shard has begun it', () => machineOf(s, 1).load.state.phase === 'copying')
  s.settle()
  const paths = [save(s, 1), save(s, 2)]
  assert.match(
    `${await surveyed(paths, async (found, extents) => lossesOf(found, extents, null))}`,
    /load 1 was open/,
  )
  await recovered(paths)
})

test('majority-lost-in-the-middle-of-a-replacement: any pair of five nodes may be lost', {
  skip: ONLY_FULL,
}, async () => {
  const s = begin('recover a replacement', 5, 1, 3)
  const checksum = machineOf(s, 1).slotChecksum(SLOTS)
  s.meta({ kind: 'CHANGE', shard: 1, add: 4, remove: 3, reason: 'test' })
  s.until('it is joint', () =>
    s.running.flatMap(id => s.replica(id, 1) ?? []).some(({ raft }) => isJoint(raft.conf)),
  )
  const paths = s.running.map(id => save(s, id))
  const without = (...lost: NodeId[]): string[] => paths.filter((_, i) => !lost.includes(i + 1))
  const unserved: string[] = []
  for (const a of s.running) {
    for (const b of s.running.filter(id => id > a))
      if (!(await surveyed(without(a, b), async ({ shards }) => shards[1]?.isServed)))
        unserved.push(`${a}+${b}`)
  }
  assert.deepEqual(unserved, ['1+2', '1+3', '1+4', '2+3', '2+4'])
  assert.equal(await recovered(without(1, 2)), checksum)
  // Only the new replica is left, which is no voter in the map.
  assert.equal(await recovered(without(1, 2, 3)), checksum)
})

test('a cluster is recovered from a node that has joined, after a founder was removed', async () => {
  const s = begin('recover a joined node', 3, 1, 3)
  const joined = s.join()
  s.drain(1)
  s.remove(1)
  assert.equal(await recovered([save(s, joined)]), machineOf(s, 1).slotChecksum(SLOTS))
})
