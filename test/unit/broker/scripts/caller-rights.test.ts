// The commands of a script obey the rights of its caller.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../src/base/argv.ts'
import { replayPorts } from '../../../../src/broker/scripts/replay-ports.ts'
import { Machine } from '../../../../src/machine/machine.ts'
import { luaPort } from '../../../../src/system/lua.ts'
import { CALL, withScripts } from '../../../support/scripts.ts'
import { ScriptRig } from './rig.ts'

const TENANT = ['+@all', '-@dangerous', '~app:*', '%R~shared:*', '&app:*']

function denied(what: string): string {
  return `!ERR ACL failure in script: User app has no permissions to ${what}`
}

test('a tenant uses its own keys and channels in a script, and nothing else', () => {
  const rig = new ScriptRig({ clusterEnabled: false })
  rig.caller().ask('MSET', 'secret', 's', 'shared:k', 'v')
  const { ask, call } = rig.caller(...TENANT)
  const cases: readonly (readonly [string, unknown])[] = [
    ['SET app:undeclared 1', '+OK'],
    ['GET shared:k', 'v'],
    ['PUBLISH app:news m', 0],
    ['GET secret', denied("access the 'secret' key")],
    ['DEL shared:k', denied("access the 'shared:k' key")],
    ['COPY secret app:mine', denied("access the 'secret' key")],
    ['MEMORY USAGE secret', denied("access the 'secret' key")],
    ['XREAD STREAMS app:s secret 0 0', denied("access the 'secret' key")],
    ['PUBLISH news m', denied("access the 'news' channel")],
    ['SPUBLISH news m', denied("access the 'news' channel")],
    ['FLUSHALL', denied("run the 'flushall' command")],
    ['KEYS *', denied("run the 'keys' command")],
    ['ACL SETUSER app ~*', '!ERR This Redis command is not allowed from script'],
    ['slotcast.bury secret', '!ERR Unknown Redis command called from script'],
  ]
  for (const [line, reply] of cases)
    assert.deepEqual(call('app:k', ...line.split(' ')), reply, line)
  assert.match(String(call('secret', 'PING')), /^!NOPERM/)
  assert.match(
    String(ask('slotcast.script', '4', '', 'sha', CALL, '0', 'GET', 'secret')),
    /unknown command/,
  )
  const asks =
    "return {redis.acl_check_cmd('GET', 'app:k') and 1 or 0, redis.acl_check_cmd('SAVE') and 1 or 0}"
  assert.deepEqual(ask('EVAL', asks, '0'), [1, 0])
  const log = rig.caller().ask('ACL', 'LOG', '2') as unknown[][]
  assert.deepEqual(log[1]?.slice(2, 10), [
    'reason',
    'command',
    'context',
    'lua',
    'object',
    'keys',
    'username',
    'app',
  ])
})

test('rights hold in a transaction as of EXEC, on a follower, and for a script without keys', () => {
  const rig = new ScriptRig()
  const { ask, call } = rig.caller('+@all', '~{b}*', '~{a}:mine', '(+get ~{a}:read)')
  ask('MULTI')
  call('{b}', 'SET', '{b}1', 'v')
  ask('EVAL', CALL, '0', 'PUBLISH', 'news', 'm')
  rig.client().send('ACL', 'SETUSER', 'app', '-set')
  rig.broker.flush()
  assert.deepEqual(ask('EXEC'), [
    denied("run the 'set' command"),
    denied("access the 'news' channel"),
  ])
  ask('READONLY')
  const read = (key: string) => ask('EVAL_RO', CALL, '1', '{a}:mine', 'GET', key)
  assert.deepEqual(
    [read('{a}:read'), read('{a}:other')],
    [null, denied("access the '{a}:other' key")],
  )
})

test('a replica that knows no user refuses the same commands', () => {
  const rig = new ScriptRig({ clusterEnabled: false })
  const { client } = rig.caller(...TENANT)
  rig.shard().manual = true
  for (const key of ['app:k', 'secret']) client.send('EVAL', CALL, '0', 'SET', key, 'v')
  const follower = withScripts(new Machine())
  for (const [i, { payload }] of rig.shard().queue.entries())
    follower.apply(payload as Buffer, i + 1, null)
  rig.settle()
  assert.equal(follower.size, 1)
  assert.equal(follower.checksum(), rig.shard().machine.checksum())
})

test('the steps of a question do not depend on earlier runs', () => {
  const { rightsOf } = replayPorts(luaPort)
  const steps = (): number => {
    const rights = rightsOf('app ~a:* ~b:* ~c:* +@all')
    assert.equal(rights.denial('get', Argv.of('GET', 'c:1')), null)
    return rights.steps
  }
  assert.deepEqual([steps(), steps()], [3, 3])
})
