// Nodes join as processes, behind certificates or a secret. Those that do not belong are told why.

import assert from 'node:assert/strict'
import { execFile, spawnSync } from 'node:child_process'
import { cpSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { promisify } from 'node:util'
import { EXIT_REMOVED } from '../../src/base/roster.ts'
import { ask, SlotcastProcess } from '../integration/slotcast-process.ts'
import { Authority } from '../support/authority.ts'
import { fullTest } from '../support/full.ts'
import { freePortBase } from '../support/ports.ts'
import { LocalCluster } from './cluster.ts'
import { said, slotcast } from './operator.ts'

const TOKEN = 'the-token-of-this-test'
const patience = { timeout: 240_000 }

/** Starts a node on free ports. @param options by the end of their variables, after SLOTCAST_NODE_ */
async function start(
  t: TestContext,
  cluster: LocalCluster,
  directory: string,
  options: Record<string, string>,
) {
  const port = (await freePortBase(1)) + 1
  const listens = ['RESP', 'GRPC', 'PEER', 'ADMIN'].map((server, i) => [
    `${server}_LISTEN`,
    `127.0.0.1:${port + 100 * i}`,
  ])
  const own = {
    DATA_DIR: join(cluster.directory, directory),
    JOIN: `127.0.0.1:${cluster.peerPort(1)}`,
    JOIN_TOKEN: TOKEN,
    ...options,
  }
  const variables = [...listens, ...Object.entries(own)].map(([key, value]) => [
    `SLOTCAST_NODE_${key}`,
    value,
  ])
  const node = new SlotcastProcess(['node'], {
    SLOTCAST_CLUSTER_NAME: 'chaos',
    ...Object.fromEntries(variables),
  })
  const kill = async (): Promise<void> => {
    node.child.kill('SIGKILL')
    await node.ended
  }
  t.after(kill)
  const readyz = () =>
    fetch(`http://127.0.0.1:${port + 300}/readyz`).then(
      answer => answer.text(),
      () => null,
    )
  const endsWith = async (code: number, sentence: RegExp): Promise<void> => {
    node.expectExit(code)
    assert.match(await node.line(/^slotcast: /), sentence)
    assert.equal((await node.ended).code, code)
  }
  return { node, port, kill, readyz, endsWith }
}

fullTest(
  'a node with a certificate joins, changes its address, and is removed',
  patience,
  async t => {
    const authority = await Authority.make()
    const [n1, n7] = [await authority.sign('n1'), await authority.sign('n7')]
    const peer = () => ({ tls: { ...n1, ca: authority.ca } })
    const own = {
      ID: 'n7',
      PEER_TLS_CERTIFICATE: n7.certificate,
      PEER_TLS_KEY: n7.key,
      PEER_TLS_CA: authority.ca,
    }
    await LocalCluster.run({ nodes: 1, peer, settings: { join_token: TOKEN } }, async cluster => {
      const run = (directory: string, more = {}) =>
        start(t, cluster, directory, { ...own, ...more })
      await (await run('n7', { JOIN_TOKEN: `not-${TOKEN}` })).endsWith(1, /cannot join at .*token/)
      await (await run('n7', { ID: 'n8' })).endsWith(1, /its certificate is not that of the node/)
      const first = await run('n7')
      await said(first.readyz, /^ready/)
      await first.kill()
      cpSync(join(cluster.directory, 'n7'), join(cluster.directory, 'copy'), { recursive: true })

      const moved = await run('n7', { ID: '', JOIN_TOKEN: '', JOIN_TOKEN_FILE: '/gone' })
      await said(
        () => ask(cluster.respPort(1), ['CLUSTER', 'NODES']),
        new RegExp(`:${moved.port}@`),
      )
      const clone = await run('copy')
      await said(clone.readyz, new RegExp(`n7 is already running at 127.0.0.1:${moved.port + 200}`))
      await clone.kill()

      moved.node.expectExit(EXIT_REMOVED)
      for (const verb of ['drain', 'remove']) {
        const { code, text } = await slotcast(
          'ctl',
          verb,
          'n7',
          '--address',
          cluster.grpcAddress(1),
        )
        assert.equal(code, 0, text)
      }
      const removed = [moved, run('copy'), run('empty')]
      await Promise.all(
        removed.map(async each =>
          (await each).endsWith(EXIT_REMOVED, /n7 was removed from the cluster/),
        ),
      )
      const { log } = cluster.node(1)
      assert.match(log, /"audit":true.*"command":\["JOIN","n7"\]/)
      assert.ok(![log, ...first.node.lines].join().includes(TOKEN))
    })
  },
)

const skip = spawnSync('redis-cli', ['--version']).status !== 0 && 'there is no redis-cli'

test('redis-cli --cluster add-node adds a node that waits', { ...patience, skip }, async t => {
  const secret = '0123456789abcdefghijklmnopqrstuv'
  const options = { nodes: 1, peer: () => ({ secret }), settings: { join_token: TOKEN } }
  await LocalCluster.run(options, async cluster => {
    const library = `#!lua name=large\nredis.register_function('f', function() end) --${'x'.repeat(100_000)}`
    assert.match(await ask(cluster.respPort(1), ['FUNCTION', 'LOAD', library]), /large/)
    await ask(cluster.respPort(1), ['ACL', 'SETUSER', 'default', '>sesame'])
    const own = { JOIN: 'wait', PEER_SECRET: secret, SECURITY_PASSWORD: 'sesame' }
    const { node, port, readyz, kill } = await start(t, cluster, 'new', own)
    await node.line(/waiting for CLUSTER MEET/)
    await said(() => ask(port, ['CLUSTER', 'MEET', '127.0.0.1', '1']).catch(() => null), /^-NOAUTH/)
    assert.match(await ask(port, ['AUTH', 'wrong']), /^-WRONGPASS/)
    const addresses = [port, cluster.respPort(1)].map(each => `127.0.0.1:${each}`)
    const { stdout } = await promisify(execFile)('redis-cli', [
      '-a',
      'sesame',
      '--cluster',
      'add-node',
      ...addresses,
    ])
    assert.match(stdout, /New node added correctly/)
    await said(readyz, /^ready/)
    await node.line(/"node":"n2"/)
    await kill()
  })
})
