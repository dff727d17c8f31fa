// Random commands done by the state machine and by Redis 7.0: the same must happen to the
// same keys, in the same order, as keyspace notifications tell it.

import assert from 'node:assert/strict'
import { after, before, suite, test } from 'node:test'
import * as fc from 'fast-check'
import { Argv } from '../../../src/base/argv.ts'
import { repeats } from '../../support/full.ts'
import { MachineTarget } from './machine-target.ts'
import { changing, growing, withConsumers } from './random-commands.ts'
import { onHashes } from './random-hashes.ts'
import { onKeys } from './random-keys.ts'
import { onLists } from './random-lists.ts'
import { onSets } from './random-sets.ts'
import { onSorts, onStringParts } from './random-sorts.ts'
import { onSortedSets } from './random-zsets.ts'
import { RedisServer, ServerTarget } from './server-target.ts'
import type { Wire } from './wire.ts'

type ArgvBuilder = readonly string[]

const PREFIX = '__keyevent@0__:'
/** Tells what belongs to which command. */
const MARK = `${PREFIX}mark`
const NO_MORE = 'end'

/** By command: what happened, as `event key`. */
type Events = readonly (readonly string[])[]

function ours(commands: readonly ArgvBuilder[], refused: Set<ArgvBuilder>): Events {
  const target = new MachineTarget(2)
  let events: string[] = []
  target.machine.keyspace.shared.listener = {
    classes: -1,
    onEvent: (event, key) => events.push(`${event} ${key}`),
  }
  return commands.map(args => {
    events = []
    const outcome = target.run(Argv.of(...args))
    if ('kind' in outcome && outcome.kind === 'error') refused.add(args)
    return events
  })
}

/** A Redis, and a client that listens to what happens there. */
class Watched {
  readonly #redis: ServerTarget
  readonly #ear: ServerTarget

  constructor(port: number) {
    this.#redis = new ServerTarget('127.0.0.1', port, 2)
    this.#ear = new ServerTarget('127.0.0.1', port, 2)
  }

  async open(): Promise<void> {
    await this.#redis.ask(['CONFIG', 'SET', 'notify-keyspace-events', 'EAnm'])
    await this.#ear.ask(['PSUBSCRIBE', `${PREFIX}*`])
  }

  async play(commands: readonly ArgvBuilder[]): Promise<Events> {
    const marked = commands.flatMap(args => [args, ['PUBLISH', MARK, 'next']])
    await this.#redis.askAll([['FLUSHALL'], ...marked, ['PUBLISH', MARK, NO_MORE]])
    const all: string[][] = []
    let events: string[] = []
    for (;;) {
      const [, , channel, payload] = itemsOf(await this.#ear.receive(0)).map(textOf)
      if (channel !== MARK) {
        events.push(`${channel?.slice(PREFIX.length)} ${payload}`)
        continue
      }
      if (payload === NO_MORE) return all
      all.push(events)
      events = []
    }
  }

  async close(): Promise<void> {
    await this.#redis.close()
    await this.#ear.close()
  }
}

/**
 * Events without what need not agree: Redis looks for the keys of XREAD more than once,
 * and looks for keys of some commands before it reads the words that are wrong.
 */
function withoutEchoes(events: readonly string[], isRefused: boolean): readonly string[] {
  return events.filter(
    (event, i) => !event.startsWith('keymiss') || (!isRefused && events.indexOf(event) === i),
  )
}

function itemsOf(wire: Wire): readonly Wire[] {
  assert.ok('items' in wire)
  return wire.items
}

function textOf(wire: Wire): string {
  return 'text' in wire ? wire.text : ''
}

suite('what happens to keys is told as Redis 7.0 tells it', { skip: RedisServer.missing }, () => {
  let server: RedisServer
  let redis: Watched

  before(async () => {
    server = await RedisServer.start()
    redis = new Watched(server.port)
    await redis.open()
  })
  after(async () => {
    await redis.close()
    await server.stop()
  })

  async function compare(random: readonly ArgvBuilder[]): Promise<void> {
    const commands = withConsumers(random)
    const theirs = await redis.play(commands)
    const refused = new Set<ArgvBuilder>()
    const mine = ours(commands, refused)
    const told = (events: Events) =>
      commands.map((args, i) => [args.join(' '), withoutEchoes(events[i] ?? [], refused.has(args))])
    assert.deepEqual(told(mine), told(theirs))
  }

  test('on streams that only grow', () =>
    fc.assert(fc.asyncProperty(growing, compare), { seed: 1, numRuns: repeats(150) }))

  test('on streams that lose entries', () =>
    fc.assert(fc.asyncProperty(changing, compare), { seed: 2, numRuns: repeats(150) }))

  test('on lists', () =>
    fc.assert(fc.asyncProperty(onLists, compare), { seed: 3, numRuns: repeats(150) }))

  test('on hashes', () =>
    fc.assert(fc.asyncProperty(onHashes, compare), { seed: 6, numRuns: repeats(60) }))

  test('by SORT', () => {
    // Only the elements of a list are looked up in a defined order.
    const ofLists = onSorts.map(all => all.filter(([, key]) => key !== 's' && key !== 'z'))
    return fc.assert(fc.asyncProperty(ofLists, compare), { seed: 7, numRuns: repeats(60) })
  })

  test('on parts of strings', () =>
    fc.assert(fc.asyncProperty(onStringParts, compare), { seed: 8, numRuns: repeats(60) }))

  test('on sorted sets', () =>
    fc.assert(fc.asyncProperty(onSortedSets, compare), { seed: 9, numRuns: repeats(100) }))

  test('on sets', () =>
    fc.assert(fc.asyncProperty(onSets, compare), { seed: 4, numRuns: repeats(150) }))

  test('on strings, expiry and names', () =>
    fc.assert(fc.asyncProperty(fc.array(onKeys, { minLength: 10, maxLength: 50 }), compare), {
      seed: 5,
      numRuns: repeats(150),
    }))
})
