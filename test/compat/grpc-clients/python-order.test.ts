// What one task of the Python client starts is stored once and in order. The package's own tests cover quotas.

import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { connect } from '../../../src/client/index.ts'
import { LocalCluster } from '../../chaos/cluster.ts'
import { askAt } from '../../chaos/connection.ts'
import {
  earlierBuild,
  NO_EARLIER_BUILD,
  programIn,
  RELEASE_0_4,
} from '../../support/earlier-build.ts'
import { ONLY_FULL } from '../../support/full.ts'
import { until } from '../../support/until.ts'
import { CLIENT_PYTHON, python } from './languages/python.ts'

const PROGRAM = join(import.meta.dirname, 'python/order.py')
const WITHIN_MS = 60_000
const options = { timeout: 300_000, skip: ONLY_FULL || python.missing() }

/** Runs the program, which checks its streams itself, during each fault and until it has gone on after it. */
async function outlast(
  cluster: LocalCluster,
  wave: number,
  faults: readonly (() => Promise<void>)[],
): Promise<void> {
  python.build()
  const addresses = cluster.nodes.map(({ number }) => cluster.grpcAddress(number)).join()
  const admin = await connect(addresses, { connectMs: 10_000 })
  const running = promisify(execFile)(CLIENT_PYTHON, [PROGRAM, addresses, `${wave}`])
  const goOn = async (): Promise<void> => {
    const before = await admin.streams.length('{order}:jobs')
    const hasGrown = async () => (await admin.streams.length('{order}:jobs')) > before + 2 * wave
    await until(hasGrown, 'more jobs', WITHIN_MS, 50)
  }
  const disturb = async (): Promise<void> => {
    await goOn()
    for (const fault of faults) {
      await fault()
      await goOn()
    }
    running.child.stdin?.end()
  }
  try {
    const [{ stderr }] = await Promise.all([running, disturb()])
    assert.doesNotMatch(stderr, /Traceback/)
  } finally {
    running.child.kill('SIGKILL')
    await admin.close()
  }
}

async function fillForAWhile(cluster: LocalCluster): Promise<void> {
  const port = cluster.respPort(await cluster.leaderOf('order'))
  await askAt(port, ['CONFIG', 'SET', 'maxmemory', '1'])
  const hasRefused = async () =>
    /errorstat_OOM:count=\d\d/.test(String(await askAt(port, ['INFO', 'errorstats'])))
  await until(hasRefused, 'ten refusals', WITHIN_MS, 50)
  await askAt(port, ['CONFIG', 'SET', 'maxmemory', '0'])
}

test('Python keeps its order on a full node and when the leader is killed', options, () =>
  LocalCluster.run({}, async cluster => {
    await cluster.awaitHome()
    const kill = async () => cluster.node(await cluster.leaderOf('order')).kill()
    await outlast(cluster, 60, [() => fillForAWhile(cluster), kill])
  }),
)

test('Python keeps its order on a node of release 0.4', options, async t => {
  const root = earlierBuild(RELEASE_0_4)
  if (root === null) return t.skip(NO_EARLIER_BUILD)
  await LocalCluster.run({ nodes: 1, main: programIn(root) }, cluster => outlast(cluster, 15, []))
})

test('Python adds, cancels and redrives in partitions of release 0.4', options, async t => {
  const root = earlierBuild(RELEASE_0_4)
  if (root === null) return t.skip(NO_EARLIER_BUILD)
  python.build()
  await LocalCluster.run({ nodes: 1, main: programIn(root) }, async cluster => {
    const program = join(import.meta.dirname, 'python/release_0_4.py')
    const addresses = cluster.nodes.map(({ number }) => cluster.grpcAddress(number)).join()
    const { stdout } = await promisify(execFile)(CLIENT_PYTHON, [program, addresses])
    t.diagnostic(stdout)
  })
})
