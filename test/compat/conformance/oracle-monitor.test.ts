// MONITOR on real sockets: its bytes are those of Redis 7.0, and real clients understand them. Also what `redis-cli` says
// when it asks for an RDB file.

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { connect } from 'node:net'
import { after, before, suite, test } from 'node:test'
import { Redis } from 'ioredis'
import { RespServer } from '../../../src/server/resp/server.ts'
import { systemClock } from '../../../src/system/ports.ts'
import { quiet } from '../../support/logger.ts'
import { until } from '../../support/until.ts'
import { Rig } from '../../unit/broker/rig.ts'
import { RedisServer, ServerTarget } from './server-target.ts'

const ALL_BYTES = String.fromCharCode(...Array.from({ length: 256 }, (_, i) => i))

const SCRIPT: readonly (readonly string[])[] = [
  ['SET', 'k', ALL_BYTES],
  ['get', 'k'],
  ['SeT', '', ''],
  ...[
    'INCR k',
    'SET k v NOSUCH',
    'GET',
    'NOSUCH k',
    'XADD s 1-1 a b',
    'XINFO HELP',
    'BLPOP none 0.01',
    'DBSIZE',
    'CLIENT SETNAME me',
    'CLIENT LIST',
    'CONFIG GET maxmemory',
    'ACL SETUSER ann on >secret',
    'AUTH secret',
    'AUTH default secret',
    'HELLO 2 AUTH default secret',
    'PUBLISH news hello',
    ...['WATCH k', 'MULTI', 'SET k 1', 'ECHO between', 'CONFIG GET port', 'INCR k', 'EXEC'],
    ...['MULTI', 'SET k 2', 'DISCARD'],
    ...['MULTI', 'SET k 3', 'NOSUCH', 'EXEC'],
    ...['MULTI', 'PING', 'MONITOR', 'EXEC'],
    'EXEC',
    'RESET',
    'FLUSHALL',
  ].map(line => line.split(' ')),
]

/** What the monitor itself sends afterwards, and the end of the reply to each. */
const OWN: readonly (readonly [string, string])[] = [
  ['PING own', '"own"\r\n'],
  ['GET k', 'keyspace\r\n'],
  ['MONITOR\r\nECHO second', '"second"\r\n'],
  ['RESET\r\nECHO unseen\r\nMONITOR', 'unseen\r\n+OK\r\n'],
]

/** A client that keeps the bytes it gets. */
function rawClient(port: number) {
  const client = { socket: connect(port, '127.0.0.1'), text: '' }
  client.socket.on('error', () => {})
  client.socket.on('data', bytes => {
    client.text += bytes.toString('latin1')
  })
  return client
}

async function monitored(port: number): Promise<string[]> {
  const monitor = rawClient(port)
  const say = async (line: string, end: string): Promise<void> => {
    monitor.socket.write(`${line}\r\n`)
    await until(() => monitor.text.endsWith(end), `the reply to ${line}`)
  }
  await say('MONITOR', '+OK\r\n')
  const target = new ServerTarget('127.0.0.1', port, 2)
  for (const args of SCRIPT) await target.ask(args)
  await target.close()
  for (const [line, end] of OWN) await say(line, end)
  monitor.socket.write('QUIT\r\n')
  await once(monitor.socket, 'close')
  return monitor.text.replace(/^\+\d{10}\.\d{6} \[0 127\.0\.0\.1:\d+\] /gm, '+').split('\r\n')
}

function redisCli(port: number, args: readonly string[]) {
  const child = spawn('redis-cli', ['-p', String(port), ...args])
  const run = { child, text: '', ended: once(child, 'close') }
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', bytes => {
      run.text += bytes
    })
  return run
}

suite('MONITOR', { skip: RedisServer.missing }, () => {
  const rig = new Rig({ mode: 'standalone', clock: systemClock })
  const { metrics } = rig
  const listener = new RespServer(rig.broker, {
    host: '127.0.0.1',
    port: 0,
    logger: quiet,
    metrics,
  })

  before(() => new Promise(resolve => listener.listen(resolve)))
  after(() => new Promise<void>(resolve => listener.stop(resolve)))

  test('a monitor is sent the same bytes as by Redis, but for time and port', async () => {
    const server = await RedisServer.start()
    try {
      const theirs = await monitored(server.port)
      assert.ok(theirs.length > SCRIPT.length / 2)
      assert.deepEqual(await monitored(listener.port), theirs)
    } finally {
      await server.stop()
    }
  })

  test('redis-cli and ioredis show commands', async () => {
    const cli = redisCli(listener.port, ['monitor'])
    const redis = new Redis(listener.port, '127.0.0.1')
    const monitor = await redis.monitor()
    try {
      const seen: string[] = []
      monitor.on('monitor', (_time, args, source, db) => seen.push(`${db} ${source} ${args}`))
      await until(() => cli.text.startsWith('OK'))
      await redis.set('color', 'dark blue')
      await until(() => seen.some(line => /^0 127\.0\.0\.1:\d+ set,color,dark blue$/.test(line)))
      await until(() => cli.text.includes('] "set" "color" "dark blue"\n'))
    } finally {
      cli.child.kill()
      monitor.disconnect()
      redis.disconnect()
    }
  })

  test('a monitor that does not read is cut off', async () => {
    const admin = rig.client()
    const flags = (): string => JSON.stringify(admin.ask('CLIENT', 'LIST'))
    await until(() => !flags().includes('flags=O'))
    admin.ask('CONFIG', 'SET', 'client-output-buffer-limit', 'pubsub 1mb 0 0')
    const slow = rawClient(listener.port)
    slow.socket.write('MONITOR\r\n')
    await until(() => flags().includes('flags=O'))
    slow.socket.pause()
    // Far less than any client may leave unread.
    for (let i = 0; i < 500; i += 1) admin.ask('ECHO', 'x'.repeat(4000))
    assert.ok(!flags().includes('flags=O'))
    slow.socket.destroy()
  })

  for (const args of [['--functions-rdb', '-'], ['--replica']])
    test(`redis-cli ${args[0]} ends with advice`, async () => {
      const cli = redisCli(listener.port, args)
      assert.deepEqual(await cli.ended, [1, null])
      assert.match(cli.text, /no replication stream.* slotcast export/)
    })
})
