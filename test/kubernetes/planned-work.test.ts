// What operators do to a cluster of the chart, while clients use it.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { loadImage } from './images.ts'
import { buildPrograms, Load } from './load.ts'
import { Namespace, TIMEOUT } from './namespace.ts'
import { Release } from './release.ts'
import { NO_KUBERNETES } from './tool.ts'

test('no call fails during upgrades, evictions and scaling', { skip: NO_KUBERNETES }, async t => {
  const programs = buildPrograms(t)
  const image = await loadImage()
  const space = await Namespace.create(t)
  const release = await Release.install(space, image)
  await space.helm('test', 'slotcast', '--logs', TIMEOUT)
  const password = await space.password()
  const load = await Load.start(t, space, programs)

  const replacing = (step: string, pods: readonly number[], begin: () => Promise<unknown>) =>
    load.during(step, async () => {
      const before = await space.podIds()
      await begin()
      const areNew = async (): Promise<boolean> => {
        const now = await space.podIds()
        return pods.every(pod => now[pod] !== undefined && now[pod] !== before[pod])
      }
      await space.until(areNew, `the pods ${pods} are replaced`)
      await space.rolledOut()
    })
  await replacing('helm upgrade', [0, 1, 2], () => release.upgrade('podAnnotations.round=second'))
  await replacing('rollout restart', [0, 1, 2], () =>
    space.kubectl('rollout', 'restart', 'statefulset/slotcast'),
  )
  await replacing('eviction', [1], () => space.evict('slotcast-1'))

  const founders = await space.podIds()
  const scale = async (count: number): Promise<void> => {
    await release.upgrade(`replicas=${count}`)
    await space.until(async () => (await space.podIds()).length === count, `${count} pods`)
    await space.rolledOut()
  }
  const holdReplicas = (count: number): Promise<void> =>
    space.until(async () => {
      const { nodes, shards } = await space.topology()
      const holders = new Set(shards.flatMap(shard => shard.replicaNodeIds))
      const isWhole = shards.every(shard => shard.replicaNodeIds.length === 3)
      return isWhole && nodes.length === count && holders.size === count
    }, `${count} nodes hold replicas`)
  await load.during('grow to 5', async () => {
    await scale(5)
    await holdReplicas(5)
    await space.ctl('moves', '--watch', TIMEOUT)
  })
  const claim = await space.get('pvc', 'data-slotcast-3')
  await load.during('shrink to 3', async () => {
    await scale(3)
    await holdReplicas(3)
  })
  await load.during('grow to 4', async () => {
    await scale(4)
    // By itself the cluster would begin only after a minute, as it did in the first growth.
    await space.ctl('rebalance', '--apply', '--keep-slots')
    await holdReplicas(4)
  })
  await load.check()

  assert.equal((await space.get('pvc', 'data-slotcast-3')).metadata.uid, claim.metadata.uid)
  assert.deepEqual((await space.podIds()).slice(0, 3), founders, 'scaling restarts no pod')
  assert.equal(await space.password(), password)
})
