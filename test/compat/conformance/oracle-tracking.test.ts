// CLIENT TRACKING at a node of ours and at Redis: each client must be sent the same replies and invalidations.

import assert from 'node:assert/strict'
import { after, before, suite, test } from 'node:test'
import * as fc from 'fast-check'
import { Argv } from '../../../src/base/argv.ts'
import { LEVELS } from '../../../src/base/level.ts'
import { bothOf } from '../../../src/broker/pubsub/both-listeners.ts'
import { EVENT, type KeyListener } from '../../../src/machine/keys/key-events.ts'
import { RespServer } from '../../../src/server/resp/server.ts'
import { systemClock } from '../../../src/system/ports.ts'
import { quiet } from '../../support/logger.ts'
import { sample } from '../../support/sample.ts'
import { Rig } from '../../unit/broker/rig.ts'
import { MachineTarget } from './machine-target.ts'
import { changing, withConsumers } from './random-commands.ts'
import { onFieldExpiry } from './random-field-expiry.ts'
import { onHashes } from './random-hashes.ts'
import { onKeys } from './random-keys.ts'
import { onLists } from './random-lists.ts'
import { onSets } from './random-sets.ts'
import { onHyperLogLogs, onSorts, onStringParts } from './random-sorts.ts'
import { onSortedSets } from './random-zsets.ts'
import { RedisServer, ServerTarget } from './server-target.ts'
import type { Wire } from './wire.ts'

const CLIENTS = ['a', 'b', 'c']

/** `a: COMMAND` is sent by client a. `$b` is the id of b, `T` is CLIENT TRACKING, and `~` a space within a word. */
const STORIES: Readonly<Record<string, string>> = {
  'wrong options': `a: T x, T ON x, T ON PREFIX, T ON REDIRECT 9999, T OFF REDIRECT 9999, T ON REDIRECT x
    a: T ON REDIRECT $b REDIRECT $b, T ON PREFIX p, T ON BCAST OPTIN, T ON BCAST PREFIX p PREFIX pq
    a: CLIENT CACHING YES, T ON OPTIN, T ON OPTOUT, T ON BCAST, CLIENT CACHING NO, CLIENT CACHING x
    a: T OFF, T ON BCAST PREFIX q PREFIX p, T ON BCAST PREFIX pq, T ON, CLIENT CACHING YES, CLIENT TRACKINGINFO`,
  'a key is invalidated once for each read': `a: HELLO 3, T ON, CLIENT GETREDIR, MGET k l, HGET h f
    b: SET k 1, SET k 2, SET other 1, DEL l, HSET h f v, SET l 1
    a: GET k, GET k, INCR k, GET h, GET k
    b: EXPIRE k 100, RENAME h i
    a: GET k, T OFF, CLIENT GETREDIR, SET k 3, T ON, GET k, RESET, CLIENT TRACKINGINFO, SET k 4`,
  'OPTIN and OPTOUT': `a: HELLO 3, T ON OPTIN, GET k, CLIENT CACHING YES, CLIENT TRACKINGINFO, GET l, GET m
    c: HELLO 3, T ON OPTOUT, GET k, CLIENT CACHING NO, CLIENT TRACKINGINFO, GET l, GET m
    b: SET k 1, SET l 1, SET m 1
    a: CLIENT CACHING YES, MULTI, PTTL k, GET l, EXEC, GET m, CLIENT CACHING YES, PING, GET m
    b: SET k 2, SET l 2, SET m 2`,
  'a script that reads': `a: HELLO 3, T ON, EVAL_RO return~redis.call('GET',KEYS[1]) 1 k
    b: EVAL return~redis.call('INCR',KEYS[1]) 1 k, SET k 2`,
  broadcasts: `a: HELLO 3, T ON BCAST PREFIX p PREFIX q, CLIENT TRACKINGINFO, GET p1, GET k
    c: HELLO 3, T ON BCAST NOLOOP, CLIENT TRACKINGINFO, SET p1 0
    b: MSET p1 1 p2 1, SET k 1, SET p1 2, LPUSH q x, LPOP q`,
  NOLOOP: `a: HELLO 3, T ON NOLOOP, MGET k l, SET k 1
    b: SET k 2, SET l 2`,
  'a flush': `a: HELLO 3, T ON
    c: HELLO 3, T ON BCAST PREFIX p
    b: FLUSHALL, FLUSHDB`,
  redirects: `b: SUBSCRIBE __redis__:invalidate
    a: T ON REDIRECT $b, CLIENT GETREDIR, CLIENT TRACKINGINFO, GET k, SET k 1, FLUSHALL
    a: T ON REDIRECT $c, GET k, SET k 2, T ON, GET k, SET k 3
    c: HELLO 3
    a: HELLO 3, T ON REDIRECT $c, GET k, SET k 4, FLAGS
    c: QUIT
    a: GET k, SET k 5, CLIENT TRACKINGINFO, FLAGS, T OFF, FLAGS, T ON BCAST, FLAGS`,
}

function shown(wire: Wire): string {
  if ('items' in wire) return `${wire.type}(${wire.items.map(shown).join(', ')})`
  return 'text' in wire ? `${wire.type} ${wire.text}` : wire.type
}

/** A server with several clients, and all that they are sent. */
class Room {
  readonly heard: string[] = []
  readonly #target: ServerTarget
  /** Of the clients that are connected. */
  readonly #ids = new Map<string, string>()
  #token = 0

  constructor(port: number) {
    this.#target = new ServerTarget('127.0.0.1', port, 2)
  }

  async play(story: string): Promise<string> {
    await this.#target.ask(['FLUSHALL'])
    for (const [i, name] of CLIENTS.entries())
      this.#ids.set(name, shown(await this.#target.askOn(i, ['CLIENT', 'ID'])).split(' ')[1] ?? '')
    const ids = new Map(this.#ids)
    for (const line of story.split(/\n\s*/))
      for (const command of line.slice(3).split(', ')) await this.#step(line.charAt(0), command)
    await this.#target.close()
    // Ids differ between the servers, and no reply has another number where they stand.
    const nameOf = (id: string) => CLIENTS.find(name => ids.get(name) === id) ?? id
    const ID = /(?<=redir=|(GETREDIR: |redirect, |broken, )integer )\d+/g
    return this.heard.join('\n').replace(ID, nameOf)
  }

  async #step(name: string, command: string): Promise<void> {
    const on = CLIENTS.indexOf(name)
    const args = command
      .replace(/^T /, 'CLIENT TRACKING ')
      .replace('FLAGS', 'CLIENT INFO')
      .replace(/\$(\w)/g, (_, other) => this.#ids.get(other) ?? '')
      .split(' ')
      .map(word => word.replaceAll('~', ' '))
    await this.#target.sendAtOnce(on, args)
    let reply = shown(await this.#target.receive(on))
    if (command === 'FLAGS') reply = `${reply.match(/\b(flags|redir)=\S+/g)}`
    if (args[0] !== 'HELLO') this.heard.push(`${name} ${command}: ${reply}`)
    if (command === 'QUIT') this.#ids.delete(name)
    // A PING would be queued, or use up the exception.
    if (reply.includes('QUEUED') || /^(MULTI|CLIENT (CACHING|TRACKINGINFO))/.test(command)) return
    for (const other of this.#ids.keys()) await this.#settle(other)
  }

  /** Notes all that a client was sent, up to the answer to a question that is asked now. */
  async #settle(name: string): Promise<void> {
    this.#token += 1
    const token = `token ${this.#token}`
    await this.#target.sendAtOnce(CLIENTS.indexOf(name), ['PING', token])
    for (;;) {
      const message = shown(await this.#target.receive(CLIENTS.indexOf(name)))
      if (message.includes(token)) return
      this.heard.push(`  to ${name}: ${message}`)
    }
  }
}

suite('tracking clients are sent what Redis sends them', { skip: RedisServer.missing }, () => {
  const { broker, metrics } = new Rig({ mode: 'standalone', clock: systemClock, level: LEVELS.max })
  const listener = new RespServer(broker, { host: '127.0.0.1', port: 0, logger: quiet, metrics })
  let server: RedisServer

  before(async () => {
    server = await RedisServer.start()
    await new Promise(resolve => listener.listen(resolve))
  })
  after(async () => {
    await new Promise<void>(resolve => listener.stop(resolve))
    await server.stop()
  })

  for (const [name, story] of Object.entries(STORIES))
    test(name, async () => {
      const theirs = await new Room(server.port).play(story)
      assert.equal(await new Room(listener.port).play(story), theirs)
    })
})

const FAMILIES: readonly fc.Arbitrary<readonly (readonly string[])[]>[] = [
  changing.map(withConsumers),
  fc.array(onKeys, { minLength: 10, maxLength: 50 }),
  ...[onHashes, onLists, onSets, onSorts, onStringParts, onSortedSets],
  ...[onHyperLogLogs, onFieldExpiry],
]
const RANDOM = FAMILIES.flatMap((family, seed) => sample(family, { seed, numRuns: 12 }))

test('each command that changes a key has an event for it', () => {
  for (const commands of RANDOM) {
    const target = new MachineTarget(2)
    const { keyspace } = target.machine
    const told = new Set<string>()
    keyspace.shared.listener = { classes: ~EVENT.MISS, onEvent: (_event, key) => told.add(key) }
    const versions = (): Map<string, number> => {
      const all = new Map<string, number>()
      keyspace.table.each(({ key, changed }) => all.set(key, changed))
      return all
    }
    for (const args of commands) {
      const [{ store }, old] = [keyspace, versions()]
      told.clear()
      target.run(Argv.of(...args))
      const now = versions()
      const changed = [...old.keys(), ...now.keys()].filter(key => old.get(key) !== now.get(key))
      const untold = store === keyspace.store ? changed.filter(key => !told.has(key)) : []
      assert.deepEqual(untold, [], args.join(' '))
    }
  }
})

test('notifications have the same classes while a client tracks', () => {
  const eventsOf = (classes: number, wrap: (own: KeyListener) => KeyListener): string[] => {
    const events: string[] = []
    for (const commands of RANDOM.filter((_, i) => i % 2 === 0)) {
      const target = new MachineTarget(2)
      target.machine.keyspace.shared.listener = wrap({
        classes,
        onEvent: name => events.push(name),
      })
      for (const args of commands) target.run(Argv.of(...args))
    }
    return events
  }
  const tracking = { classes: ~EVENT.MISS, onEvent: () => {} }
  for (const [name, classes] of Object.entries(EVENT)) {
    const shared = eventsOf(classes, own => bothOf(own, tracking))
    assert.deepEqual(
      shared,
      eventsOf(classes, own => own),
      name,
    )
  }
})
