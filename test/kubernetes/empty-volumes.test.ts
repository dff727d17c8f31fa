// Pods that have lost all their volumes must not found a second cluster, which clients would take for the first.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { loadImage } from './images.ts'
import { Namespace } from './namespace.ts'
import { Release } from './release.ts'
import { NO_KUBERNETES } from './tool.ts'

const PODS = ['slotcast-0', 'slotcast-1', 'slotcast-2']
/** Running founders would be ready within this time. */
const FOUNDING_MS = 10_000

test('empty volumes start no second cluster', { skip: NO_KUBERNETES }, async t => {
  const image = await loadImage()
  const space = await Namespace.create(t)
  const release = await Release.install(space, image)
  const password = await space.password()
  const staysDown = async (when: string): Promise<void> => {
    await space.loseVolumes(...PODS)
    for (const pod of PODS) {
      const log = (): Promise<string> => space.kubectl('logs', pod).catch(() => '')
      await space.until(async () => /founds no other/.test(await log()), `${when}, ${pod} refuses`)
    }
    await sleep(FOUNDING_MS)
    const { status } = await space.get('statefulset', 'slotcast')
    assert.equal(status.readyReplicas ?? 0, 0, `${when}, no pod is ready`)
    assert.equal(await space.password(), password, `${when}, the password is the same`)
  }

  await staysDown('after the installation')
  await release.upgrade('podServices=8')
  await space.helm('rollback', 'slotcast', '1')
  await staysDown('after a rollback to the first revision')
  await space.apply(await release.template())
  await staysDown('after helm template')
})
