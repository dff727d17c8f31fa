// Scripts for tests of machines without a broker.

import { Argv } from '../../src/base/argv.ts'
import { replayPorts } from '../../src/broker/scripts/replay-ports.ts'
import type { RunLimits } from '../../src/machine/lua/limits.ts'
import { Machine } from '../../src/machine/machine.ts'
import { runCommand, TERMS } from '../../src/machine/scripts/script-run.ts'
import { luaPort } from '../../src/system/lua.ts'

/** Calls the command in ARGV. */
export const CALL = 'return redis.pcall(unpack(ARGV))'

/** An endless script ends soon. */
export const TEST_LIMITS: RunLimits = { work: 250e6, memoryBytes: 160 * 1024 * 1024 }

const shared = replayPorts(luaPort)

/** Lets `machine` run scripts, in the engine that all tests of the file share. */
export function withScripts(machine = new Machine()): Machine {
  machine.scriptPorts = shared
  return machine
}

export function shaOf(text: string): string {
  return luaPort.sha1(Buffer.from(text))
}

/** The command that a leader proposes for `EVAL text …words` if the shard does not have the text. */
export function runOf(
  text: string,
  words: readonly string[],
  terms = 0,
  rules = '',
  limits: RunLimits | null = TEST_LIMITS,
): Argv {
  const run = { terms: terms | TERMS.KEEPS, rules, sha: shaOf(text), text: Buffer.from(text) }
  return runCommand({ ...run, ...(limits && { limits }) }, Argv.of('EVAL', text, ...words)) as Argv
}
