// Random scripts of a few clients with transactions and watches on few keys, so that they meet.

import * as fc from 'fast-check'

export type Step = { readonly connection: number; readonly args: readonly string[] }

const key = fc.constantFrom('s', 't', 'u')
const id = fc.integer({ min: 1, max: 9 }).map(ms => `${ms}-1`)

function args(...parts: readonly (string | fc.Arbitrary<string>)[]) {
  return fc.tuple(...parts.map(part => (typeof part === 'string' ? fc.constant(part) : part)))
}

const frame = fc.oneof(
  { weight: 6, arbitrary: args('MULTI') },
  { weight: 6, arbitrary: args('EXEC') },
  { weight: 1, arbitrary: args('DISCARD') },
  { weight: 4, arbitrary: args('WATCH', key) },
  { weight: 2, arbitrary: args('WATCH', key, key) },
  { weight: 1, arbitrary: args('UNWATCH') },
  { weight: 1, arbitrary: args('MULTI', 'x') },
)
const change = fc.oneof(
  { weight: 6, arbitrary: args('XADD', key, id, 'f', 'v') },
  { weight: 2, arbitrary: args('XDEL', key, id) },
  { weight: 1, arbitrary: args('XTRIM', key, 'MAXLEN', fc.constantFrom('0', '1', '9', 'x')) },
  { weight: 2, arbitrary: args('DEL', key) },
  { weight: 1, arbitrary: args('RENAME', key, key) },
  { weight: 1, arbitrary: args('COPY', key, key) },
  { weight: 1, arbitrary: args('EXPIRE', key, fc.constantFrom('1000', '-1', 'x')) },
  { weight: 1, arbitrary: args('PERSIST', key) },
  { weight: 1, arbitrary: args('FLUSHALL') },
  { weight: 1, arbitrary: args('XGROUP', 'CREATE', key, 'g', '0', 'MKSTREAM') },
  { weight: 1, arbitrary: args('XGROUP', 'DESTROY', key, 'g') },
  { weight: 1, arbitrary: args('XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', key, '>') },
  { weight: 1, arbitrary: args('XACK', key, 'g', id) },
)
const read = fc.oneof(
  args('XLEN', key),
  args('XRANGE', key, '-', '+'),
  args('EXISTS', key, key),
  args('TYPE', key),
  args('DBSIZE'),
)
const other = fc.oneof(
  args('PING'),
  args('ECHO', key),
  args('SELECT', fc.constantFrom('0', 'x')),
  args('XLEN'),
  args('XGROUP', 'NOPE', key),
  args('RESET'),
)

const step: fc.Arbitrary<Step> = fc.record({
  connection: fc.nat(2),
  args: fc.oneof(
    { weight: 5, arbitrary: frame },
    { weight: 5, arbitrary: change },
    { weight: 2, arbitrary: read },
    { weight: 1, arbitrary: other },
  ),
})

export const transactionScripts = fc.array(step, { minLength: 20, maxLength: 80 })

/** What every client should end with: out of MULTI, and the state shown. */
export const ENDING: readonly Step[] = [
  ...[0, 1, 2].flatMap(connection => [
    { connection, args: ['EXEC'] },
    { connection, args: ['PING'] },
  ]),
  ...['s', 't', 'u'].map(name => ({ connection: 0, args: ['XRANGE', name, '-', '+'] })),
]
