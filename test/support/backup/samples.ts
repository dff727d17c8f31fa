// Small keys of every type, with all that Slotcast adds to streams, and reads that show all of it.

import { fieldOf, listOf } from '../../chaos/connection.ts'
import { type Ask, fullRead } from '../../compat/migrate/every-type.ts'
import { REDIS_8 } from '../redis-servers.ts'

/** In the year 2096. */
export const LATE = 4_000_000_000_000
export const DAY_MS = 86_400_000

/** They fit a cluster with slots, and nothing in them is due within a day. */
export const SAMPLES = [
  `SET text \xff\x00é PXAT ${LATE}`,
  'INCRBY counter 41',
  'RPUSH list a 1 b',
  'SADD set a b 3',
  'ZADD zset -inf a 1.5 b',
  'HSET hash a 1 b 2',
  `HPEXPIREAT hash ${LATE} FIELDS 1 a`,
  'XADD {c}jobs 1-1 n 1',
  'XADD {c}jobs 2-1 n 2',
  'XADD {c}jobs 3-1 n 3',
  'XCFGSET {c}jobs IDMP-DURATION 86400 MAXLEN 1000 DEADLETTER {c}expired',
  'XADD {c}jobs IDMP producer once * n 4',
  `XADD {c}jobs TTL ${DAY_MS} * n 5`,
  `XADD {c}jobs AT ${LATE} * n 6`,
  'XGROUP CREATE {c}jobs workers 0',
  `XGROUP CFGSET {c}jobs workers LEASE ${DAY_MS} MAXDELIVERIES 3 DEADLETTER {c}graves`,
  'XREADGROUP GROUP workers ann COUNT 3 STREAMS {c}jobs >',
  'XACK {c}jobs workers 1-1',
  'XNACK {c}jobs workers FATAL IDS 1 2-1',
]
export const SAMPLE_KEYS = 'text counter list set zset hash {c}jobs {c}jobs:later {c}graves'.split(
  ' ',
)

export const LIBRARY =
  "#!lua name=sample\nredis.register_function('answer', function() return 42 end)"

/** By key. Those that do not exist are left out. */
export async function contentsOf(
  ask: Ask,
  keys: readonly string[],
): Promise<Record<string, unknown>> {
  const contents: Record<string, unknown> = {}
  for (const key of keys) {
    const type = await ask('TYPE', key)
    if (type === 'none') continue
    const [, ...read] = (await fullRead(ask, key, REDIS_8)) as unknown[]
    contents[key] = type === 'stream' ? [...read, await settingsOf(ask, key)] : read
  }
  return contents
}

async function settingsOf(ask: Ask, key: string): Promise<unknown[]> {
  const settings = [await ask('XINFO', 'SETTINGS', key)]
  for (const group of listOf(await ask('XINFO', 'GROUPS', key)))
    settings.push(await ask('XINFO', 'SETTINGS', key, String(fieldOf(group, 'name'))))
  // These count from now.
  const isAge = (name: unknown): boolean => name === 'oldest-ms' || name === 'next-ms'
  return settings.map(each =>
    listOf(each).filter((word, i, all) => !isAge(word) && !isAge(all[i - 1])),
  )
}
