// The client in Java where the contracts do not lead it. The cases are methods of Checks.java, BatchChecks.java and
// CallChecks.java.

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { type TestContext, test } from 'node:test'
import { LocalCluster } from '../../chaos/cluster.ts'
import { Connection } from '../../chaos/connection.ts'
import { makeCertificates } from '../../support/certificates.ts'
import {
  earlierBuild,
  NO_EARLIER_BUILD,
  programIn,
  RELEASE_0_4,
} from '../../support/earlier-build.ts'
import { fullTest, ONLY_FULL } from '../../support/full.ts'
import { freePort } from '../../support/ports.ts'
import { until } from '../../support/until.ts'
import { JobProgram } from './job-program.ts'
import { java, javaCommand } from './languages/java.ts'

type Checks = {
  readonly seed: number
  check(method: string): Promise<void>
  end(): Promise<void>
}

const RUN_MS_MAX = 120_000
const CASES: Readonly<Record<string, string>> = {
  connecting: 'connects by a URL with TLS and a login, or says why not',
  hangingDial: 'does not wait long for a dial that hangs',
  commands: 'runs commands, and refuses wrong arguments',
  closing: 'ends what waits when it is closed',
  channels: 'listens to channels, patterns and sharded channels',
  failingHandlers: 'skips no entry whose handler throws',
  plainGroups: 'creates a plain group, and claims idle entries',
  leases: 'notices lost leases, and finishes or passes on entries at a shutdown',
  'batches.mixedAppends': 'batches appends of all sizes, around bad ones and a trim',
  'batches.mixedNames': 'batches appends whose fields have different names',
  'batches.mixedJobs': 'batches the jobs of an order, with duplicates, delays and a bad one',
  'batches.blockingCallbacks': 'lets the callbacks of one batch wait for each other',
  'batches.underQuota': 'keeps appends and jobs in order under a quota',
  'batches.onFullNode': 'keeps appends and jobs in order on a full node',
  'batches.leavingCallers': 'stores the rest of a batch whose callers cancel',
  'calls.closeAndFlush': 'stores the adds and appends that have begun before a close or a flush',
  'calls.reusedValues': 'stores what a call was given, although the caller changes it',
  'calls.slowMiddleware': 'keeps the order of calls with slow middleware, also on partitions',
  'calls.invalidJobs': 'stores every job of addMany before an invalid one, and none after it',
  'calls.redriveOnPartitions': 'retries each dead job once while jobs die again',
}
const SLOW_CASES: Readonly<Record<string, string>> = {
  'batches.lateCallers': 'never stores an append that it has called unavailable',
  'batches.longAddMany': 'waits for a quota that its own jobs have used up',
  'calls.longRedrive': 'retries each of 6,000 dead jobs once',
  'batches.missingPartition': 'adds to a missing partition under a quota',
  'batches.boundAndClose':
    'bounds the appends that wait, and gives them up ten seconds after a close',
}
const CERTIFICATES = await makeCertificates()

/** Starts Checks.java with the leader of `{log}` as its seed. */
async function startChecks(t: TestContext, cluster: LocalCluster): Promise<Checks> {
  const [file = '', ...args] = javaCommand('Checks')
  const hosts = join(CERTIFICATES.ca, '../hosts')
  writeFileSync(hosts, '127.0.0.1 localhost localhost. my_node\n')
  args.unshift(`-Djdk.net.hosts.file=${hosts}`)
  const seed = await cluster.leaderOf('log')
  args.push(cluster.grpcAddress(seed), `127.0.0.1:${cluster.respPort(seed)}`, CERTIFICATES.ca)
  const child = spawn(file, args, { timeout: RUN_MS_MAX })
  t.after(() => child.kill())
  const exit = once(child, 'exit')
  let log = ''
  child.stderr.on('data', text => {
    log += text
  })
  child.stdin.on('error', () => {})
  const answers = createInterface(child.stdout)[Symbol.asyncIterator]()
  return {
    seed,
    async check(method) {
      child.stdin.write(`${method}\n`)
      assert.equal((await answers.next()).value ?? `it has ended: ${log}`, 'ok')
    },
    async end() {
      child.stdin.end()
      assert.deepEqual(await exit, [0, null], 'a closed client lets the JVM end')
    },
  }
}

test('the client in Java', { skip: java.missing() }, async t => {
  java.build()
  await LocalCluster.run({ tls: CERTIFICATES }, async cluster => {
    await cluster.awaitHome()
    const { seed, check, end } = await startChecks(t, cluster)
    const killAmidAppends = async (): Promise<void> => {
      const connection = await Connection.open(cluster.respPort(seed))
      const length = async () => Number(await connection.ask(['XLEN', '{log}'], RUN_MS_MAX))
      // A redirect is no number, and ends the wait too.
      await until(async () => !((await length()) < 500), 'appends', RUN_MS_MAX, 1)
      connection.close()
      await cluster.node(seed).kill()
    }

    for (const [method, name] of Object.entries(CASES)) await t.test(name, () => check(method))
    await t.test('keeps appends and jobs in order while its only seed stays down', async () => {
      await Promise.all([check('failover'), killAmidAppends()])
    })
    await end()
  })
})

test('the batches of Java at their limits', { skip: ONLY_FULL || java.missing() }, async t => {
  java.build()
  await LocalCluster.run({ nodes: 1 }, async cluster => {
    const { check, end } = await startChecks(t, cluster)
    for (const [method, name] of Object.entries(SLOW_CASES)) await t.test(name, () => check(method))
    await end()
  })
})

test('it sends single appends and jobs to a node of 0.4', { skip: java.missing() }, async t => {
  const root = earlierBuild(RELEASE_0_4)
  if (root === null) return t.skip(NO_EARLIER_BUILD)
  java.build()
  await LocalCluster.run({ nodes: 1, main: programIn(root) }, async cluster => {
    const { check, end } = await startChecks(t, cluster)
    await check('withoutBatches')
    await check('calls.redriveWithoutPages')
    await check('calls.manyOrders')
    await end()
  })
})

fullTest(
  'it names the cache of the JVM when a host name stops answering',
  {
    skip: java.missing(),
  },
  async t => {
    const [file = '', ...args] = javaCommand('Jobs')
    const hosts = join(CERTIFICATES.ca, '../advertised-hosts')
    writeFileSync(hosts, '127.0.0.1 broker\n')
    const port = await freePort()
    const grpc = { listen: `127.0.0.1:${port}`, advertise: `broker:${port}` }
    await LocalCluster.run({ nodes: 1, node: { grpc } }, async cluster => {
      const command = [file, `-Djdk.net.hosts.file=${hosts}`, ...args, grpc.listen]
      const program = await JobProgram.start('java', command)
      t.after(() => program.signal('SIGKILL'))
      program.work('mail')
      await program.add('mail', {})
      await program.until('finished', 'mail')
      await cluster.node(1).kill()
      const hasWarned = () => /Cannot reach broker:.*networkaddress\.cache\.ttl/.test(program.log)
      await until(hasWarned, 'a warning', RUN_MS_MAX, 100)
      assert.doesNotMatch(program.log, /Cannot reach 127/)
    })
  },
)
