// Reports options that a function does not know. JavaScript would ignore a misspelt one.

import { editDistance, nearest } from '../base/nearest.ts'
import { UsageError } from './errors.ts'

/** Names may come from data, so there is a limit on how many are remembered, and on how much of one is compared. */
const WARNINGS_MAX = 100
const NAME_LENGTH_MAX = 100

const warned = new Set<string>()

export class OptionNames<Options> {
  readonly #owner: string
  readonly #known: readonly string[]
  readonly #hints: Readonly<Record<string, string>>

  /**
   * @param known an object, so that the compiler notices a name that is missing
   * @param hints what to do instead of options that other libraries have
   */
  constructor(
    owner: string,
    known: Readonly<Record<keyof Options, true>>,
    hints: Readonly<Record<string, string>> = {},
  ) {
    this.#hints = hints
    this.#owner = owner
    this.#known = Object.keys(known)
  }

  /** @param advice a sentence on another mistake that the caller may have made @throws UsageError */
  check(options: Options, advice?: string): void {
    if (typeof options !== 'object' || options === null || Array.isArray(options))
      throw new UsageError(
        `the options of ${this.#owner} must be an object with some of ${this.#known.join(', ')}${advice ? `. ${advice}` : ''}`,
      )
    for (const name in options)
      if (!this.#known.includes(name)) throw new UsageError(this.#complaint(name, advice))
  }

  /** Checks and copies the options of a call that reads them after a wait, when the caller may have changed them. */
  take<Given extends Options>(options: Given): Given {
    this.check(options)
    const given = this.#known.map(name => [name, options[name as keyof Given]])
    return Object.fromEntries(given.filter(([, value]) => value !== undefined))
  }

  /** For functions that programs may already call with unknown options. Each name is reported once. */
  warn(options: Options): void {
    if (typeof options !== 'object') return
    for (const name in options) {
      if (this.#known.includes(name)) continue
      const key = `${this.#owner} ${name}`
      if (warned.has(key) || warned.size >= WARNINGS_MAX) continue
      warned.add(key)
      process.emitWarning(this.#complaint(name), { code: 'SLOTCAST_UNKNOWN_OPTION' })
    }
  }

  #complaint(name: string, advice?: string): string {
    const shown = name.slice(0, NAME_LENGTH_MAX)
    const text = `${this.#owner} has no option ${shown}${this.#hint(shown)} It has ${this.#known.join(', ')}`
    return advice ? `${text}. ${advice}` : text
  }

  /** A name that is merely the nearest may mean something else. */
  #hint(name: string): string {
    if (Object.hasOwn(this.#hints, name)) return `; ${this.#hints[name]}.`
    const meant = nearest(name, this.#known)
    const [given, known] = [name.toLowerCase(), meant.toLowerCase()]
    const isClose =
      known.includes(given) || editDistance(given, known) <= Math.min(2, name.length / 2)
    return isClose ? `; did you mean ${meant}?` : '.'
  }
}
