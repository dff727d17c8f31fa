// What a node holds for its clients is bounded in sum, whatever they ask and however they read.
//
// One node with small budgets. Each story is a way to make a node keep much: who reads nothing,
// who asks for more than there is, who sends and never finishes.

import assert from 'node:assert/strict'
import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect as connectHttp2,
} from 'node:http2'
import { connect, type Socket } from 'node:net'
import { test } from 'node:test'
import { gzipSync } from 'node:zlib'
import { LocalCluster } from '../chaos/cluster.ts'
import { Connection, encode, Refused } from '../chaos/connection.ts'
import { fullTest } from '../support/full.ts'

const MiB = 1024 * 1024
const BUDGET = 64 * MiB
/** Above what the node had before: both budgets, the garbage of a while, and what the allocator keeps. */
const GROWTH_MAX = 700 * MiB

const SETTINGS = {
  enabled: false,
  limits: { unread_bytes_max: BUDGET, received_bytes_max: BUDGET },
}

type Scenario = (node: {
  readonly port: number
  readonly grpc: string
  readonly client: Connection
}) => Promise<void>

/** Runs `scenario` on a node of its own, which must live, and at no time have grown by more than it may. */
async function bounded(scenario: Scenario): Promise<void> {
  await LocalCluster.run({ nodes: 1, settings: SETTINGS }, async cluster => {
    const port = cluster.respPort(1)
    const grpc = cluster.grpcAddress(1)
    const client = await Connection.open(port)
    const before = await field(client, 'used_memory_rss')
    let most = 0
    let isOver = false
    const watcher = await Connection.open(port)
    const watch = async (): Promise<void> => {
      while (!isOver) {
        most = Math.max(most, await field(watcher, 'used_memory_rss'))
        await new Promise(resolve => setTimeout(resolve, 50))
      }
    }
    const watching = watch()
    await scenario({ port, grpc, client })
    isOver = true
    await watching
    const grown = Math.round((most - before) / MiB)
    assert.ok(grown * MiB < GROWTH_MAX, `the node grew by ${grown} MiB`)
    assert.equal(await client.ask(['PING']), 'PONG')
    client.close()
    watcher.close()
  })
}

async function field(client: Connection, name: string): Promise<number> {
  const info = String(await client.ask(['INFO', 'everything'], 60_000))
  return Number(new RegExp(`^${name}:(\\d+)`, 'm').exec(info)?.[1])
}

/** Sends `bytes` and reads nothing. */
function deaf(port: number, bytes: Buffer): Promise<Socket> {
  return new Promise(resolve => {
    const socket = connect(port, '127.0.0.1', () => {
      socket.pause()
      socket.write(bytes)
      resolve(socket)
    })
    socket.on('error', () => {})
  })
}

/** Sends `bytes` and reads until the beginning, or the end, of what came is as `expected`. */
async function answered(port: number, bytes: Buffer, expected: RegExp): Promise<void> {
  const socket = await deaf(port, bytes)
  await new Promise<void>((resolve, reject) => {
    socket.on('close', () => reject(new Error('the connection was closed')))
    let last = ''
    setTimeout(() => reject(new Error(`the last reply was ${last}`)), 60_000).unref()
    socket.on('data', chunk => {
      last = chunk.subarray(-200).toString('latin1')
      const ends = [chunk.subarray(0, 200), chunk.subarray(-200)]
      if (ends.some(end => expected.test(end.toString('latin1')))) resolve()
    })
    socket.resume()
  })
  socket.destroy()
}

function repeated(times: number, ...args: readonly (string | number)[]): Buffer {
  return Buffer.concat(new Array<Buffer>(times).fill(encode(args)))
}

const word = (bytes: number): string => 'x'.repeat(bytes)

fullTest(
  'a reply that would be larger than there is room for is refused and not made',
  async () => {
    await bounded(async ({ port, client }) => {
      await client.ask(['SADD', 's', word(10_000)])
      await client.ask(['SET', 'v', word(16 * MiB)])
      for (let i = 0; i < 100; i += 1) {
        await client.ask(['RPUSH', 'l', ...new Array<string>(100).fill(word(10_000))])
        await client.ask(['XADD', 'x', '*', 'f', word(1_000_000)])
      }
      const asked: readonly (readonly (string | number)[])[] = [
        ['SRANDMEMBER', 's', -1_000_000],
        ['MGET', ...new Array<string>(1_000).fill('v')],
        ['LRANGE', 'l', 0, -1],
        ['XRANGE', 'x', '-', '+'],
        ['XINFO', 'STREAM', 'x', 'FULL', 'COUNT', 0],
      ]
      for (const args of asked) {
        const reply = await client.ask(args, 60_000)
        assert.ok(reply instanceof Refused && /too large/.test(reply.text), `${args[0]}: ${reply}`)
      }
      // A client that continues from the last entry gets the rest in parts.
      await answered(
        port,
        encode(['XREAD', 'STREAMS', 'x', 0]),
        /^\*1\r\n\*2\r\n\$1\r\nx\r\n\*[1-9]\d?\r\n/,
      )
    })
  },
)

fullTest('a transaction has room for its replies as a whole', async () => {
  await bounded(async ({ port, client }) => {
    await client.ask(['RPUSH', 'l', ...new Array<string>(1_000).fill(word(10_000))])
    // Very many are refused before they begin, for the time that they would take.
    const refusals = [
      { times: 100, text: /-ERR the reply is too large[^\r]*\r\n$/ },
      {
        times: 10_000,
        text: /-[^\r]*the commands of this transaction read so much data[^\r]*\r\n$/,
      },
    ]
    for (const { times, text } of refusals)
      for (const write of [encode(['GET', 'n']), encode(['INCR', 'n'])]) {
        const ranges = repeated(times, 'LRANGE', 'l', 0, -1)
        await answered(
          port,
          Buffer.concat([encode(['MULTI']), write, ranges, encode(['EXEC'])]),
          text,
        )
      }
  })
})

test('clients that do not read cost a bounded sum, and who has most is cut first', async () => {
  await bounded(async ({ port, client }) => {
    await client.ask(['RPUSH', 'l', ...new Array<string>(1_000).fill(word(10_000))])
    await client.ask(['RPUSH', 'few', word(1_000)])
    const modest = await deaf(port, repeated(1, 'LRANGE', 'few', 0, -1))
    const sockets: Socket[] = []
    for (let i = 0; i < 200; i += 1)
      sockets.push(await deaf(port, repeated(50, 'LRANGE', 'l', 0, -1)))
    await client.ask(['PING'], 60_000)
    while ((await field(client, 'client_output_buffer_limit_disconnections')) === 0);
    assert.equal(modest.destroyed, false)
    for (const socket of [modest, ...sockets]) socket.destroy()
  })
})

fullTest('transactions that nobody finishes cost a bounded sum', async () => {
  await bounded(async ({ port, client }) => {
    const sockets: Socket[] = []
    const set = encode(['SET', 'k', word(MiB)])
    for (let i = 0; i < 60; i += 1) {
      const parts = [encode(['MULTI']), ...new Array<Buffer>(28).fill(set)]
      sockets.push(await deaf(port, Buffer.concat(parts)))
    }
    while ((await field(client, 'client_query_buffer_limit_disconnections')) < 30);
    for (const socket of sockets) socket.destroy()
  })
})

fullTest('a long pipeline is sent whole before its first reply is read', async () => {
  await bounded(async ({ port, client }) => {
    const count = 500_000
    const socket = await deaf(port, repeated(count, 'XADD', 's', '*', 'field', 'value'))
    while (Number(await client.ask(['XLEN', 's'], 60_000)) < count)
      await new Promise(resolve => setTimeout(resolve, 100))
    let replies = 0
    socket.on('data', bytes => {
      for (const byte of bytes) if (byte === 0x24) replies += 1
    })
    socket.resume()
    while (replies < count) await new Promise(resolve => setTimeout(resolve, 20))
    assert.equal(socket.destroyed, false)
    socket.destroy()
  })
})

fullTest('a pipeline in one transaction may have hundreds of thousands of commands', async () => {
  await bounded(async ({ port, client }) => {
    const commands = [encode(['MULTI']), repeated(200_000, 'XADD', 's', '*', 'f', 'v')]
    const socket = await deaf(port, Buffer.concat([...commands, encode(['EXEC'])]))
    while (Number(await client.ask(['XLEN', 's'], 60_000)) !== 200_000);
    socket.destroy()
  })
})

const SET = '/slotcast.v1.StringService/Set'
const SESSION = '/slotcast.v1.CommandService/Session'

function grpcSession(address: string): ClientHttp2Session {
  return connectHttp2(`http://${address}`).on('error', () => {})
}

/** Begins a call. What it is answered is read and forgotten. */
function grpcCall(
  session: ClientHttp2Session,
  path: string,
  headers: Readonly<Record<string, string>> = {},
): ClientHttp2Stream {
  const call = session.request({
    ':method': 'POST',
    ':path': path,
    'content-type': 'application/grpc',
    te: 'trailers',
    ...headers,
  })
  return call.on('error', () => {}).resume()
}

/** A message as it stands in a call, of which only a part may follow. */
function grpcMessage(bytes: Buffer, length = bytes.length, isCompressed = false): Buffer {
  const head = Buffer.alloc(5)
  head[0] = isCompressed ? 1 : 0
  head.writeUInt32BE(length, 1)
  return Buffer.concat([head, bytes])
}

async function cutClients(client: Connection, count: number): Promise<void> {
  while ((await field(client, 'client_query_buffer_limit_disconnections')) < count)
    await new Promise(resolve => setTimeout(resolve, 50))
}

fullTest('gRPC messages of which the end never comes cost a bounded sum', async () => {
  await bounded(async ({ grpc, client }) => {
    const half = grpcMessage(Buffer.alloc(8 * MiB), 32 * MiB)
    const modest = grpcSession(grpc)
    const small = grpcCall(modest, SET)
    small.write(grpcMessage(Buffer.alloc(1000), 2000))
    const sessions: ClientHttp2Session[] = []
    for (let i = 0; i < 20; i += 1) {
      const session = grpcSession(grpc)
      sessions.push(session)
      for (const path of [SET, SESSION])
        for (let j = 0; j < 5; j += 1) grpcCall(session, path).write(half)
    }
    await cutClients(client, 18)
    assert.equal(modest.destroyed, false, 'who holds little stays')
    for (const session of [modest, ...sessions]) session.destroy()
  })
})

fullTest(
  'gRPC messages that become much longer when they are inflated cost a bounded sum',
  async () => {
    await bounded(async ({ grpc, client }) => {
      const bomb = grpcMessage(gzipSync(Buffer.alloc(30 * MiB)), undefined, true)
      const session = grpcSession(grpc)
      for (let i = 0; i < 200; i += 1) {
        const call = grpcCall(session, SET, { 'grpc-encoding': 'gzip' })
        call.write(bomb)
      }
      await cutClients(client, 1)
    })
  },
)

fullTest('gRPC calls that say nothing but long headers cost a bounded sum', async () => {
  await bounded(async ({ grpc, client }) => {
    const long = Object.fromEntries(Array.from({ length: 30 }, (_, i) => [`x-${i}`, word(1500)]))
    const sessions = Array.from({ length: 5 }, () => grpcSession(grpc))
    for (const session of sessions) {
      // A node forgets headers once it has read them, so the calls alone add up.
      for (let i = 0; i < 3000 && !session.destroyed; i += 1) {
        grpcCall(session, SESSION, i < 1000 ? long : {})
        if (i % 50 === 0) await new Promise(resolve => setTimeout(resolve, 10))
      }
    }
    await cutClients(client, 2)
    for (const session of sessions) session.destroy()
  })
})
