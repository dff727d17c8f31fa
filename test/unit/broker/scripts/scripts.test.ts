// Scripts with the rest of the broker: slots, followers, full memory, pauses, messages and statistics.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../src/base/argv.ts'
import { NODE_COMMANDS } from '../../../../src/broker/commands/table.ts'
import { isError } from '../../../../src/machine/command.ts'
import type { Reply } from '../../../../src/machine/replies/reply.ts'
import { findCallable } from '../../../../src/machine/scripts/callable.ts'
import { FakeClock } from '../../../support/clock.ts'
import { CALL, shaOf } from '../../../support/scripts.ts'
import { ScriptRig } from './rig.ts'

const OOM = "!OOM command not allowed when used memory > 'maxmemory'."

test('in a cluster a script may call KEYS with a pattern that has its hash tag', () => {
  const { ask, call } = new ScriptRig().caller()
  // {f} is another slot of the same shard.
  for (const key of ['{b}:acks.1', '{b}:queue', '{f}:acks.1']) ask('SET', key, 'v')
  assert.deepEqual(call('{b}', 'KEYS', '{b}:acks*'), ['{b}:acks.1'])
  assert.match(String(call('{b}', 'KEYS', '{f}*')), /do not hash to the same slot/)
  for (const pattern of ['*{b}*', '?{b}', '{?}*', '{[bf]}*', '{\\b}*', '{}{b}*', '{b*'])
    assert.match(String(call('{b}', 'KEYS', pattern)), /keys of all slots/, pattern)
})

test('in a cluster all keys of a script have the slot of its KEYS', () => {
  const { ask, call } = new ScriptRig().caller()
  const otherSlot = '!ERR Script attempted to access keys that do not hash to the same slot'
  assert.equal(call('{b}', 'SET', '{b}:undeclared', 'v'), '+OK')
  // {f} is another slot of the same shard.
  assert.equal(ask('SET', '{f}', 'v'), '+OK')
  for (const line of ['GET {f}', 'MSET {b} 1 {f} 2', 'SPUBLISH {f} m', 'MEMORY USAGE {f}'])
    assert.equal(call('{b}', ...line.split(' ')), otherSlot, line)
  for (const line of ['KEYS *', 'SCAN 0', 'DBSIZE', 'RANDOMKEY', 'FLUSHALL', 'FLUSHDB'])
    assert.match(String(call('{b}', ...line.split(' '))), /keys of all slots/, line)
  for (const line of ['SELECT 1', 'MOVE {b} 1', 'SWAPDB 0 1', 'COPY {b} {b}2 DB 1'])
    assert.match(
      String(call('{b}', ...line.split(' '))),
      /not allowed in cluster mode|index is out of range/,
      line,
    )
  assert.match(String(ask('EVAL', CALL, '0', 'SET', '{b}', 'v')), /without KEYS cannot use keys/)
  assert.match(String(ask('EVAL', CALL, '0', 'FLUSHALL')), /keys of all slots/)
  assert.match(String(ask('EVAL', CALL, '2', '{b}', '{f}')), /^!CROSSSLOT/)
  assert.match(String(call('{a}', 'PING')), /^!MOVED/)
  assert.match(String(ask('EVAL', '#!lua flags=no-cluster\n', '0')), /'no-cluster' flag/)
  assert.equal(ask('EVAL', CALL, '0', 'CLUSTER', 'KEYSLOT', '{b}'), 3300)
})

test('after READONLY a follower runs the scripts that cannot write', () => {
  const rig = new ScriptRig()
  const { ask, call } = rig.caller()
  const declared = `#!lua flags=no-writes\n${CALL}`
  rig.shard(3).isLeader = true
  call('{a}', 'SET', '{a}', 'v')
  rig.shard(3).isLeader = false
  const get = ['1', '{a}', 'GET', '{a}']
  assert.match(String(ask('EVAL_RO', CALL, ...get)), /^!MOVED/)
  ask('READONLY')
  const replies = [
    ask('EVALSHA_RO', shaOf(CALL), ...get),
    ask('EVAL', declared, ...get),
    ask('EVALSHA', shaOf(declared), ...get),
  ]
  assert.deepEqual(replies, ['v', 'v', 'v'])
  assert.match(String(ask('EVAL', CALL, ...get)), /^!MOVED/)
  assert.match(String(ask('EVAL', declared, '1', '{a}', 'DEL', '{a}')), /read-only scripts/)
  assert.equal(rig.shard(3).applied, 1)
})

function slowRig(): { readonly clock: FakeClock; readonly rig: ScriptRig } {
  const clock = new FakeClock()
  let readings = 0
  const slow = Object.assign(Object.create(null), {
    now: () => clock.now(),
    // Each look at this clock takes as long as a slice.
    monotonic: () => 5 * readings++,
    after: clock.after.bind(clock),
    soon: clock.soon.bind(clock),
  })
  return { clock, rig: new ScriptRig({ clock: slow }) }
}

test('scripts outside the log wait for the next pass when they have had their time, and clients take turns', () => {
  const { clock, rig } = slowRig()
  const [first, second] = [rig.caller(), rig.caller()]
  first.client.send('EVAL', 'return 1', '0')
  first.client.send('EVAL', 'return 2', '0')
  second.client.send('EVAL', 'return 3', '0')
  const heard = [1, 2, 3].map(() => {
    const sofar = [...first.heard(), ...second.heard()]
    clock.advance(1)
    rig.broker.flush()
    return sofar
  })
  assert.deepEqual(heard, [[1], [1, 3], [1, 2, 3]])
})

test('with full memory a script cannot begin by adding data, but one that has written goes on', () => {
  const rig = new ScriptRig({ mode: 'standalone' })
  const { ask, call } = rig.caller()
  ask('RPUSH', 'wait', 'job')
  rig.memoryFull = true
  assert.equal(call('k', 'RPUSH', 'wait', 'more'), OOM)
  assert.equal(call('k', 'LLEN', 'wait'), 1)
  const take = "return redis.call('SET', 'lock', redis.call('RPOPLPUSH', 'wait', 'active'))"
  assert.equal(ask('EVAL', take, '0'), '+OK')
  assert.equal(ask('EVAL', '#!lua\nreturn 1', '0'), OOM)
  assert.equal(ask('EVAL', `#!lua flags=allow-oom\n${CALL}`, '0', 'SET', 'k', 'v'), '+OK')
  rig.memoryFull = false
  rig.shard().machine.isFull = () => true
  assert.match(String(call('k', 'SET', 'k', 'v')), /^!MISCONF/)
  assert.equal(call('k', 'DEL', 'k'), 1)
})

test('CLIENT PAUSE WRITE holds the scripts that may write', () => {
  const rig = new ScriptRig({ mode: 'standalone' })
  const { ask, client, heard } = rig.caller()
  rig.client().ask('CLIENT', 'PAUSE', '100', 'WRITE')
  ask('MULTI')
  ask('EVAL_RO', 'return 1', '0')
  ask('EVAL', '#!lua flags=no-writes\nreturn 2', '0')
  assert.deepEqual(ask('EXEC'), [1, 2])
  client.send('EVAL', 'return 3', '0')
  assert.notEqual(heard().at(-1), 3)
  rig.clock.advance(100)
  rig.broker.flush()
  assert.equal(heard().at(-1), 3)
})

test('messages of a script are published after it, before those of later commands', () => {
  const rig = new ScriptRig()
  const got: string[] = []
  const deliver: NonNullable<Parameters<typeof rig.broker.connect>[0]['deliver']> = message => {
    got.push(message.source.toString('latin1', message.payloadFrom, message.payloadTo))
  }
  const listener = Object.assign(rig.client(), { deliver })
  listener.ask('SUBSCRIBE', 'news')
  listener.ask('SSUBSCRIBE', '{b}')
  const client = rig.client()
  client.ask(
    'EVAL',
    "redis.call('PUBLISH', 'news', 1) redis.call('SPUBLISH', KEYS[1], 2)",
    '1',
    '{b}',
  )
  client.ask('PUBLISH', 'news', '3')
  client.ask('EVAL', CALL, '0', 'PUBLISH', 'news', '4')
  rig.broker.flush()
  assert.deepEqual(got, ['1', '2', '3', '4'])
})

test('MONITOR, the slow log and the statistics show a script as its client sent it, and its commands', () => {
  const rig = new ScriptRig({ mode: 'standalone' })
  const lines: string[] = []
  const push = (line: Reply) => lines.push('text' in line ? line.text.replace(/^\S+ /, '') : '')
  const { ask } = rig.caller('+@all', '~k*')
  ask('CONFIG', 'SET', 'slowlog-log-slower-than', '0')
  Object.assign(rig.client(), { push }).ask('MONITOR')
  ask('EVAL', CALL, '0', 'SET', 'k', 'v')
  assert.deepEqual(lines, [
    `[0 10.0.0.1:5000] "EVAL" "${CALL}" "0" "SET" "k" "v"`,
    '[0 lua] "SET" "k" "v"',
  ])
  const [entry] = ask('SLOWLOG', 'GET', '1') as unknown[][]
  assert.deepEqual(entry?.[3], ['eval', CALL, '0', 'SET', 'k', 'v'])
  ask('EVALSHA', shaOf(CALL), '0', 'TIME')
  const calls = String(ask('INFO', 'commandstats')).match(/(eval|evalsha|_set|time):calls=\d+/g)
  assert.deepEqual(calls?.sort(), [
    '_set:calls=1',
    'eval:calls=1',
    'evalsha:calls=1',
    'time:calls=1',
  ])
})

test('the error of a script makes no field of its own choice in INFO', () => {
  const { ask } = new ScriptRig().caller()
  for (const text of ['MINE failed', 'a:b=c', 'x'.repeat(100)])
    ask('EVAL', 'return {err = ARGV[1]}', '0', text)
  assert.deepEqual(String(ask('INFO', 'errorstats')).match(/errorstat_.*/g), [
    'errorstat_MINE:count=1',
    'errorstat_OTHER:count=2',
  ])
})

test('a cron rule, which only a leader can check, is refused in a script', () => {
  const { call } = new ScriptRig().caller()
  const add = (rule: string) =>
    String(call('{b}', 'XADD', '{b}', 'EVERY', 'name', rule, '*', 'f', 'v'))
  assert.match(add('0 * * * *'), /cannot use a cron rule/)
  assert.doesNotMatch(add('5000'), /^!/)
})

test('scripts know each command of a node', () => {
  for (const { name } of NODE_COMMANDS) {
    const found = findCallable(Argv.of(name))
    assert.ok(!isError(found) || !found.text.includes('Unknown'), name)
  }
})

test('tracking and a pause do not read the commands of an aborted transaction', () => {
  const rig = new ScriptRig({ mode: 'standalone' })
  const { ask } = rig.caller()
  ask('HELLO', '3')
  ask('CLIENT', 'TRACKING', 'ON')
  rig.client().ask('CLIENT', 'PAUSE', '100', 'WRITE')
  ask('MULTI')
  ask('GET', 'k')
  ask('XREAD', 'STREAMS', 'k', '0')
  ask('EVAL', '#!lua flags=no-writes\nreturn 2', '1', 'k')
  ask('NOSUCH')
  assert.match(String(ask('EXEC')), /EXECABORT/)
})
