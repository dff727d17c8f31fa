// Valkey's global `server`, before and after its cluster version.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SERVER_ALIAS_LEVEL } from '../../../../src/base/level.ts'
import { runOf, withScripts } from '../../../support/scripts.ts'
import { Runner } from '../run.ts'
import { engine } from './rig.ts'

const MISSING = /nonexistent global variable 'server'/

function evaluate(level, text) {
  const r = new Runner(level)
  withScripts(r.machine)
  const run = runOf(text, ['1', 'k'])
  return r.run(...Array.from({ length: run.count }, (_, i) => run.bytes(i)))
}

test('the level of its entry decides whether a script has `server`, also if it is cached', () => {
  const text = "return server == redis and server.call('INCRBY', KEYS[1], 7)"
  assert.equal(evaluate(SERVER_ALIAS_LEVEL, text), 7)
  assert.match(evaluate(SERVER_ALIAS_LEVEL - 1, text), MISSING)
  assert.match(evaluate(SERVER_ALIAS_LEVEL, 'server = 1'), /readonly table/)
  assert.match(evaluate(SERVER_ALIAS_LEVEL, "getmetatable(_G).__index(1, 'server')"), MISSING)
})

test('a library may register by `server`, and cannot find out the level', () => {
  const load = (level, body) => engine.load(Buffer.from(`#!lua name=l\n${body}`), level)
  const body = "server.register_function('f', function() return 1 end)"
  assert.equal(load(SERVER_ALIAS_LEVEL, body).functions[0].name, 'f')
  assert.match(load(SERVER_ALIAS_LEVEL - 1, body).text, MISSING)
  for (const name of ['pcall', 'xpcall', 'coroutine', 'load', 'redis.server'])
    assert.match(load(SERVER_ALIAS_LEVEL, `local x = ${name}`).text, /nonexistent global/)
})
