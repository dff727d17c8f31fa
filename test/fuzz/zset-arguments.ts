// The arguments of random commands on sorted sets, by the command's name.

import * as fc from 'fast-check'
import { counted, keyOf, maybe, some, words } from './words.ts'

const zset = keyOf('z')
const zsets = counted(some(keyOf('z', 'z', 'a'), 2))
const member = fc.constantFrom('0', '1', '2', '3', 'name', '', 'm'.repeat(70))
const score = fc.constantFrom('0', '1', '2', '-0.5', '1e300', 'inf', '-inf')
const scores = words(fc.constantFrom('-inf', '0', '(1'), fc.constantFrom('1', '(40', '+inf'))
const lex = words(fc.constantFrom('-', '[1', '(2'), fc.constantFrom('[2', '(name', '+'))
const ranks = words(fc.constantFrom('0', '1', '-70'), fc.constantFrom('0', '80', '-1'))
const count = fc.constantFrom('1', '2', '70')
const end = fc.constantFrom('MIN', 'MAX')
const limit = maybe('LIMIT', count, count)
const manyPairs = fc
  .constantFrom(130, 520)
  .map(size => Array.from({ length: size * 2 }, (_, i) => `${i >> 1}`))
const aggregate = maybe('AGGREGATE', fc.constantFrom('SUM', 'MIN', 'MAX'))
const withScores = maybe('WITHSCORES')

export const ZSET_WRITES = {
  bzmpop: words('0', zsets, end, maybe('COUNT', count)),
  bzpopmax: words(zset, '0'),
  bzpopmin: words(some(zset, 2), '0.1'),
  zadd: words(
    zset,
    maybe(fc.constantFrom('NX', 'XX', 'GT', 'LT', 'CH', 'INCR')),
    fc.oneof({ weight: 8, arbitrary: words(score, member) }, manyPairs),
  ),
  zdiffstore: words(zset, zsets),
  zincrby: words(zset, score, member),
  zinterstore: words(zset, zsets, aggregate),
  zmpop: words(zsets, end, maybe('COUNT', count)),
  zpopmax: words(zset, maybe(count)),
  zpopmin: words(zset, maybe(count)),
  zrangestore: words(zset, zset, ranks),
  zrem: words(zset, some(member)),
  zremrangebylex: words(zset, lex),
  zremrangebyrank: words(zset, ranks),
  zremrangebyscore: words(zset, scores),
  zunionstore: words(zset, zsets, aggregate),
}

export const ZSET_READS = {
  zcard: words(zset),
  zcount: words(zset, scores),
  zdiff: words(zsets, withScores),
  zinter: words(zsets, aggregate, withScores),
  zintercard: words(zsets, maybe('LIMIT', count)),
  zlexcount: words(zset, lex),
  zmscore: words(zset, some(member)),
  zrandmember: words(zset, maybe(fc.constantFrom('2', '-3'), withScores)),
  zrange: words(zset, ranks, maybe('REV'), withScores),
  zrangebylex: words(zset, lex, limit),
  zrangebyscore: words(zset, scores, limit, withScores),
  zrank: words(zset, member, maybe('WITHSCORE')),
  zrevrange: words(zset, ranks, withScores),
  zrevrangebylex: words(zset, '+', '[1', limit),
  zrevrangebyscore: words(zset, '+inf', '(0', limit, withScores),
  zrevrank: words(zset, member),
  zscan: words(zset, '0'),
  zscore: words(zset, member),
  zunion: words(zsets, aggregate, withScores),
}
