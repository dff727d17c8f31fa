// Sorted sets in the state machine and in Redis 7.0: replies must be equal, and each must read the other's dumps.
//
// Redis 7.0 prints scores with 17 digits, and later versions with the fewest, as we do. So numbers are compared.

import assert from 'node:assert/strict'
import { after, before, suite, test } from 'node:test'
import * as fc from 'fast-check'
import { doubleOfText } from '../../../src/base/double-text.ts'
import { SCRIPTING_LEVEL } from '../../../src/base/level.ts'
import { Wait } from '../../../src/base/wait.ts'
import { IS_FULL, repeats } from '../../support/full.ts'
import { sealed, ziplist } from '../../unit/machine/encoding/rdb/payloads.ts'
import { Runner } from '../../unit/machine/run.ts'
import { anyScore, onSortedSets } from './random-zsets.ts'
import { RedisServer, ServerTarget } from './server-target.ts'
import { toWire, type Wire } from './wire.ts'

const { ZSET_RUNS: runs = IS_FULL ? '300' : '40' } = process.env

function ask(runner: Runner, args: readonly string[]): Wire {
  const outcome = runner.reply(...args.map(word => Buffer.from(word, 'latin1')))
  assert.ok(!(outcome instanceof Wait), 'no command of these waits')
  return toWire(outcome, 3)
}

function textOf(wire: Wire | undefined): string {
  return wire !== undefined && 'text' in wire ? wire.text : ''
}

function itemsOf(wire: Wire | undefined): readonly Wire[] {
  return wire !== undefined && 'items' in wire ? wire.items : []
}

/** Doubles as numbers. Large sets of Redis keep the sign of a zero, and ours do not. */
function plain(wire: Wire): unknown {
  if (wire.type === 'double') return doubleOfText(wire.text) + 0
  return 'items' in wire ? wire.items.map(plain) : wire
}

/** The same, with listings that have no order sorted. */
function comparable(name: string, wire: Wire): unknown {
  if (wire.type === 'error') return wire
  if (name === 'ZRANDMEMBER')
    return itemsOf(wire)
      .map(item => JSON.stringify(plain(item)))
      .sort()
  if (name !== 'ZSCAN') return plain(wire)
  const words = itemsOf(itemsOf(wire)[1]).map(textOf)
  return words
    .flatMap((word, i) => (i % 2 === 0 ? [] : `${words[i - 1]} ${doubleOfText(word)}`))
    .sort()
}

const whole = (key: string) => ['ZRANGE', key, '0', '-1', 'WITHSCORES']

suite('sorted sets are as in Redis 7.0', { skip: RedisServer.missing }, () => {
  let server: RedisServer
  let redis: ServerTarget

  before(async () => {
    server = await RedisServer.start()
    redis = new ServerTarget('127.0.0.1', server.port, 3)
  })
  after(async () => {
    await redis.close()
    await server.stop()
  })

  test('random commands, reply by reply', () =>
    fc.assert(
      fc.asyncProperty(onSortedSets, async random => {
        const asked = [...random, ...['a', 'b', 'c', 'lex'].map(whole)]
        const [, ...theirs] = await redis.askAll([['FLUSHALL'], ...asked])
        const runner = new Runner(SCRIPTING_LEVEL)
        for (const [i, args] of asked.entries()) {
          const name = args[0] as string
          const want = comparable(name, theirs[i] as Wire)
          assert.deepEqual(comparable(name, ask(runner, args)), want, args.join(' ').slice(0, 200))
        }
      }),
      { seed: 5, numRuns: Number(runs) },
    ))

  test('dumps go both ways, with the same encoding', () => {
    const member = fc.oneof(fc.integer().map(String), fc.string({ maxLength: 40, size: 'max' }))
    const pair = fc.tuple(fc.oneof(anyScore, fc.integer().map(String)), member)
    const pairs = fc.array(pair, { minLength: 1, maxLength: 260, size: 'max' })
    const reads = [whole('copy'), ['OBJECT', 'ENCODING', 'copy']]
    const restore = (dump?: Wire) => ['RESTORE', 'copy', '0', textOf(dump), 'REPLACE']
    return fc.assert(
      fc.asyncProperty(pairs, async all => {
        const add = ['ZADD', 'z', ...all.flat()]
        const runner = new Runner(SCRIPTING_LEVEL)
        ask(runner, add)
        const back = [restore(ask(runner, ['DUMP', 'z'])), ...reads]
        const [, , dump, original, ...theirs] = await redis.askAll([
          ['DEL', 'z'],
          add,
          ['DUMP', 'z'],
          whole('z'),
          ...back,
        ])
        const ours = [restore(dump), ...reads].map(args => plain(ask(runner, args)))
        assert.deepEqual(ours, theirs.map(plain))
        assert.deepEqual(ours[1], plain(original as Wire))
      }),
      { seed: 6, numRuns: repeats(40) },
    )
  })

  test('dumps of Redis 3 and 6 are read as Redis reads them', async () => {
    const payloads = [
      sealed(['03 03', '01 61 03 312e35', '01 62 fe', '01 63 ff'], 7),
      sealed(['0c', ziplist(['01 61', 'f3', '01 62', '03 322e35'])]),
    ]
    for (const payload of payloads) {
      const asked = [['RESTORE', 'k', '0', payload.latin1Slice(), 'REPLACE'], whole('k')]
      const theirs = await redis.askAll(asked)
      const runner = new Runner(SCRIPTING_LEVEL)
      assert.equal(textOf(theirs[0]), 'OK')
      assert.deepEqual(
        asked.map(args => ask(runner, args)),
        theirs,
      )
    }
  })
})
