// The arguments of random commands on hashes, by the command's name.

import * as fc from 'fast-check'
import { counted, keyOf, maybe, some, words } from './words.ts'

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
const fields = counted(some(field))
const condition = maybe(fc.constantFrom('NX', 'XX', 'GT', 'LT'))
const soon = fc.constantFrom('0', '1', '5', '40', '1000')
const moment = fc.constantFrom('1', '1005', '4000000000')

export const HASH_WRITES = {
  hexpire: words(hash, fc.constantFrom('0', '1', '100'), condition, 'FIELDS', fields),
  hexpireat: words(hash, moment, condition, 'FIELDS', fields),
  hgetex: words(hash, maybe(fc.oneof(words('PX', soon), words('PERSIST'))), 'FIELDS', fields),
  hpersist: words(hash, 'FIELDS', fields),
  hpexpire: words(hash, soon, condition, 'FIELDS', fields),
  hpexpireat: words(hash, moment, condition, 'FIELDS', fields),
  hsetex: words(
    hash,
    maybe(fc.constantFrom('FNX', 'FXX')),
    maybe(fc.oneof(words('PX', soon), words('KEEPTTL'))),
    'FIELDS',
    fc.oneof(
      { weight: 8, arbitrary: words('1', field, value) },
      manyPairs.map(pairs => [String(pairs.length / 2), ...pairs]),
    ),
  ),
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
  hexpiretime: words(hash, 'FIELDS', fields),
  hget: words(hash, field),
  hgetall: words(hash),
  hkeys: words(hash),
  hlen: words(hash),
  hmget: words(hash, some(field)),
  hpexpiretime: words(hash, 'FIELDS', fields),
  hpttl: words(hash, 'FIELDS', fields),
  hrandfield: words(hash, maybe(fc.constantFrom('2', '-3'), maybe('WITHVALUES'))),
  hscan: words(hash, '0'),
  hstrlen: words(hash, field),
  httl: words(hash, 'FIELDS', fields),
  hvals: words(hash),
}
