// `slotcast ctl health` of a cluster that refuses writes or shares a machine, and `--wait` for one that starts.

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import type { Overview } from '../../src/api/schemas/overview.ts'
import { LocalCluster, PATIENT } from '../chaos/cluster.ts'
import { askAt } from '../chaos/connection.ts'
import { earlierBuild, NO_EARLIER_BUILD, RELEASE_0_4 } from '../support/earlier-build.ts'
import { ONLY_FULL } from '../support/full.ts'
import { freePort } from '../support/ports.ts'
import { eventually } from '../support/until.ts'
import { type Environment, Program, run, SLOTCAST } from './ctl-process.ts'

const patience = { timeout: 300_000 }
const earlier = earlierBuild(RELEASE_0_4)

async function ctl(line: string, environment: Environment, code: number): Promise<string> {
  const ended = await run([SLOTCAST, 'ctl', ...line.split(' ')], environment)
  const output = `${ended.stdout}${ended.stderr}`
  assert.equal(ended.code, code, `${line}: ${output}`)
  return output
}

/** Starts a command, and returns once it has said what it waits for. */
async function waiting(line: string, environment: Environment): Promise<Program> {
  const program = new Program([SLOTCAST, 'ctl', ...line.split(' ')], environment)
  await Promise.race([
    new Promise(resolve => program.child.stderr.once('data', resolve)),
    program.ended,
  ])
  return program
}

async function waitThroughStart(t: TestContext, cluster: LocalCluster): Promise<void> {
  const environment = { SLOTCAST_ADDRESS: cluster.grpcAddress(1) }
  await Promise.all(cluster.nodes.map(node => node.kill()))
  const all = [1, 2, 3].map(node => cluster.grpcAddress(node)).join()
  const lines = ['health', 'can-stop n2', 'activate n1', `health --address ${all}`]
  const programs = await Promise.all(lines.map(line => waiting(`${line} --wait`, environment)))
  t.after(() => programs.map(({ child }) => child.kill()))
  cluster.node(1).start()
  assert.match(await ctl('health --timeout 2s', environment, 10), /^Waiting: /m)
  await cluster.node(1).kill()
  for (const node of cluster.nodes) node.start()
  for (const { code, stderr } of await Promise.all(programs.map(({ ended }) => ended))) {
    assert.equal(code, 0, stderr)
    assert.match(stderr, /^Waiting: .*connection refused\n$/)
  }
}

async function askEarlierCtl(cluster: LocalCluster, environment: Environment): Promise<void> {
  const program = [process.execPath, join(earlier ?? '', 'src/main.ts')]
  assert.equal((await run([...program, 'ctl', 'health'], environment)).code, 10)
  for (const node of [1, 3])
    await askAt(cluster.respPort(node), ['CONFIG', 'SET', 'maxmemory', '1'])
  const { code, stdout } = await run([...program, 'ctl', 'health', '--timeout', '30s'], environment)
  assert.equal(code, 0, stdout)
  assert.match(stdout, /n2: it has reached its data limit/)
}

test('--timeout ends the wait for a node with the last cause', patience, async () => {
  const environment = { SLOTCAST_ADDRESS: `127.0.0.1:${await freePort()}` }
  for (const command of ['health', 'can-stop n1', 'activate n1', 'maintenance n1'])
    assert.match(
      await ctl(`${command} --timeout 300ms`, environment, 10),
      /^slotcast: the time is up: .*connection refused\n$/m,
    )
  assert.match(await ctl('health', environment, 1), /^slotcast: \S+ connection refused\n$/)
})

test('health of three nodes on one machine', patience, t =>
  LocalCluster.run({ node: { host_label: 'box' }, settings: PATIENT }, async cluster => {
    // A change of leader makes `health` fail for a moment.
    await cluster.awaitHome()
    const environment = { SLOTCAST_ADDRESS: cluster.grpcAddress(1) }
    const overview = async (): Promise<Overview> =>
      (
        await fetch(`http://127.0.0.1:${cluster.httpPort(1)}/v1/overview`)
      ).json() as Promise<Overview>
    const awaitProblem = (pattern: RegExp): Promise<void> =>
      eventually(async () => pattern.test(JSON.stringify((await overview()).problems)))

    await t.test('the machine is a warning', async () => {
      const warning =
        /^Warning: the machine box holds the majority .* shards 0, 1, 2, 3.* three machines/m
      assert.match(await ctl('health --wait', environment, 0), warning)
      assert.match(await ctl('health', environment, 0), warning)
      assert.match(await ctl('status', environment, 0), warning)
      assert.match(`${(await overview()).notes}`, /the machine box/)
    })

    await t.test('--wait fails at once for what waiting cannot mend', async () => {
      const login = { ...environment, SLOTCAST_USER: 'nobody', SLOTCAST_PASSWORD: 'wrong' }
      const several = `--address 127.0.0.1:${await freePort()},${cluster.grpcAddress(1)}`
      assert.match(await ctl('health --wait', login, 1), /^slotcast: .*WRONGPASS/)
      assert.match(await ctl(`health --wait ${several}`, login, 1), /^slotcast: .*WRONGPASS/s)
      assert.match(
        await ctl('can-stop n9 --wait', environment, 1),
        /^slotcast: there is no node n9/,
      )
      assert.match(await ctl('health --wait --tls', environment, 1), /^slotcast: .*without TLS/)
    })

    await t.test('an exclusive load is a problem that holds up no restart', async () => {
      await askAt(cluster.respPort(1), ['SLOTCAST', 'LOAD', 'BEGIN', 'keys'])
      await awaitProblem(/load 1 is open/)
      assert.match(await ctl('health', environment, 10), /load 1 is open, so clients cannot write/)
      assert.match(await ctl('health --wait', environment, 0), /clients cannot write/)
      await ctl('load abort', environment, 0)
      await awaitProblem(/^\[\]$/)
    })

    await askAt(cluster.respPort(2), ['CONFIG', 'SET', 'maxmemory', '1'])
    await awaitProblem(/n2: it has reached its data limit/)

    await t.test('the full memory of one node is a problem that holds up no restart', async () => {
      for (const command of ['health', 'health --cluster', 'status'])
        assert.match(
          await ctl(command, environment, 10),
          /^The cluster is not healthy:\n.*n2: it has reached.*OOM/s,
        )
      assert.equal(JSON.parse(await ctl('health --json', environment, 10)).healthy, false)
      assert.equal((await overview()).verdict.level, 'bad')
      assert.match(
        await ctl('health --wait', environment, 0),
        /^The cluster is not healthy, but .*n2: it has reached/s,
      )
      await ctl('can-stop n1 --wait', environment, 0)
    })

    await t.test(
      'the ctl of 0.4 keeps its verdict: a small node is a problem, and equally full ones are not',
      { skip: ONLY_FULL || (earlier === null && NO_EARLIER_BUILD) },
      () =>
        awaitProblem(/so its shards answer OOM/).then(() => askEarlierCtl(cluster, environment)),
    )

    await t.test(
      '--wait outlasts a start, and a restart in the middle of it',
      { skip: ONLY_FULL },
      t => waitThroughStart(t, cluster),
    )
  }),
)
