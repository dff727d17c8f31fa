// Clients and tools say so if an advertised address does not work. Proxy variables and new IP addresses do no harm.

import assert from 'node:assert/strict'
import dns from 'node:dns'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { connect } from '../../../src/client/index.ts'
import { IS_FULL, ONLY_FULL } from '../../support/full.ts'
import { freePort } from '../../support/ports.ts'
import { until } from '../../support/until.ts'
import { SlotcastProcess } from '../slotcast-process.ts'
import { makeNodes, runTool, WAIT_MS } from './nodes.ts'

const patience = { timeout: 180_000 }

/** A proxy that refuses everything. */
async function startProxy(t: TestContext) {
  const asked: unknown[] = []
  const server = createServer((request, response) => {
    asked.push(request.url)
    response.writeHead(403).end()
  })
  server.on('connect', (request, socket) => {
    asked.push(request.url)
    socket.on('error', () => {}).end('HTTP/1.1 403 Forbidden\r\n\r\n')
  })
  const port = await freePort()
  await once(server.listen(port, '127.0.0.1'), 'listening')
  t.after(() => server.close())
  const url = `http://127.0.0.1:${port}`
  return { asked, variables: { https_proxy: url, http_proxy: url, no_proxy: '', NO_PROXY: '' } }
}

test('only the named listener has addresses that work', {
  ...patience,
  concurrency: true,
  skip: ONLY_FULL,
}, async t => {
  await using nodes = await makeNodes([1, 2, 3])
  const { usual, named, directory } = nodes
  // These ports are reserved, and closed.
  const nowhere = (n: number) => `127.0.0.1:${named.base + 200 + n}`
  for (const n of [1, 2, 3])
    nodes.start(n, {
      SLOTCAST_NODE_GRPC_ADVERTISE: nowhere(n),
      SLOTCAST_NODE_RESP_ADVERTISE: nowhere(n),
    })
  await nodes.ready()
  const advice = (protocol = 'grpc') =>
    new RegExp(`(${[1, 2, 3].map(nowhere).join('|')}): .*node\\.${protocol}\\.advertise `)
  const seed = `127.0.0.1:${usual.base + 101}`
  const [store, file] = [join(directory, 'store'), join(directory, 'all.rdb')]

  await t.test('tools work through it, and ask no proxy', async t => {
    const { asked, variables } = await startProxy(t)
    // This machine, in a spelling that is not known as loopback.
    const address = `[::ffff:7f00:1]:${named.base + 101}`
    for (const words of [
      'ctl add a n=1',
      `backup now ${store}`,
      `export --out ${file}`,
      'ctl exec DEL a',
      `restore ${store}`,
      'ctl exec DEL a',
    ]) {
      const { code, output } = await runTool(words.split(' '), {
        ...variables,
        SLOTCAST_ADDRESS: address,
      })
      assert.equal(code, 0, output)
    }
    assert.deepEqual(asked, [])
  })

  const fails = (words: string, protocol?: string) =>
    t.test(words.replace(directory, ''), async () => {
      const tool = new SlotcastProcess(words.split(' '), { SLOTCAST_ADDRESS: seed })
      // Some warn, and then keep trying for a while.
      await tool.line(advice(protocol)).finally(() => tool.child.kill('SIGKILL'))
      await tool.ended
    })
  await Promise.all([
    fails('ctl add a n=1'),
    fails(`backup now ${store}`),
    // It tries for half a minute before it says why it fails.
    IS_FULL && fails(`export --out ${file}.2`),
    fails(`restore ${store}`),
    fails(`migrate import ${file}`),
    fails(`bench --address ${seed}`),
    fails(`bench --resp --address 127.0.0.1:${usual.base + 1}`, 'resp'),
    t.test('the client, and its worker', async t => {
      const warn = t.mock.method(process, 'emitWarning', () => {})
      const client = await connect(seed, { deadlineMs: 3_000, connectMs: 3_000 })
      t.after(() => client.close())
      client.queue('a').work(() => {})
      await until(() => warn.mock.callCount() > 0, 'a warning', WAIT_MS)
      assert.match(`${warn.mock.calls[0]?.arguments[0]}`, advice())
      await assert.rejects(client.queue('a').add({}), advice())
    }),
  ])
})

test('a node with a name', patience, async t => {
  await using nodes = await makeNodes([1])
  const port = nodes.usual.base + 101
  const seed = `node.test:${port}`
  const found = { address: '127.0.0.1', family: 4 }
  const { lookup } = dns
  t.mock.method(dns, 'lookup', (name: string, ...rest: [never]) =>
    lookup(name === 'node.test' ? found.address : name, ...rest),
  )
  t.mock.method(dns.promises, 'lookup', async (name: string) => [
    name === 'node.test' ? found : { address: '127.0.0.1', family: 4 },
  ])
  t.mock.method(dns.promises, 'resolveTxt', async () => [])
  nodes.start(1, { SLOTCAST_NODE_GRPC_ADVERTISE: seed })
  await nodes.ready()
  const { asked, variables } = await startProxy(t)
  t.mock.property(process, 'env', { ...process.env, ...variables })

  await t.test(
    'is dialled through the proxy, unlike this machine, and the error says so',
    async () => {
      const local = await connect(`127.0.0.1:${nodes.named.base + 101}`)
      assert.equal(await local.command('INCR', 'a').finally(() => local.close()), 1)
      assert.equal(asked.length, 0)
      await assert.rejects(connect(seed), /https_proxy is set.*no_proxy/)
      assert.equal(asked[0], seed)
    },
  )

  await t.test(
    'is found at its new IP address',
    { skip: process.platform !== 'linux' },
    async t => {
      const client = await connect(seed, { proxy: false })
      t.after(() => client.close())
      await client.command('SET', 'b', 'kept')
      await nodes.kill(1)
      nodes.start(1, {
        SLOTCAST_NODE_GRPC_ADVERTISE: seed,
        SLOTCAST_NODE_GRPC_LISTEN: `127.0.0.2:${port}`,
      })
      await nodes.ready()
      found.address = '127.0.0.2'
      assert.equal(await client.command('GET', 'b'), 'kept')
    },
  )
})

test('S3 is asked through the proxy with NODE_USE_ENV_PROXY', patience, async t => {
  const { asked, variables } = await startProxy(t)
  const endpoint = `http://127.0.0.1:${await freePort()}`
  await runTool(['backup', 'list', 's3://bucket/store'], {
    ...variables,
    NODE_USE_ENV_PROXY: '1',
    AWS_ENDPOINT_URL: endpoint,
    AWS_ACCESS_KEY_ID: 'test',
    AWS_SECRET_ACCESS_KEY: 'test',
    AWS_EC2_METADATA_DISABLED: 'true',
  })
  assert.ok(`${asked[0]}`.startsWith(`${endpoint}/bucket`), `${asked}`)
})
