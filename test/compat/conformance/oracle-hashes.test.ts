// Hashes, and dumps in Redis' format, in the state machine and in Redis 7.0: replies must be equal.
//
// The order of fields is compared while Redis has a listpack. Its larger hashes have no order, so those are sorted.

import assert from 'node:assert/strict'
import { after, before, suite, test } from 'node:test'
import * as fc from 'fast-check'
import { SCRIPTING_LEVEL } from '../../../src/base/level.ts'
import { Wait } from '../../../src/base/wait.ts'
import { repeats } from '../../support/full.ts'
import { ZIPLIST_PAYLOADS } from '../../unit/machine/encoding/rdb/payloads.ts'
import { Runner } from '../../unit/machine/run.ts'
import { onHashes } from './random-hashes.ts'
import { RedisServer, ServerTarget } from './server-target.ts'
import { toWire, type Wire } from './wire.ts'

const LISTINGS = new Set(['HGETALL', 'HKEYS', 'HVALS', 'HRANDFIELD', 'HSCAN', 'SMEMBERS'])

function ask(runner: Runner, args: readonly string[]): Wire {
  const outcome = runner.reply(...args.map(word => Buffer.from(word, 'latin1')))
  assert.ok(!(outcome instanceof Wait), 'no command of these waits')
  return toWire(outcome, 3)
}

/** The items of a listing in a fixed order. A field stays with its value. */
function sorted(name: string, wire: Wire): unknown {
  const list = name === 'HSCAN' && 'items' in wire ? (wire.items[1] as Wire) : wire
  if (!LISTINGS.has(name) || !('items' in list)) return wire
  const step = name === 'HGETALL' || name === 'HSCAN' ? 2 : 1
  const items: string[] = []
  for (let i = 0; i < list.items.length; i += step)
    items.push(JSON.stringify(list.items.slice(i, i + step)))
  return { ...list, items: items.sort() }
}

function textOf(wire: Wire | undefined): string {
  return wire !== undefined && 'text' in wire ? wire.text : ''
}

/** Words that Redis stores in each of its forms: integers of all widths, and short, long and compressible strings. */
const word = fc.oneof(
  fc.integer({ min: 0, max: 63 }).chain(bits => {
    const bound = 1n << BigInt(bits)
    return fc.constantFrom(bound - 1n, bound, -bound, -bound - 1n).map(String)
  }),
  fc.uint8Array({ maxLength: 40 }).map(bytes => Buffer.from(bytes).latin1Slice()),
  fc.integer({ min: 0, max: 21 }).map(n => 'abc'.repeat(n)),
)
const longWord = fc.constantFrom(65, 125, 126, 4095, 4096, 16_378, 70_000).map(n => 'L'.repeat(n))
const words = fc.oneof(
  fc.array(word, { minLength: 2, maxLength: 60, size: 'max' }),
  fc.array(fc.oneof(word, longWord), { minLength: 2, maxLength: 8 }),
  fc.array(fc.integer().map(String), { minLength: 2, maxLength: 1200, size: 'max' }),
)

const skip = RedisServer.missing
let server: RedisServer
let redis: ServerTarget

before(async () => {
  if (skip) return
  server = await RedisServer.start()
  redis = new ServerTarget('127.0.0.1', server.port, 3)
})
after(async () => {
  if (skip) return
  await redis.close()
  await server.stop()
})

suite('hashes are as in Redis 7.0', { skip }, () => {
  test('random commands, reply by reply', () =>
    fc.assert(
      fc.asyncProperty(onHashes, async random => {
        const asked = [...random, ['HGETALL', 'a'], ['HGETALL', 'b'], ['HGETALL', 'c']]
        const encoding = (args: readonly string[]) => ['OBJECT', 'ENCODING', args[1] as string]
        const both = asked.flatMap(args => [args, encoding(args)])
        const [, ...theirs] = await redis.askAll([['FLUSHALL'], ...both])
        const runner = new Runner(SCRIPTING_LEVEL)
        for (const [i, args] of asked.entries()) {
          const [want, wantEncoding] = theirs.slice(i * 2) as [Wire, Wire]
          const got = ask(runner, args)
          const name = args[0] as string
          const said = args.join(' ').slice(0, 200)
          if (textOf(wantEncoding) === 'listpack') assert.deepEqual(got, want, said)
          else assert.deepEqual(sorted(name, got), sorted(name, want), said)
          assert.deepEqual(ask(runner, encoding(args)), wantEncoding, said)
        }
      }),
      { seed: 5, numRuns: repeats(200) },
    ))
})

suite('dumps go both ways between here and Redis 7.0', { skip }, () => {
  test('RESTORE takes the dumps of Redis: hashes, sets, lists and strings', () =>
    fc.assert(
      fc.asyncProperty(words, async all => {
        const cases = [
          [
            ['HSET', 'h', ...all.slice(all.length % 2)],
            ['HGETALL', 'h'],
          ],
          [
            ['SADD', 's', ...all],
            ['SMEMBERS', 's'],
          ],
          [
            ['RPUSH', 'l', ...all],
            ['LRANGE', 'l', '0', '-1'],
          ],
          [
            ['SET', 't', all[0] as string],
            ['GET', 't'],
          ],
        ] as const
        const runner = new Runner(SCRIPTING_LEVEL)
        for (const [write, read] of cases) {
          const [name, key] = read
          const [, , payload, want] = await redis.askAll([['DEL', key], write, ['DUMP', key], read])
          assert.equal(textOf(ask(runner, ['RESTORE', key, '0', textOf(payload)])), 'OK')
          assert.deepEqual(sorted(name, ask(runner, read)), sorted(name, want as Wire))
        }
      }),
      { seed: 6, numRuns: repeats(60) },
    ))

  test('Redis takes the dump of a hash', () =>
    fc.assert(
      fc.asyncProperty(words, async all => {
        const runner = new Runner(SCRIPTING_LEVEL)
        ask(runner, ['HSET', 'h', ...all.slice(all.length % 2)])
        const payload = textOf(ask(runner, ['DUMP', 'h']))
        const read = ['HGETALL', 'h']
        const [done, got] = await redis.askAll([['RESTORE', 'h', '0', payload, 'REPLACE'], read])
        assert.equal(textOf(done), 'OK')
        assert.deepEqual(sorted('HGETALL', got as Wire), sorted('HGETALL', ask(runner, read)))
      }),
      { seed: 7, numRuns: repeats(40) },
    ))

  test('ziplists of Redis 6 are read as Redis reads them', async () => {
    for (const [payload, ...read] of ZIPLIST_PAYLOADS) {
      const restore = ['RESTORE', 'k', '0', payload.latin1Slice(), 'REPLACE']
      const theirs = await redis.askAll([restore, read])
      const runner = new Runner(SCRIPTING_LEVEL)
      assert.equal(textOf(theirs[0]), 'OK')
      assert.deepEqual([ask(runner, restore), ask(runner, read)], theirs)
    }
  })
})
