// Keys of every type and encoding, and full reads of them that are equal on all servers.

import assert from 'node:assert/strict'
import { Wait } from '../../../src/base/wait.ts'
import {
  type Connection,
  fieldOf,
  listOf,
  type Plain,
  plainOf,
  Refused,
} from '../../chaos/connection.ts'
import { REDIS_7, REDIS_8, type ServerProgram } from '../../support/redis-servers.ts'
import type { Runner } from '../../unit/machine/run.ts'
import { toWire } from '../conformance/wire.ts'

type Words = readonly (string | number)[]

/** Runs a command whose words are latin1. An error reply fails the test. */
export type Ask = (...words: Words) => Promise<Plain>

function accepted(reply: Plain, words: Words): Plain {
  if (reply instanceof Refused) assert.fail(`${words.slice(0, 2).join(' ')}: ${reply.text}`)
  return reply
}

export function askingAt(connection: Connection): Ask {
  return async (...words) => accepted(await connection.ask(words, 60_000), words)
}

export function askingOf(runner: Runner): Ask {
  return async (...words) => {
    runner.now = Date.now()
    const reply = runner.reply(...words.map(word => Buffer.from(String(word), 'latin1')))
    assert.ok(!(reply instanceof Wait))
    return accepted(plainOf(toWire(reply, 2)), words)
  }
}

const MAX = '18446744073709551615'
const LATE = 4_000_000_000_000
const NUMBERS = [
  0,
  127,
  128,
  -1,
  4095,
  -4096,
  4096,
  32_768,
  2 ** 23,
  2 ** 31,
  '-9223372036854775808',
]
/** At each of these a word of a listpack gets a longer head or end. */
const LENGTHS = [0, 63, 64, 125, 126, 4095, 4096, 16_377, 16_379]
const EDGES = [...NUMBERS, '007', '\x00\xff\r\n', ...LENGTHS.map(length => 'w'.repeat(length))]

/** Servers disagree about listpacks with a word of this length. */
export const DISPUTED = 'w'.repeat(16_378)

function times(count: number, make: (i: number) => Words): Words {
  return Array.from({ length: count }, (_, i) => make(i)).flat()
}

function each(count: number, make: (i: number) => Words): Words[] {
  return Array.from({ length: count }, (_, i) => make(i))
}

/** All servers have these. The key is the second word. */
const PLAIN: readonly Words[] = [
  ...EDGES.map((value, i) => ['SET', `string:${i}`, value]),
  ['SET', 'string:\xff\x00', 'abc'.repeat(100_000), 'PXAT', LATE],
  ['PFADD', 'hyperloglog', 'a', 'b'],
  ['RPUSH', 'list:small', 'a', 1, ''],
  ['RPUSH', 'list:edges', ...EDGES],
  ['RPUSH', 'list:long', ...times(3000, i => [`element ${i}`])],
  ['SADD', 'set:16', 1, -2],
  ['SADD', 'set:64', ...NUMBERS],
  ['SADD', 'set:small', 'a', 1],
  ['SADD', 'set:large', ...EDGES, ...times(1000, i => [`m${i}`])],
  ['HSET', 'hash:small', 'a', 1, '', ''],
  ['HSET', 'hash:large', ...EDGES.flatMap(word => [word, word]), ...times(1000, i => [`f${i}`, i])],
  ['ZADD', 'zset:small', 1.5, 'a', '-inf', 'b', 'inf', 'c', 3, 7],
  ['ZADD', 'zset:large', '1e300', 'far', ...times(1000, i => [i / 7, `m${i}`])],
  ['XADD', 'stream:empty', 'MAXLEN', 0, '5-5', 'a', 1],
  ['XGROUP', 'CREATE', 'stream:new', 'g', '$', 'MKSTREAM'],
  ...EDGES.map((word, i) => ['XADD', 'stream:edges', `${i + 1}-${100 - i}`, word, word]),
  ...['1-9', `1-${MAX}`, '9007199254740993-0', `${MAX}-1`, `${MAX}-${MAX}`].map(id => [
    ...['XADD', 'stream:wide', id, 'a', 1, 'a', 2],
  ]),
  ['XGROUP', 'CREATE', 'stream:wide', 'g', 0],
  ['XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', 'stream:wide', '>'],
  ...each(700, i => ['XADD', 'stream:jobs', `${1000 + (i >> 2)}-${i}`, i % 9 ? 'job' : 'odd', i]),
  ['XGROUP', 'CREATE', 'stream:jobs', 'workers', 0],
  ['XGROUP', 'CREATE', 'stream:jobs', '\xffmiddle', '1100-400'],
  ['XGROUP', 'CREATE', 'stream:jobs', '', 0],
  ['XREADGROUP', 'GROUP', 'workers', 'bob', 'COUNT', 300, 'STREAMS', 'stream:jobs', '>'],
  ['XREADGROUP', 'GROUP', 'workers', 'ann', 'COUNT', 20, 'STREAMS', 'stream:jobs', '>'],
  ['XCLAIM', 'stream:jobs', 'workers', 'cy', 0, '1010-40', 'TIME', 12_345, 'RETRYCOUNT', 2 ** 40],
  ['XACK', 'stream:jobs', 'workers', '1005-20'],
  // Some stay pending without their entries.
  ['XDEL', 'stream:jobs', '1025-100', '1025-101', '1174-699'],
  ['XTRIM', 'stream:jobs', 'MINID', '1002-9'],
]

const EXPIRING: readonly Words[] = [
  ['HSET', 'expiring:small', 'a', 1, 'b', 2, 'c', 3],
  ['HPEXPIREAT', 'expiring:small', LATE, 'FIELDS', 1, 'a'],
  ['HPEXPIREAT', 'expiring:small', LATE - 5, 'FIELDS', 1, 'c'],
  ['HSET', 'expiring:large', ...times(600, i => [`f${i}`, 'v'.repeat(i % 90)])],
  ['HPEXPIREAT', 'expiring:large', LATE, 'FIELDS', 300, ...times(300, i => [`f${i * 2}`])],
]

/** Its consumer was seen and never active, which Redis 7.0 cannot hold. */
const IDLE_CONSUMER: readonly Words[] = [
  ['XGROUP', 'CREATE', 'stream:idle', 'g', '$', 'MKSTREAM'],
  ['XGROUP', 'CREATECONSUMER', 'stream:idle', 'g', 'idle'],
]

const OF_REDIS_8: readonly Words[] = [
  ...each(4, i => ['XADD', 'stream:released', `${i + 1}-0`, 'a', i]),
  ['XGROUP', 'CREATE', 'stream:released', 'g', 0],
  ['XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', 'stream:released', '>'],
  ['XNACK', 'stream:released', 'g', 'FAIL', 'IDS', 2, '3-0', '1-0'],
  ['XNACK', 'stream:released', 'g', 'FATAL', 'IDS', 1, '2-0'],
  ['XADD', 'stream:idmp', '1-1', 'a', 1],
  ['XCFGSET', 'stream:idmp', 'IDMP-DURATION', 5000, 'IDMP-MAXSIZE', 50],
  ...each(60, i => ['XADD', 'stream:idmp', 'IDMP', `p${i % 2}`, `i${i % 50}`, '*', 'a', i]),
]

/** The commands that make all keys which `program` can hold. */
export function samplesFor(program: ServerProgram): readonly Words[] {
  if (program === REDIS_7) return PLAIN
  return [...PLAIN, ...IDLE_CONSUMER, ...EXPIRING, ...(program === REDIS_8 ? OF_REDIS_8 : [])]
}

export async function play(ask: Ask, commands: readonly Words[]): Promise<void> {
  await Promise.all(commands.map(words => ask(...words)))
}

/** By DUMP and RESTORE. */
export async function copy(from: Ask, to: Ask, keys: readonly string[]): Promise<void> {
  for (const key of keys) {
    const expiry = Math.max(0, Number(await from('PEXPIRETIME', key)))
    await to('RESTORE', key, expiry, String(await from('DUMP', key)), 'REPLACE', 'ABSTTL')
  }
}

export async function keysOf(ask: Ask): Promise<string[]> {
  return (listOf(await ask('KEYS', '*')) as string[]).toSorted()
}

/** Facts of XINFO STREAM FULL that all servers have, then those of later ones. The lag follows from them. */
const FACTS =
  `length last-generated-id max-deleted-entry-id entries-added recorded-first-entry-id entries groups name
  last-delivered-id entries-read pel-count pending consumers seen-time`.split(/\s+/)
const FACTS_OF_REDIS_8 =
  `nacked-count idmp-duration idmp-maxsize pids-tracked iids-tracked iids-added
  iids-duplicates`.split(/\s+/)

function picked(map: Plain, names: readonly string[]): unknown {
  return names.map(name => {
    const value = fieldOf(map, name)
    const isNested = name === 'groups' || name === 'consumers'
    return [name, isNested ? listOf(value).map(item => picked(item, names)) : value]
  })
}

/** All that `program` can tell about a key. */
export async function fullRead(ask: Ask, key: string, program: ServerProgram): Promise<unknown> {
  const type = await ask('TYPE', key)
  return [key, type, await ask('PEXPIRETIME', key), await contentOf(ask, key, type, program)]
}

async function contentOf(
  ask: Ask,
  key: string,
  type: Plain,
  program: ServerProgram,
): Promise<unknown> {
  if (type === 'string') return ask('GET', key)
  if (type === 'list') return ask('LRANGE', key, 0, -1)
  if (type === 'set') return listOf(await ask('SMEMBERS', key)).toSorted()
  if (type === 'zset') {
    const words = listOf(await ask('ZRANGE', key, 0, -1, 'WITHSCORES')) as string[]
    // Redis 7.0 prints more digits.
    return words.map((word, i) => (i % 2 === 0 || word.endsWith('inf') ? word : Number(word)))
  }
  if (type === 'hash') {
    const fields = (listOf(await ask('HKEYS', key)) as string[]).toSorted()
    const values = await ask('HMGET', key, ...fields)
    if (program === REDIS_7) return [fields, values]
    return [fields, values, await ask('HPEXPIRETIME', key, 'FIELDS', fields.length, ...fields)]
  }
  assert.equal(type, 'stream', key)
  const names = [
    ...FACTS,
    ...(program === REDIS_7 ? [] : ['active-time']),
    ...(program === REDIS_8 ? FACTS_OF_REDIS_8 : []),
  ]
  const full = picked(await ask('XINFO', 'STREAM', key, 'FULL', 'COUNT', 0), names)
  // It walks the nodes by their other ends.
  return [full, await ask('XREVRANGE', key, '+', '-')]
}

export async function assertEqualKeys(
  actual: Ask,
  expected: Ask,
  keys: readonly string[],
  program: ServerProgram,
): Promise<void> {
  for (const key of keys)
    assert.deepEqual(await fullRead(actual, key, program), await fullRead(expected, key, program))
}
