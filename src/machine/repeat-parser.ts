// Parses a command of a log entry by comparing it with the one before.
//
// Pipelines repeat a command with the same key and options. Equal first words are not parsed again, and if `parse` has
// used no others, its result serves again. That saves about 100 ns a command on every replica, which is 4 % of
// a follower's time in a deep pipeline of XADD. The machine acts as if it had parsed each command anew.

import type { Argv } from '../base/argv.ts'
import { DATABASE_MARK, DATABASE_MARK_BYTES } from '../base/database.ts'
import { parseNext } from '../base/multibulk.ts'
import { type CommandSpec, isError } from './command.ts'

/** Words of a subcommand's name. A command with no more words is parsed as quickly as it is compared. */
const NAME_WORDS_MAX = 2

/** Most commands that are parsed between two comparisons, if these keep failing. */
const BACKOFF_MAX = 16

/**
 * `repeated`: the command is in the Argv, and `spec` and `args` hold for it. `different`: it is in the Argv, and has to
 * be looked up. `unparsed`: the Argv is not valid.
 */
export type Comparison = 'repeated' | 'different' | 'unparsed'

export class RepeatParser {
  /** The command in the Argv; null: the next one is not compared with it. */
  spec: CommandSpec | null = null
  /** What `spec.parse` has returned. */
  args: unknown = null
  readonly #argv: Argv
  /** How many of the first words `spec.parse` has used. */
  #parsedWords = 0
  /** Comparisons in a row that have failed. After each, as many commands are parsed without one. */
  #failures = 0
  /** Commands that are still to be parsed without a comparison. */
  #backoff = 0

  constructor(argv: Argv) {
    this.#argv = argv
  }

  /** Notes that `spec.parse` has made `args` of the command in the Argv. */
  remember(spec: CommandSpec, args: unknown): void {
    if (this.#backoff > 0) {
      this.#backoff -= 1
      return
    }
    const argv = this.#argv
    if (argv.count <= NAME_WORDS_MAX || isError(args)) return
    if (spec.parsedWords !== undefined) this.#parsedWords = spec.parsedWords(args, argv)
    else if (args === argv) this.#parsedWords = NAME_WORDS_MAX
    else return
    this.spec = spec
    this.args = args
  }

  /** Must be called when others use the Argv, or call a `parse`, which may return one object for all commands. */
  forget(): void {
    this.spec = null
  }

  /** Parses the command at `position`, if it begins like the last one. @param view of the Argv's buffer */
  parse(view: DataView, position: number): Comparison {
    if (this.spec === null) return 'unparsed'
    const argv = this.#argv
    const { buffer } = argv
    const database = buffer[position] === DATABASE_MARK ? buffer[position + 1] : 0
    if (database !== argv.database) return 'unparsed'
    const same = parseNext(argv, view, database === 0 ? position : position + DATABASE_MARK_BYTES)
    const isRepeated = same >= this.#parsedWords
    this.#failures = isRepeated ? 0 : Math.min(this.#failures + 1, BACKOFF_MAX)
    this.#backoff = this.#failures
    if (same === 0) return 'unparsed'
    if (isRepeated) return 'repeated'
    this.spec = null
    return 'different'
  }
}
