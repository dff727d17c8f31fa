// Clients in several databases, played to a standalone node and to Redis 7.0: replies, waits, events and counts.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { repeats } from '../../support/full.ts'
import { Duel } from './duel.ts'
import { printWire } from './notation.ts'
import { type Pair, withPair } from './pair.ts'
import type { Move } from './random-waiting.ts'
import { RedisServer, ServerTarget } from './server-target.ts'

const { SLOTCAST_DATABASE_SCRIPTS = repeats(15), SLOTCAST_SEED = '7' } = process.env
const CONNECTIONS = 4
const DATABASES = ['0', '1', '15']

type Words = readonly string[]

const words = (...parts: readonly (string | fc.Arbitrary<string>)[]): fc.Arbitrary<Words> =>
  fc.tuple(...parts.map(part => (typeof part === 'string' ? fc.constant(part) : part)))
const database = fc.constantFrom(...DATABASES)
const key = fc.constantFrom('a', 'b')
const value = fc.integer({ min: 1, max: 99 }).map(String)

const command: fc.Arbitrary<Words> = fc.oneof(
  { weight: 4, arbitrary: words('SELECT', database) },
  { weight: 4, arbitrary: words('RPUSH', key, value) },
  { weight: 2, arbitrary: words('MOVE', key, database) },
  { weight: 2, arbitrary: words('SWAPDB', database, database) },
  words('COPY', key, key, 'DB', database),
  words('COPY', key, key, 'DB', database, 'REPLACE'),
  words('LRANGE', key, '0', '-1'),
  words('PEXPIREAT', key, '99999999999999'),
  words('PEXPIRETIME', key),
  words('DEL', key),
  fc.constantFrom<Words>(['DBSIZE'], ['DBSIZE'], ['FLUSHDB'], ['FLUSHALL'], ['SELECT', '16']),
)
const pipeline = fc.array(command, { minLength: 1, maxLength: 4 })
const move: fc.Arbitrary<Move> = fc.record({
  kind: fc.constant('say' as const),
  on: fc.nat(CONNECTIONS - 1),
  commands: fc.oneof(
    { weight: 4, arbitrary: command.map(one => [one]) },
    { weight: 2, arbitrary: pipeline.map(all => [['MULTI'], ...all, ['EXEC']]) },
    { weight: 2, arbitrary: words('WATCH', key).map(one => [one]) },
    words('BLPOP', key, '0').map(one => [one]),
  ),
})
/** Nobody waits in these. Redis serves a wait between two commands of a pipeline, a node only after some. */
const pipelined: fc.Arbitrary<Move> = fc.record({
  kind: fc.constant('say' as const),
  on: fc.nat(1),
  commands: fc.array(command, { minLength: 5, maxLength: 30 }),
})
const ENDING = DATABASES.flatMap(number => [
  ['SELECT', number],
  ...['a', 'b'].flatMap(name => [
    ['LRANGE', name, '0', '-1'],
    ['PEXPIRETIME', name],
  ]),
])

async function compareRandom(pair: Pair, moves: fc.Arbitrary<Move>, most: number): Promise<void> {
  const duel = await Duel.open(pair, CONNECTIONS, 2)
  try {
    await fc.assert(
      fc.asyncProperty(fc.array(moves, { maxLength: most, size: 'max' }), script =>
        duel.play(script, ENDING),
      ),
      {
        numRuns: Number(SLOTCAST_DATABASE_SCRIPTS),
        seed: Number(SLOTCAST_SEED),
      },
    )
  } finally {
    duel.close()
  }
}

/** Asserts that `observe` sees the same at both servers, which are empty at first. */
async function compare<T>(
  pair: Pair,
  observe: (server: ServerTarget) => Promise<T>,
): Promise<void> {
  const seen: T[] = []
  for (const port of [pair.ours, pair.theirs]) {
    const server = new ServerTarget('127.0.0.1', port, 2)
    try {
      await server.ask(['FLUSHALL'])
      seen.push(await observe(server))
    } finally {
      await server.close()
    }
  }
  assert.deepEqual(seen[0], seen[1])
}

const linesOf = (text: string): Words[] => text.split(/,\s+/).map(line => line.split(' '))

const WITH_EVENTS = linesOf(`SET k 1, MOVE k 1, SELECT 1, COPY k c DB 15, GET missing, RPUSH l a,
  SWAPDB 1 2, SELECT 2, DEL k, MULTI, SELECT 3, SADD s a, EXEC, PUBLISH __keyspace@end__ end`)

async function events(server: ServerTarget): Promise<string[]> {
  await server.ask(['CONFIG', 'SET', 'notify-keyspace-events', 'KEAmn'])
  await server.askOn(1, ['PSUBSCRIBE', '__key*'])
  for (const line of WITH_EVENTS) await server.ask(line)
  const heard: string[] = []
  while (heard.at(-1)?.includes('@end') !== true) heard.push(printWire(await server.receive(1)))
  await server.ask(['CONFIG', 'SET', 'notify-keyspace-events', ''])
  return heard
}

const FILLING = linesOf(`SELECT 4, RPUSH l a b, SADD m a, XADD x 1-1 f v, XGROUP CREATE x g 0,
  HSET h f v, SET s 1 EX 1000, SELECT 0, SET s 1`)
/** `K` stands for each key, and for one that is missing. XREAD and XREADGROUP are left out: Redis looks twice. */
const LOOKUPS = linesOf(`GET K, MGET K K, STRLEN K, EXISTS K K, TOUCH K, TYPE K, PERSIST K, TTL K,
  OBJECT REFCOUNT K, MEMORY USAGE K, DUMP K, LLEN K, LRANGE K 0 -1, LINDEX K 0, LPOS K a, SCARD K,
  SISMEMBER K a, SMEMBERS K, HGET K f, HGETALL K, HLEN K, XLEN K, XRANGE K - +, XPENDING K g,
  XACK K g 1-1, XINFO GROUPS K, COPY K other,
  GETEX K, EXPIRE K 1000, WATCH K, UNWATCH, KEYS *, SCAN 0, INCR K, GETSET K 1, SET K 1 GET, GETDEL K`)

async function counts(server: ServerTarget): Promise<string[]> {
  await server.askAll(FILLING)
  const info = async (section: string, pattern: RegExp) =>
    printWire(await server.ask(['INFO', section]))
      .match(pattern)
      ?.join(' ')
  const seen = [`${await info('keyspace', /db\d+:keys=\d+,expires=\d+/g)}`]
  await server.ask(['SELECT', '4'])
  for (const line of LOOKUPS) {
    await server.ask(['CONFIG', 'RESETSTAT'])
    await server.askAll(
      ['s', 'l', 'm', 'x', 'h', 'missing'].map(name =>
        line.map(word => (word === 'K' ? name : word)),
      ),
    )
    seen.push(`${line.join(' ')}: ${await info('stats', /keyspace_(hits|misses):\d+/g)}`)
  }
  return seen
}

test('databases are as in Redis 7.0', { skip: RedisServer.missing, timeout: 3_600_000 }, t =>
  withPair(async pair => {
    await t.test('for random clients that wait and watch', () => compareRandom(pair, move, 40))
    await t.test('for random pipelines', () => compareRandom(pair, pipelined, 4))
    await t.test('for keyspace events', () => compare(pair, events))
    await t.test('for INFO keyspace, hits and misses', () => compare(pair, counts))
  }),
)
