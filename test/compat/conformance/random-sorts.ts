// Random SORT commands, and random commands on parts of strings.

import * as fc from 'fast-check'
import { command, maybe } from './random-commands.ts'

const element = fc.oneof(
  { weight: 30, arbitrary: fc.constantFrom('1', '2', '3', '10', '-1', '01', '2.5', '1e1', '') },
  fc.constantFrom('a', 'B', ' 4', '4 ', '0x10', '-inf', '1e999', 'nan'),
)
const elements = fc.array(element, { minLength: 1, maxLength: 6 })
const named = (prefix: string) => element.map(each => prefix + each)
const source = fc.constantFrom('l', 'l', 'l', 's', 's', 'z', 'z', 'none', 'w1', 'h1')
const pattern = fc.constantFrom('w*', 'w*', 'h*->f', 'h*->', 'h*', 'w*->f', '*', 'w**')
const small = fc.integer({ min: -2, max: 6 }).map(String)
const option = fc.oneof(
  command(fc.constantFrom('ASC', 'DESC', 'desc')),
  command('LIMIT', small, small),
  command('GET', fc.oneof(pattern, fc.constantFrom('#', 'w1'))),
)
const options = fc.array(option, { maxLength: 3 }).map(all => all.flat())
const store = maybe('STORE', fc.constantFrom('out', 'l', 'w1'))
const name = fc.constantFrom('SORT', 'SORT', 'SORT_RO')

/** Only those whose order Redis defines: elements with equal ALPHA weights, or of a set without BY, have none. */
export const onSorts = fc.array(
  fc.oneof(
    { weight: 3, arbitrary: command('RPUSH', 'l', elements) },
    { weight: 2, arbitrary: command('SADD', 's', elements) },
    { weight: 3, arbitrary: command('ZADD', 'z', small, element) },
    { weight: 4, arbitrary: command('SET', named('w'), element) },
    { weight: 4, arbitrary: command('HSET', named('h'), 'f', element) },
    { weight: 4, arbitrary: command(name, source, maybe('ALPHA'), options, store) },
    { weight: 4, arbitrary: command(name, source, 'BY', pattern, options, store) },
    { weight: 2, arbitrary: command(name, 'l', 'ALPHA', 'BY', pattern, maybe('DESC')) },
    { weight: 2, arbitrary: command(name, fc.constantFrom('l', 'z'), 'BY', 'no', options, store) },
    { weight: 1, arbitrary: command('SORT', 's', 'BY', 'no', options, 'STORE', 'out') },
    { weight: 1, arbitrary: command(name, 'l', fc.constantFrom('BY', 'LIMIT', 'X'), maybe('x')) },
    { weight: 2, arbitrary: command('LRANGE', 'out', '0', '-1') },
    { weight: 1, arbitrary: command('DEL', source) },
  ),
  { minLength: 20, maxLength: 60 },
)

const key = fc.constantFrom('a', 'a', 'a', 'b', 'b', 'b', 'none', 'l')
const text = fc.oneof(
  fc.string({ unit: fc.constantFrom('a', 'c', 'g', 't'), maxLength: 30, size: 'max' }),
  fc.constantFrom('12', '-7', 'x'.repeat(1100)),
)
const offset = fc.oneof(
  { weight: 12, arbitrary: fc.integer({ min: -12, max: 40 }).map(String) },
  fc.constantFrom('x', '9223372036854775807', '-9223372036854775808'),
)
const lcsOption = fc.oneof(
  command(fc.constantFrom('LEN', 'IDX', 'IDX', 'WITHMATCHLEN')),
  command('MINMATCHLEN', fc.constantFrom('-1', '2', '3', 'x')),
)

/** Redis 7.0 looks for the key of BITCOUNT before it parses the range, so these are valid. */
const place = fc.integer({ min: -20, max: 40 }).map(String)
const unit = fc.constantFrom('BIT', 'BIT', 'byte')
const bit = fc.constantFrom('0', '1')
const bitOperation = fc.constantFrom('AND', 'or', 'XOR', 'NOT', 'NAND')
const field = command(
  fc.oneof(
    { weight: 20, arbitrary: fc.constantFrom('u1', 'u4', 'i5', 'u16', 'i32', 'u63', 'i64') },
    fc.constantFrom('u64', 'i0', 'x8'),
  ),
  fc.oneof(
    { weight: 20, arbitrary: fc.constantFrom('0', '3', '13', '#0', '#2') },
    fc.constantFrom('-1', '#', 'x'),
  ),
)
const operand = fc.constantFrom('0', '1', '-1', '15', '-17', '70000', '4611686018427387903')
const fieldOperations = fc
  .array(
    fc.oneof(
      command('GET', field),
      command('SET', field, operand),
      command('INCRBY', field, operand),
      command('OVERFLOW', fc.constantFrom('SAT', 'sat', 'FAIL', 'FAIL', 'WRAP')),
    ),
    { maxLength: 5 },
  )
  .map(all => all.flat())

export const onStringParts = fc.array(
  fc.oneof(
    { weight: 4, arbitrary: command(fc.constantFrom('SET', 'APPEND'), key, text) },
    { weight: 3, arbitrary: command('SETRANGE', key, offset, text) },
    { weight: 3, arbitrary: command(fc.constantFrom('GETRANGE', 'SUBSTR'), key, offset, offset) },
    { weight: 3, arbitrary: command('SETBIT', key, offset, fc.constantFrom('0', '1', '1', '2')) },
    { weight: 3, arbitrary: command('BITCOUNT', key, place, place, maybe(unit)) },
    { weight: 8, arbitrary: command('BITFIELD', key, fieldOperations) },
    { weight: 1, arbitrary: command('BITFIELD_RO', key, fieldOperations) },
    { weight: 2, arbitrary: command('GETBIT', key, offset) },
    { weight: 3, arbitrary: command('BITPOS', key, bit, place, place, maybe(unit)) },
    { weight: 1, arbitrary: command('BITPOS', key, bit, maybe(place)) },
    { weight: 3, arbitrary: command('BITOP', bitOperation, key, key, maybe(key), maybe(key)) },
    {
      weight: 3,
      arbitrary: command(fc.constantFrom('GET', 'GET', 'STRLEN', 'BITCOUNT', 'INCR', 'DEL'), key),
    },
    {
      weight: 4,
      arbitrary: command(
        'LCS',
        key,
        key,
        fc.array(lcsOption, { maxLength: 3 }).map(all => all.flat()),
      ),
    },
    { weight: 1, arbitrary: command('RPUSH', 'l', 'x') },
  ),
  { minLength: 10, maxLength: 40 },
)

const counter = fc.constantFrom('p', 'p', 'p', 'q', 'q', 'r', 'a', 'l')
/** Enough of them make a HyperLogLog dense. Their lengths cover each remainder of the hash's blocks. */
const counted = fc
  .tuple(fc.nat(9_000), fc.constantFrom(0, 1, 5, 60, 700))
  .map(([from, length]) =>
    Array.from({ length }, (_, i) => `${'element-'.repeat(3).slice(i % 24)}${from + i}`),
  )

/** PFCOUNT has two keys, since with one Redis stores the count in the string. */
export const onHyperLogLogs = fc.array(
  fc.oneof(
    { weight: 8, arbitrary: command('PFADD', counter, counted) },
    { weight: 3, arbitrary: command('PFMERGE', counter, maybe(counter), maybe(counter)) },
    { weight: 3, arbitrary: command('PFCOUNT', counter, counter) },
    { weight: 5, arbitrary: command('GET', counter) },
    { weight: 1, arbitrary: command('SET', 'a', fc.constantFrom('text', `HYLL${'x'.repeat(20)}`)) },
    { weight: 1, arbitrary: command('RPUSH', 'l', 'x') },
  ),
  { minLength: 20, maxLength: 40 },
)
