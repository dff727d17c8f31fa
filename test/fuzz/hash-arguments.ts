// The arguments of random commands on hashes, by the command's name.

import fc from 'fast-check'
import { keyOf, maybe, some, words } from './words.ts'

const hash = keyOf('h')
const field = fc.constantFrom('0', '1', '2', '3', 'name', '', 'f'.repeat(70))
/** Short ones, one that ends a listpack, and those that a table keeps outside of its pages. */
const value = fc.oneof(
  { weight: 8, arbitrary: fc.constantFrom('1', '-7', '0.5', 'word', '') },
  { weight: 1, arbitrary: fc.constantFrom(65, 1025, 5000).map(n => 'v'.repeat(n)) },
)
const manyPairs = fc
  .constantFrom(130, 520)
  .map(count => Array.from({ length: count * 2 }, (_, i) => `${i >> 1}`))

export const HASH_WRITES = {
  hdel: words(hash, some(field)),
  hgetdel: words(hash, 'FIELDS', '2', field, field),
  hincrby: words(hash, field, fc.constantFrom('1', '-9007199254740993')),
  hincrbyfloat: words(hash, field, '0.1'),
  hmset: words(hash, field, value, field, value),
  hset: words(hash, fc.oneof({ weight: 12, arbitrary: words(field, value) }, manyPairs)),
  hsetnx: words(hash, field, value),
}

export const HASH_READS = {
  hexists: words(hash, field),
  hget: words(hash, field),
  hgetall: words(hash),
  hkeys: words(hash),
  hlen: words(hash),
  hmget: words(hash, some(field)),
  hrandfield: words(hash, maybe(fc.constantFrom('2', '-3'), maybe('WITHVALUES'))),
  hscan: words(hash, '0'),
  hstrlen: words(hash, field),
  hvals: words(hash),
}
