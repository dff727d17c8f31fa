// Loading a library, and what its functions find afterwards.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../src/base/argv.ts'
import { LuaEngine } from '../../../../src/machine/lua/engine.ts'
import { libraryId } from '../../../../src/machine/lua/library.ts'
import type { ScriptHost } from '../../../../src/machine/lua/port.ts'
import { OK } from '../../../../src/machine/replies/reply.ts'
import { luaPort } from '../../../../src/system/lua.ts'
import { TEST_LIMITS } from '../../../support/scripts.ts'
import { plain } from '../run.ts'
import { engine, run } from './rig.ts'

const ONE = "redis.register_function('f', function() return 1 end)"
const HOST: ScriptHost = {
  call: () => OK,
  mayCall: () => true,
  log() {},
  seed: () => 1,
  replyBytesMax: () => 1 << 24,
}

const textOf = (body: string): Buffer => Buffer.from(`#!lua name=l\n${body}`)

function errorOf(body: string): string {
  const loaded = engine.load(textOf(body))
  return 'kind' in loaded ? loaded.text : 'none'
}

function call(body: string, on = engine, pauses = false) {
  const text = textOf(body)
  const script = { sha: libraryId(on.sha1(text)), text }
  const input = { argv: Argv.of('k', 'a'), from: 0, keyCount: 1, callee: 'f' }
  if (!pauses) return on.attempt(script, input, HOST, TEST_LIMITS)
  const slices = on.begin(script, input, HOST, TEST_LIMITS)
  let slice = slices.next()
  while (slice.done !== true) slice = slices.next()
  return slice.value
}

test('the top level of a library is bounded, and leaves the engine usable', () => {
  assert.match(errorOf('while true do end'), /more than 25000000 units of work/)
  assert.match(
    errorOf(`local t = {} for i = 1, 270000 do t[i] = i end ${ONE}`),
    /8388608 bytes of memory/,
  )
  assert.match(errorOf('local function f() return 1 + f() end f()'), /stack overflow/)
  assert.match(errorOf(`${ONE} --${'x'.repeat(1 << 20)}`), /longer than 1048576 bytes/)
  assert.match(
    errorOf(`redis.register_function(('x'):rep(257), function() end)`),
    /at most 256 bytes/,
  )
  assert.match(errorOf(`${ONE} ${ONE.replace("'f'", "'F'")}`), /already exists in the library/)
  assert.equal(errorOf(ONE), 'none')
})

test('a call has the same reply and work in any engine, whatever ran before', () => {
  const body = `local seen = {}
    redis.register_function('f', function(keys, args)
      for i = 1, 20000 do seen[#seen + 1] = i .. keys[1] end
      return {#seen, args[1], tostring(seen)}
    end)`
  const first = call(body)
  assert.deepEqual((plain(first?.reply ?? OK) as unknown[]).slice(0, 2), [20_000, 'a'])
  run('return 1')
  errorOf('while true do end')
  assert.deepEqual(call(body), first)
  assert.deepEqual(call(body, new LuaEngine(luaPort)), first)
  assert.deepEqual(call(body, engine, true), first)
})

test('a function cannot register another, nor change the globals', () => {
  const failure = (statement: string): string => {
    const body = `local register = redis.register_function register('f', function() ${statement} end)`
    return JSON.stringify(call(body)?.reply)
  }
  assert.match(failure("register('g', function() end)"), /only be called on FUNCTION LOAD/)
  assert.match(failure('string.rep = nil'), /readonly table/)
  assert.match(failure("rawset(_G, 'x', 1)"), /readonly table/)
})
