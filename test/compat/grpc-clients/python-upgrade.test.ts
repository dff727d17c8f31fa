// A Python client keeps ids as strings on release 0.5, and in the table once its cluster is upgraded.

import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import type { Readable } from 'node:stream'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { LEVELS } from '../../../src/base/level.ts'
import { NodeDisk } from '../../../src/storage/node-disk.ts'
import { readBelonging } from '../../../src/storage/roster-file.ts'
import { LocalCluster } from '../../chaos/cluster.ts'
import { slotcast } from '../../chaos/operator.ts'
import {
  earlierBuild,
  NO_EARLIER_BUILD,
  programIn,
  RELEASE_0_5,
} from '../../support/earlier-build.ts'
import { ONLY_FULL } from '../../support/full.ts'
import { until } from '../../support/until.ts'
import { CLIENT_PYTHON, python } from './languages/python.ts'

const PROGRAM = join(import.meta.dirname, 'python/upgrade.py')
const options = { timeout: 300_000, skip: ONLY_FULL || python.missing() }

test('Python notices that its cluster has got the table of ids', options, async t => {
  const root = earlierBuild(RELEASE_0_5)
  if (root === null) return t.skip(NO_EARLIER_BUILD)
  python.build()
  await LocalCluster.run({ nodes: 1, main: programIn(root) }, async cluster => {
    const address = cluster.grpcAddress(1)
    const node = cluster.node(1)
    const running = promisify(execFile)(CLIENT_PYTHON, [PROGRAM, address])
    t.after(() => running.child.kill('SIGKILL'))
    await Promise.race([running, once(running.child.stdout as Readable, 'data')])
    await node.terminate()
    node.start()
    await cluster.awaitReady()
    const { code, text } = await slotcast('ctl', 'upgrade', '--apply', '--address', address)
    assert.equal(code, 0, text)
    const hasRisen = () => readBelonging(new NodeDisk(), node.dataDir).roster?.level === LEVELS.max
    await until(hasRisen, 'the level', 60_000, 50)
    running.child.stdin?.end('upgraded\n')
    await running
  })
})
