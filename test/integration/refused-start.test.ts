import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { LocalCluster } from '../chaos/cluster.ts'

test('refused-and-alive: a supervised node whose directory is refused ends', {
  timeout: 60_000,
}, async () => {
  await LocalCluster.run({}, async cluster => {
    const node = cluster.node(3)
    await node.terminate()
    const path = join(cluster.directory, 'cluster.yaml')
    writeFileSync(path, readFileSync(path, 'utf8').replace('chaos', 'another'))
    node.start()
    node.expectExit(1)
    assert.equal((await node.ended()).code, 1)
    assert.match(node.log, /slotcast: .*another/)
  })
})
