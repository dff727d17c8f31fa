// The module that can pause does what the fast one does.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../src/base/argv.ts'
import { SLICE_WORK } from '../../../../src/machine/lua/limits.ts'
import { OK } from '../../../../src/machine/replies/reply.ts'
import { randomScript } from '../../../sim/lua-grammar.ts'
import { Prng } from '../../../sim/prng.ts'
import { ATTACKS } from './attacks.ts'
import { engine, run, scriptOf } from './rig.ts'

const HOST = {
  call: () => OK,
  mayCall: () => true,
  log() {},
  seed: () => 0,
  replyBytesMax: () => 2 ** 24,
}
const NO_INPUT = { argv: Argv.from([]), from: 0, keyCount: 0 }

function inSlices(source, work = 250e6) {
  const slices = engine.begin(scriptOf(source), NO_INPUT, HOST, { work, memoryBytes: 2 ** 26 })
  for (let pauses = 0; ; pauses += 1) {
    const { done, value } = slices.next()
    if (done) return { outcome: value, pauses }
  }
}

test('random scripts give the same reply and count the same work, wherever they pause', () => {
  const random = new Prng('pauses')
  for (let i = 0; i < 150; i += 1) {
    // The first slice ends soon after this loop.
    const loops = Math.floor((SLICE_WORK - random.below(40_000)) / 6)
    const source = `for _ = 1, ${loops} do end ${randomScript(random)}`
    const { outcome, pauses } = inSlices(source)
    const expected = run(source)
    if (outcome.isStopped) continue
    assert.deepEqual(outcome, expected, source)
    assert.ok(pauses > 0 || expected.work < 1.1 * SLICE_WORK, source)
  }
})

test('a run pauses at the bottom of the deepest stacks that Lua allows', () => {
  const bottom = "for i = 1, 1e6 do end local _ = ('a'):rep(490):match(('a?'):rep(490))"
  for (const nested of [
    "('a'):gsub('a', function() f(n - 1) end)",
    'assert(pcall(f, n - 1))',
    'table.sort({1, 2}, function() f(n - 1) end)',
    'coroutine.wrap(f)(n - 1)',
    'setmetatable({}, {__index = function() f(n - 1) end}).x',
  ]) {
    // The first call goes as deep as Lua lets it.
    const source = `local function f(n) if n == 0 then ${bottom} return end local _ = ${nested} end
      local _, text = pcall(f, 1e4) f(190) return text:sub(-16)`
    const { outcome, pauses } = inSlices(source)
    assert.deepEqual(outcome, run(source), nested)
    assert.ok(pauses >= 3, nested)
  }
})

test('a script that tries to hold its node pauses, unless it stays in one function of the host', () => {
  const unpaused = Object.keys(ATTACKS).filter(name => {
    const { outcome, pauses } = inSlices(ATTACKS[name], 12e6)
    assert.ok(outcome.isStopped, name)
    return pauses === 0
  })
  assert.deepEqual(unpaused, ['loop in a reader'])
})

test('JSON and MessagePack pause within one call, while other runs use them too', () => {
  const table = "local t = {} for i = 1, 8e3 do t[i] = {id = i, list = {i / 3, 'a\\n' .. i}} end"
  const scripts = [
    'cjson.encode(select(2, pcall(cjson.decode, cjson.encode(t))))',
    'cjson.encode(t)',
    'cmsgpack.pack(cmsgpack.unpack(cmsgpack.pack(t)))',
  ].map(text => `${table} return redis.sha1hex(${text})`)
  const limits = { work: 250e6, memoryBytes: 2 ** 26 }
  const runs = scripts.map(source => ({
    source,
    slices: engine.begin(scriptOf(source), NO_INPUT, HOST, limits),
    pauses: 0,
  }))
  while (runs.some(({ outcome }) => outcome === undefined))
    for (const each of runs.filter(({ outcome }) => outcome === undefined)) {
      const { done, value } = each.slices.next()
      if (done) each.outcome = value
      else each.pauses += 1
    }
  for (const { source, outcome, pauses } of runs) {
    assert.deepEqual(outcome, run(source))
    assert.equal(outcome.reply.kind, 'bulk')
    assert.ok(pauses > (0.8 * outcome.work) / SLICE_WORK - 1, `${pauses} pauses in ${outcome.work}`)
  }
})
