// The rules of ACL SETUSER on commands, keys and channels. Faults have Redis' texts.

import { limits } from '../../base/limits.ts'
import { folded } from '../../machine/glob.ts'
import { absentCommand, isAbsentCategory } from './absent-commands.ts'
import { type AclCommands, READS, WRITES } from './acl-commands.ts'
import type { Selector } from './selector.ts'

export const SYNTAX_ERROR = 'Syntax error'
const UNKNOWN = 'Unknown command or category name in ACL'
const FIRST_ARG_OF_SUB = 'Allowing first-arg of a subcommand is not supported'
const NO_DATABASE_RULES = 'Slotcast cannot limit a user to some databases'
const PATTERN_TOO_LONG = `A pattern is longer than ${limits.patternBytesMax} bytes`

function afterAll(flag: string, reset: string, what: string): string {
  return `Adding a pattern after the * pattern (or the '${flag}' flag) is not valid and does not have any effect. Try '${reset}' to start with an empty list of ${what}`
}

const KEY_AFTER_ALL = afterAll('allkeys', 'resetkeys', 'patterns')
const CHANNEL_AFTER_ALL = afterAll('allchannels', 'resetchannels', 'channels')

/** Rules that are one word, in lower case. */
const WORDS: ReadonlyMap<string, (selector: Selector) => void> = new Map([
  ['allkeys', ({ keys }: Selector) => keys.setAll(true)],
  ['~*', ({ keys }) => keys.setAll(true)],
  ['resetkeys', ({ keys }) => keys.setAll(false)],
  ['allchannels', ({ channels }) => channels.setAll(true)],
  ['&*', ({ channels }) => channels.setAll(true)],
  ['resetchannels', ({ channels }) => channels.setAll(false)],
  ['allcommands', ({ commands }) => commands.setAll(true)],
  ['+@all', ({ commands }) => commands.setAll(true)],
  ['nocommands', ({ commands }) => commands.setAll(false)],
  ['-@all', ({ commands }) => commands.setAll(false)],
  // Valkey lists it for each user who may use all databases, as all users may here.
  ['alldbs', () => {}],
])

/** As the C library's `isspace`, and NUL. Text with them could not be split into rules again. */
const HAS_SPACE = /[\0\t-\r ]/

/**
 * Changes `selector` by one rule.
 *
 * @param isStored the rule is from a stored user, perhaps of another build. If this one does not have the command, the
 *   rule is kept and has no effect
 * @returns what is wrong with the rule, or null
 */
export function applyToSelector(
  selector: Selector,
  rule: string,
  commands: AclCommands,
  isStored: boolean,
): string | null {
  const change = WORDS.get(rule.toLowerCase())
  if (change !== undefined) {
    change(selector)
    return null
  }
  if (rule[0] === '~' || rule[0] === '%') return addKey(selector, rule)
  if (rule[0] === '&') return addChannel(selector, rule.slice(1))
  if (/^(db=|resetdbs$)/i.test(rule)) return NO_DATABASE_RULES
  if (rule[0] !== '+' && rule[0] !== '-') return SYNTAX_ERROR
  const isAllowed = rule[0] === '+'
  const what = rule.slice(1)
  // It is not kept: for an unknown `-@category`, earlier builds refuse all commands.
  if (!isStored && isAbsentCategory(what)) return null
  const fault =
    what[0] === '@'
      ? changeCategory(selector, what, isAllowed, commands)
      : changeCommand(selector, what, isAllowed, commands)
  if (fault !== UNKNOWN || !isStored) return fault
  // An unknown category may have commands of this build.
  if (what[0] === '@' && !isAllowed) selector.commands.refuseAll()
  selector.commands.keep(what, isAllowed)
  return null
}

function patternFault(pattern: string): string | null {
  if (HAS_SPACE.test(pattern)) return SYNTAX_ERROR
  return pattern.length > limits.patternBytesMax ? PATTERN_TOO_LONG : null
}

/** `~orders:*`, `%R~orders:*`. */
function addKey({ keys }: Selector, rule: string): string | null {
  if (keys.isAll) return KEY_AFTER_ALL
  const [, letters = '', pattern = ''] = /^(~|%(?:RW?|WR?)(?:~|$))(.*)$/is.exec(rule) ?? []
  if (letters === '') return SYNTAX_ERROR
  const fault = patternFault(pattern)
  if (fault !== null) return fault
  const reads = letters === '~' || /R/i.test(letters) ? READS : 0
  const writes = letters === '~' || /W/i.test(letters) ? WRITES : 0
  const access = keys.add(pattern, reads | writes)
  // In the user's text it is `~*`, which no other pattern may follow.
  if (pattern === '*' && access === (READS | WRITES)) keys.setAll(true)
  return null
}

function addChannel({ channels }: Selector, pattern: string): string | null {
  if (channels.isAll) return CHANNEL_AFTER_ALL
  const fault = patternFault(pattern)
  if (fault === null) channels.add(pattern, 0)
  return fault
}

function changeCategory(
  selector: Selector,
  what: string,
  isAllowed: boolean,
  commands: AclCommands,
): string | null {
  const ids = commands.idsIn(what.slice(1))
  if (ids === null) return UNKNOWN
  selector.commands.set(what.toLowerCase(), isAllowed, ids)
  return null
}

function changeCommand(
  selector: Selector,
  what: string,
  isAllowed: boolean,
  commands: AclCommands,
): string | null {
  const command = commands.named(what)
  if (command !== null) {
    selector.commands.set(command.name, isAllowed, commands.idsOf(command))
    return null
  }
  if (absentCommand(what) !== null) {
    selector.commands.keep(what.toLowerCase(), isAllowed)
    return null
  }
  return isAllowed ? addFirstWord(selector, what, commands) : UNKNOWN
}

/** `+select|0`. */
function addFirstWord(selector: Selector, what: string, commands: AclCommands): string | null {
  const bar = what.lastIndexOf('|')
  if (bar < 0) return UNKNOWN
  const [name, word] = [what.slice(0, bar), what.slice(bar + 1)]
  const command = commands.named(name)
  const shape = command ?? absentCommand(name)
  if (shape === null) return UNKNOWN
  if (shape.isSubcommand) return FIRST_ARG_OF_SUB
  if (word === '') return SYNTAX_ERROR
  if (shape.hasSubcommands) return UNKNOWN
  const fault = patternFault(word)
  if (fault !== null) return fault
  if (command === null) selector.commands.keep(folded(what), true)
  else selector.commands.addFirstWord(command, word)
  return null
}
