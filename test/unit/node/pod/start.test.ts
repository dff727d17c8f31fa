// Which pods found a cluster and which join it, and what they find on their volumes.

import assert from 'node:assert/strict'
import { existsSync, readdirSync, rmSync } from 'node:fs'
import { test } from 'node:test'
import { ApiError } from '../../../../src/node/pod/api.ts'
import { FoundingRecord } from '../../../../src/node/pod/founding.ts'
import { podOf } from '../../../../src/node/pod/pod.ts'
import { noteRemoval } from '../../../../src/node/pod/removed.ts'
import { makeSecret } from '../../../../src/node/pod/secret.ts'
import { preparePod } from '../../../../src/node/pod/start.ts'
import { keepAdmission } from '../../../../src/storage/joining-dir.ts'
import { NodeDisk } from '../../../../src/storage/node-disk.ts'
import { systemRandom as random } from '../../../../src/system/ports.ts'
import { environmentOf, MemoryApi, volume } from './rig.ts'

const disk = new NodeDisk()

function setUp() {
  const api = new MemoryApi()
  const ports = { api, disk, random }
  const start = async (ordinal: number, { paths } = volume(), more = {}) =>
    (await preparePod(paths, environmentOf(ordinal, more), ports)).loaded
  const role = async (...args: Parameters<typeof start>) => {
    const { node } = (await start(...args)).config
    return node.join === undefined ? `${node.name} of ${node.seeds.length}` : 'joins'
  }
  const recordOf = (ordinal: number) =>
    new FoundingRecord(ports, podOf(environmentOf(ordinal)), 'slotcast-founding')
  const secret = (ordinal: number) =>
    makeSecret(ports, podOf(environmentOf(ordinal)), recordOf(ordinal))
  return { api, start, role, recordOf, secret }
}

/** The volume of n1 in a cluster that exists. */
function member(founders = [1, 2, 3], enabled = true) {
  const made = volume({ enabled, replicas_per_shard: founders.length })
  const known = { clusterId: 'c'.repeat(32), name: 'slotcast', enabled, founders }
  const roster = { ...known, epoch: 1, level: 14, nodes: [], removed: [] }
  const own = { directory: made.dataDir, incarnation: 'a'.repeat(32), segmentBytes: 65_536 }
  keepAdmission(disk, own, { node: 1, fingerprint: 'f'.repeat(32), roster }, random)
  return made
}

test('the first pods found the cluster, in any order and after restarts, and all others join', async () => {
  const { role, start } = setUp()
  const volumes = [volume(), volume(), volume()]
  assert.equal(await role(4), 'joins')
  for (const i of [2, 0, 0, 1, 2, 0, 1]) assert.equal(await role(i, volumes[i]), `n${i + 1} of 3`)
  assert.deepEqual(
    (await start(1, volumes[1])).config.node.seeds.map(({ host }) => host),
    [0, 1, 2].map(i => `slotcast-pod-${i}.shop.svc`),
  )
  assert.deepEqual((await start(3)).config.node.join?.addresses, [
    { host: 'slotcast-join.shop.svc', port: 7201 },
  ])
})

test('once all founders have started, no empty volume makes a founder', async () => {
  const { role, start } = setUp()
  const volumes = [volume(), volume(), volume()]
  for (const i of [0, 1, 2]) await role(i, volumes[i])
  for (const i of [0, 1, 2]) assert.equal(await role(i), 'joins')
  // Neither does an emptied directory on the same volume, nor a larger number of founders.
  rmSync(volumes[0].dataDir, { recursive: true })
  assert.equal(await role(0, volumes[0]), 'joins')
  assert.equal(await role(3, volume({ replicas_per_shard: 5 })), 'joins')
  assert.match((await start(1)).warnings.join(), /slotcast-founding says that its cluster exists/)
})

test('a founder whose volume is replaced before the cluster can form takes its seat again', async () => {
  const { role } = setUp()
  const first = volume()
  await role(0, first)
  assert.equal(await role(0), 'n1 of 3')
  await role(1)
  await role(2)
  assert.equal(await role(0, first), 'joins')
})

test('a member records a cluster that began without a record, and its claim keeps the record', async () => {
  const { api, role, recordOf } = setUp()
  await api.scale(3)
  await api.apply('PersistentVolumeClaim', 'data-slotcast-2', 'kubernetes', {})
  await recordOf(2).confirm()
  for (const i of [0, 1, 2]) assert.equal(await role(i), 'joins')
  const owners = (await api.get('ConfigMap', 'slotcast-founding'))?.metadata?.ownerReferences
  assert.deepEqual(
    new Set(owners?.map(({ uid }) => uid)),
    new Set(['uid-slotcast', 'uid-data-slotcast-2']),
  )
})

test('a member starts without the API, and a standalone node stays its own seed', async () => {
  const { api, role } = setUp()
  api.failure = new ApiError(0, 'cannot be reached')
  assert.equal(await role(0, member()), 'joins')
  assert.equal(await role(0, member([1], false)), 'n1 of 1')
})

test('with the manifests of 0.4, FOUNDERS decides and the pods keep their own names', async () => {
  const { api, role, start } = setUp()
  api.failure = new Error('these pods have no token')
  const old = (FOUNDERS: string) => ({ FOUNDERS, FOUNDING_RECORD: '', POD_SERVICES: '' })
  assert.equal(await role(2, volume(), old('3')), 'n3 of 3')
  assert.equal(await role(3, volume(), old('3')), 'joins')
  assert.equal(await role(0, volume(), old('0')), 'joins')
  const { config, warnings } = await start(0, volume(), old('3'))
  assert.equal(config.node.peer.advertise.host, 'slotcast-0.slotcast-pods.shop.svc')
  assert.deepEqual(warnings, [])
  await assert.rejects(start(0, volume(), old('three')), /FOUNDERS is not a number of pods/)
})

test('the directory of a removed node makes room, and is deleted only after a drain', async () => {
  const { role, start, recordOf } = setUp()
  await recordOf(1).confirm()
  const [drained, other] = [member(), member()]
  noteRemoval(drained.dataDir, true)
  assert.equal(await role(0, drained), 'joins')
  assert.deepEqual(readdirSync(drained.folder), ['slotcast.yaml'])
  noteRemoval(other.dataDir, false)
  const [, aside] = /old data is in (\S+)/.exec((await start(0, other)).warnings.join(' ')) ?? []
  assert.deepEqual([existsSync(`${aside}/identity`), existsSync(other.dataDir)], [true, false])
})

test('the secrets are drawn once, and never for a cluster that exists', async () => {
  const { api, secret } = setUp()
  await Promise.all([0, 1, 2].map(secret))
  const made = await api.get('Secret', 'slotcast')
  assert.deepEqual(
    Object.entries(made?.data ?? {}).map(([key, value]) => [key, atob(value).length]),
    Object.entries({ password: 32, 'peer-secret': 64, 'join-token': 32 }),
  )
  await secret(0)
  assert.deepEqual(await api.get('Secret', 'slotcast'), made)
  const lost = setUp()
  await lost.recordOf(0).confirm()
  await assert.rejects(lost.secret(0), /its Secret slotcast is missing/)
  assert.equal(await lost.api.get('Secret', 'slotcast'), null)
})
