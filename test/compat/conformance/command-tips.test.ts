// The tips of COMMAND, by which cluster clients route commands and join replies, beside those of a real Redis.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { NODE_COMMANDS } from '../../../src/broker/commands/table.ts'
import { CommandIndex } from '../../../src/broker/dispatch/command-index.ts'
import { COMMANDS } from '../../../src/machine/commands/table.ts'
import { RedisServer, ServerTarget } from './server-target.ts'
import type { Wire } from './wire.ts'

const TIPS_POSITION = 7
const TO_ALL_NODES = 'request_policy:all_nodes response_policy:all_succeeded'

/** The tips of Redis 7.4, where 7.0 has others or lacks the command. */
const NEWER: Readonly<Record<string, string>> = {
  'acl|deluser': TO_ALL_NODES,
  'acl|save': TO_ALL_NODES,
  'acl|setuser': TO_ALL_NODES,
  'client|setinfo': TO_ALL_NODES,
  'client|setname': TO_ALL_NODES,
  'cluster|myshardid': 'nondeterministic_output',
  'config|resetstat': TO_ALL_NODES,
  'config|rewrite': TO_ALL_NODES,
  'latency|reset': 'request_policy:all_nodes response_policy:agg_sum',
  msetnx: '',
  randomkey: 'request_policy:all_shards response_policy:special nondeterministic_output',
  scan: 'nondeterministic_output request_policy:special response_policy:special',
}

function itemsOf(wire: Wire | undefined): readonly Wire[] {
  return wire !== undefined && 'items' in wire ? wire.items : []
}

test('every command has the tips of Redis', { skip: RedisServer.missing }, async t => {
  const server = await RedisServer.start()
  const redis = new ServerTarget('127.0.0.1', server.port, 3)
  t.after(async () => {
    await redis.close()
    await server.stop()
  })
  const specs = [...new CommandIndex(COMMANDS, NODE_COMMANDS).table.specs.values()].flatMap(
    spec => [spec, ...(spec.subcommands?.values() ?? [])],
  )
  const [reply] = await redis.askAll([['COMMAND', 'INFO', ...specs.map(({ name }) => name)]])
  assert.equal(itemsOf(reply).length, specs.length)
  for (const [i, { name, tips = [] }] of specs.entries()) {
    const theirs = itemsOf(itemsOf(reply)[i])[TIPS_POSITION]
    if (theirs === undefined && NEWER[name] === undefined) continue
    const words = itemsOf(theirs).map(tip => ('text' in tip ? tip.text : ''))
    assert.equal(tips.join(' '), NEWER[name] ?? words.join(' '), name)
  }
})
