// The slow log: the last commands whose execution took too long.
//
// As in Redis, the number of entries, of arguments, and of bytes of an argument is limited.

import type { Argv } from '../../base/argv.ts'
import type { Ms } from '../../base/types.ts'
import type { CommandInfo } from '../../machine/command.ts'

/** Arguments of one entry. The last one says how many are left out. */
const WORDS_MAX = 32
const WORD_BYTES_MAX = 128

export type SlowEntry = {
  readonly id: number
  /** Unix seconds. */
  readonly at: number
  readonly micros: number
  /** One character for each byte. */
  readonly args: readonly string[]
  client: string
  clientName: string
}

/** Redis' text in place of a secret argument. */
export const HIDDEN = '(redacted)'

/** The first arguments of a command, one character for each byte, within the limits of the log. */
export function textsOf(argv: Argv): string[] {
  return Array.from({ length: Math.min(argv.count, WORDS_MAX) }, (_, i) => textOf(argv, i))
}

/** Argument `i` for logs: its first bytes, and how many more there are. */
export function textOf(argv: Argv, i: number): string {
  const more = argv.length(i) - WORD_BYTES_MAX
  if (more <= 0) return argv.latin1(i)
  // Cuts the bytes, not the string: a substring would keep the whole string in memory.
  const from = argv.from(i)
  const shown = argv.buffer.latin1Slice(from, from + WORD_BYTES_MAX)
  return `${shown}... (${more} more bytes)`
}

/**
 * The arguments of a command for logs, without secrets. Nothing else that a client sent may be logged.
 *
 * @param first its first arguments, from `textsOf`
 * @param count how many it has
 */
export function loggedWords(
  { hides }: { readonly hides: CommandInfo['hides'] },
  first: readonly string[],
  count: number,
): readonly string[] {
  const isHidden = hides?.(first)
  const args = isHidden === undefined ? first : first.map((arg, i) => (isHidden(i) ? HIDDEN : arg))
  const shown = count > WORDS_MAX ? WORDS_MAX - 1 : Math.min(count, args.length)
  const kept = args.slice(0, shown)
  if (count > kept.length) kept.push(`... (${count - kept.length} more arguments)`)
  return kept
}

export class SlowLog {
  /** Oldest first. */
  #entries: SlowEntry[] = []
  #nextId = 0
  #lengthMax: number

  constructor(lengthMax: number) {
    this.#lengthMax = lengthMax
  }

  get length(): number {
    return this.#entries.length
  }

  set lengthMax(value: number) {
    this.#lengthMax = value
    this.#trim()
  }

  add(now: Ms, micros: number, args: readonly string[]): SlowEntry {
    const entry: SlowEntry = {
      id: this.#nextId,
      at: Math.floor(now / 1000),
      micros: Math.floor(micros),
      args,
      client: '',
      clientName: '',
    }
    this.#nextId += 1
    this.#entries.push(entry)
    this.#trim()
    return entry
  }

  /** The newest `count`, newest first. */
  newest(count: number): SlowEntry[] {
    return count === 0 ? [] : this.#entries.slice(-count).reverse()
  }

  /** Entry numbers go on. */
  reset(): void {
    this.#entries = []
  }

  #trim(): void {
    const over = this.#entries.length - this.#lengthMax
    if (over > 0) this.#entries.splice(0, over)
  }
}
