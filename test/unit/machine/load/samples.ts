// Values of each type in each of their forms.

import { LoadingShard, type Stored } from './loading-shard.ts'

const many = (count: number, words: (i: number) => string): string =>
  Array.from({ length: count }, (_, i) => words(i)).join(' ')

const LINES = [
  'SET integer -9223372036854775808',
  'SET short text',
  `SET long ${'x'.repeat(1100)}`,
  `RPUSH list 0 127 -1 300 012 9223372036854775807 ${'y'.repeat(70)} ${many(80, i => `e${i}`)}`,
  'SADD few 1 2 3',
  `SADD set ${many(140, i => `m${i}`)}`,
  'HSET packed a 1 b 2 c 3',
  `HSET unlisted a ${'v'.repeat(200)} b 2`,
  `HSET table long ${'v'.repeat(4200)} ${many(70, i => `f${i} ${i}`)}`,
  'HSET expiring a 1 b 2 c 3',
  'HPEXPIREAT expiring 5000 FIELDS 2 a b',
  `HSET expiring-table ${many(130, i => `f${i} ${i}`)}`,
  `HPEXPIREAT expiring-table 6000 FIELDS 129 ${many(129, i => `f${i}`)}`,
  'ZADD small -inf a -1.5 b 0 c 0 d 1e300 e',
  `ZADD zset ${many(140, i => `${(i % 50) - 9} m${i}`)}`,
  'XADD stream IDMP p i * f v',
  'XADD stream TTL 3000 * f w',
  'XGROUP CREATE stream g 0',
  'XGROUP CFGSET stream g LEASE 100 MAXDELIVERIES 1 DEADLETTER graves',
  'XREADGROUP GROUP g c COUNT 1 STREAMS stream >',
  'XADD jobs DELAY 2000 * f v',
]

export function samples(): Map<string, Stored> {
  const shard = new LoadingShard()
  shard.lines(...LINES)
  return new Map((shard.run('KEYS', '*') as string[]).map(key => [key, shard.stored(key)]))
}
