// `connect` reports the answer of each seed, and needs only one that works.

import assert from 'node:assert/strict'
import { createServer as createWebServer } from 'node:http'
import { createServer as createHttp2Server } from 'node:http2'
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net'
import { after, test } from 'node:test'
import { createServer as createTlsServer } from 'node:tls'
import { credentials, Server as GrpcServer, ServerCredentials } from '@grpc/grpc-js'
import { connect } from '../../../src/client/client.ts'
import { DeadlineError, UsageError } from '../../../src/client/errors.ts'
import { Topology } from '../../../src/gen/slotcast/v1/topology.ts'
import { startSwitchboard } from '../../support/switchboard.ts'
import { PlayedCluster, PlayedNode } from './played-nodes.ts'
import { TLS_CERTIFICATE, TLS_KEY } from './tls.ts'

/** What can change by itself is asked about until the time is over: here soon. */
const SOON_MS = 400
/** What cannot change fails long before this. */
const NEVER_MS = 600_000

const servers: Server[] = []
const sockets = new Set<Socket>()

after(() => {
  for (const server of servers) server.close()
  for (const socket of sockets) socket.destroy()
})

/** @returns the address that `server` got */
async function listen(server: Server): Promise<string> {
  servers.push(server)
  server.on('connection', socket => {
    sockets.add(socket)
    socket.on('error', () => {})
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

/** A server that sends `greeting` on each connection, and `answer` after it received something. */
const says = (greeting: string, answer = ''): Promise<string> =>
  listen(
    createServer(socket => {
      socket.write(greeting)
      socket.on('data', () => socket.write(answer))
    }),
  )

async function closedPort(): Promise<string> {
  const server = createServer()
  const address = await listen(server)
  await new Promise(resolve => server.close(resolve))
  return address
}

async function failure(
  seeds: readonly string[],
  connectMs: number,
  more: { credentials?: ReturnType<typeof credentials.createSsl> } = {},
): Promise<string> {
  const error: unknown = await connect({ seeds, connectMs, deadlineMs: NEVER_MS, ...more }).then(
    () => assert.fail('it connected'),
    reason => reason,
  )
  assert.ok(error instanceof DeadlineError, String(error))
  return error.message
}

test('a port with another protocol is reported at once', { timeout: 20_000 }, async () => {
  const tls = { key: TLS_KEY, cert: TLS_CERTIFICATE }
  const cases: [address: string, text: string][] = [
    [await says('', "-ERR unknown command 'PRI'\r\n"), 'this port speaks RESP'],
    [await says('', '-NOAUTH Authentication required.\r\n'), 'this port speaks RESP'],
    [
      await says('', '-ERR this port speaks RESP; gRPC is 7101\r\n'),
      'this port speaks RESP; gRPC is 7101',
    ],
    [await listen(createWebServer((_, response) => response.end())), 'this port speaks HTTP'],
    [await listen(createTlsServer(tls)), 'this port speaks TLS'],
    [await listen(createTlsServer({ ...tls, requestCert: true })), 'this port speaks TLS'],
    [await says('SSH-2.0-\x1b[31m\r\n'), 'this port does not speak gRPC: "SSH-2.0-?[31m"'],
  ]
  for (const [seed, text] of cases)
    assert.equal(await failure([seed], NEVER_MS), `${seed}: ${text}`)
})

test('another gRPC server is not taken for a node', { timeout: 20_000 }, async () => {
  const server = new GrpcServer()
  const port = await new Promise<number>((resolve, reject) =>
    server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, found) =>
      error === null ? resolve(found) : reject(error),
    ),
  )
  const seed = `127.0.0.1:${port}`
  assert.match(await failure([seed], SOON_MS), /speaks gRPC, but it is no node of Slotcast, or a/)
  const secure = { credentials: credentials.createSsl() }
  assert.equal(await failure([seed], SOON_MS, secure), `${seed}: this port speaks gRPC without TLS`)
  server.forceShutdown()
})

test('a proxy without a route is waited for, and then reported', { timeout: 20_000 }, async () => {
  const answers = {
    404: { ':status': 404 },
    502: { ':status': 502 },
    UNIMPLEMENTED: { ':status': 200, 'content-type': 'application/grpc', 'grpc-status': 12 },
  }
  await PlayedCluster.run(1, async cluster => {
    const outlast = async ([cause, answer]): Promise<void> => {
      const refusing = createHttp2Server().on('stream', stream => {
        stream.on('error', () => {})
        if (!stream.destroyed) stream.resume().respond(answer, { endStream: true })
      })
      using proxy = await startSwitchboard(Number((await listen(refusing)).split(':')[1]))
      const seeds = [`127.0.0.1:${proxy.port}`]
      const client = connect({ seeds, connectMs: NEVER_MS })
      assert.match(await failure(seeds, SOON_MS), new RegExp(`: .*${cause}`))
      proxy.pointAt(cluster.node(1).port)
      await (await client).close()
    }
    await Promise.all(Object.entries(answers).map(outlast))
  })
})

test('a seed that may still start is waited for, and then reported', async () => {
  const closes = await listen(createServer(socket => socket.destroy()))
  const cases: [address: string, text: string][] = [
    [await closedPort(), 'connection refused'],
    [await says(''), 'accepts connections but does not respond'],
    [closes, 'the connection was closed at once'],
    ['slotcast.invalid:7101', 'the name does not resolve'],
  ]
  const told = await Promise.all(cases.map(([seed]) => failure([seed], SOON_MS)))
  assert.deepEqual(
    told,
    cases.map(([seed, text]) => `${seed}: ${text}`),
  )
  const all = await failure(
    cases.map(([seed]) => seed),
    SOON_MS,
  )
  assert.equal(all, ['no seed is ready', ...told].join('\n  '))
})

test('a node that has not joined a cluster yet is waited for', async () => {
  let map = Topology.fromPartial({})
  const node = new PlayedNode(
    'n1',
    () => map,
    () => assert.fail('nobody asks'),
  )
  await node.listen()
  const seed = `127.0.0.1:${node.port}`
  assert.match(
    await failure([seed], SOON_MS),
    /the node is not ready: its cluster has not formed yet$/,
  )
  const client = connect({ seeds: [seed], connectMs: NEVER_MS })
  await new Promise(resolve => setTimeout(resolve, SOON_MS))
  const grpc = { nodeId: 'n1', host: '127.0.0.1', port: node.port }
  const shards = [{ shardId: 1, ranges: [{ first: 0, last: 16_383 }], leaderNodeId: 'n1' }]
  map = Topology.fromPartial({ configEpoch: 1n, nodes: [{ nodeId: 'n1', grpc }], shards })
  await (await client).close()
  node.kill()
})

test('one working seed is enough, also for calls without a key', async () => {
  await PlayedCluster.run(1, async cluster => {
    const good = `127.0.0.1:${cluster.node(1).port}`
    const bad = [await says(''), await closedPort(), await says('', '-ERR no\r\n')]
    // The order in which the seeds are asked does not matter.
    for (let i = 0; i < 8; i += 1) {
      // A call that went to a silent port would be given up only after this.
      const client = await connect({
        seeds: [...bad, good],
        silenceMs: NEVER_MS,
        deadlineMs: 5_000,
      })
      assert.equal(await client.command('PING'), 'n1')
      await client.close()
    }
  })
})

test('a seed with an invalid port is refused', async () => {
  for (const seed of ['127.0.0.1', '127.0.0.1:0', '127.0.0.1:65536', ':7101', 'host:port'])
    await assert.rejects(connect({ seeds: [seed] }), UsageError)
})
