// Expiries of hash fields in the state machine and in Redis 8.8: replies, events and dumps must agree.
//
// Without that Redis, transcripts/newest-field-expiry.txt stands in.

import assert from 'node:assert/strict'
import { after, before, suite, test } from 'node:test'
import * as fc from 'fast-check'
import { REDIS_8_LEVEL } from '../../../src/base/level.ts'
import { Wait } from '../../../src/base/wait.ts'
import { repeats } from '../../support/full.ts'
import { REDIS_8 } from '../../support/redis-servers.ts'
import { Runner } from '../../unit/machine/run.ts'
import { onFieldExpiry } from './random-field-expiry.ts'
import { RedisServer, ServerTarget } from './server-target.ts'
import { toWire, type Wire } from './wire.ts'

type Words = readonly string[]

const PREFIX = '__keyevent@0__:'
const MARK = `${PREFIX}mark`
const FIELDS = ['', 'name', 'FIELDS', ...Array.from({ length: 600 }, (_, i) => `${i}`)]

function readsOf(key: string): Words[] {
  return [
    ['HMGET', key, ...FIELDS],
    ['HPEXPIRETIME', key, 'FIELDS', `${FIELDS.length}`, ...FIELDS],
  ]
}

function ask(runner: Runner, args: Words): Wire {
  const outcome = runner.reply(...args.map(word => Buffer.from(word, 'latin1')))
  assert.ok(!(outcome instanceof Wait), 'no command of these waits')
  return toWire(outcome, 3)
}

function textOf(wire: Wire | undefined): string {
  return wire !== undefined && 'text' in wire ? wire.text : ''
}

function newRunner(): Runner {
  const runner = new Runner(REDIS_8_LEVEL)
  runner.now = Date.now()
  return runner
}

suite('fields expire as in Redis 8.8', { skip: REDIS_8.missing }, () => {
  let server: RedisServer
  let redis: ServerTarget

  before(async () => {
    server = await RedisServer.start(['--notify-keyspace-events', 'EAnm'], REDIS_8)
    redis = new ServerTarget('127.0.0.1', server.port, 3)
  })
  after(async () => {
    await redis.close()
    await server.stop()
  })

  test('random commands, with their replies and events', async t => {
    const ear = new ServerTarget('127.0.0.1', server.port, 2)
    t.after(() => ear.close())
    await ear.ask(['PSUBSCRIBE', `${PREFIX}*`])
    const eventsToMark = async (): Promise<string[]> => {
      const events: string[] = []
      for (;;) {
        const message = await ear.receive(0)
        const [, , channel = '', key] = 'items' in message ? message.items.map(textOf) : []
        if (channel === MARK) return events
        events.push(`${channel.slice(PREFIX.length)} ${key}`)
      }
    }
    const play = async (random: readonly Words[]): Promise<void> => {
      const asked = [...random, ...readsOf('a'), ...readsOf('b')]
      const marked = asked.flatMap(args => [args, ['PUBLISH', MARK, '']])
      const [, ...replies] = await redis.askAll([['FLUSHALL'], ...marked])
      const told: string[][] = []
      for (const _ of asked) told.push(await eventsToMark())
      const runner = newRunner()
      const events: string[] = []
      runner.machine.keyspace.shared.listener = {
        classes: -1,
        onEvent: (event, key) => events.push(`${event} ${key}`),
      }
      for (const [i, args] of asked.entries()) {
        const said = args.join(' ').slice(0, 200)
        assert.deepEqual(ask(runner, args), replies[i * 2], said)
        assert.deepEqual(events.splice(0), told[i], said)
      }
    }
    await fc.assert(fc.asyncProperty(onFieldExpiry, play), { seed: 8, numRuns: repeats(1000) })
  })

  test('dumps go both ways', () =>
    fc.assert(
      fc.asyncProperty(onFieldExpiry, async random => {
        const runner = newRunner()
        for (const args of random) ask(runner, args)
        const theirs = (await redis.askAll([['FLUSHALL'], ...random, ['DUMP', 'a']])).at(-1)
        fc.pre(textOf(theirs) !== '')
        const want = await redis.askAll(readsOf('a'))
        assert.equal(textOf(ask(runner, ['RESTORE', 'c', '0', textOf(theirs)])), 'OK')
        assert.deepEqual(
          readsOf('c').map(args => ask(runner, args)),
          want,
        )
        const restore = ['RESTORE', 'c', '0', textOf(ask(runner, ['DUMP', 'a']))]
        const [done, ...got] = await redis.askAll([restore, ...readsOf('c')])
        assert.equal(textOf(done), 'OK')
        assert.deepEqual(got, want)
      }),
      { seed: 9, numRuns: repeats(200) },
    ))
})
