// One run of a script as a command of the log: the client's keys and arguments, and the terms that the leader has set.
//
//   slotcast.script  terms  rules  sha  text  numkeys  key ...  argument ...
//
// A call of a function has the word of callee.ts as its `sha`, and the library as its text.
// The terms and the rules are all that a run depends on beside the shard's state.

import { Argv } from '../../base/argv.ts'
import { assert } from '../../base/assert.ts'
import { parseMultibulk } from '../../base/multibulk.ts'
import type { CommandSpec } from '../command.ts'
import { parseInteger } from '../integers.ts'
import type { ScriptInput } from '../lua/interpreter.ts'
import { type RunLimits, SCRIPT_MEMORY_BYTES, SCRIPT_WORK } from '../lua/limits.ts'
import { calleeName, isCallee } from './callee.ts'
import { evalCommands, fcallCommands, runScript } from './commands/scripts.ts'

/** The terms of a run, as bits. The lowest two say which of `evalCommands` the client sent. */
export const TERMS = {
  BY_SHA: 1,
  READ_ONLY: 2,
  /** The command has the text. Otherwise the shard's table must have it. */
  HAS_TEXT: 4,
  /** The text is added to the shard's table. */
  KEEPS: 8,
  /** The cluster has slots, so all keys must have the slot of the first one. */
  SLOTS: 16,
  MEMORY_FULL: 32,
  DISK_FULL: 64,
} as const

/**
 * The higher bits of the terms have the limits of the run: 20 bits for millions of units of work, and then MiB of
 * memory. 0: the usual limit. Below UNDO_LEVEL they are 0.
 */
const WORK_FACTOR = 2 ** 7
const MEMORY_FACTOR = 2 ** 27
const MILLION = 1_000_000
const MIB = 1024 * 1024

/** Positions of the words. */
export const WORD = { TERMS: 1, RULES: 2, SHA: 3, TEXT: 4, KEY_COUNT: 5, KEYS: 6 } as const

export type ScriptRun = {
  readonly terms: number
  /** The caller's name and rights (`ScriptPorts.rightsOf`), as latin1 text; '': it may do everything. */
  readonly rules: string
  readonly sha: string
  /** Null: the shard has it. */
  readonly text: Buffer | null
  readonly limits?: RunLimits | undefined
}

const CRLF = '\r\n'

/**
 * @param asked EVAL or its like, whose number of keys is valid
 * @returns the command for the log; null: it has too many words or bytes
 */
export function runCommand(run: ScriptRun, asked: Argv): Argv | null {
  const { terms, rules, sha, text, limits } = run
  const work = Math.ceil((limits?.work ?? 0) / MILLION) * WORK_FACTOR
  const memory = Math.ceil((limits?.memoryBytes ?? 0) / MIB) * MEMORY_FACTOR
  const all = String((text === null ? terms : terms | TERMS.HAS_TEXT) + work + memory)
  return withHead([runScript.name, all, rules, sha], text, asked, 2)
}

/**
 * A command of `args`, `text`, and the words of `rest` from `first` on. These are copied in one piece, since there may
 * be hundreds of thousands.
 *
 * @returns null: it has too many words or bytes
 */
function withHead(
  args: readonly string[],
  text: Buffer | null,
  rest: Argv,
  first: number,
): Argv | null {
  let head = `*${args.length + 1 + rest.count - first}${CRLF}`
  for (const arg of args) head += `$${arg.length}${CRLF}${arg}${CRLF}`
  head += `$${text?.length ?? 0}${CRLF}`
  const restAt = head.length + (text?.length ?? 0)
  const bytes = Buffer.allocUnsafe(restAt + rest.end - rest.to(first - 1))
  bytes.write(head, 0, 'latin1')
  text?.copy(bytes, head.length)
  rest.buffer.copy(bytes, restAt, rest.to(first - 1), rest.end)
  const argv = new Argv()
  argv.database = rest.database
  return parseMultibulk(argv, bytes, 0, bytes.length) > 0 ? argv : null
}

export function keyCountOf(run: Argv): number {
  return Number(parseInteger(run, WORD.KEY_COUNT))
}

export function termsOf(run: Argv): number {
  return Number(parseInteger(run, WORD.TERMS)) & (WORK_FACTOR - 1)
}

export function limitsOf(run: Argv): RunLimits {
  const all = Number(parseInteger(run, WORD.TERMS))
  const work = Math.floor((all % MEMORY_FACTOR) / WORK_FACTOR) * MILLION
  const memoryBytes = Math.floor(all / MEMORY_FACTOR) * MIB
  return { work: work || SCRIPT_WORK.usual, memoryBytes: memoryBytes || SCRIPT_MEMORY_BYTES.usual }
}

export function callsFunction(run: Argv): boolean {
  return isCallee(run.length(WORD.SHA))
}

export function inputOf(run: Argv): ScriptInput {
  const callee = callsFunction(run) ? calleeName(run.key(WORD.SHA)) : undefined
  return { argv: run, from: WORD.KEYS, keyCount: keyCountOf(run), callee }
}

/** The command that the client sent. */
export function askedCommand(run: Argv): CommandSpec {
  const terms = termsOf(run)
  if (callsFunction(run))
    return fcallCommands[(terms & TERMS.READ_ONLY) === 0 ? 0 : 1] as CommandSpec
  return evalCommands[terms & (TERMS.BY_SHA | TERMS.READ_ONLY)] as CommandSpec
}

/** The words that the client sent, for logs. A text that the shard had is shown as its SHA-1. Other commands stay. */
export function askedWords(argv: Argv): Argv {
  if (!argv.is(0, 'SLOTCAST.SCRIPT')) return argv
  const terms = termsOf(argv)
  const hasText = (terms & (TERMS.BY_SHA | TERMS.HAS_TEXT)) === TERMS.HAS_TEXT
  const script = callsFunction(argv)
    ? Buffer.from(calleeName(argv.key(WORD.SHA)), 'latin1')
    : argv.bytes(hasText ? WORD.TEXT : WORD.SHA)
  const asked = withHead([askedCommand(argv).name], script, argv, WORD.KEY_COUNT)
  assert(asked !== null, 'a command is shorter than its run')
  return asked
}
