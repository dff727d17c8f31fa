// Random users and commands, judged by our rights and by a real Redis.
//
// Redis 7.0 shows the rules on commands in another way than later versions: there only their effect is compared.

import assert from 'node:assert/strict'
import { after, before, suite, test } from 'node:test'
import * as fc from 'fast-check'
import { Argv } from '../../../src/base/argv.ts'
import { aclDenial, dryRunText } from '../../../src/broker/acl/denial.ts'
import { changed } from '../../../src/broker/acl/rules.ts'
import { newUser, type User } from '../../../src/broker/acl/user.ts'
import { describe, textOf, userOf } from '../../../src/broker/acl/user-text.ts'
import { NODE_COMMANDS } from '../../../src/broker/commands/table.ts'
import { CommandIndex } from '../../../src/broker/dispatch/command-index.ts'
import { CATEGORIES, isError } from '../../../src/machine/command.ts'
import { COMMANDS } from '../../../src/machine/commands/table.ts'
import { keysOf } from '../../../src/machine/keys-of.ts'
import { sha256 } from '../../../src/system/sha256.ts'
import { repeats } from '../../support/full.ts'
import { anyCommand, beginnings, rules } from './random-users.ts'
import { RedisServer, ServerTarget } from './server-target.ts'
import { toWire, type Wire } from './wire.ts'

const index = new CommandIndex(COMMANDS, NODE_COMMANDS)
const context = { commands: index.acl, sha256 }
/** In 7.0 WAIT is not in the category `blocking`. */
const ODD = new Set(['wait'])
/** To us they read, because they return entries. */
const READERS = new Set(['xclaim', 'xautoclaim'])
const COMMANDS_ASKED = 12

function textIn(wire: Wire | undefined): string {
  return wire !== undefined && 'text' in wire ? wire.text : ''
}

/** The fields of ACL GETUSER without what Redis 7.0 shows otherwise. */
function comparable(wire: Wire, isOld: boolean): Wire {
  if (!('items' in wire) || !isOld) return wire
  const items = wire.items.map((item, i) =>
    textIn(wire.items[i - 1]) === 'commands' ? ({ type: 'nil' } as const) : comparable(item, isOld),
  )
  return { ...wire, items }
}

function answer(user: User, words: readonly string[]): string {
  const argv = Argv.from(words.map(word => Buffer.from(word, 'latin1')))
  const command = index.find(argv)
  assert.ok(!isError(command), words.join(' '))
  const refused = aclDenial(user, command.acl, argv)
  return refused === null ? 'OK' : dryRunText(user, refused)
}

/**
 * Whether it is ZUNIONSTORE or its like with a wrong number of keys, or PFMERGE without sources. Redis then does not
 * check the destination.
 */
function isWithoutKeys(words: readonly string[]): boolean {
  if (/^pfmerge$/i.test(words[0] ?? '')) return words.length === 2
  const spec = index.table.named(words[0] ?? '')
  const isStore = spec !== null && spec.keys.length > 1 && spec.keys[1]?.find === 'counted'
  return isStore && keysOf(spec, Argv.from(words)).length === 0
}

/** Whether it is a SORT with patterns. Redis checks those when the command runs, and not in ACL DRYRUN. */
function hasPatterns(words: readonly string[]): boolean {
  const argv = Argv.from(words)
  const command = index.find(argv)
  return !isError(command) && (command.acl.keyPatterns?.(argv).length ?? 0) > 0
}

/** Whether it is a BITFIELD that may only read. Redis then asks for no right to write, and Slotcast always does. */
function mayOnlyReadBits([name, ...rest]: readonly string[]): boolean {
  return /^bitfield$/i.test(name ?? '') && !rest.some(word => /^(set|incrby)$/i.test(word))
}

const isOdd = (words: readonly string[]): boolean =>
  isWithoutKeys(words) || hasPatterns(words) || mayOnlyReadBits(words)

suite('random users have the rights that a real Redis gives them', {
  skip: RedisServer.missing,
}, () => {
  let server: RedisServer
  let redis: ServerTarget
  let isOld = false
  let names: string[] = []

  before(async () => {
    server = await RedisServer.start()
    redis = new ServerTarget('127.0.0.1', server.port, 3)
    const [info, list] = await redis.askAll([
      ['INFO', 'server'],
      ['COMMAND', 'LIST'],
    ])
    isOld = /redis_version:7\.0/.test(textIn(info))
    const theirs = new Set(list !== undefined && 'items' in list ? list.items.map(textIn) : [])
    names = [...index.table.specs.values()]
      .flatMap(spec => [spec, ...(spec.subcommands?.values() ?? [])])
      .map(spec => spec.name)
      .filter(name => theirs.has(name) && !(isOld && ODD.has(name)))
  })
  after(async () => {
    await redis.close()
    await server.stop()
  })

  test('every category has the same commands', async () => {
    const replies = await redis.askAll(CATEGORIES.map(category => ['ACL', 'CAT', category]))
    for (const [i, category] of CATEGORIES.entries()) {
      const reply = replies[i]
      const theirs = new Set(reply !== undefined && 'items' in reply ? reply.items.map(textIn) : [])
      const ours = new Set(index.acl.namesIn(category))
      for (const name of names)
        assert.equal(ours.has(name), theirs.has(name), `${category} ${name}`)
    }
  })

  test('rule by rule and command by command', async () => {
    const facts = names
      .map(name => (READERS.has(name) ? null : index.table.named(name)))
      .flatMap(spec => (spec === null || spec.subcommands !== undefined ? [] : [spec]))
    const asked = anyCommand(facts)
    const change = rules(names, CATEGORIES)
    await fc.assert(
      fc.asyncProperty(
        fc
          .tuple(beginnings, fc.array(change, { minLength: 1, maxLength: 5 }))
          .map(([first, more]) => [first, ...more]),
        fc.array(asked, { minLength: COMMANDS_ASKED, maxLength: COMMANDS_ASKED }),
        async (changes, commands) => {
          const [, , ...theirs] = await redis.askAll([
            ['ACL', 'DELUSER', 'u'],
            ['ACL', 'SETUSER', 'u', 'reset'],
            ...changes.map(words => ['ACL', 'SETUSER', 'u', ...words]),
            ['ACL', 'GETUSER', 'u'],
            ...commands.map(words => ['ACL', 'DRYRUN', 'u', ...words]),
          ])
          const story = changes.map(words => JSON.stringify(words)).join('\n')
          let user = newUser('u')
          for (const words of changes) {
            const next = changed(user, words, context)
            assert.equal(isError(next) ? next.text : 'OK', textIn(theirs.shift()), story)
            if (!isError(next)) user = next
          }
          const shown = comparable(toWire(describe(user), 3), isOld)
          assert.deepEqual(shown, comparable(theirs.shift() as Wire, isOld), story)
          const again = userOf('u', textOf(user), index.acl)
          assert.ok(!isError(again), story)
          assert.equal(textOf(again), textOf(user), story)
          for (const words of commands) {
            const want = textIn(theirs.shift()).replace('This user', 'User u')
            // What the cluster does itself is refused with any number of words.
            if (want.startsWith('ERR wrong number') || isOdd(words)) continue
            assert.equal(answer(user, words), want, `${story}\n${textOf(user)}\n${words.join(' ')}`)
            assert.equal(answer(again, words), want, 'the stored user has the same rights')
          }
        },
      ),
      { seed: 13, numRuns: repeats(1_000) },
    )
  })
})

test('a rule may name every command of a real Redis', { skip: RedisServer.missing }, async t => {
  const server = await RedisServer.start()
  const redis = new ServerTarget('127.0.0.1', server.port, 3)
  t.after(async () => {
    await redis.close()
    await server.stop()
  })
  const [list] = await redis.askAll([['COMMAND', 'LIST']])
  const names = list !== undefined && 'items' in list ? list.items.map(textIn) : []
  assert.ok(names.includes('pfcount'))
  const all = names.flatMap(name => [`+${name}`, `-${name}`, `+${name}|x`, `-${name}|x`])
  const replies = await redis.askAll(all.map(rule => ['ACL', 'SETUSER', 'u', 'reset', rule]))
  for (const [i, rule] of all.entries()) {
    const user = changed(newUser('u'), [rule], context)
    assert.equal(isError(user) ? user.text : 'OK', textIn(replies[i]), rule)
    if (!isError(user)) assert.equal(user.root.commands.text, `-@all ${rule.toLowerCase()}`)
  }
})
