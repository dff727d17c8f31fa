// The connections of sessions: their credentials, their proxy, and how they end.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { type AddressInfo, connect, createServer as createTcpServer, type Socket } from 'node:net'
import { type TestContext, test } from 'node:test'
import { credentials, Metadata, ServerCredentials } from '@grpc/grpc-js'
import { credentialsOf } from '../../../src/client/credentials.ts'
import { Call, NO_SLOT } from '../../../src/client/session/call.ts'
import { Connection } from '../../../src/client/session/connection.ts'
import { Node } from '../../../src/client/session/node.ts'
import { CommandServiceService } from '../../../src/gen/slotcast/v1/command_service.ts'
import { until } from '../../support/until.ts'
import { PlayedCluster } from './played-nodes.ts'
import { TLS_CERTIFICATE, TLS_KEY } from './tls.ts'

const certificate = Buffer.from(TLS_CERTIFICATE)

test('the credentials of calls are asked for each session', async () => {
  const asked: unknown[] = []
  const ofCalls = credentials.createFromMetadataGenerator((options, callback) => {
    const metadata = new Metadata()
    metadata.set('authorization', `Bearer ${asked.push(options)}`)
    callback(null, metadata)
  })
  const secrets = credentials.combineChannelCredentials(credentials.createSsl(certificate), ofCalls)
  const served = ServerCredentials.createSsl(null, [
    { private_key: Buffer.from(TLS_KEY), cert_chain: certificate },
  ])
  await PlayedCluster.run(
    1,
    async cluster => {
      const client = await cluster.client({ credentials: secrets })
      await client.command('SET', 'k', 'v')
      await client.command('BLPOP', 'k', 0)
      const [first, second] = cluster.node(1).authorizations
      assert.match(String(first), /^Bearer \d+$/)
      assert.match(String(second), /^Bearer \d+$/)
      assert.notEqual(first, second)
      assert.deepEqual(asked.at(-1), {
        method_name: '/slotcast.v1.CommandService/Session',
        service_url: 'https://127.0.0.1/slotcast.v1.CommandService',
      })
    },
    served,
  )
})

test('a session uses the HTTP proxy of the environment', async t => {
  const asked: string[] = []
  const proxy = createServer().on('connect', (request, socket) => {
    asked.push(String(request.url))
    const [host, port] = String(request.url).split(':')
    const node = connect(Number(port), host, () => {
      socket.write('HTTP/1.1 200 OK\r\n\r\n')
      node.pipe(socket).pipe(node)
    })
    for (const end of [node, socket]) end.on('error', () => {})
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  process.env['grpc_proxy'] = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`
  t.after(() => {
    delete process.env['grpc_proxy']
    proxy.close()
  })
  await PlayedCluster.run(1, async cluster => {
    const client = await cluster.client()
    const before = asked.length
    assert.equal(await client.command('SET', 'k', 'v'), 'n1')
    assert.deepEqual(asked.slice(before), [`127.0.0.1:${cluster.node(1).port}`])
  })
})

test('when a node takes no more calls on a connection, its sessions go on, and new ones get another', async () => {
  await PlayedCluster.run(1, async cluster => {
    const client = await cluster.client()
    const node = cluster.node(1)
    await client.command('SET', 'k', 'v')
    node.isMute = true
    const write = client.execute(['SET', 'k', 'v'], { marked: false })
    node.goAway()
    await new Promise(resolve => setTimeout(resolve, 50))
    const pop = client.command('BLPOP', 'k', 0)
    await new Promise(resolve => setTimeout(resolve, 50))
    node.isMute = false
    assert.deepEqual(await Promise.all([write, pop]), ['n1', 'n1'])
    assert.equal(client.stats.lost, 0)
  })
})

const SETTINGS = Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0])
const GOAWAY = Buffer.from([0, 0, 8, 7, 0, 0, 0, 0, 0, 0x7f, 0xff, 0xff, 0xff, 0, 0, 0, 0])

/** A node that accepts connections, answers a `BLPOP` with `frames`, and hangs. */
async function hungNode(
  t: TestContext,
  ...frames: readonly Buffer[]
): Promise<{ address: string; sockets: Socket[] }> {
  const sockets: Socket[] = []
  const server = createTcpServer({ allowHalfOpen: true }, socket => {
    sockets.push(socket.on('error', () => {}).resume())
    socket.write(SETTINGS)
    socket.on('data', bytes => bytes.includes('BLPOP') && socket.write(Buffer.concat(frames)))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.after(() => {
    for (const socket of sockets) socket.destroy()
    server.close()
  })
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, sockets }
}

test('a client that closes does not wait for nodes that hang', async t => {
  const { address, sockets } = await hungNode(t, GOAWAY)
  const limits = { maxInFlight: 10, silenceMs: 60_000 }
  const node = new Node(address, {} as never, {
    credentials: credentialsOf({}),
    chance: () => 0,
    ...limits,
  })
  for (const count of [1, 2]) {
    node.send(new Call(['BLPOP', 'k', '0'], 'text', NO_SLOT, false, true))
    await until(() => sockets.length === count, `connection ${count}`)
    await new Promise(resolve => setTimeout(resolve, 50))
  }
  node.close()
  for (const socket of sockets)
    await until(() => {
      // Only a closed socket refuses bytes.
      if (!socket.destroyed) socket.write('x')
      return socket.destroyed
    }, 'the client has closed its socket')
})

test('a connection that broke takes no more sessions', async t => {
  const { address, sockets } = await hungNode(t)
  const connection = new Connection(address, credentialsOf({}))
  const broke = new Promise(resolve => {
    const events = { opened: (): void => call.cancel(), received: () => {}, broke: resolve }
    const call = connection.open(CommandServiceService.session, events)
  })
  await broke
  assert.equal(connection.isLeaving, false)
  await new Promise(resolve => setTimeout(resolve, 50))
  sockets[0]?.resetAndDestroy()
  await until(() => connection.isLeaving, 'it is known')
  connection.close()
})

test('credentials that are not those of grpc-js are refused by name', () => {
  assert.throws(() => credentialsOf({ credentials: {} as never }), {
    name: 'UsageError',
    message: 'credentials must be ChannelCredentials of grpc-js',
  })
})
