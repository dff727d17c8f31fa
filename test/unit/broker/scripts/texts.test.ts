// Which scripts a node and its shards know, and when a text goes into the log.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { limits } from '../../../../src/base/limits.ts'
import { shaOf } from '../../../support/scripts.ts'
import { ScriptRig } from './rig.ts'

const TEXT = "return 'a text that is long enough to be found'"
const SHA = shaOf(TEXT)
const REPLY = 'a text that is long enough to be found'
const NO_SCRIPT = '!NOSCRIPT No matching script. Please use EVAL.'

/** A standalone node whose shard has the script, and keeps its commands until the test runs them. */
function knowing() {
  const rig = new ScriptRig({ clusterEnabled: false })
  const caller = rig.caller()
  for (let i = 0; i < 2; i += 1) caller.ask('EVAL', TEXT, '0')
  rig.shard().manual = true
  /** Sends EVAL. @returns whether its entry has the text */
  const carries = (): boolean => {
    caller.client.send('EVAL', TEXT, '0')
    return rig.shard().queue.at(-1)?.payload?.includes(TEXT) === true
  }
  return { rig, caller, carries }
}

test('EVAL of a text that the shard has is proposed without it', () => {
  const { rig, caller, carries } = knowing()
  assert.equal(carries(), false)
  rig.settle()
  assert.equal(caller.heard().at(-1), REPLY)
})

test('EVAL behind a SCRIPT FLUSH that is not applied yet carries its text', () => {
  const { rig, caller, carries } = knowing()
  rig.client().send('SCRIPT', 'FLUSH')
  assert.equal(carries(), true)
  rig.settle()
  assert.equal(caller.heard().at(-1), REPLY)
})

test('EVAL behind new texts that take its place carries its text, until these are applied', () => {
  const { rig, caller, carries } = knowing()
  const other = rig.client()
  for (let i = 0; i < limits.evaluatedScriptsMax; i += 1) other.send('EVAL', `return ${i}`, '0')
  assert.equal(carries(), true)
  rig.settle()
  assert.equal(caller.heard().at(-1), REPLY)
  const later = [1, 2, 3].map(() => [carries(), rig.settle()][0])
  assert.deepEqual(later, [true, true, false])
})

test('a leader of a new term carries the text until it has applied the entries of the others', () => {
  const { rig, carries } = knowing()
  rig.shard().term += 1
  assert.deepEqual([carries(), carries()], [true, true])
  rig.settle()
  assert.equal(carries(), false)
})

test('texts of EVAL are forgotten by their last run, and loaded ones stay', () => {
  const { ask } = new ScriptRig({ clusterEnabled: false }).caller()
  ask('SCRIPT', 'LOAD', TEXT)
  for (let i = 0; i < limits.evaluatedScriptsMax; i += 1) ask('EVAL', `return ${i}`, '0')
  ask('EVALSHA', shaOf('return 0'), '0')
  ask('EVAL', 'return -1', '0')
  const shas = [SHA, shaOf('return 0'), shaOf('return 1'), shaOf('return 2')]
  assert.deepEqual(ask('SCRIPT', 'EXISTS', ...shas), [1, 1, 0, 1])
  assert.match(String(ask('INFO')), /number_of_cached_scripts:501\r.*evicted_scripts:1\r/s)
  assert.deepEqual(
    [ask('SCRIPT', 'SHOW', SHA), ask('SCRIPT', 'SHOW', shas[2] ?? '')],
    [TEXT, NO_SCRIPT],
  )
})

test('the bytes of kept texts are bounded', () => {
  const rig = new ScriptRig({ clusterEnabled: false })
  const { ask } = rig.caller()
  const large = (i: number) => `return ${i} --${'x'.repeat(1_000_000)}`
  for (let i = 0; i < 20; i += 1) assert.equal(ask('EVAL', large(i), '0'), i)
  assert.equal(rig.shard().machine.scripts.size, 16)
  const replies = Array.from({ length: 34 }, (_, i) => String(ask('SCRIPT', 'LOAD', large(i))))
  assert.equal(
    replies.findIndex(reply => reply.startsWith('!ERR the loaded scripts')),
    33,
  )
  assert.match(String(ask('EVAL', large(0).repeat(2), '0')), /^!ERR the script is longer/)
})

test('in a cluster a script that one node knows runs in each shard that it comes to lead', () => {
  const rig = new ScriptRig()
  const { ask } = rig.caller()
  rig.shard(1).isLeader = false
  assert.equal(ask('SCRIPT', 'LOAD', TEXT), SHA)
  assert.deepEqual(ask('SCRIPT', 'EXISTS', SHA), [1])
  assert.equal(ask('EVALSHA', SHA, '0'), REPLY)
  for (const [id, key] of [
    [1, '{b}'],
    [3, '{a}'],
  ] as const) {
    rig.shard(id).isLeader = true
    assert.equal(ask('EVALSHA', SHA, '1', key), REPLY)
    assert.equal(rig.shard(id).machine.scripts.size, 1)
  }
  assert.equal(ask('SCRIPT', 'FLUSH'), '+OK')
  assert.deepEqual(
    [ask('EVALSHA', SHA, '1', '{a}'), ask('EVALSHA', SHA, '0')],
    [NO_SCRIPT, NO_SCRIPT],
  )
})

test('in a pipeline EVALSHA finds the text of an EVAL for another shard', () => {
  const rig = new ScriptRig()
  const { client, heard } = rig.caller()
  rig.shard(3).isLeader = true
  rig.shard(1).manual = true
  client.send('EVAL', TEXT, '1', '{b}')
  client.send('EVALSHA', SHA, '1', '{a}')
  rig.settle()
  assert.deepEqual(heard(), [REPLY, REPLY])
})

test('SCRIPT LOAD is answered when all shards that the node leads have the script', () => {
  const rig = new ScriptRig()
  const { client, heard } = rig.caller()
  rig.shard(3).isLeader = true
  rig.shard(3).manual = true
  client.send('SCRIPT', 'LOAD', TEXT)
  assert.deepEqual(heard(), [])
  rig.settle(3)
  assert.deepEqual(heard(), [SHA])
  assert.deepEqual(
    [1, 2, 3].map(id => rig.shard(id).machine.scripts.size),
    [1, 0, 1],
  )
})

test('below their level scripts are refused, and nothing is proposed', () => {
  const rig = new ScriptRig({ level: 4 })
  const { ask } = rig.caller()
  for (const words of [
    ['EVAL', TEXT, '1', '{b}'],
    ['SCRIPT', 'LOAD', TEXT],
  ])
    assert.match(String(ask(...words)), /^!ERR .*upgrade/)
  assert.equal(ask('SCRIPT', 'FLUSH'), '+OK')
  assert.equal(rig.shard().applied, 0)
})
