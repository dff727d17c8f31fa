// EVAL and its like as clients send them, and the commands that a leader proposes for scripts.
//
// None of them has `apply`. A client's words never stand in the log: the broker adds the terms on which the script runs
// (scripts/script-run.ts), and scripts/script-runner.ts applies that.

import type { Argv } from '../../../base/argv.ts'
import { SCRIPTING_LEVEL } from '../../../base/level.ts'
import { limits } from '../../../base/limits.ts'
import type { CommandInfo, CommandSpec } from '../../command.ts'
import { command } from '../../commands/facts.ts'
import { parseInteger } from '../../integers.ts'
import { TEXT_BYTES_MAX } from '../../lua/limits.ts'
import { type ErrorReply, fail, notInteger } from '../../replies/reply.ts'

export const noScript = fail('NOSCRIPT No matching script. Please use EVAL.')
export const scriptTooLong = fail(`ERR the script is longer than ${TEXT_BYTES_MAX} bytes`)
export const tooManyScripts = fail(
  `ERR the loaded scripts would take more than ${limits.loadedScriptsBytesMax} bytes: use EVAL, or SCRIPT FLUSH`,
)
const tooManyKeys = fail("ERR Number of keys can't be greater than number of args")
const negativeKeys = fail("ERR Number of keys can't be negative")

/** @returns the number of keys */
function parse(argv: Argv): number | ErrorReply {
  const count = parseInteger(argv, 2)
  if (count === null) return notInteger
  if (count > argv.count - 3) return tooManyKeys
  return count < 0 ? negativeKeys : Number(count)
}

function parseWithText(argv: Argv): number | ErrorReply {
  return argv.length(1) > TEXT_BYTES_MAX ? scriptTooLong : parse(argv)
}

const level = () => SCRIPTING_LEVEL

/** By bits: 1 it names a SHA-1, 2 it only reads. */
export const evalCommands: readonly CommandSpec[] = [
  command('eval', { parse: parseWithText, level }),
  command('evalsha', { parse, level }),
  command('eval_ro', { parse: parseWithText, level }),
  command('evalsha_ro', { parse, level }),
]

/** Whether it is one of `evalCommands`. */
export function isEval(facts: CommandInfo): boolean {
  return facts.group === 'scripting' && facts.name.startsWith('eval')
}

export const runScript = command('slotcast.script', {})
/** Its words: SHA-1, text. */
export const loadScript = command('slotcast.script-load', {})
export const flushScripts = command('slotcast.script-flush', {})
