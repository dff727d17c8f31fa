// EVAL and its like as clients send them, and the commands that a leader proposes for scripts.
//
// None of them has `apply`. A client's words never stand in the log: the broker adds the terms on which the script runs
// (scripts/script-run.ts), and scripts/script-runner.ts applies that.

import type { Argv } from '../../../base/argv.ts'
import { SCRIPTING_LEVEL } from '../../../base/level.ts'
import { limits } from '../../../base/limits.ts'
import type { CommandInfo, CommandSpec } from '../../command.ts'
import { command, redis8LevelCommand } from '../../commands/command-info.ts'
import { parseInteger } from '../../integers.ts'
import { TEXT_BYTES_MAX } from '../../lua/limits.ts'
import { type ErrorReply, fail, notInteger } from '../../replies/reply.ts'

export const noScript = fail('NOSCRIPT No matching script. Please use EVAL.')
export const noFunction = fail('ERR Function not found')
export const scriptTooLong = fail(`ERR the script is longer than ${TEXT_BYTES_MAX} bytes`)
export const tooManyScripts = fail(
  `ERR the loaded scripts would take more than ${limits.loadedScriptsBytesMax} bytes: use EVAL, or SCRIPT FLUSH`,
)
const tooManyKeys = fail("ERR Number of keys can't be greater than number of args")
const badKeyCount = fail('ERR Bad number of keys provided')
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

function parseCall(argv: Argv): number | ErrorReply {
  const count = parse(argv)
  return count === notInteger ? badKeyCount : count
}

const level = () => SCRIPTING_LEVEL

/** By bits: 1 it names a SHA-1, 2 it only reads. */
export const evalCommands: readonly CommandSpec[] = [
  command('eval', { parse: parseWithText, level }),
  command('evalsha', { parse, level }),
  command('eval_ro', { parse: parseWithText, level }),
  command('evalsha_ro', { parse, level }),
]

const fcall = redis8LevelCommand('fcall', { parse: parseCall })
export const fcallReadOnly = redis8LevelCommand('fcall_ro', { parse: parseCall })
export const fcallCommands: readonly CommandSpec[] = [fcall, fcallReadOnly]

export function isFcall(info: CommandInfo): boolean {
  return info === fcall || info === fcallReadOnly
}

/** Whether it is one of `evalCommands` or `fcallCommands`. */
export function isEval(info: CommandInfo): boolean {
  return info.group === 'scripting' && (info.name.startsWith('eval') || isFcall(info))
}

export const runScript = command('slotcast.script', {})
/** `slotcast.script-load sha text` */
export const loadScript = command('slotcast.script-load', {})
export const flushScripts = command('slotcast.script-flush', {})
