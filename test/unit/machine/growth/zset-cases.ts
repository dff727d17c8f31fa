// The cases of the growth test for sorted sets. In `z` the member e7 has the score 7. `lex` has the same members with
// equal scores, and `few` has three of them.

import type { ArgvBuilder } from './world.ts'

const at = (i: number, size: number): number => (i * 7_919) % size
const member = (i: number, size: number): string => `e${at(i, size)}`

/** By full name. */
export const ZSET_CASES: Readonly<
  Record<string, readonly ((i: number, size: number) => ArgvBuilder)[]>
> = {
  bzmpop: [() => ['BZMPOP', 0, 1, 'z', 'MIN']],
  bzpopmax: [() => ['BZPOPMAX', 'z', 0]],
  bzpopmin: [() => ['BZPOPMIN', 'z', 0]],
  zadd: [
    (i, size) => ['ZADD', 'z', at(i, size), `a${i}`],
    (i, size) => ['ZADD', 'z', at(i + 1, size), member(i, size)],
  ],
  zcard: [() => ['ZCARD', 'z']],
  zcount: [(i, size) => ['ZCOUNT', 'z', at(i, size), '+inf']],
  zdiff: [() => ['ZDIFF', 2, 'few', 'z']],
  zdiffstore: [() => ['ZDIFFSTORE', 'result', 2, 'few', 'z']],
  zincrby: [(i, size) => ['ZINCRBY', 'z', 0.5, member(i, size)]],
  zinter: [() => ['ZINTER', 2, 'z', 'few']],
  zintercard: [() => ['ZINTERCARD', 2, 'z', 'few']],
  zinterstore: [() => ['ZINTERSTORE', 'result', 3, 'z', 'm', 'few']],
  zlexcount: [(i, size) => ['ZLEXCOUNT', 'lex', `[${member(i, size)}`, '+']],
  zmpop: [() => ['ZMPOP', 1, 'z', 'MAX']],
  zmscore: [(i, size) => ['ZMSCORE', 'z', member(i, size), 'none']],
  zpopmax: [() => ['ZPOPMAX', 'z']],
  zpopmin: [() => ['ZPOPMIN', 'z', 1]],
  zrandmember: [() => ['ZRANDMEMBER', 'z', 3], () => ['ZRANDMEMBER', 'z', -3, 'WITHSCORES']],
  zrange: [(i, size) => ['ZRANGE', 'z', at(i, size), at(i, size) + 2]],
  zrangebylex: [(i, size) => ['ZRANGEBYLEX', 'lex', `[${member(i, size)}`, '+', 'LIMIT', 0, 3]],
  zrangebyscore: [(i, size) => ['ZRANGEBYSCORE', 'z', '-inf', '+inf', 'LIMIT', at(i, size), 3]],
  zrangestore: [(i, size) => ['ZRANGESTORE', 'result', 'z', at(i, size), at(i, size) + 2]],
  zrank: [(i, size) => ['ZRANK', 'z', member(i, size)]],
  zrem: [(i, size) => ['ZREM', 'z', member(i, size)]],
  zremrangebylex: [
    (i, size) => ['ZREMRANGEBYLEX', 'lex', `[${member(i, size)}`, `[${member(i, size)}`],
  ],
  zremrangebyrank: [(_, size) => ['ZREMRANGEBYRANK', 'z', size >> 2, size >> 2]],
  zremrangebyscore: [(i, size) => ['ZREMRANGEBYSCORE', 'z', at(i, size), at(i, size)]],
  zrevrange: [(i, size) => ['ZREVRANGE', 'z', at(i, size), at(i, size) + 2]],
  zrevrangebylex: [
    (i, size) => ['ZREVRANGEBYLEX', 'lex', `[${member(i, size)}`, '-', 'LIMIT', 0, 3],
  ],
  zrevrangebyscore: [(i, size) => ['ZREVRANGEBYSCORE', 'z', at(i, size), '-inf', 'LIMIT', 0, 3]],
  zrevrank: [(i, size) => ['ZREVRANK', 'z', member(i, size)]],
  zscan: [i => ['ZSCAN', 'z', (i * 2_654_435_761) % 2 ** 32]],
  zscore: [(i, size) => ['ZSCORE', 'z', member(i, size)]],
  zunion: [() => ['ZUNION', 2, 'few', 'few']],
  zunionstore: [() => ['ZUNIONSTORE', 'result', 2, 'few', 'few']],
}
