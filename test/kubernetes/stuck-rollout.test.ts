// A rollout deletes a pod even while another is down. Its node must serve on.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { loadImage } from './images.ts'
import { buildPrograms, Load } from './load.ts'
import { Namespace } from './namespace.ts'
import { Release } from './release.ts'
import { NO_KUBERNETES } from './tool.ts'

/** Longer than the default grace period of a pod, and than a waiting node takes to give up a silent one. */
const STUCK_MS = 35_000

test('with one pod down, a rollout to a misspelt image waits', { skip: NO_KUBERNETES }, async t => {
  const programs = buildPrograms(t)
  const image = await loadImage()
  const space = await Namespace.create(t)
  const release = await Release.install(space, image)
  const load = await Load.start(t, space, programs)
  const complains = (text: RegExp): Promise<void> =>
    space.until(
      () =>
        space.ctl('health', '--cluster').then(
          () => false,
          ({ stdout }) => text.test(stdout),
        ),
      `health says ${text}`,
    )

  await load.whileUnhealthy('lost volume', async () => {
    await space.loseVolumes('slotcast-0')
    await complains(/ctl readmit n1/)
  })
  const before = await space.podIds()
  await load.whileUnhealthy('misspelt image', async () => {
    await release.upgrade(`image=${image}-misspelt`)
    await complains(/n3 was told to stop and waits, because .* 1 of 3 voters/)
    await sleep(STUCK_MS)
  })
  assert.deepEqual(await space.podIds(), before)
  t.diagnostic(await space.ctl('health', '--cluster').catch(({ stdout }) => stdout))

  await load.during('undo and readmit', async () => {
    await space.helm('rollback', 'slotcast')
    await space.ctl('readmit', 'n1')
    await space.until(async () => (await space.podIds())[2] !== before[2], 'the last pod has ended')
    await space.rolledOut()
  })
  await load.check()
  assert.equal((await space.get('pod', 'slotcast-2')).spec.containers[0].image, image)
})
