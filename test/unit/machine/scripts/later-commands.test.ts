// A script in an entry below cluster version 8 gets the answers that builds without its commands have given.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { EXTENTS_LEVEL, type Level, REDIS_8_LEVEL, UNDO_LEVEL } from '../../../../src/base/level.ts'
import { CALL, runOf, withScripts } from '../../../support/scripts.ts'
import { Runner } from '../run.ts'

function run(level: Level, text: string, words: readonly string[]): unknown {
  const runner = new Runner(level)
  withScripts(runner.machine)
  const argv = runOf(text, ['0', ...words])
  return runner.run(...Array.from({ length: argv.count }, (_, i) => argv.bytes(i)))
}

test('a later command is as unknown as one that never existed', () => {
  const mayCall = 'return {pcall(redis.acl_check_cmd, unpack(ARGV))}'
  for (const text of [CALL, mayCall])
    for (const words of [['h', 'FIELDS', '1', 'a'], []])
      assert.deepEqual(
        run(UNDO_LEVEL, text, ['HTTL', ...words]),
        run(UNDO_LEVEL, text, ['NONE', ...words]),
      )
  assert.deepEqual(run(REDIS_8_LEVEL, CALL, ['HTTL', 'h', 'FIELDS', '1', 'a']), [-2])
})

test('DUMP in a script has the format of its entry, whatever the node knows of the cluster', () => {
  const text = "redis.call('SET', 'k', 'v') return redis.call('DUMP', 'k')"
  for (const [level, known, head] of [
    [UNDO_LEVEL, REDIS_8_LEVEL, 'SLD'],
    [REDIS_8_LEVEL, UNDO_LEVEL, '\x00\x01v'],
  ] as const) {
    const runner = new Runner(level)
    withScripts(runner.machine).clusterLevel = () => known
    const argv = runOf(text, ['0'])
    const words = Array.from({ length: argv.count }, (_, i) => argv.bytes(i))
    assert.equal(String(runner.run(...words)).slice(0, 3), head)
  }
})

test('XINFO STORAGE is unknown to a script below cluster version 9, and refused from then on', () => {
  const mayCall = 'return {pcall(redis.acl_check_cmd, unpack(ARGV))}'
  for (const text of [CALL, mayCall])
    for (const key of [['s'], []])
      assert.deepEqual(
        run(REDIS_8_LEVEL, text, ['XINFO', 'STORAGE', ...key]),
        run(REDIS_8_LEVEL, text, ['XINFO', 'NONE', ...key]),
      )
  const refusal = run(EXTENTS_LEVEL, CALL, ['XINFO', 'STORAGE', 's'])
  assert.match(JSON.stringify(refusal), /not allowed from script/)
})

test('no script can call what only leaders propose', () => {
  for (const words of [
    ['slotcast.close', 's', '0123456789abcdef', '1'],
    ['slotcast.rewrite', 's', 'name'],
    ['slotcast.arrive', 's', '1', 'ALL'],
    ['slotcast.refill', '{s}:@tenant:a', '1-0', '1'],
  ])
    assert.deepEqual(run(EXTENTS_LEVEL, CALL, words), run(EXTENTS_LEVEL, CALL, ['NONE']))
})

test('below cluster version 15, a script gets what earlier builds say about rules and options for jobs', () => {
  const call = (line: string): string => JSON.stringify(run(14, CALL, line.split(' ')))
  assert.match(call('XADD q EVERY tick 5 * data 1'), /must be at least 100 ms, or five cron/)
  assert.match(call('XGROUP REDRIVE q g CURSOR 0'), /syntax error/)
  assert.match(call('XJOB GET q ID a GROUP g'), /Wrong number of args/)
  assert.match(call('XADD q EVERY tick 5m * data 1'), /^"\d+-0"$/)
})
