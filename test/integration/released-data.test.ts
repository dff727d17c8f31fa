// The data directories and backups that each release has written are read whole by this build.
//
// SLOTCAST_TEST_FULL=1 takes three nodes for the releases, adds the builds between them, and continues each backup.

import assert from 'node:assert/strict'
import { truncateSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import {
  DELIVERY_LEVEL,
  EXTENTS_LEVEL,
  FIRST_LEVEL,
  LEVELS,
  type Level,
  REDIS_8_LEVEL,
  SCRIPTING_LEVEL,
} from '../../src/base/level.ts'
import { NodeDisk } from '../../src/storage/node-disk.ts'
import { readBelonging } from '../../src/storage/roster-file.ts'
import { Client } from '../chaos/client.ts'
import { LocalCluster } from '../chaos/cluster.ts'
import { Connection, entriesOf, fieldOf, type Plain, Refused } from '../chaos/connection.ts'
import { askFor, awaitExtents, extentNames, WITHIN_MS } from '../chaos/long-stream.ts'
import { runProgram } from '../chaos/operator.ts'
import {
  earlierBuild,
  LAST_RELEASE,
  NO_EARLIER_BUILD,
  programIn,
  RELEASES,
  UNRELEASED,
} from '../support/earlier-build.ts'
import { IS_FULL } from '../support/full.ts'
import { PROGRAM } from '../support/program.ts'
import { until } from '../support/until.ts'

const FAR = 4_000_000_000_000
/** From which level on, the writes to a key `%`, and the reads that show what they did. */
const SAMPLES: readonly (readonly [Level, string, string])[] = [
  [FIRST_LEVEL, `SET % text PXAT ${FAR}`, 'GET %; PEXPIRETIME %'],
  [FIRST_LEVEL, 'RPUSH % a b c; LPOP %', 'LRANGE % 0 -1'],
  [FIRST_LEVEL, 'SADD % a b c d; SPOP % 2', 'SMISMEMBER % a b c d'],
  [
    FIRST_LEVEL,
    'XADD % 1-1 f a; XADD % * f b; XGROUP CREATE % g 0; XREADGROUP GROUP g ann STREAMS % >; XACK % g 1-1',
    'XRANGE % - +; XPENDING % g',
  ],
  [
    DELIVERY_LEVEL,
    'XGROUP CREATE % g 0 MKSTREAM; XGROUP CFGSET % g LEASE 3600000; XADD % DELAY 3600000 * f a',
    'XLEN %; XRANGE {%}:later - +',
  ],
  [SCRIPTING_LEVEL, 'HSET % a 1 b 2', 'HMGET % a b'],
  [SCRIPTING_LEVEL, 'ZADD % 1.5 a 2 b', 'ZRANGE % 0 -1 WITHSCORES'],
  [SCRIPTING_LEVEL, "EVAL redis.call('set',KEYS[1],1/3) 1 %", 'GET %'],
  [REDIS_8_LEVEL, `HSET % a 1; HPEXPIREAT % ${FAR} FIELDS 1 a`, 'HPEXPIRETIME % FIELDS 1 a'],
  [REDIS_8_LEVEL, 'PFADD % a b c', 'PFCOUNT %'],
]
const LIBRARY =
  "#!lua name=kept\nredis.register_function('mark', function(keys) return redis.call('incr', keys[1]) end)"
/** Enough for two extents. */
const LONG = Array.from({ length: 200 }, (_, i) => `${i}`.padEnd(64 * 1024, 'x'))
const PAGE = 5
/** Where the keys with that prefix are stored, and which entries of the long stream. */
const PARTS = { snapshot: [0, 150], log: [150, LONG.length] } as const
type Part = keyof typeof PARTS

const clients = new WeakMap<LocalCluster, Client>()

/** Sends a command once, since a repeated write would be refused or count twice. */
async function must(cluster: LocalCluster, key: string, ...words: string[]): Promise<Plain> {
  const client = clients.get(cluster) ?? new Client(cluster)
  clients.set(cluster, client)
  const { reply } = await client.perform({ key, args: words, block: WITHIN_MS })
  if (reply instanceof Refused) assert.fail(`${words[0]} ${key}: ${reply.text}`)
  return reply
}

/** @returns the replies, by command */
async function play(
  cluster: LocalCluster,
  level: Level,
  part: Part,
  what: 'writes' | 'reads',
): Promise<Record<string, Plain>> {
  const replies: Record<string, Plain> = {}
  for (const [i, [least, writes, reads]] of SAMPLES.entries()) {
    if (level < least) continue
    const key = `${part}${i}`
    for (const line of { writes, reads }[what].replaceAll('%', key).split('; '))
      replies[line] = await must(cluster, key, ...line.split(' '))
  }
  return replies
}

async function write(cluster: LocalCluster, level: Level, part: Part): Promise<void> {
  await play(cluster, level, part, 'writes')
  if (level >= REDIS_8_LEVEL) {
    await must(cluster, 'marks', 'FUNCTION', 'LOAD', 'REPLACE', LIBRARY)
    await must(cluster, 'marks', 'FCALL', 'mark', '1', 'marks')
  }
  const [from, to] = PARTS[part]
  for (let i = from; i < to; i += 1)
    await must(cluster, 'long', 'XADD', 'long', `${i + 1}-0`, 'v', LONG[i] as string)
  if (level >= EXTENTS_LEVEL) await awaitExtents(cluster, 'long', part === 'log' ? 2 : 1)
}

async function contents(cluster: LocalCluster, level: Level): Promise<object> {
  assert.equal(await must(cluster, 'long', 'XLEN', 'long'), LONG.length)
  for (let from = 0; from < LONG.length; from += PAGE) {
    const page = entriesOf(
      await must(cluster, 'long', 'XRANGE', 'long', `${from + 1}`, `${from + PAGE}`),
    )
    assert.ok(
      page.length === PAGE && page.every(({ value }, i) => value === LONG[from + i]),
      `entries from ${from}`,
    )
  }
  return {
    ...(await play(cluster, level, 'snapshot', 'reads')),
    ...(await play(cluster, level, 'log', 'reads')),
    marks: await must(cluster, 'marks', 'GET', 'marks'),
    functions:
      level >= REDIS_8_LEVEL && (await must(cluster, 'marks', 'FUNCTION', 'LIST', 'WITHCODE')),
  }
}

async function tool(main: string, cluster: LocalCluster, ...args: string[]): Promise<void> {
  const { code, text } = await runProgram(main, [...args, '--address', cluster.grpcAddress(1)])
  assert.equal(code, 0, text)
}

/** The long stream leaves memory only once the cluster version allows it. */
async function raiseLevel(cluster: LocalCluster, level: Level): Promise<void> {
  const node = cluster.node(1)
  if (level < EXTENTS_LEVEL) {
    const early = await askFor(cluster, 'long', 'XINFO', 'STORAGE', 'long')
    assert.match(early instanceof Refused ? early.text : '', /not before all nodes are upgraded/)
    assert.deepEqual(extentNames(node), [])
  }
  await tool(PROGRAM, cluster, 'ctl', 'upgrade', '--apply')
  const hasRisen = (): boolean =>
    readBelonging(new NodeDisk(), node.dataDir).roster?.level === LEVELS.max
  await until(hasRisen, 'the level', WITHIN_MS, 50)
  const storage = await awaitExtents(cluster, 'long', 2)
  assert.ok(Number(fieldOf(storage, 'memory-entries')) < LONG.length / 2)
  // A restart can move one more extent out of memory, so the files are compared with the stream's own count.
  const hasAllFiles = async (): Promise<boolean> =>
    Number(fieldOf(await awaitExtents(cluster, 'long', 2), 'extents')) === extentNames(node).length
  await until(hasAllFiles, 'the files are written', WITHIN_MS, 50)
}

// In the default run, test/golden and test/fuzz/released-logs.test.ts stand for the other releases.
for (const build of IS_FULL ? [...RELEASES, ...UNRELEASED] : [LAST_RELEASE]) {
  const { name, level } = build
  const directory = earlierBuild(build)
  const hasBackups = level >= REDIS_8_LEVEL
  const nodes = IS_FULL && RELEASES.includes(build) ? 3 : 1

  test(`the data of ${name} opens whole${hasBackups ? ', and its backup is restored' : ''}`, {
    skip: directory === null && NO_EARLIER_BUILD,
    timeout: 240_000,
  }, async () => {
    const main = programIn(directory ?? '')
    await LocalCluster.run({ main, nodes }, async cluster => {
      const store = join(cluster.directory, 'backup')
      await cluster.awaitHome()
      await write(cluster, level, 'snapshot')
      for (const { number } of cluster.nodes) {
        const connection = await Connection.open(cluster.respPort(number))
        assert.equal(await connection.ask(['SAVE'], WITHIN_MS), 'OK')
        connection.close()
      }
      if (hasBackups) await tool(main, cluster, 'backup', 'now', store)
      await write(cluster, level, 'log')
      if (hasBackups) await tool(main, cluster, 'backup', 'now', store)
      const written = await contents(cluster, level)

      await Promise.all(cluster.nodes.map(node => node.kill()))
      // It logs a key twice, for which the cluster would fail the test.
      if (level === FIRST_LEVEL) for (const { logPath } of cluster.nodes) truncateSync(logPath)
      for (const node of cluster.nodes) node.start()
      await cluster.awaitReady()
      assert.deepEqual(await contents(cluster, level), written)
      await raiseLevel(cluster, level)
      assert.deepEqual(await contents(cluster, level), written)
      if (!hasBackups) return

      await LocalCluster.run({ nodes: 1 }, async target => {
        await tool(PROGRAM, target, 'restore', store)
        assert.deepEqual(await contents(target, level), written)
        if (!IS_FULL) return
        await must(cluster, 'later', 'SET', 'later', 'kept')
        await tool(PROGRAM, cluster, 'backup', 'now', store)
        await tool(PROGRAM, target, 'restore', store, '--keys', 'later')
        assert.equal(String(await must(target, 'later', 'GET', 'later')), 'kept')
      })
    })
  })
}
