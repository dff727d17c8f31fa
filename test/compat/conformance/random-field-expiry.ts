// Random commands on the expiries of hash fields. Their times are long past or far ahead, so no clock matters.

import * as fc from 'fast-check'
import { command, maybe } from './random-commands.ts'

/** `x` is a string. */
const key = fc.constantFrom('a', 'a', 'a', 'a', 'b', 'x')
const field = fc.constantFrom('0', '1', '2', '3', '', 'name', 'FIELDS')
const value = fc.constantFrom('1', '7', '7', '7', 'word', 'word', 'word', 'v'.repeat(70))
const many = fc.constantFrom(130, 600).map(n => Array.from({ length: n }, (_, i) => `${i}`))
const names = fc.oneof(
  { weight: 15, arbitrary: fc.array(field, { minLength: 1, maxLength: 4 }) },
  many,
)
const fields = names.map(all => ['FIELDS', `${all.length}`, ...all])
const pairs = fc
  .tuple(names, value)
  .map(([all, each]) => ['FIELDS', `${all.length}`, ...all.flatMap(name => [name, each])])
const seconds = fc.constantFrom('1', '4000000000', '4000000001', '70368744177')
const ms = fc.constantFrom('0', '4000000000000', '4000000000001', '70368744177663')
const time = fc.oneof(command('EXAT', seconds), command('PXAT', ms), command('EX', '0'))
const condition = maybe(fc.constantFrom('NX', 'XX', 'GT', 'LT'))
const anyWord = fc.constantFrom(
  ...'FIELDS FIELDS fields 1 1 2 0 -1 x NX GT FNX FXX PERSIST KEEPTTL EXAT PXAT'.split(' '),
  '70368744177664',
  '9223372036854775807',
)
const anyName = fc.constantFrom('HEXPIREAT', 'HPERSIST', 'HEXPIRETIME', 'HGETEX', 'HSETEX')

export const onFieldExpiry = fc.array(
  fc.oneof(
    { weight: 5, arbitrary: command('HSET', key, field, value, field, value) },
    { weight: 3, arbitrary: command('HEXPIREAT', key, seconds, condition, fields) },
    { weight: 3, arbitrary: command('HPEXPIREAT', key, ms, fields, condition) },
    { weight: 1, arbitrary: command(fc.constantFrom('HEXPIRE', 'HPEXPIRE'), key, '0', fields) },
    { weight: 2, arbitrary: command(fc.constantFrom('HPERSIST', 'HGETDEL'), key, fields) },
    { weight: 3, arbitrary: command(fc.constantFrom('HEXPIRETIME', 'HPEXPIRETIME'), key, fields) },
    {
      weight: 3,
      arbitrary: command('HGETEX', key, fc.oneof(time, maybe('PERSIST')), fields),
    },
    {
      weight: 5,
      arbitrary: command(
        'HSETEX',
        key,
        maybe(fc.constantFrom('FNX', 'FXX')),
        fc.oneof(time, maybe('KEEPTTL')),
        pairs,
      ),
    },
    {
      weight: 3,
      arbitrary: command(fc.constantFrom('HINCRBY', 'HINCRBYFLOAT', 'HSETNX'), key, field, '2'),
    },
    { weight: 1, arbitrary: command('HDEL', key, field) },
    { weight: 1, arbitrary: command(fc.constantFrom('HLEN', 'EXISTS'), key) },
    { weight: 1, arbitrary: command(fc.constantFrom('RENAME', 'COPY'), key, key) },
    { weight: 1, arbitrary: command('SET', 'x', 'v') },
    {
      weight: 8,
      arbitrary: command(anyName, key, fc.array(anyWord, { minLength: 3, maxLength: 7 })),
    },
  ),
  { minLength: 20, maxLength: 60 },
)
