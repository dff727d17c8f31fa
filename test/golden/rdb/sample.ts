// Fills a real server with every type in every encoding that its version has.

import { ReplyError } from '../../../src/migrate/source/reply-parser.ts'
import type { RespClient, Word } from '../../../src/migrate/source/resp-client.ts'

/** With these, a few elements are enough for the encodings of large values. Every version knows the names. */
export const SMALL_LIMITS = [
  ...[
    '--hash-max-ziplist-entries',
    '4',
    '--zset-max-ziplist-entries',
    '4',
    '--set-max-intset-entries',
    '8',
  ],
  ...[
    '--list-max-ziplist-size',
    '4',
    '--list-compress-depth',
    '1',
    '--stream-node-max-entries',
    '4',
  ],
]

/** In the year 2243, at the start of a day. */
export const FAR = 100_000 * 86_400_000
export const LIBRARY =
  "#!lua name=sample\nredis.register_function('echo', function(keys, args) return args[1] end)"
const BINARY = Buffer.from([0, 255, 13, 10, 128])
const NUMBERS = [
  0,
  12,
  13,
  -1,
  127,
  4095,
  -4096,
  32_768,
  -8_388_608,
  2_147_483_648,
  '-9223372036854775808',
]

const range = (count: number): number[] => Array.from({ length: count }, (_, i) => i + 1)
const line = (text: string): Word[] => text.split(' ')

const COMMON: readonly (readonly Word[])[] = [
  ...NUMBERS.map(number => ['SET', `string:${number}`, number]),
  ['SET', '', ''],
  ['SET', 77, 'a key that is stored as a number'],
  ['SET', BINARY, BINARY],
  ['SET', `string:${'long'.repeat(20)}`, 'compressed '.repeat(30)],
  line('SET string:expiring x'),
  ['PEXPIREAT', 'string:expiring', FAR],
  line('PFADD string:sketch a b c'),
  ['RPUSH', 'list:small', 'a', '', BINARY],
  ['RPUSH', 'list:nodes', ...NUMBERS, ...range(8).map(i => `${'element '.repeat(9)}${i}`)],
  ['PEXPIREAT', 'list:nodes', FAR],
  line('SADD set:int16 1 -2'),
  line('SADD set:int32 1 70000'),
  line('SADD set:int64 1 -5000000000'),
  line('SADD set:pack a 1'),
  ['SADD', 'set:table', 'x'.repeat(70), BINARY, ...NUMBERS],
  ['HSET', 'hash:pack', 'a', 1, BINARY, ''],
  ['HSET', 'hash:table', ...NUMBERS.flatMap(number => [number, `v${number}`])],
  line('ZADD zset:pack 1 a 0.1 b -inf c 1e300 7'),
  line('ZADD zset:table 1 a 0.1 b -inf c inf d 1e-300 7 1 e 9007199254740993 f'),
  ...range(11).map(i => [
    'XADD',
    'stream:groups',
    `${i}-${i % 3}`,
    ...(i === 6 ? ['other', BINARY] : []),
    'n',
    i,
  ]),
  line('XGROUP CREATE stream:groups workers 0'),
  line('XGROUP CREATE stream:groups audit $'),
  line('XGROUP CREATECONSUMER stream:groups workers idle'),
  line('XREADGROUP GROUP workers bob COUNT 4 STREAMS stream:groups >'),
  line('XREADGROUP GROUP workers alice COUNT 3 STREAMS stream:groups >'),
  line('XREADGROUP GROUP workers alice STREAMS stream:groups 0'),
  line('XACK stream:groups workers 1-1'),
  line('XCLAIM stream:groups workers alice 0 3-0 RETRYCOUNT 9'),
  line('XDEL stream:groups 2-2 10-1'),
  line('XGROUP CREATE stream:empty workers $ MKSTREAM'),
  line('XADD stream:trimmed 5-5 a b'),
  line('XTRIM stream:trimmed MAXLEN 0'),
  line('XADD stream:last 18446744073709551615-18446744073709551615 a b'),
]

/** An older server refuses some of these. */
const NEWER: readonly (readonly Word[])[] = [
  ['FUNCTION', 'LOAD', LIBRARY],
  line('DEBUG QUICKLIST-PACKED-THRESHOLD 100'),
  ['RPUSH', 'list:plain', 'a', 'plain '.repeat(30), 'b'],
  line('HSET hash:expiring-pack a 1 b 2'),
  ['HPEXPIREAT', 'hash:expiring-pack', FAR, 'FIELDS', 1, 'a'],
  line('HSET hash:expiring-table a 1 b 2 c 3 d 4 e 5'),
  ['HPEXPIREAT', 'hash:expiring-table', FAR + 5, 'FIELDS', 2, 'a', 'b'],
  ['HPEXPIREAT', 'hash:expiring-table', FAR, 'FIELDS', 1, 'e'],
  line('XADD stream:idempotent IDMP producer one * a b'),
  line('XCFGSET stream:idempotent IDMP-MAXSIZE 50'),
  line('XNACK stream:groups workers FAIL IDS 1 4-1'),
]

/** What Slotcast has no type for. */
const FOREIGN = [line('VADD foreign:vectors VALUES 2 1 0 a'), line('ARSET foreign:array 3 a 7 1.5')]

export async function fillSample(client: RespClient, hasForeign = false): Promise<void> {
  for (const args of COMMON) await client.send(args)
  for (const args of [...NEWER, ...(hasForeign ? FOREIGN : [])])
    await client.send(args).catch((error: unknown) => {
      if (!(error instanceof ReplyError)) throw error
    })
}
