// Tests that never look whether their node lives. node-exits.test.ts runs them one by one.

import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { startCluster } from '../../../src/testing/cluster.ts'
import { LocalCluster } from '../../chaos/cluster.ts'
import { askAt } from '../../chaos/connection.ts'
import { eventually } from '../../support/until.ts'
import { SlotcastProcess } from '../slotcast-process.ts'

test('LocalCluster', () =>
  LocalCluster.run({ nodes: 1 }, async cluster => {
    await askAt(cluster.respPort(1), ['SHUTDOWN']).catch(() => {})
    await cluster.node(1).ended()
  }))

test('SlotcastProcess', async () => {
  await new SlotcastProcess(['node', '--config', 'absent.yaml']).expectExit(70).ended
})

test('startCluster', async () => {
  await using cluster = await startCluster({ nodes: 1 })
  const pid = (): string => readFileSync(join(cluster.dataDir, 'n1/node.pid'), 'latin1').trim()
  // The test's own kill excuses one exit, but not the next, which comes from outside as the kernel's would.
  await cluster.killLeader('key')
  execFileSync('sh', ['-c', `kill -KILL ${pid()}`])
  const starts = () => readFileSync(join(cluster.dataDir, 'n1.log'), 'utf8').match(/"starting"/g)
  await eventually(() => starts()?.length === 3)
})
