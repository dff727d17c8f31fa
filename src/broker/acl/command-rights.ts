// Which commands a selector allows: a bit for each command, and the rules that led to them.
//
// The rules are kept as Redis 7.2 keeps them: in order, without those that later ones replace. So they mean the same in
// a build with more commands.

import type { Argv } from '../../base/argv.ts'
import { limits } from '../../base/limits.ts'
import { folded } from '../../machine/glob.ts'
import { absentCommand } from './absent-commands.ts'
import { ACL_COMMANDS_MAX, type AclCommand } from './acl-commands.ts'

const WORD_BITS = 32
const ALL_BITS = 0xffff_ffff

export class CommandRights {
  /** Bit `id % 32` of word `id / 32`: whether the command is allowed. */
  readonly #bits = new Uint32Array(ACL_COMMANDS_MAX / WORD_BITS)
  /** By the id of a command that is not allowed: first arguments with which it is, in lower case. */
  readonly #firstWords = new Map<number, Set<string>>()
  /** `+` or `-`, by what the rule is about: `get`, `config|get`, `select|0`, `@read`. */
  readonly #rules = new Map<string, '+' | '-'>()
  /** Commands of later builds are allowed, too: the rules begin with `+@all`. */
  #beginsWithAll = false

  /** @param other whose rights to copy; null: no rights */
  constructor(other: CommandRights | null) {
    if (other === null) return
    this.#bits.set(other.#bits)
    for (const [id, words] of other.#firstWords) this.#firstWords.set(id, new Set(words))
    for (const [what, sign] of other.#rules) this.#rules.set(what, sign)
    this.#beginsWithAll = other.#beginsWithAll
  }

  allow(command: AclCommand, argv: Argv): boolean {
    const { id } = command
    if ((((this.#bits[id >>> 5] as number) >>> (id & 31)) & 1) === 1 || command.isFree) return true
    const words = this.#firstWords.get(id)
    if (words === undefined || argv.count < 2) return false
    // Rules have no longer words.
    return argv.length(1) <= limits.patternBytesMax && words.has(folded(argv.latin1(1)))
  }

  get allowAll(): boolean {
    return this.#bits.every(word => word === ALL_BITS)
  }

  get firstWordCount(): number {
    let count = 0
    for (const words of this.#firstWords.values()) count += words.size
    // Those of absent commands are only in the text.
    for (const what of this.#rules.keys()) {
      const bar = what.indexOf('|')
      if (bar > 0 && absentCommand(what.slice(0, bar))?.hasSubcommands === false) count += 1
    }
    return count
  }

  /** `+@all` or `-@all`, and the rules after it. */
  get text(): string {
    const rules = [...this.#rules].map(([what, sign]) => ` ${sign}${what}`)
    return `${this.#beginsWithAll ? '+' : '-'}@all${rules.join('')}`
  }

  /** `+@all`, `-@all`. */
  setAll(isAllowed: boolean): void {
    this.#bits.fill(isAllowed ? ALL_BITS : 0)
    this.#firstWords.clear()
    this.#rules.clear()
    this.#beginsWithAll = isAllowed
  }

  /** For a rule that this build does not understand. The rules stay, for others. */
  refuseAll(): void {
    this.#bits.fill(0)
    this.#firstWords.clear()
  }

  /** `+get`, `-config|get`, `+@read`: `ids` are what the rule is about. */
  set(what: string, isAllowed: boolean, ids: Iterable<number>): void {
    for (const id of ids) {
      const word = id >>> 5
      const bit = 1 << (id & 31)
      const bits = this.#bits[word] as number
      this.#bits[word] = isAllowed ? bits | bit : bits & ~bit
      this.#firstWords.delete(id)
    }
    this.keep(what, isAllowed)
  }

  /** `+select|0`: allows the command with this first argument only. */
  addFirstWord({ name, id }: AclCommand, word: string): void {
    const lower = folded(word)
    const words = this.#firstWords.get(id) ?? new Set()
    this.#firstWords.set(id, words.add(lower))
    this.keep(`${name}|${lower}`, true)
  }

  /** Adds a rule to the text, and removes those that it replaces: about the same, or a subcommand of it. */
  keep(what: string, isAllowed: boolean): void {
    this.#rules.delete(what)
    if (!/[@|]/.test(what))
      for (const other of this.#rules.keys())
        if (other.startsWith(`${what}|`)) this.#rules.delete(other)
    this.#rules.set(what, isAllowed ? '+' : '-')
  }
}
