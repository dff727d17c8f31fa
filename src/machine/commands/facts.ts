// Makes commands of what they do and of their facts, which facts-table.ts has.

import type { Argv } from '../../base/argv.ts'
import { assert } from '../../base/assert.ts'
import { SCRIPTING_LEVEL } from '../../base/level.ts'
import type {
  CommandFlag,
  CommandFunctions,
  CommandInfo,
  CommandSpec,
  KeySpec,
} from '../command.ts'
import { HASH_FACTS } from '../hash/commands/hash-facts.ts'
import { ZSET_FACTS } from '../zset/commands/zset-facts.ts'
import { FACTS_TABLE } from './facts-table.ts'

/** The forms of keys in the table. */
const FORMS: Readonly<Record<string, KeySpec['find']>> = {
  key: { last: 0, step: 1, limit: 0 },
  'two-keys': { last: 1, step: 1, limit: 0 },
  keys: { last: -1, step: 1, limit: 0 },
  'keys-but-last': { last: -2, step: 1, limit: 0 },
  pairs: { last: -1, step: 2, limit: 0 },
  counted: 'counted',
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

/** @param text the lines of one command */
function readFacts(group: CommandInfo['group'], text: string): CommandInfo {
  const [head = '', summary = '', complexity = 'O(1)'] = text.split('\n  ')
  const [own = '', ...more] = head.split(', ')
  const [name = '', arity, since = '', ...flags] = own.split(' ')
  const keys: KeySpec[] = []
  const lists: { categories?: readonly string[]; tips?: readonly string[] } = {}
  for (const [kind = '', ...words] of more.map(part => part.split(' '))) {
    if (kind === 'categories' || kind === 'tips') lists[kind] = words
    else keys.push(keySpec(kind, Number(words[0]), words.slice(1)))
  }
  const facts = { name, arity: Number(arity), flags: flags as CommandFlag[], keys, since }
  return { ...facts, group, summary, complexity, ...lists }
}

/**
 * Reads a table in the format of facts-table.ts.
 *
 * @returns the facts by full name, such as `xgroup|create`
 */
export function readTable(
  table: Readonly<Partial<Record<CommandInfo['group'], string>>>,
): ReadonlyMap<string, CommandInfo> {
  const facts = Object.entries(table).flatMap(([group, text]) =>
    text
      .trim()
      .split(/\n(?! )/)
      .map(lines => readFacts(group as CommandInfo['group'], lines)),
  )
  return new Map(facts.map(one => [one.name, one]))
}

export const FACTS = readTable({ ...FACTS_TABLE, hash: HASH_FACTS, 'sorted-set': ZSET_FACTS })

/** The command `name`, which must be in the table. */
export function command<A>(name: string, functions: CommandFunctions<A>): CommandSpec<A> {
  const facts = FACTS.get(name)
  assert(facts !== undefined, () => `${name} is in the table of facts`)
  return { ...facts, ...functions }
}

/** The same for a command that builds below SCRIPTING_LEVEL do not know. */
export function scriptingLevelCommand<A>(
  name: string,
  functions: CommandFunctions<A>,
): CommandSpec<A> {
  return command(name, { ...functions, level: () => SCRIPTING_LEVEL })
}

/** Parses a command whose `apply` reads the words. */
export const asIs = (argv: Argv): Argv => argv

/** Parses a command that needs only its first word, a key. */
export const firstKey = (argv: Argv): string => argv.latin1(1)

/** The same for a subcommand. */
export const keyOfSub = (argv: Argv): string => argv.latin1(2)
