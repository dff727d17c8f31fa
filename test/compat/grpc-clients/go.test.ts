// The client in Go where the contracts do not lead it: its form, its generated files and its own tests.

import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { LocalCluster } from '../../chaos/cluster.ts'
import { Connection } from '../../chaos/connection.ts'
import { slotcast } from '../../chaos/operator.ts'
import { awaitReplayed } from '../../chaos/replayed.ts'
import {
  earlierBuild,
  NO_EARLIER_BUILD,
  programIn,
  RELEASE_0_4,
  RELEASE_0_5,
} from '../../support/earlier-build.ts'
import { ONLY_FULL } from '../../support/full.ts'
import { soon } from './job-cases.ts'
import { GO_CLIENT, go, goModule, runIn } from './languages/go.ts'
import { directory } from './languages/language.ts'

const PROGRAMS = join(import.meta.dirname, 'go')
const TESTS_MS_MAX = 240_000
const skip = go.missing()

test('the client in Go and its programs are formatted and vetted', { skip }, () => {
  assert.equal(runIn(GO_CLIENT, ['gofmt', '-l', '.', directory('go'), PROGRAMS]), '')
  for (const module of [GO_CLIENT, directory('go'), goModule(join(PROGRAMS, 'jobs/main.go'))])
    runIn(module, ['go', 'vet', './...'])
})

test('the client in Go links no OpenTelemetry without its package for tracing', { skip }, () => {
  assert.doesNotMatch(runIn(GO_CLIENT, ['go', 'list', '-deps', '.']), /opentelemetry/)
})

test('the generated files of the client in Go are what `go generate` makes', { skip }, t => {
  const fresh = mkdtempSync(join(tmpdir(), 'slotcast-go-generated-'))
  t.after(() => rmSync(fresh, { recursive: true }))
  runIn(GO_CLIENT, ['./generate.sh', fresh])
  for (const path of ['internal/pb', 'internal/commands/table.go', 'options.go'])
    runIn(GO_CLIENT, ['diff', '-r', path, join(fresh, path)])
})

/** Runs tests of the client at a cluster. */
function goTest(cluster: LocalCluster, flags: readonly string[], variables = {}) {
  const addresses = cluster.nodes.map(({ number }) => cluster.grpcAddress(number)).join(',')
  const env = { ...process.env, SLOTCAST_TEST_TARGET: addresses, ...variables }
  const args = ['test', '-count=1', ...flags]
  const run = promisify(execFile)('go', args, { cwd: GO_CLIENT, env, timeout: TESTS_MS_MAX })
  const passed = run.catch(error => assert.fail(`${error.stdout}${error.message}`))
  return { output: run.child.stdout, passed }
}

test('the client in Go passes its own tests', { skip }, async () => {
  // The tests mostly wait, so more of them can run at once than there are cores.
  // Packages take turns, because slotcasttest starts nodes of its own, which would delay the renewals of short leases.
  await LocalCluster.run({}, cluster => goTest(cluster, ['-p=1', '-parallel=8', './...']).passed)
})

test('asynchronous calls in Go keep their order at a full node, and when leaders are killed', {
  skip: skip || ONLY_FULL,
}, async () => {
  await LocalCluster.run({}, async cluster => {
    const over = join(cluster.directory, 'over')
    const { output, passed } = goTest(cluster, ['-run=TestOrderThroughFaults'], {
      SLOTCAST_TEST_OVER: over,
    })
    const faults = async (): Promise<void> => {
      await once(output, 'data')
      const node = await Connection.open(cluster.respPort(2))
      await node.ask(['CONFIG', 'SET', 'maxmemory', '1'])
      const refusals = /errorstat_OOM:count=([3-9]|\d\d)/
      await soon('refusals', async () => {
        for (const { number } of cluster.nodes) {
          const asked = await Connection.open(cluster.respPort(number))
          const stats = await asked.ask(['INFO', 'errorstats']).finally(() => asked.close())
          if (refusals.test(String(stats))) return true
        }
        return false
      })
      await node.ask(['CONFIG', 'SET', 'maxmemory', '0'])
      node.close()
      for (const each of cluster.nodes) {
        await each.kill()
        each.start()
        await cluster.awaitReady()
      }
    }
    await Promise.all([passed, faults().finally(() => writeFileSync(over, ''))])
  })
})

test('the client in Go appends and adds at a cluster of release 0.4', {
  skip: skip || ONLY_FULL,
}, async t => {
  const root = earlierBuild(RELEASE_0_4)
  if (root === null) return t.skip(NO_EARLIER_BUILD)
  const tests =
    '-run=TestOrderThroughFaults|TestConcurrentAppends|TestDuplicatesAnd|TestRedrive|TestDeadLettersOf|TestJobsForLater|TestOrderedAdds'
  await LocalCluster.run({ main: programIn(root) }, cluster => goTest(cluster, [tests]).passed)
})

test('the client in Go adds and works while a cluster of release 0.5 is upgraded', {
  skip: skip || ONLY_FULL,
}, async t => {
  const root = earlierBuild(RELEASE_0_5)
  if (root === null) return t.skip(NO_EARLIER_BUILD)
  await LocalCluster.run({ main: programIn(root) }, async cluster => {
    await goTest(cluster, ['-run=TestNoJobOfABacklog']).passed
    const { output, passed } = goTest(cluster, ['-run=TestAClientOutlastsAnUpgrade'], {
      SLOTCAST_TEST_UPGRADE: '1',
    })
    const upgrade = async (): Promise<void> => {
      await once(output, 'data')
      for (const node of cluster.nodes) {
        await node.terminate()
        node.start()
        await awaitReplayed(cluster, node.number)
      }
      const address = cluster.grpcAddress(1)
      const { code, text } = await slotcast('ctl', 'upgrade', '--apply', '--address', address)
      assert.equal(code, 0, text)
    }
    await Promise.all([passed, upgrade()])
  })
})
