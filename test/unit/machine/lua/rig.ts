// Runs scripts on an engine alone, against a host that a test chooses.

import { Argv } from '../../../../src/base/argv.ts'
import { LuaEngine, type ScriptOutcome } from '../../../../src/machine/lua/engine.ts'
import { REPLY_BYTES_MAX } from '../../../../src/machine/lua/limits.ts'
import type { ScriptHost } from '../../../../src/machine/lua/port.ts'
import { OK } from '../../../../src/machine/replies/reply.ts'
import { luaPort } from '../../../../src/system/lua.ts'

export const engine = new LuaEngine(luaPort)

export type Options = {
  engine?: LuaEngine
  keys?: readonly string[]
  args?: readonly (string | Uint8Array)[]
  host?: Partial<ScriptHost>
  workMax?: number
}

export function scriptOf(source: string) {
  const text = Buffer.from(source, 'latin1')
  return { sha: luaPort.sha1(text), text }
}

/** @param source one character for each byte */
export function run(source: string, options: Options = {}): ScriptOutcome {
  const { keys = [], args = [] } = options
  const host = {
    call: () => OK,
    mayCall: () => true,
    log: () => {},
    seed: () => 0,
    replyBytesMax: () => REPLY_BYTES_MAX,
    ...options.host,
  }
  const input = { argv: Argv.from([...keys, ...args]), from: 0, keyCount: keys.length }
  return (options.engine ?? engine).run(scriptOf(source), input, host, options.workMax)
}
