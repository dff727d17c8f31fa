// The ways out of a real cluster, `slotcast export` and `redis-cli --rdb`, and MIGRATE as a way in.

import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { promisify } from 'node:util'
import { LEVELS } from '../../../src/base/level.ts'
import { slotOfKey } from '../../../src/base/slot.ts'
import { connectAs } from '../../../src/cli/ctl/calls.ts'
import { type ExportOptions, exportCluster } from '../../../src/cli/export/export-cluster.ts'
import { ALL_SLOTS } from '../../../src/machine/slot-states.ts'
import { LocalCluster } from '../../chaos/cluster.ts'
import { askAt, Connection, fieldOf, listOf, type Plain, Refused } from '../../chaos/connection.ts'
import { ONLY_FULL } from '../../support/full.ts'
import { freePort } from '../../support/ports.ts'
import { PROGRAM } from '../../support/program.ts'
import { REDIS_7, REDIS_8, type ServerProgram, VALKEY } from '../../support/redis-servers.ts'
import { until } from '../../support/until.ts'
import { Runner } from '../../unit/machine/run.ts'
import { RedisServer } from '../conformance/server-target.ts'
import {
  type Ask,
  askingAt,
  askingOf,
  assertEqualKeys,
  copy,
  keysOf,
  play,
  samplesFor,
} from './every-type.ts'

const { SLOTCAST_EXPORT_MOVES = '1' } = process.env
const WAIT_MS = 60_000
const LIBRARY = "#!lua name=lib\nredis.register_function('seven', function() return 7 end)"
const run = promisify(execFile)

function toolOf(program: ServerProgram, name: string): string {
  return join(dirname(program.path), basename(program.path).replace('server', name))
}

/** Asks the leader of a command's key, until it answers. */
class Clients {
  readonly cluster: LocalCluster
  readonly #connections = new Map<number, Promise<Connection>>()
  readonly #ports = new Map<unknown, number>()

  constructor(cluster: LocalCluster) {
    this.cluster = cluster
  }

  readonly ask: Ask = async (...words) => {
    let reply: Plain = null
    const isAnswered = async (): Promise<boolean> => {
      const port = this.#ports.get(words[1]) ?? this.cluster.respPort(1)
      const connection = this.#connections.get(port) ?? Connection.open(port)
      this.#connections.set(port, connection)
      reply = await (await connection).ask(words, WAIT_MS)
      if (!(reply instanceof Refused)) return true
      assert.match(reply.text, /^(MOVED|TRYAGAIN|CLUSTERDOWN) /)
      if (reply.word === 'MOVED') this.#ports.set(words[1], Number(reply.text.split(':').at(-1)))
      return false
    }
    await until(isAnswered, String(words[0]), WAIT_MS, 1)
    return reply
  }

  /** Makes the keys of `program` in memory and restores them here, which saves a commit for each command. */
  async fillFor(program: ServerProgram): Promise<string[]> {
    const made = askingOf(new Runner(LEVELS.max))
    await play(made, samplesFor(program))
    const keys = await keysOf(made)
    await Promise.all(keys.map(key => copy(made, this.ask, [key])))
    return keys
  }

  async flush(): Promise<void> {
    for (const { number } of this.cluster.nodes)
      assert.equal(await askAt(this.cluster.respPort(number), ['FLUSHALL']), 'OK')
  }

  get path(): string {
    return join(this.cluster.directory, 'out.rdb')
  }

  export(options: Partial<ExportOptions> = {}): ReturnType<typeof exportCluster> {
    const usual = { path: this.path, slots: ALL_SLOTS, version: 11, isLossy: false }
    return exportCluster(this.cluster.grpcAddress(1), { ...usual, ...options })
  }

  async close(): Promise<void> {
    for (const connection of this.#connections.values()) (await connection).close()
  }
}

async function withServer(
  program: ServerProgram,
  flags: readonly string[],
  work: (theirs: Ask, port: number) => Promise<void>,
): Promise<void> {
  const server = await RedisServer.start(flags, program)
  const connection = await Connection.open(server.port)
  try {
    await until(async () => (await connection.ask(['PING'])) === 'PONG', 'the load', WAIT_MS)
    await work(askingAt(connection), server.port)
  } finally {
    connection.close()
    await server.stop()
  }
}

/** Checks the file with the tool of `program`, and starts a server from it. */
async function withLoaded(
  program: ServerProgram,
  path: string,
  work: (theirs: Ask) => Promise<void>,
): Promise<void> {
  assert.match((await run(toolOf(program, 'check-rdb'), [path])).stdout, /Checksum OK/)
  const flags = ['--dir', dirname(path), '--dbfilename', basename(path)]
  await withServer(program, [...flags, '--sanitize-dump-payload', 'yes'], work)
}

async function everyType(t: TestContext, clients: Clients): Promise<void> {
  await clients.ask('FUNCTION', 'LOAD', LIBRARY)
  for (const [program, version] of [
    [REDIS_7, 10],
    [VALKEY, 80],
    [REDIS_8, 14],
  ] as const) {
    const keys = await clients.fillFor(program)
    await t.test(`${program.name} loads version ${version}`, async () => {
      const { isWritten, keys: count, libraries } = await clients.export({ version })
      assert.deepEqual([isWritten, count, libraries], [true, keys.length, 1])
      await withLoaded(program, clients.path, async theirs => {
        assert.deepEqual(await keysOf(theirs), keys)
        await assertEqualKeys(theirs, clients.ask, keys, program)
        assert.equal(await theirs('FCALL', 'seven', 0), 7)
      })
    })
  }
}

async function byRedisCli(clients: Clients): Promise<void> {
  const { cluster, path } = clients
  for (const { number } of cluster.nodes) {
    const port = cluster.respPort(number)
    await run(toolOf(number === 1 ? REDIS_8 : REDIS_7, 'cli'), ['-p', String(port), '--rdb', path])
    await withLoaded(REDIS_8, path, async theirs => {
      const keys = await keysOf(theirs)
      assert.deepEqual(keys, listOf(await askAt(port, ['KEYS', '*'])).toSorted())
      const whole = keys.filter(key => !/^(expiring:|stream:(idmp|released))/.test(key))
      await assertEqualKeys(theirs, clients.ask, whole, REDIS_8)
    })
  }
  assert.ok(cluster.nodes.some(({ log }) => /lacks what Redis cannot hold/.test(log)))
}

async function byCommandLine(clients: Clients): Promise<void> {
  const { cluster, path, ask } = clients
  await ask('XADD', 'later', 'DELAY', 3_600_000, '*', 'a', 1)
  await ask('XADD', 'mortal', 'TTL', 3_600_000, '*', 'a', 1)
  await ask('XCFGSET', 'mortal', 'MAXLEN', 10)
  for (const id of [1, 2, 3, 4]) await ask('XADD', 'ordered', id, 'user', id === 3 ? 'b' : 'a')
  await ask('XGROUP', 'CREATE', 'ordered', 'g', 0)
  await ask('XGROUP', 'CFGSET', 'ordered', 'g', 'ORDERBY', 'user')
  await ask('XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', 'ordered', '>')
  await ask('XNACK', 'ordered', 'g', 'FAIL', 'IDS', 1, '3-0')
  writeFileSync(path, 'the file of yesterday')
  const words = [PROGRAM, 'export', '--out', path, '--address', cluster.grpcAddress(2)]
  const refusal = await run(process.execPath, words).then(
    () => assert.fail('no refusal'),
    e => e,
  )
  assert.equal(refusal.code, 10)
  for (const part of [
    /fields that expire.*\n +2 keys/,
    /never arrive\n +1 key: .*later/,
    /--lossy/,
  ])
    assert.match(refusal.stderr, part)
  assert.equal(readFileSync(path, 'latin1'), 'the file of yesterday')
  assert.ok(!readdirSync(cluster.directory).some(name => name.endsWith('.partial')))
  const { stdout } = await run(process.execPath, [...words, '--lossy', '--json'])
  assert.deepEqual(
    JSON.parse(stdout)
      .losses.map(({ kind }: { kind: string }) => kind)
      .toSorted(),
    'delay entryExpiry fieldExpiry groupSettings idempotence released streamSettings'.split(' '),
  )
  await withLoaded(VALKEY, path, async theirs => {
    const pending = listOf(await theirs('XPENDING', 'ordered', 'g', '-', '+', 10))
    assert.deepEqual(
      pending.map(entry => listOf(entry).slice(0, 2).join(' ')),
      ['1-0 c', '2-0 slotcast', '3-0 slotcast', '4-0 slotcast'],
    )
    const claimed = await theirs('XAUTOCLAIM', 'stream:released', 'g', 'd', 1e9, 0, 'JUSTID')
    assert.deepEqual(listOf(claimed)[1], ['1-0', '2-0', '3-0'])
  })
}

async function byMigrate({ cluster, ask }: Clients): Promise<void> {
  await ask('ACL', 'SETUSER', 'mover', 'on', '>secret', '~*', '+@all')
  await withServer(REDIS_8, [], async theirs => {
    await play(theirs, samplesFor(REDIS_8))
    const keys = await keysOf(theirs)
    const leaders = await Promise.all(keys.map(key => cluster.leaderOf(key)))
    for (const { number } of cluster.nodes) {
      const target = ['127.0.0.1', cluster.respPort(number), '', 0, WAIT_MS]
      const own = keys.filter((_, i) => leaders[i] === number)
      const words = ['MIGRATE', ...target, 'COPY', 'AUTH2', 'mover', 'secret', 'KEYS', ...own]
      await until(() => theirs(...words).then(Boolean, () => false), 'MIGRATE', WAIT_MS, 100)
      await assert.rejects(theirs(...words), /BUSYKEY/)
      await theirs(...words.toSpliced(6, 0, 'REPLACE'))
    }
    // MIGRATE sends the time that is left.
    const timeless = keys.filter(key => key !== 'string:\xff\x00')
    await assertEqualKeys(ask, theirs, timeless, REDIS_8)
    assert.ok(Number(await ask('PTTL', 'string:\xff\x00')) > 1e9)
  })
  const flags = ['--cluster-enabled', 'yes', '--cluster-port', String(await freePort())]
  await withServer(REDIS_7, [...flags, '--dir', cluster.directory], async theirs => {
    await theirs('CLUSTER', 'ADDSLOTSRANGE', 0, 16_383)
    const add = () => theirs('XADD', 'moved', '1-1', 'a', 1).then(Boolean, () => false)
    await until(add, 'the Redis Cluster', WAIT_MS, 50)
    const port = cluster.respPort(await cluster.leaderOf('moved'))
    await theirs('MIGRATE', '127.0.0.1', port, 'moved', 0, WAIT_MS)
    assert.deepEqual([await theirs('EXISTS', 'moved'), await ask('XLEN', 'moved')], [0, 1])
    assert.match(String(await askAt(port, ['INFO', 'commandstats'])), /restore-asking:calls=1/)
  })
}

async function byClusterImport({ cluster, ask }: Clients): Promise<void> {
  await withServer(REDIS_7, [], async (theirs, port) => {
    for (let i = 0; i < 20; i += 1) await theirs('XADD', `imported:${i}`, '1-1', 'a', i)
    const from = ['--cluster-from', `127.0.0.1:${port}`, '--cluster-copy']
    const to = `127.0.0.1:${cluster.respPort(1)}`
    await run(toolOf(REDIS_7, 'cli'), ['--cluster', 'import', to, ...from])
    await assertEqualKeys(ask, theirs, await keysOf(theirs), REDIS_7)
  })
}

/** Each list counts up from 1, so a file shows which writes it has. */
async function whileSlotsMove(clients: Clients): Promise<void> {
  const { ask, path } = clients
  const keys = Array.from({ length: 40 }, (_, i) => `count:${i}`).toSorted()
  const acknowledged = new Map<string, number>()
  const push = async (key: string): Promise<void> => {
    const next = (acknowledged.get(key) ?? 0) + 1
    await ask('RPUSH', key, next)
    acknowledged.set(key, next)
  }
  for (const key of keys) await push(key)
  let isOver = false
  const writing = (async () => {
    for (let i = 0; !isOver; i += 1) await push(keys[i % keys.length] as string)
  })()
  const checkExport = async (theirs: Ask): Promise<void> => {
    const before = new Map(acknowledged)
    assert.equal((await clients.export()).keys, keys.length)
    await theirs('DEBUG', 'RELOAD', 'NOSAVE')
    for (const key of keys) {
      const list = listOf(await theirs('LRANGE', key, 0, -1))
      assert.ok(list.length >= (before.get(key) as number), `${key} lacks writes`)
      assert.ok(list.every((word, i) => word === String(i + 1)))
    }
  }
  const flags = ['--dir', dirname(path), '--dbfilename', basename(path)]
  try {
    await withServer(REDIS_8, [...flags, '--enable-debug-command', 'yes'], async theirs => {
      for (let round = 1; round <= Number(SLOTCAST_EXPORT_MOVES); round += 1) {
        const shard = (round % 3) + 1
        await ask('SLOTCAST', 'MOVE-SLOTS', '0-1500', shard)
        const hasMoved = async (): Promise<boolean> => {
          await checkExport(theirs)
          const first = listOf(fieldOf(await ask('SLOTCAST', 'SLOTS'), 'owners'))[0]
          const last = Number(fieldOf(fieldOf(first, 'range'), 'last'))
          return fieldOf(first, 'shard_id') === shard && last >= 1500
        }
        await until(hasMoved, 'the move', WAIT_MS)
        await checkExport(theirs)
      }
    })
  } finally {
    isOver = true
    await writing
  }
  const { keys: count } = await clients.export({ slots: [{ first: 0, last: 5460 }] })
  assert.equal(count, keys.filter(key => slotOfKey(key) <= 5460).length)
}

async function withNodesDown(t: TestContext, clients: Clients): Promise<void> {
  const { cluster, path } = clients
  const stop = new AbortController()
  const checks = t.mock.method(stop.signal, 'throwIfAborted')
  // The second check comes when all nodes have their cuts.
  checks.mock.mockImplementationOnce(() => assert.fail('stopped'), 1)
  await assert.rejects(clients.export({ signal: stop.signal }), /stopped/)
  const { keys } = await clients.export()
  cluster.node(3).signal('SIGKILL')
  assert.equal((await clients.export()).keys, keys)
  cluster.node(2).signal('SIGKILL')
  await cluster.node(2).ended()
  const failed = clients.export({ path: `${path}.2`, cutMsMax: 0 })
  await assert.rejects(failed, /have no leader that answers/)
  assert.ok(!existsSync(`${path}.2`))
}

const skip = REDIS_7.missing || REDIS_8.missing || VALKEY.missing

test('data leaves a cluster, and comes by MIGRATE', { skip }, t =>
  LocalCluster.run({}, async cluster => {
    await cluster.awaitHome()
    await connectAs({}, [cluster.grpcAddress(1)])
    const clients = new Clients(cluster)
    const isUpgraded = async () =>
      fieldOf(await clients.ask('SLOTCAST', 'LEVEL'), 'level') === LEVELS.max
    await until(isUpgraded, 'the cluster version', WAIT_MS)
    try {
      await everyType(t, clients)
      await t.test('redis-cli --rdb gets the shards of a node', () => byRedisCli(clients))
      await t.test('what Redis cannot hold needs --lossy', () => byCommandLine(clients))
      await clients.flush()
      await t.test('MIGRATE of Redis and of a Redis Cluster', () => byMigrate(clients))
      await t.test('redis-cli --cluster import', { skip: ONLY_FULL }, () =>
        byClusterImport(clients),
      )
      await clients.flush()
      await t.test('an export is whole while slots move', { skip: ONLY_FULL }, () =>
        whileSlotsMove(clients),
      )
      await t.test('an export needs a leader for each slot', { skip: ONLY_FULL }, () =>
        withNodesDown(t, clients),
      )
    } finally {
      await clients.close()
    }
  }),
)
