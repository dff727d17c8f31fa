// Runs random scripts, and sums up all that replicas must agree on.

import { createHash } from 'node:crypto'
import type { Argv } from '../../../../src/base/argv.ts'
import type { LuaEngine } from '../../../../src/machine/lua/engine.ts'
import { bulk } from '../../../../src/machine/replies/reply.ts'
import { toWire } from '../../../compat/conformance/wire.ts'
import { randomScript } from '../../../sim/lua-grammar.ts'
import { Prng } from '../../../sim/prng.ts'
import { run } from './rig.ts'

const { LUA_SCRIPTS = '100' } = process.env
const random = new Prng('lua')
const calls = [`redis.call('echo', seen)`]

/** The deepest stack that a script can make the host use: nested C calls, and a codec at its bound in them. */
const DEEPEST = `local t = {} t.a = t
local function f(n)
  if n == 0 then return {select(2, pcall(cjson.encode, t)), select(2, pcall(cmsgpack.unpack, ('\\129\\1'):rep(2000)))} end
  return select(2, pcall(f, n - 1))
end
return {f(35), f(190)}`

export const SCRIPTS = [
  DEEPEST,
  `local t = {} for i = 1, 6 do t[i] = ('x'):rep(1000):rep(1000) .. i end return tostring({})`,
  `for i = 1, 1e9 do redis.call('echo', tostring({}) .. math.sin(i)) end`,
  ...Array.from({ length: Number(LUA_SCRIPTS) }, () => randomScript(random, { calls })),
]

/** A hash of the commands, the reply and the work of a run. */
export function sumOf(source: string, engine: LuaEngine): string {
  const hash = createHash('sha1')
  const call = (argv: Argv) => {
    hash.update(argv.buffer.subarray(argv.start, argv.end))
    return bulk(argv.bytes(1))
  }
  const { reply, work } = run(source, { engine, host: { call }, workMax: 40_000_000 })
  return hash.update(JSON.stringify([toWire(reply, 3), work])).digest('hex')
}
