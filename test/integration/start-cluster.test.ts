// `slotcast/testing`: every form of cluster, the leader that is killed, and what is left when the test process ends.

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { suite, test } from 'node:test'
import { Redis } from 'ioredis'
import { startCluster, type TestCluster } from '../../src/testing/cluster.ts'
import { fullTest, variants } from '../support/full.ts'
import { freePortBase } from '../support/ports.ts'
import { eventually } from '../support/until.ts'
import { ask, isAlive } from './slotcast-process.ts'

const MODULE = new URL('../../src/testing/cluster.ts', import.meta.url)

const pidsOf = ({ dataDir, nodes }: Pick<TestCluster, 'dataDir' | 'nodes'>) =>
  nodes.map(({ name }) => Number(readFileSync(join(dataDir, name, 'node.pid'), 'utf8')))

fullTest('clusters of several forms run side by side, and survive killLeader', async () => {
  const forms = [
    {},
    { slots: false, password: 'p@ss: é' },
    { nodes: 1 },
    { nodes: 1, slots: true },
  ] as const
  await Promise.all(
    forms.map(async form => {
      await using cluster = await startCluster(form)
      const client = await cluster.connect()
      await client.streams.append('orders', { item: 'book' })
      if ('password' in form) {
        const sentinel = new Redis((cluster.nodes[0]?.port ?? 0) + 400, { password: form.password })
        const role = await sentinel.role().finally(() => sentinel.disconnect())
        assert.deepEqual(role, ['sentinel', ['mymaster']])
      }
      const before = pidsOf(cluster)
      const killed = await cluster.killLeader('orders')
      await eventually(() => !isAlive(before[cluster.nodes.indexOf(killed)] ?? 0))
      assert.equal(before.filter(isAlive).length, before.length - 1)
      assert.equal(await client.command('XLEN', 'orders'), 1)
    }),
  )
})

fullTest('killLeader kills the node that serves the key, also twice at once', async () => {
  await using cluster = await startCluster()
  const servers = async (key: string) => {
    const ports = cluster.nodes.map(({ port }) => port)
    const answers = await Promise.all(ports.map(port => ask(port, ['EXISTS', key]).catch(String)))
    return cluster.nodes.filter((_, i) => answers[i] === ':0\r\n')
  }
  // This key's shard is led by the last node.
  await eventually(async () => (await servers('a'))[0]?.name === 'n3')
  const killed = await cluster.killLeader(Buffer.from('a'))
  assert.equal(killed.name, 'n3')
  assert.equal((await servers('a')).length, 1)
  await Promise.all([cluster.killLeader('a'), cluster.killLeader('b')])
  assert.equal((await servers('b')).length, 1)
})

test('it takes its own settings only, and stop leaves nothing', async t => {
  process.env['SLOTCAST_NODE_SECURITY_PASSWORD'] = 'that of production'
  t.after(() => delete process.env['SLOTCAST_NODE_SECURITY_PASSWORD'])
  const cluster = await startCluster({ nodes: 1, env: { SLOTCAST_NODE_LOG_LEVEL: 'debug' } })
  const redis = new Redis(cluster.redisUrl)
  assert.deepEqual(await redis.config('GET', 'loglevel'), ['loglevel', 'debug'])
  redis.disconnect()
  const pids = pidsOf(cluster)
  await Promise.all([cluster.stop(), cluster.stop()])
  assert.deepEqual(pids.filter(isAlive), [])
  assert.equal(existsSync(cluster.dataDir), false)
  await assert.rejects(cluster.killLeader('a'), /the cluster is stopped/)
})

test('a start that fails names the cause', async () => {
  await assert.rejects(startCluster({ node: 1 } as object), /node is not an option; use nodes/)
  await assert.rejects(
    startCluster({ env: { SLOTCAST_NODE_LOG_LEVEL: 'loud' } }),
    /did not start:.*SLOTCAST_NODE_LOG_LEVEL.*loud/s,
  )
  await assert.rejects(startCluster({ password: 'a ' }), /must not begin or end with whitespace/)
  await assert.rejects(
    startCluster({ env: { SLOTCAST_NODE_SECURITY_PASSWORD: 'a' } }),
    /in the option password/,
  )
  await assert.rejects(startCluster({ timeoutMs: 1 }), /was not ready after 1 ms/)
})

suite('nothing outlives a test process', { concurrency: true }, () => {
  for (const [how, ending] of variants(
    Object.entries({
      'is killed': "process.kill(process.pid, 'SIGKILL')",
      'ends without stop()': '',
      'is killed with its process group': "process.kill(0, 'SIGKILL')",
    }),
  )) {
    test(`that ${how}`, async t => {
      const folder = mkdtempSync(join(tmpdir(), 'slotcast-testing-'))
      t.after(() => rmSync(folder, { recursive: true, force: true }))
      const program = `
      import { readFileSync, writeSync } from 'node:fs'
      import { startCluster } from '${MODULE}'
      const { dataDir } = await startCluster()
      for (const file of ['dev.pid', 'n1/node.pid', 'n2/node.pid', 'n3/node.pid'])
        writeSync(1, readFileSync(dataDir + '/' + file))
      ${ending}`
      const child = spawn(process.execPath, ['--input-type=module', '-e', program], {
        env: { ...process.env, TMPDIR: folder },
        detached: true,
      })
      const pids = (await child.stdout.toArray()).join('').trim().split(/\s+/).map(Number)
      assert.equal(pids.length, 4)
      await eventually(() => !pids.some(isAlive))
      assert.deepEqual(
        readdirSync(folder).filter(name => name.startsWith('slotcast-')),
        [],
      )
    })
  }
})

fullTest('a cluster ends if its parent was gone before it had started', async () => {
  const base = await freePortBase(1)
  const args = ['dev', '--temporary', '--nodes', '1', '--port-base', `${base}`]
  const dev = spawn(join(import.meta.dirname, '../../bin/slotcast'), args, {
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    timeout: 60_000,
    killSignal: 'SIGKILL',
  })
  dev.disconnect()
  assert.deepEqual(await once(dev, 'exit'), [0, null])
})
