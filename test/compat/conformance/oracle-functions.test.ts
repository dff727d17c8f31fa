// FUNCTION and FCALL, asked of a node and of a real Redis: replies and error texts must be equal.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { withPair } from './pair.ts'
import { RedisServer, ServerTarget } from './server-target.ts'
import type { Wire } from './wire.ts'

const REGISTER = 'redis.register_function'
const ONE = `${REGISTER}('f', function() return 1 end)`
const ALL_FLAGS = "'allow-stale', 'no-writes', 'allow-cross-slot-keys', 'allow-oom', 'no-cluster'"

const library = (body: string, name = 'l'): string => `#!lua name=${name}\n${body}`
const load = (code: string): string[] => ['FUNCTION', 'LOAD', 'REPLACE', code]
const lines = (...texts: string[]): string[][] => texts.map(text => text.split(' '))

const HEADS = [
  '',
  '#!lua\n',
  '#!x name=l\n',
  '#!LUA NAME=l\n',
  '#!lua name=a-b\n',
  '#!lua name=\n',
  '#!lua name=l name=b\n',
  '#!lua name=l x=1\n',
  '#!lua name="l"\n',
  '#!lua name="l\n',
]

const BODIES = [
  ...['', 'x x', 'x = 1', 'redis.x = 1', "return redis.call('ping')", `${ONE} ${ONE}`],
  ...['string', 'math', 'pcall', 'KEYS', '_G', 'cjson', '#{} .. {}'].map(
    value => `local a = ${value}`,
  ),
  `local a = ('x'):rep(2) redis.log(redis.LOG_DEBUG, a) ${ONE}`,
  ...[
    ...[
      '()',
      '(1)',
      '(1, 2, 3)',
      '({}, 2)',
      "('a', 2)",
      "('a b', function() end)",
      "('', function() end)",
    ],
    ...[
      '{}',
      '{1}',
      '{x = 1}',
      '{[{}] = 1}',
      '{function_name = {}}',
      "{function_name = 'a'}",
      '{callback = 1}',
    ],
    ...[
      '{description = {}}',
      '{flags = 1}',
      "{function_name = 'a', callback = function() end, flags = {'x'}}",
    ],
    "{FUNCTION_NAME = 'a', callback = function() end, flags = {'NO-WRITES'}}",
  ].map(args => REGISTER + args),
]

const CALLED = library(`local prefix, register = 'p:', ${REGISTER}
local function named(key) return prefix .. key end
register('echo', function(keys, args) return {keys, args, named('x'), cjson.encode(args)} end)
register('add', function(keys, args) return redis.call('incrby', keys[1], args[1]) end)
register('fails', function() error('x') end)
register('global', function() x = 1 end)
register('keys', function() return KEYS end)
register('late', function() redis.register_function('z', function() end) end)
register('nested', function() return redis.call('fcall', 'echo', 0) end)
register('map', function() redis.setresp(3) return {map = {a = 1}} end)
register{function_name = 'get', callback = function(keys) return redis.call('get', keys[1]) end, flags = {'no-writes'}}
register{function_name = 'lies', callback = function(keys) return redis.call('del', keys[1]) end, flags = {'no-writes'}}`)

const COMMANDS: readonly string[][] = [
  ...lines('FUNCTION FLUSH', 'FLUSHALL'),
  ...HEADS.map(head => load(head + ONE)),
  ['FUNCTION', 'LOAD', library(ONE)],
  ['FUNCTION', 'LOAD', library(ONE, 'other')],
  ...BODIES.map(body => load(library(body))),
  load(CALLED),
  ...[
    'echo',
    'ECHO',
    'add',
    'fails',
    'global',
    'keys',
    'late',
    'nested',
    'map',
    'get',
    'lies',
    'none',
  ].flatMap(name => lines(`FCALL ${name} 1 n 5`, `FCALL_RO ${name} 1 n 5`)),
  ...lines(
    'FCALL echo 0',
    'FCALL add 1 n x',
    'FCALL echo x',
    'FCALL echo -1',
    'FCALL echo 2 a',
    'FCALL echo',
  ),
  ...lines(
    'MULTI',
    'FCALL add 1 n 1',
    'FCALL none 0',
    'GET n',
    'FUNCTION STATS',
    'FCALL_RO get 1 n',
    'EXEC',
  ),
  ...lines('FUNCTION DELETE L', 'FUNCTION DELETE l', 'FCALL echo 0', 'FUNCTION LIST'),
  load(
    library(
      `${REGISTER}{function_name = 'w', description = 'd', callback = function() end, flags = {${ALL_FLAGS}}}`,
    ),
  ),
  ...[
    ...[
      'LIST',
      'LIST WITHCODE',
      'LIST LIBRARYNAME L*',
      'LIST LIBRARYNAME x',
      'LIST LIBRARYNAME',
      'LIST x',
    ],
    ...[
      'STATS',
      'KILL',
      'LOAD x y',
      'FLUSH x',
      'FLUSH a b',
      'RESTORE x y',
      'RESTORE x a b',
      'FLUSH ASYNC',
      'STATS',
    ],
  ].flatMap(words => lines(`FUNCTION ${words}`)),
]

function bytesOf(wire: Wire | undefined): string {
  assert.ok(wire?.type === 'bulk')
  return wire.text
}

test('functions are answered as Redis answers them', { skip: RedisServer.missing }, () =>
  withPair(async ports => {
    for (const protocol of [2, 3] as const) {
      const ours = new ServerTarget('127.0.0.1', ports.ours, protocol)
      const theirs = new ServerTarget('127.0.0.1', ports.theirs, protocol)
      try {
        const [got, wanted] = [await ours.askAll(COMMANDS), await theirs.askAll(COMMANDS)]
        const differences = COMMANDS.flatMap((words, i) => {
          const [a, b] = [JSON.stringify(got[i]), JSON.stringify(wanted[i])]
          return a === b ? [] : [`${words.join(' ')}\n  ours:  ${a}\n  Redis: ${b}`]
        })
        assert.ok(differences.length === 0, differences.join('\n'))
        // Redis compresses this one.
        const long = library(`${ONE} -- ${'again '.repeat(50)}`)
        for (const [from, to] of [
          [ours, theirs],
          [theirs, ours],
        ] as const) {
          const [, dump] = await from.askAll([load(long), ['FUNCTION', 'DUMP']])
          const restore = ['FUNCTION', 'RESTORE', bytesOf(dump)]
          const after = [
            restore,
            [...restore, 'REPLACE'],
            ...lines('FUNCTION LIST WITHCODE', 'FCALL f 0'),
          ]
          await to.askAll([
            load(library(`${REGISTER}('g', function() end)`, 'old')),
            [...restore, 'FLUSH'],
          ])
          assert.deepEqual(await to.askAll(after), await from.askAll(after))
        }
      } finally {
        await ours.close()
        await theirs.close()
      }
    }
  }),
)
