// Values that are wrong only for the cluster that runs, which `helm template` cannot see.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { loadImage } from './images.ts'
import { Namespace } from './namespace.ts'
import { Release } from './release.ts'
import { NO_KUBERNETES } from './tool.ts'

const WRONG = {
  'fullnameOverride=other': /fullnameOverride cannot change/,
  'replicas=1': /each shard has 3 replicas/,
  'replicas=1,replicasPerShard=1': /first run `slotcast ctl set replicas 1`/,
  'storage.size=20Gi': /storage cannot change/,
  'noSlots.enabled=true': /noSlots.enabled cannot change/,
  'config.cluster.name=other': /name cannot change from slotcast/,
  'tls.existingSecret=missing': /the namespace has no such Secret/,
  'tls.existingSecret=slotcast': /lacks the key tls.crt/,
  'backup.enabled=true,backup.existingClaim=missing': /no such PersistentVolumeClaim/,
}

test('a wrong upgrade changes nothing', { skip: NO_KUBERNETES }, async t => {
  const image = await loadImage()
  const space = await Namespace.create(t)
  const release = await Release.install(space, image)
  for (const [values, error] of Object.entries(WRONG))
    await assert.rejects(release.attempt(values), error)
  assert.equal(JSON.parse(await space.helm('history', 'slotcast', '-o', 'json')).length, 1)
  await release.attempt('podLabels.team=billing')
})
