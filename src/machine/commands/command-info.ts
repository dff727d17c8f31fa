// Reads the tables that describe commands, and joins a row with the command's functions to a spec.
//
// Each data type has such a table in its commands/info-table.ts, by the group of COMMAND DOCS. A row is:
//
//   name arity since flags ..., keys, categories, tips, traits
//     what the command does
//     how long it takes, unless that is O(1)
//
// Arity, flags, categories and tips are those of COMMAND INFO, and the texts those of COMMAND DOCS. Keys are
// written as a form, the word at which it begins, and flags:
//
//   key 1             word 1
//   two-keys 1        words 1 and 2
//   keys 1            word 1 and all after it
//   keys-but-last 1   the same without the last word
//   pairs 1           every second word
//   counted 1         as many as word 1 says, which are after it
//   counted-pairs 1   the same, with a value after each key
//   streams 1         the first half of the words after STREAMS, which is word 1 or a later one
//
// `categories` names those that do not follow from the flags and the group (`categoriesOf`). traits.ts explains
// the words after `traits`.

import type { Argv } from '../../base/argv.ts'
import { assert } from '../../base/assert.ts'
import { REDIS_8_LEVEL, SCRIPTING_LEVEL } from '../../base/level.ts'
import type {
  CommandFlag,
  CommandFunctions,
  CommandInfo,
  CommandSpec,
  KeySpec,
} from '../command.ts'
import { HASH_INFO } from '../hash/commands/info-table.ts'
import { KEY_INFO } from '../keys/commands/info-table.ts'
import { LIST_INFO } from '../list/commands/info-table.ts'
import { SCRIPT_INFO } from '../scripts/commands/info-table.ts'
import { SET_INFO } from '../set/commands/info-table.ts'
import { STREAM_INFO } from '../stream/commands/info-table.ts'
import { STRING_INFO } from '../string/commands/info-table.ts'
import { ZSET_INFO } from '../zset/commands/info-table.ts'
import { type CommandTraits, TRAITS } from './traits.ts'

/** The forms of keys in the table. */
const FORMS: Readonly<Record<string, KeySpec['find']>> = {
  key: { last: 0, step: 1, limit: 0 },
  'two-keys': { last: 1, step: 1, limit: 0 },
  keys: { last: -1, step: 1, limit: 0 },
  'keys-but-last': { last: -2, step: 1, limit: 0 },
  pairs: { last: -1, step: 2, limit: 0 },
  counted: 'counted',
  'counted-pairs': 'counted-pairs',
  streams: { last: -1, step: 1, limit: 2 },
}

function keySpec(form: string, from: number, flags: readonly string[]): KeySpec {
  const find = FORMS[form]
  assert(find !== undefined, () => `${form} is a form of keys`)
  const begin = form === 'streams' ? { keyword: 'STREAMS', startFrom: from } : { index: from }
  return { flags, begin, find }
}

/** One key, at word `index`. */
export function keyAt(index: number, ...flags: readonly string[]): readonly KeySpec[] {
  return [keySpec('key', index, flags)]
}

/** Every word from the first on is a key. */
export function keysFrom(index: number, ...flags: readonly string[]): readonly KeySpec[] {
  return [keySpec('keys', index, flags)]
}

function readTraits(names: readonly string[]): CommandTraits {
  const known: readonly string[] = TRAITS
  for (const word of names) assert(known.includes(word), () => `${word} is a trait`)
  return Object.fromEntries(names.map(word => [word, true]))
}

/** @param text the lines of one command */
function readRow(group: CommandInfo['group'], text: string): CommandInfo {
  const [head = '', summary = '', complexity = 'O(1)'] = text.split('\n  ')
  const [own = '', ...more] = head.split(', ')
  const [name = '', arity, since = '', ...flags] = own.split(' ')
  const keys: KeySpec[] = []
  const lists: { categories?: readonly string[]; tips?: readonly string[] } = {}
  let traits: CommandTraits = {}
  for (const [kind = '', ...words] of more.map(part => part.split(' '))) {
    if (kind === 'categories' || kind === 'tips') lists[kind] = words
    else if (kind === 'traits') traits = readTraits(words)
    else keys.push(keySpec(kind, Number(words[0]), words.slice(1)))
  }
  const info = { name, arity: Number(arity), flags: flags as CommandFlag[], keys, since }
  return { ...info, group, summary, complexity, ...lists, ...traits }
}

/** Reads a table. @returns its rows by full name, such as `xgroup|create` */
export function readTable(
  table: Readonly<Partial<Record<CommandInfo['group'], string>>>,
): ReadonlyMap<string, CommandInfo> {
  const rows = Object.entries(table).flatMap(([group, text]) =>
    text
      .trim()
      .split(/\n(?! )/)
      .map(lines => readRow(group as CommandInfo['group'], lines)),
  )
  return new Map(rows.map(row => [row.name, row]))
}

/** The rows of all commands of the state machine. */
export const MACHINE_COMMAND_INFO = readTable({
  ...HASH_INFO,
  ...KEY_INFO,
  ...LIST_INFO,
  ...SCRIPT_INFO,
  ...SET_INFO,
  ...STREAM_INFO,
  ...STRING_INFO,
  ...ZSET_INFO,
})

/** The command `name`, which must have a row. */
export function command<A>(name: string, functions: CommandFunctions<A>): CommandSpec<A> {
  const info = MACHINE_COMMAND_INFO.get(name)
  assert(info !== undefined, () => `${name} has a row in an info-table.ts`)
  return { ...info, ...functions }
}

/** Like `command`, for one that builds below SCRIPTING_LEVEL do not know. */
export function scriptingLevelCommand<A>(
  name: string,
  functions: CommandFunctions<A>,
): CommandSpec<A> {
  return command(name, { ...functions, level: () => SCRIPTING_LEVEL })
}

const redis8Names = new Set<string>()

/** Whether builds below REDIS_8_LEVEL have no command of this name, which is in lower case. */
export function isRedis8Name(name: string): boolean {
  return redis8Names.has(name)
}

/** Like `command`, for one that builds below REDIS_8_LEVEL do not know. */
export function redis8LevelCommand<A>(
  name: string,
  functions: CommandFunctions<A>,
): CommandSpec<A> {
  redis8Names.add(name)
  return command(name, { ...functions, level: () => REDIS_8_LEVEL })
}

/** Parses a command whose `apply` reads the words. */
export const asIs = (argv: Argv): Argv => argv

/** Parses a command that needs only its first word, a key. */
export const firstKey = (argv: Argv): string => argv.latin1(1)

/** Parses a subcommand that needs only its first word, a key. */
export const keyOfSub = (argv: Argv): string => argv.latin1(2)
