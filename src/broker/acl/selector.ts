// A set of rights: commands, and the keys and channels that they may name. One selector must allow the whole command.

import type { Argv } from '../../base/argv.ts'
import { KeyRange } from '../../machine/keys-of.ts'
import { aclBudget } from './acl-budget.ts'
import { type AclCommand, type AclKeys, READS, WRITES } from './acl-commands.ts'
import { CommandRights } from './command-rights.ts'
import { NameRights } from './name-rights.ts'

/** What `refusedWord` returns if nothing is refused. */
export const NOTHING = -1
/** What it returns if the command itself is refused. */
export const COMMAND = 0

const KEY_PREFIXES = ['', '%R~', '%W~', '~']

const NO_WORDS: readonly number[] = []

const range = new KeyRange()

/** Only selector-rules.ts changes it, and only before a user has it. */
export class Selector {
  readonly commands: CommandRights
  readonly keys: NameRights
  readonly channels: NameRights

  /** @param other whose rights to copy; null: no rights */
  constructor(other: Selector | null) {
    this.commands = new CommandRights(other?.commands ?? null)
    this.keys = new NameRights(other?.keys ?? null)
    this.channels = new NameRights(other?.channels ?? null)
  }

  get allowsAll(): boolean {
    return this.commands.allowAll && this.keys.isAll && this.channels.isAll
  }

  /** What it adds to `limits.userPatternsMax`. */
  get weight(): number {
    const patterns = [...this.keys.list, ...this.channels.list].map(({ pattern }) => pattern.weight)
    return patterns.reduce((sum, weight) => sum + weight, this.commands.firstWordCount)
  }

  get keysText(): string {
    if (this.keys.isAll) return '~*'
    return this.keys.list
      .map(({ access, pattern }) => KEY_PREFIXES[access] + pattern.text)
      .join(' ')
  }

  get channelsText(): string {
    return this.channels.isAll
      ? '&*'
      : this.channels.list.map(one => `&${one.pattern.text}`).join(' ')
  }

  /** As in ACL LIST. */
  get text(): string {
    const keys = this.keysText
    const channels = this.channels.isAll ? '&*' : `resetchannels ${this.channelsText}`.trimEnd()
    return `${keys === '' ? '' : `${keys} `}${channels} ${this.commands.text}`
  }

  /** @returns NOTHING, COMMAND, or the position of the first key or channel that is refused */
  refusedWord(command: AclCommand, argv: Argv): number {
    if (!this.commands.allow(command, argv)) return COMMAND
    if (!this.keys.isAll) {
      for (let k = 0; k < command.keys.length; k += 1) {
        const word = this.#refusedKey(command.keys[k] as AclKeys, argv)
        if (word !== NOTHING) return word
      }
      for (const i of command.moreKeys?.(argv) ?? NO_WORDS)
        if (!this.keys.allow(argv, i, WRITES)) return i
      const pattern = command.keyPatterns?.(argv)[0]
      if (pattern !== undefined && !this.keys.allowEvery(READS)) return pattern
    }
    if (command.channels === null || this.channels.isAll) return NOTHING
    const { arePatterns, last } = command.channels
    for (let i = 1; i < argv.count && i <= last; i += 1) {
      const isAllowed = arePatterns ? this.channels.has(argv, i) : this.channels.allow(argv, i, 0)
      if (!isAllowed) return i
    }
    return NOTHING
  }

  #refusedKey({ spec, access, readsIfAsked }: AclKeys, argv: Argv): number {
    // The keyword, or what asks for a value, is searched for among all words.
    if (('keyword' in spec.begin || readsIfAsked) && !aclBudget.spend(argv.count)) return 1
    // Without keys the command is wrong, and is refused when it is parsed.
    if (!range.find(spec, argv)) return NOTHING
    const asked = readsIfAsked && !asksForValue(argv) ? access & ~READS : access
    for (let i = range.first; i <= range.last; i += range.step)
      if (!this.keys.allow(argv, i, asked)) return i
    return NOTHING
  }
}

/** Whether the reply to SET tells something of the old value. IFEQ and IFNE tell whether a guess is right. */
function asksForValue(argv: Argv): boolean {
  for (let i = 3; i < argv.count; i += 1)
    if (argv.is(i, 'GET') || argv.is(i, 'IFEQ') || argv.is(i, 'IFNE')) return true
  return false
}
