// docker-compose.yml gives the cluster of `npm start`: same ports on the host, ready, redirecting to addresses that
// work.

import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { after, afterEach, before, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { Cluster } from 'ioredis'
import { askAt } from '../chaos/connection.ts'
import { fullTest, IS_FULL, variants } from '../support/full.ts'
import { POSTGRES } from '../support/redis-servers.ts'
import { eventually, until } from '../support/until.ts'
import { startDatabase } from './database.ts'
import { composeCommand, noEngine, ROOT, runDocker } from './engine.ts'
import { assertNoExit } from './exits.ts'
import { Imports } from './imports.ts'
import { jobsIn, startApplications } from './job-applications.ts'
import { pasteReadme, readmeBlock } from './readme-block.ts'
import { missingLanguage, SharedTopics } from './shared-topics.ts'
import { checkStubExample } from './stub-example.ts'
import { STUB_EXAMPLES } from './stub-programs.ts'

const PROJECT = 'slotcast-test'
const PORTS = [7000, 7100, 7300, 7400].flatMap(base => [1, 2, 3, 4, 5].map(node => base + node))

/** Only the profile `outbox` may need this variable. */
let databaseUrl: string | undefined

function runCompose(...args: string[]) {
  const [command = '', ...first] = composeCommand ?? []
  return spawnSync(command, [...first, '-p', PROJECT, ...args], {
    cwd: ROOT,
    encoding: 'utf8',
    env: { ...process.env, DATABASE_URL: databaseUrl },
  })
}

function compose(...args: string[]): string {
  const run = runCompose(...args)
  assert.equal(run.status, 0, `${args.join(' ')}:\n${run.stdout}${run.stderr}`)
  return run.stdout
}

function isTaken(port: number): Promise<boolean> {
  return new Promise(resolve => {
    const server = createServer()
    server.once('error', () => resolve(true))
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(false)))
  })
}

async function whySkip(): Promise<string | false> {
  if (noEngine !== false) return noEngine
  if (composeCommand === null) return 'no docker compose'
  const taken = await Promise.all(PORTS.map(isTaken))
  const port = PORTS.find((_, i) => taken[i])
  return port === undefined ? false : `port ${port} is taken`
}

const skip = await whySkip()
const patience = { skip, timeout: 600_000 }

let hasCluster = false

function removeCluster(): void {
  hasCluster = false
  const profiles = ['grow', 'backup', 'jobs', 'outbox'].flatMap(name => ['--profile', name])
  compose(...profiles, 'down', '-v', '--timeout', '6')
}

// The README's block starts the cluster, so the default run checks it without a start of its own.
before(async ({ signal }) => {
  if (skip !== false) return
  // A run that was interrupted has left its volumes.
  removeCluster()
  await pasteReadme('zsh', PROJECT, signal, readmeBlock().slice(0, -1))
  await runDocker('rm', '--force', '--volumes', ...containersOf('(producer|worker)'))
  await runDocker('start', ...containersOf('node-3'))
  hasCluster = true
}, patience)
after(() => {
  if (skip === false) removeCluster()
}, patience)

afterEach(() => {
  if (skip === false && hasCluster) assertNoExit(containersOf('node'))
})

/** The names of a service's containers. Compose itself takes much longer to tell them. */
function containersOf(service: string): string[] {
  const args = ['ps', '--all', '--format={{.Names}}', `--filter=name=${PROJECT}[_-]${service}`]
  return spawnSync('docker', args, { encoding: 'utf8' }).stdout.trim().split('\n').sort()
}

function clusterAt(port: number): Cluster {
  return new Cluster([{ host: '127.0.0.1', port }])
}

function inspect(format: string, ...services: string[]): string {
  const nodes = services.length > 0 ? services : ['node-1', 'node-2', 'node-3']
  const ids = compose('ps', '-q', ...nodes)
    .trim()
    .split('\n')
  return spawnSync('docker', ['inspect', '-f', format, ...ids], { encoding: 'utf8' }).stdout
}

async function isReady(port: number): Promise<boolean> {
  try {
    return (await fetch(`http://127.0.0.1:${port}/readyz`)).status === 200
  } catch {
    return false
  }
}

async function allReady(): Promise<void> {
  for (const port of [7301, 7302, 7303]) await eventually(() => isReady(port))
}

/** @param index of the node, from 0 on */
function awaitPrimary(index: number): Promise<void> {
  const leads = async () =>
    /myself.* connected \d/.test(`${await askAt(7001 + index, ['CLUSTER', 'NODES'])}`)
  return until(leads, `node-${index + 1} is a primary`, 60_000, 100)
}

test('three nodes are ready, and healthy by their own check', patience, async () => {
  await allReady()
  await eventually(() => inspect('{{.State.Health.Status}}') === 'healthy\nhealthy\nhealthy\n')
})

test('the file is read without a warning', patience, () => {
  const { stdout, stderr, status } = runCompose('config', '-q')
  assert.deepEqual([status, stdout, stderr], [0, '', ''])
  assert.doesNotMatch(readFileSync(join(ROOT, 'docker-compose.yml'), 'utf8'), /^version:/m)
})

test('the ports are on 127.0.0.1', patience, () => {
  const format = '{{range .HostConfig.PortBindings}}{{range .}}{{.HostIp}} {{end}}{{end}}'
  assert.equal(inspect(format), `${'127.0.0.1 '.repeat(4)}\n`.repeat(3))
})

test(
  'nodes run as a user, and find slotcast on their path and themselves by it',
  patience,
  async () => {
    await allReady()
    for (const node of ['node-1', 'node-2', 'node-3']) {
      assert.notEqual(compose('exec', '-T', node, 'id', '-u').trim(), '0')
      // On a busy machine a node may miss the second that it has to answer.
      await eventually(() => {
        const { stdout } = runCompose('exec', '-T', node, 'slotcast', 'ctl', 'status')
        return stdout.startsWith('The cluster is healthy: 3 nodes, 3 shards')
      })
    }
  },
)

test('streams over HTTP are written whichever node leads them', patience, async () => {
  // Commands run by this process held up its loop, which has not seen yet that old connections ended.
  await allReady()
  for (let i = 0; i < 10; i += 1) {
    const url = `http://127.0.0.1:7301/v1/streams/http-${i}`
    const headers = { origin: 'http://localhost:8000' }
    const response = await fetch(url, { method: 'POST', body: '{"a": 1}', headers })
    assert.equal(response.status, 201, response.url)
  }
})

test(
  'clients of this machine need no password, and all health outputs say so',
  patience,
  async () => {
    await allReady()
    const ready = await fetch('http://127.0.0.1:7301/readyz')
    assert.match(await ready.text(), /no password is set/)
    assert.match(compose('exec', '-T', 'node-1', 'slotcast', 'ctl', 'status'), /no password is set/)
  },
)

fullTest('a node that hangs is unhealthy, and healthy once it goes on', patience, async () => {
  // Asked once: each call of compose takes a core from the cluster of the other file.
  const id = compose('ps', '-q', 'node-3').trim()
  const docker = (...args: string[]): string =>
    spawnSync('docker', [...args, id], { encoding: 'utf8' }).stdout.trim()
  const becomes = async (health: string): Promise<void> => {
    while (docker('inspect', '-f', '{{.State.Health.Status}}') !== health) await sleep(250)
  }
  docker('kill', '--signal', 'STOP')
  await becomes('unhealthy')
  docker('kill', '--signal', 'CONT')
  await becomes('healthy')
})

test('a cluster client on the host follows redirects over all nodes', patience, async () => {
  const client = clusterAt(7001)
  for (let i = 0; i < 50; i += 1) await client.xadd(`stream ${i}`, '1-1', 'field', `${i}`)
  for (let i = 0; i < 50; i += 1) {
    assert.deepEqual(await client.xrange(`stream ${i}`, '-', '+'), [['1-1', ['field', `${i}`]]])
  }
  client.disconnect()
})

test(
  'a stopped node ends in time with exit code 0, and its data are there again',
  patience,
  async () => {
    const id = compose('ps', '-q', 'node-2').trim()
    compose('stop', 'node-2')
    const code = spawnSync('docker', ['inspect', '-f', '{{.State.ExitCode}}', id], {
      encoding: 'utf8',
    }).stdout.trim()
    assert.equal(code, '0')
    compose('start', 'node-2')
    await eventually(() => isReady(7302))
    const client = clusterAt(7003)
    for (let i = 0; i < 50; i += 1) assert.equal(await client.xlen(`stream ${i}`), 1)
    client.disconnect()
  },
)

test('in a container, ctl reaches the leader of any key', patience, async () => {
  const script = 'for key in a b c; do slotcast ctl add $key n=1; done'
  const ids = await runDocker('exec', ...containersOf('node-1'), 'sh', '-ec', script)
  assert.equal(ids.match(/\d+-\d+/g)?.length, 3, ids)
})

test(
  'no job of a container or of the host is lost while primaries are killed',
  patience,
  async t => {
    compose('--profile', 'jobs', 'up', '-d', '--no-deps', 'producer', 'worker')
    t.after(() => runDocker('stop', ...containersOf('(producer|worker)')))
    await using applications = await startApplications(`${PROJECT}_default`)
    await applications.flow('at first')
    for (const [i, node] of variants(containersOf('node')).entries()) {
      await awaitPrimary(i)
      assertNoExit(containersOf('node'))
      await runDocker('kill', node)
      await applications.flow(`without ${node}`).finally(() => runDocker('start', node))
      await allReady()
    }
    t.diagnostic(`${await applications.drain()} jobs`)

    // The same holds for the profile `jobs`.
    const logged = async (service: string, word: 'added' | 'done') => {
      const logs = await Promise.all(containersOf(service).map(name => runDocker('logs', name)))
      return jobsIn(logs.join('').split('\n'), word)
    }
    const added = await logged('producer', 'added')
    assert.ok(added.size > 0)
    await until(
      async () => added.isSubsetOf(await logged('worker', 'done')),
      'all invoices',
      60_000,
      250,
    )
    assert.equal(containersOf('worker').length, 2)
    assertNoExit(containersOf('(producer|worker)'))
  },
)

test(
  'each import gives one whole report while primaries and workers are killed and slots move',
  patience,
  async t => {
    const [rounds, importsPerRound] = IS_FULL ? [10, 20] : [2, 5]
    await allReady()
    const nodes = containersOf('node')
    await using imports = await Imports.start()
    for (let round = 0; round < rounds; round += 1) {
      assertNoExit(nodes)
      await imports.begin(importsPerRound)
      const primary = await imports.primaryOf(round)
      const node = nodes[primary - 1] as string
      const moved = await imports.move(round, primary)
      imports.killWorker()
      await runDocker('kill', node)
      imports.noteFault()
      await moved().finally(() => runDocker('start', node))
      await allReady()
      // At once, since the runner takes a long silence for a hang.
      console.log(`round ${round + 1}: killed ${node}; ${imports.progress}`)
    }
    t.diagnostic(await imports.judge())
  },
)

for (const example of STUB_EXAMPLES)
  test(
    `the example with stubs in ${example.name} loses and doubles nothing while primaries are killed`,
    {
      ...patience,
      skip: skip || example.missing(),
    },
    t => checkStubExample(t, example, containersOf('node'), allReady),
  )

fullTest(
  'services in three languages start in every order while a primary is killed',
  {
    ...patience,
    skip: skip || missingLanguage(),
  },
  async t => {
    await allReady()
    using topics = new SharedTopics()
    await topics.begin('127.0.0.1:7101,127.0.0.1:7102,127.0.0.1:7103')
    for (const [i, node] of containersOf('node').entries()) {
      await awaitPrimary(i)
      assertNoExit(containersOf('node'))
      const killed = runDocker('kill', node)
      await topics.start(i).finally(() => killed.then(() => runDocker('start', node)))
      await allReady()
    }
    t.diagnostic(`${await topics.judge()} jobs`)
  },
)

fullTest(
  'the profile `grow` adds two nodes, which lead clients to all data',
  patience,
  async () => {
    compose('--profile', 'grow', 'up', '-d')
    for (const port of [7304, 7305]) await eventually(() => isReady(port))
    assert.match(
      compose('exec', '-T', 'node-1', 'slotcast', 'ctl', 'nodes'),
      /n4[\s\S]*n5|n5[\s\S]*n4/,
    )
    await eventually(
      () => runCompose('exec', '-T', 'node-1', 'cluster/health', '/can-stop').status === 0,
    )
    const inside = await runDocker(
      'exec',
      ...containersOf('node-4'),
      'slotcast',
      'ctl',
      'exec',
      'CLUSTER',
      'NODES',
    )
    for (const n of [1, 2, 3, 4, 5]) assert.ok(inside.includes(`node-${n}:700${n}@`), inside)
    const client = clusterAt(7005)
    for (let i = 0; i < 50; i += 1) assert.equal(await client.xlen(`stream ${i}`), 1)
    client.disconnect()
  },
)

fullTest('the profile `backup` stores a point, and tells all five nodes', patience, async () => {
  compose('--profile', 'backup', 'up', '-d', '--no-deps', 'backup')
  for (const port of [7301, 7302, 7303, 7304, 7305])
    await eventually(async () => {
      const response = await fetch(`http://127.0.0.1:${port}/metrics`).catch(() => null)
      return /^slotcast_backup_age_seconds /m.test((await response?.text()) ?? '')
    })
  const list = 'cluster/health /metrics && slotcast backup list /var/lib/slotcast'
  assert.match(compose('exec', '-T', 'backup', 'sh', '-c', list), /can restore 2/)
})

test('the profile `outbox` is healthy, and turns a row of a database on the host into a job', {
  ...patience,
  skip: skip || POSTGRES.missing,
}, async t => {
  const name = `${PROJECT}-database`
  t.after(async () => {
    databaseUrl = undefined
    await runDocker('rm', '-fv', name, ...containersOf('outbox').filter(Boolean))
  })
  const database = await startDatabase(name)
  databaseUrl = database.url
  compose('--profile', 'outbox', 'up', '-d', '--no-deps', 'outbox')
  await database.sql(`INSERT INTO slotcast_outbox (queue, data) VALUES ('relayed', '[7]')`)

  const client = clusterAt(7001)
  t.after(() => client.disconnect())
  await until(async () => (await client.xlen('relayed')) === 1, 'the job', 60_000, 100)
  assert.ok((await client.xrange('relayed', '-', '+')).flat(2).includes('[7]'))
  const relays = containersOf('outbox')
  const isHealthy = async () =>
    (await runDocker('inspect', '-f', '{{.State.Health.Status}}', ...relays)) === 'healthy\n'
  await until(isHealthy, 'the relay is healthy', 60_000, 250)
  assertNoExit(relays)
})

for (let round = 1; round <= 10; round += 1) {
  const shell = round % 2 === 0 ? 'zsh' : 'bash'
  fullTest(
    `the README's block works when pasted into ${shell}, round ${round}`,
    patience,
    async t => {
      removeCluster()
      t.diagnostic(`${await pasteReadme(shell, PROJECT, t.signal)} jobs`)
      assert.deepEqual(containersOf('.').filter(Boolean), [])
    },
  )
}
