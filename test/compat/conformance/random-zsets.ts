// Random commands on a few sorted sets, a set and a string.

import * as fc from 'fast-check'
import { command, maybe } from './random-commands.ts'

/** `s` is a set and `x` a string. All scores of `lex` are equal, so that its lexicographical ranges are defined. */
const key = fc.constantFrom('a', 'a', 'a', 'b', 'b', 'c', 'x')
const source = fc.constantFrom('a', 'a', 'b', 'b', 'c', 's', 'lex', 'x')
const rarely = <T>(often: fc.Arbitrary<T>, ...rare: T[]): fc.Arbitrary<T> =>
  fc.oneof({ weight: 9, arbitrary: often }, fc.constantFrom(...rare))
const number = (min: number, max: number) => fc.integer({ min, max }).map(String)
const member = rarely(number(0, 12), '', 'm', '\xff', '1\0', 'x'.repeat(64), 'x'.repeat(65))
const members = fc.array(member, { minLength: 1, maxLength: 5 })
export const anyScore = fc
  .double({ noNaN: true })
  .map(value => String(value).replace('Infinity', 'inf'))
const score = rarely(
  fc.oneof({ weight: 5, arbitrary: number(-3, 9) }, anyScore),
  ...['inf', '-INF', '+Infinity', '.5', '5.', '+1e2', '0x1.8p1', '007', '9007199254740993'],
  ...['nan', '', ' 1', '1 ', '1e', '1e999', '1e-999', '.', 'x'],
)
const pairs = fc
  .array(command(score, member), { minLength: 1, maxLength: 4 })
  .map(all => all.flat())
const many = fc
  .tuple(fc.integer({ min: 1, max: 400 }), fc.constantFrom(1, 7, 1000))
  .map(([n, scores]) => Array.from({ length: n }, (_, i) => [`${i % scores}`, `${i}`]).flat())
const flags = fc.array(fc.constantFrom('NX', 'XX', 'GT', 'lt', 'CH', 'INCR'), { maxLength: 2 })
const rank = rarely(number(-8, 8), '150', '-150', '9223372036854775807', '1.5')
const bound = rarely(
  command(fc.constantFrom('', '('), score).map(both => both.join('')),
  '-inf',
  '+inf',
)
const lex = rarely(
  command(fc.constantFrom('[', '('), member).map(both => both.join('')),
  '-',
  '+',
  '1',
  '-1',
)
const count = rarely(number(0, 4), '-1', '70', '1000', 'x')
const limit = maybe('LIMIT', count, count)
const withScores = maybe('WITHSCORES')
const order = maybe('REV')
const sources = fc.array(source, { minLength: 1, maxLength: 3 }).chain(keys => {
  const weight = rarely(number(-2, 3), 'inf', '0.1', 'x')
  const weights = fc.array(weight, { minLength: keys.length, maxLength: keys.length })
  const aggregate = maybe('AGGREGATE', fc.constantFrom('SUM', 'MIN', 'max', 'x'))
  const options = fc.oneof(
    fc.constant([]),
    command(fc.oneof(fc.constant([]), command('WEIGHTS', weights)), aggregate),
  )
  return command(rarely(fc.constant(`${keys.length}`), '0', '9', 'x'), fc.constant(keys), options)
})
const either = (...names: string[]) => fc.constantFrom(...names)

export const onSortedSets = fc.array(
  fc.oneof(
    { weight: 8, arbitrary: command('ZADD', key, flags, pairs) },
    { weight: 3, arbitrary: command('ZADD', key, many) },
    { weight: 2, arbitrary: command('ZADD', 'lex', '0', member, '0', member) },
    { weight: 2, arbitrary: command('ZINCRBY', key, score, member) },
    { weight: 2, arbitrary: command(either('ZREM', 'ZMSCORE'), key, members) },
    { weight: 2, arbitrary: command(either('ZSCORE', 'ZRANK', 'ZREVRANK'), key, member) },
    {
      weight: 2,
      arbitrary: command(either('ZRANGE', 'ZREVRANGE'), key, rank, rank, order, withScores),
    },
    {
      weight: 3,
      arbitrary: command('ZRANGE', key, bound, bound, 'BYSCORE', order, limit, withScores),
    },
    { weight: 2, arbitrary: command(either('ZCOUNT', 'ZREMRANGEBYSCORE'), key, bound, bound) },
    { weight: 2, arbitrary: command(either('ZPOPMIN', 'ZPOPMAX'), key, maybe(count)) },
    { weight: 3, arbitrary: command(either('ZUNION', 'ZINTER', 'ZDIFF'), sources, withScores) },
    {
      weight: 3,
      arbitrary: command(either('ZUNIONSTORE', 'ZINTERSTORE', 'ZDIFFSTORE'), key, sources),
    },
    command(either('ZRANGEBYSCORE', 'ZREVRANGEBYSCORE'), key, bound, bound, withScores, limit),
    command(
      'ZADD',
      'lex',
      many.map(words => words.map((word, i) => (i % 2 === 0 ? '0' : word))),
    ),
    command('ZRANGE', 'lex', lex, lex, 'BYLEX', order, limit),
    command(either('ZRANGEBYLEX', 'ZREVRANGEBYLEX'), 'lex', lex, lex, limit),
    command(either('ZLEXCOUNT', 'ZREMRANGEBYLEX'), 'lex', lex, lex),
    command('ZREMRANGEBYRANK', key, rank, rank),
    command('ZRANGESTORE', key, key, rank, rank, maybe('BYSCORE'), order, limit),
    command('ZMPOP', '2', key, key, either('MIN', 'MAX', 'x'), maybe('COUNT', count)),
    command('ZINTERCARD', sources, maybe('LIMIT', count)),
    command('ZRANDMEMBER', key, either('100000', '0', 'x'), withScores),
    command('ZSCAN', key, '0', 'COUNT', '100000', maybe('MATCH', '?1')),
    command(either('ZCARD', 'DEL', 'TYPE'), key),
    command(either('RENAME', 'COPY'), key, key),
    command('SADD', 's', members),
    command('SET', 'x', 'v'),
  ),
  { minLength: 10, maxLength: 60, size: 'max' },
)
