// The RESP server with real sockets on loopback: redis-cli, ioredis, and clients that misbehave.

import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { test } from 'node:test'
import { Redis } from 'ioredis'
import type { ConnectionLimits } from '../../../../src/server/resp/connection.ts'
import { RESP_LIMITS, RespServer } from '../../../../src/server/resp/server.ts'
import { systemClock } from '../../../../src/system/ports.ts'
import { quiet } from '../../../support/logger.ts'
import { until } from '../../../support/until.ts'
import { Rig, type RigSettings } from '../../broker/rig.ts'

const REDIS_CLI = '/usr/bin/redis-cli'

type Open = { readonly rig: Rig; readonly server: RespServer }

/** Opens a server, runs `use`, closes it. */
async function withServer(
  use: (open: Open) => Promise<void>,
  settings: RigSettings = { mode: 'standalone' },
  limits: Partial<ConnectionLimits> = {},
): Promise<void> {
  const rig = new Rig({ ...settings, clock: systemClock })
  const server = new RespServer(rig.broker, {
    host: '127.0.0.1',
    port: 0,
    logger: quiet,
    metrics: rig.metrics,
    limits: { ...RESP_LIMITS, ...limits },
    grpcPort: () => 7101,
  })
  await new Promise<void>((resolve, reject) => {
    server.listen(error => (error === null ? resolve() : reject(error)))
  })
  try {
    await use({ rig, server })
  } finally {
    await new Promise<void>(resolve => server.stop(resolve))
  }
}

/** Sends `input` and returns everything that comes until the other side closes. */
function exchange(port: number, input: string, half = true): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket: Socket = connect(port, '127.0.0.1')
    let output = ''
    socket.on('data', chunk => {
      output += chunk.toString('latin1')
    })
    socket.on('error', reject)
    socket.on('close', () => resolve(output))
    if (half) socket.end(input, 'latin1')
    else socket.write(input, 'latin1')
  })
}

test('a client that closes its side still gets all replies in order', async () => {
  await withServer(async ({ server }) => {
    const input = `${'XADD s * f v\r\n'.repeat(3)}XLEN s\r\nPING\r\n`
    const output = await exchange(server.port, input)
    assert.match(output, /^(\$\d+\r\n\d+-\d+\r\n){3}:3\r\n\+PONG\r\n$/)
  })
})

test('a protocol error is answered after all replies, and closes the connection', async () => {
  await withServer(async ({ server }) => {
    const output = await exchange(server.port, 'PING\r\n*1\r\n!\r\nPING\r\n', false)
    assert.equal(output, "+PONG\r\n-ERR Protocol error: expected '$', got '!'\r\n")
    assert.equal(await exchange(server.port, 'POST / HTTP/1.1\r\nHost: x\r\n', false), '')
    assert.equal(await exchange(server.port, 'PING\r\nQUIT\r\nPING\r\n', false), '+PONG\r\n+OK\r\n')
  })
})

test('a client of gRPC is told the right port after all replies', async () => {
  await withServer(async ({ server }) => {
    const preface = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0'
    const output = await exchange(server.port, `PING\r\n${preface}`, false)
    assert.equal(output, '+PONG\r\n-ERR this port speaks RESP; gRPC is 7101\r\n')
    // Only the whole preface counts: others may have a command with this name.
    assert.match(await exchange(server.port, 'PRI x\r\n'), /^-ERR unknown command 'PRI'/)
  })
})

test('a client that goes on sending after a protocol error is cut off', async () => {
  await withServer(async ({ server }) => {
    const socket = connect(server.port, '127.0.0.1')
    const closed = new Promise<void>(resolve => socket.once('close', () => resolve()))
    socket.on('error', () => {})
    socket.write('*x\r\n')
    const flood = setInterval(() => socket.write('more'), 10)
    await closed
    clearInterval(flood)
  })
})

test('alternating reads and writes in one pipeline see each other in order', async () => {
  await withServer(async ({ server }) => {
    const output = await exchange(server.port, 'XADD s * f v\r\nXLEN s\r\n'.repeat(50))
    const lengths = [...output.matchAll(/:(\d+)\r\n/g)].map(match => Number(match[1]))
    assert.deepEqual(
      lengths,
      Array.from({ length: 50 }, (_, i) => i + 1),
    )
  })
})

test('a connection over the limit gets an error', async () => {
  await withServer(
    async ({ rig, server }) => {
      rig.broker.settings.clientsMax = 1
      const first = connect(server.port, '127.0.0.1')
      await new Promise(resolve => first.once('connect', resolve))
      const output = await exchange(server.port, '')
      first.destroy()
      assert.equal(output, '-ERR max number of clients reached\r\n')
    },
    { mode: 'standalone' },
  )
})

test('a client that never reads is paused at its limit, and others are not affected', async () => {
  await withServer(
    async ({ rig, server }) => {
      const rude = connect(server.port, '127.0.0.1')
      await new Promise(resolve => rude.once('connect', resolve))
      rude.pause().on('error', () => {})
      const echo = `*2\r\n$4\r\nECHO\r\n$100000\r\n${'x'.repeat(100_000)}\r\n`
      // The client's half of the budget takes 64 MiB of replies, and the kernel's buffers up to 36 MiB.
      for (let i = 0; i < 1_500; i += 1) rude.write(echo)
      assert.equal(await exchange(server.port, 'PING\r\n'), '+PONG\r\n')
      const count = () => rig.metrics.gauges.get('broker_commands_total')?.read()
      let taken = 0
      while (taken !== count()) {
        taken = count()
        await new Promise(resolve => setTimeout(resolve, 100))
      }
      assert.ok(typeof taken === 'number' && taken < 1_200, `${taken} commands were taken`)
      rude.destroy()
    },
    { mode: 'standalone' },
    { outputPauseBytes: 200_000, inputPauseBytes: 200_000 },
  )
})

test('a port in use is an error with a reason', async () => {
  await withServer(async ({ rig, server }) => {
    const second = new RespServer(rig.broker, {
      host: '127.0.0.1',
      port: server.port,
      logger: quiet,
      metrics: rig.metrics,
    })
    const error = await new Promise<Error | null>(resolve => second.listen(resolve))
    assert.match(error?.message ?? '', /the port is in use$/)
  })
})

test('a waiting client that disconnects is cleaned up', async () => {
  await withServer(async ({ rig, server }) => {
    await exchange(server.port, 'XREAD BLOCK 0 STREAMS s $\r\n')
    assert.equal(rig.shard().waiting.length, 0)
  })
})

test('a waiting client that disconnects is cleaned up, however much it has sent after the command', async () => {
  const before = 'PING\r\n'.repeat(100_000)
  for (const first of ['', before]) {
    await withServer(async ({ rig, server }) => {
      const socket = connect(server.port, '127.0.0.1')
      socket.on('error', () => {})
      socket.resume()
      socket.write(`${first}BLPOP q 0\r\n${'PING\r\n'.repeat(200_000)}`)
      await until(() => rig.shard().waiting.length === 1)
      socket.destroy()
      await until(() => rig.shard().waiting.length === 0)
    })
  }
})

test('a client that sends without end after a command that waits is cut off', async () => {
  await withServer(
    async ({ server }) => {
      const socket = connect(server.port, '127.0.0.1')
      const closed = new Promise<void>(resolve => socket.once('close', () => resolve()))
      socket.on('error', () => {})
      socket.resume()
      socket.write(`BLPOP q 0\r\n${'PING\r\n'.repeat(400_000)}`)
      await closed
    },
    undefined,
    { inputWaitBytesMax: 1024 * 1024 },
  )
})

test('ioredis works with a standalone node in RESP3', async () => {
  await withServer(async ({ server }) => {
    const redis = new Redis(server.port, '127.0.0.1')
    try {
      const ids = await Promise.all([1, 2, 3].map(i => redis.xadd('s', '*', 'n', String(i))))
      const entries = await redis.xrange('s', '-', '+')
      assert.deepEqual(
        entries.map(([id]) => id),
        ids,
      )
      const waiting = redis.duplicate()
      const blocked = waiting.xread('BLOCK', 0, 'STREAMS', 's', '$')
      while (!/blocked_clients:1/.test(await redis.info('clients')));
      await redis.xadd('s', '*', 'n', '4')
      assert.equal((await blocked)?.length, 1)
      await waiting.quit()
    } finally {
      await redis.quit()
    }
  })
})

const noCli = existsSync(REDIS_CLI) ? false : 'redis-cli is not installed'
test('redis-cli works', { skip: noCli }, async () => {
  await withServer(async ({ server }) => {
    const cli = (...args: string[]) =>
      new Promise<string>((resolve, reject) => {
        execFile(REDIS_CLI, ['-p', String(server.port), ...args], (error, stdout) =>
          error === null ? resolve(stdout.trimEnd()) : reject(error),
        )
      })
    assert.equal(await cli('PING'), 'PONG')
    assert.match(await cli('XADD', 's', '*', 'f', 'v'), /^\d+-0$/)
    assert.equal(await cli('XLEN', 's'), '1')
    assert.equal(await cli('-3', 'XGROUP', 'CREATE', 's', 'g', '0'), 'OK')
    assert.match(await cli('-3', 'XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', 's', '>'), /\nf\nv$/)
    assert.match(await cli('NOSUCH'), /^ERR unknown command 'NOSUCH'/)
  })
})

/** Reads `big` so many times and takes no replies. */
function deaf(port: number, times: number): Promise<Socket> {
  return new Promise(resolve => {
    const socket: Socket = connect(port, '127.0.0.1', () => {
      socket.pause()
      socket.write('GET big\r\n'.repeat(times))
      resolve(socket)
    })
    socket.on('error', () => {})
  })
}

/** From now on commands run a moment later, all at once, as in a turn. @returns a function that ends this */
function inTurns(rig: Rig): () => void {
  const shards = [...rig.shards.values()]
  for (const shard of shards) shard.manual = true
  const timer = setInterval(() => {
    for (const shard of shards) shard.run()
  }, 1)
  return () => clearInterval(timer)
}

/** The limit on what all clients leave unread. */
function leave(rig: Rig, bytes: number): void {
  rig.broker.settings.unreadBytesMax = bytes
  rig.broker.settings.changed()
}

/** The most bytes that wait in the next 200 ms. */
async function mostWaiting(rig: Rig): Promise<number> {
  let most = 0
  for (let i = 0; i < 40; i += 1) {
    await new Promise(resolve => setTimeout(resolve, 5))
    most = Math.max(most, rig.broker.unread.bytes)
  }
  return most
}

test('a pipeline of large replies runs no further ahead than the budget for unread replies allows', async () => {
  await withServer(async ({ rig, server }) => {
    leave(rig, 48 << 20)
    const set = `*3\r\n$3\r\nSET\r\n$3\r\nbig\r\n$1048576\r\n${'x'.repeat(1 << 20)}\r\n`
    await exchange(server.port, set)
    const end = inTurns(rig)
    const socket = await deaf(server.port, 1000)
    const most = await mostWaiting(rig)
    assert.ok(most > 1 << 20 && most < 48 << 20, `${most} bytes waited`)
    assert.equal(rig.metrics.counters.get('clients_unread_cut_total')?.value, 0)
    socket.destroy()
    end()
    while (rig.broker.unread.bytes > 0) await new Promise(resolve => setTimeout(resolve, 5))
  })
})

test('when the unread replies of all clients are too many, the clients with the most are cut off', async () => {
  await withServer(
    async ({ rig, server }) => {
      leave(rig, 8 << 20)
      const set = `*3\r\n$3\r\nSET\r\n$3\r\nbig\r\n$1048576\r\n${'x'.repeat(1 << 20)}\r\n`
      await exchange(server.port, set)
      const end = inTurns(rig)
      const sockets: Socket[] = []
      for (let i = 0; i < 8; i += 1) sockets.push(await deaf(server.port, 100))
      await mostWaiting(rig)
      const info = await exchange(server.port, 'INFO clients\r\n')
      const left = Number(/connected_clients:(\d+)/.exec(info)?.[1]) - 1
      assert.ok(left < sockets.length, `${left} are left`)
      for (const socket of sockets) socket.destroy()
      end()
      while (rig.broker.unread.bytes > 0) await new Promise(resolve => setTimeout(resolve, 5))
    },
    { mode: 'standalone' },
  )
})

test('a client may send a whole long pipeline before it reads the first reply', async () => {
  await withServer(async ({ rig, server }) => {
    leave(rig, 8 << 20)
    const commands = 100_000
    const word = 'x'.repeat(90)
    const socket = connect(server.port, '127.0.0.1')
    socket.pause()
    // Far more than sockets buffer, in replies and in later commands.
    const sent = new Promise<void>(resolve =>
      socket.write(`*2\r\n$4\r\nECHO\r\n$90\r\n${word}\r\n`.repeat(commands), () => resolve()),
    )
    await sent
    let bytes = 0
    socket.on('data', chunk => {
      bytes += chunk.length
    })
    socket.resume()
    const all = commands * `$90\r\n${word}\r\n`.length
    while (bytes < all) await new Promise(resolve => setTimeout(resolve, 5))
    assert.equal(bytes, all)
    socket.destroy()
  })
})

test('a client that closes its side and wants no reply is disconnected once its command is done', async () => {
  await withServer(async ({ rig, server }) => {
    const end = inTurns(rig)
    assert.equal(await exchange(server.port, 'CLIENT REPLY SKIP\r\nXADD s * f v\r\n'), '')
    assert.equal(await exchange(server.port, 'GET none\r\n'.repeat(17)), '$-1\r\n'.repeat(17))
    end()
  })
})

test('a client that closes its side gets the reply of all shards too', async () => {
  await withServer(async ({ rig, server }) => {
    const shard = rig.shard()
    shard.manual = true
    const output = exchange(server.port, 'DBSIZE\r\n')
    await until(() => shard.queue.length === 1)
    // Longer than the end of the client's side takes to arrive.
    await new Promise(resolve => setTimeout(resolve, 50))
    shard.run()
    rig.broker.flush()
    assert.equal(await output, ':0\r\n')
  })
})

test('an import that begins with FLUSHALL may be sent as a whole while that runs', async () => {
  await withServer(
    async ({ rig, server }) => {
      const shard = rig.shard()
      shard.manual = true
      const pings = 200_000
      const socket = connect(server.port, '127.0.0.1')
      let bytes = 0
      socket.on('data', chunk => {
        bytes += chunk.length
      })
      const closed = new Promise<void>(resolve => socket.once('close', () => resolve()))
      socket.end(`FLUSHALL\r\n${'PING\r\n'.repeat(pings)}`)
      await until(() => shard.queue.length === 1)
      await new Promise(resolve => setTimeout(resolve, 100))
      shard.run()
      rig.broker.flush()
      await closed
      assert.equal(bytes, '+OK\r\n'.length + pings * '+PONG\r\n'.length)
    },
    undefined,
    { inputWaitBytesMax: 512 * 1024 },
  )
})
