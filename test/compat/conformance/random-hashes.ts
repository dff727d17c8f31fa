// Random commands on a few hashes and a string.

import * as fc from 'fast-check'
import { command, maybe } from './random-commands.ts'

/** `x` is a string. */
const key = fc.constantFrom('a', 'a', 'a', 'b', 'b', 'c', 'x')
const long = fc.constantFrom(64, 65, 127, 128, 1024, 1025, 5000).map(n => 'x'.repeat(n))
const field = fc.oneof(
  { weight: 20, arbitrary: fc.integer({ min: 0, max: 8 }).map(String) },
  { weight: 8, arbitrary: fc.constantFrom('', 'f', 'name', '007', '\x00\xff') },
  { weight: 1, arbitrary: long },
)
const whole = fc.constantFrom('0', '1', '-7', '9223372036854775807', '-9223372036854775808', '01')
const fraction = fc.constantFrom('0.1', '-2.5', '1e3', '3', '1e-20', 'inf', ' 1', '0x10', '')
const value = fc.oneof(
  { weight: 10, arbitrary: whole },
  { weight: 5, arbitrary: fraction },
  { weight: 5, arbitrary: fc.constantFrom('word', '\xe9\r\n') },
  { weight: 1, arbitrary: long },
)
const fields = fc.array(field, { minLength: 1, maxLength: 5 })
const pairs = fc
  .array(fc.tuple(field, value), { minLength: 1, maxLength: 4 })
  .map(all => all.flat())
/** Around the bounds of the packed form. */
const many = fc
  .constantFrom(100, 128, 129, 300, 508, 512, 513, 700)
  .map(n => Array.from({ length: n }, (_, i) => `${i}`))
const manyPairs = many.map(all => all.flatMap(each => [each, `v${each}`]))
const all = fc.constantFrom('100000', '0', 'abc', '')

export const onHashes = fc.array(
  fc.oneof(
    { weight: 8, arbitrary: command(fc.constantFrom('HSET', 'HSET', 'HMSET'), key, pairs) },
    { weight: 1, arbitrary: command('HSET', key, manyPairs) },
    { weight: 1, arbitrary: command('HSET', key, fields) },
    { weight: 2, arbitrary: command('HSETNX', key, field, value) },
    { weight: 4, arbitrary: command('HDEL', key, fields) },
    { weight: 1, arbitrary: command(fc.constantFrom('HDEL', 'HMGET'), key, many) },
    { weight: 3, arbitrary: command('HINCRBY', key, field, whole) },
    { weight: 3, arbitrary: command('HINCRBYFLOAT', key, field, fraction) },
    { weight: 4, arbitrary: command(fc.constantFrom('HGET', 'HEXISTS', 'HSTRLEN'), key, field) },
    { weight: 2, arbitrary: command('HMGET', key, fields) },
    { weight: 4, arbitrary: command(fc.constantFrom('HLEN', 'HGETALL', 'HKEYS', 'HVALS'), key) },
    { weight: 1, arbitrary: command('HRANDFIELD', key, all, maybe('WITHVALUES')) },
    { weight: 1, arbitrary: command('HSCAN', key, '0', 'COUNT', '100000', maybe('MATCH', '?1')) },
    { weight: 2, arbitrary: command(fc.constantFrom('DEL', 'EXISTS', 'TYPE'), key) },
    { weight: 1, arbitrary: command('RENAME', key, key) },
    { weight: 1, arbitrary: command('COPY', key, key, maybe('REPLACE')) },
    { weight: 1, arbitrary: command('SET', 'x', 'v') },
  ),
  { minLength: 10, maxLength: 50 },
)
