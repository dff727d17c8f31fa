// Reports options that a function does not know. JavaScript would ignore a misspelt one.

import { nearest } from '../base/nearest.ts'
import { UsageError } from './errors.ts'

/** Names may come from data, so there is a limit on how many are remembered, and on how much of one is compared. */
const WARNINGS_MAX = 100
const NAME_LENGTH_MAX = 100

const warned = new Set<string>()

export class OptionNames<Options> {
  readonly #owner: string
  readonly #known: readonly string[]

  /** @param known an object, so that the compiler notices a name that is missing */
  constructor(owner: string, known: Readonly<Record<keyof Options, true>>) {
    this.#owner = owner
    this.#known = Object.keys(known)
  }

  /** @throws UsageError */
  check(options: Options): void {
    if (typeof options !== 'object' || options === null || Array.isArray(options))
      throw new UsageError(`the options of ${this.#owner} must be an object`)
    for (const name in options)
      if (!this.#known.includes(name)) throw new UsageError(this.#complaint(name))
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

  #complaint(name: string): string {
    const shown = name.slice(0, NAME_LENGTH_MAX)
    const meant = nearest(shown, this.#known)
    return `${this.#owner} has no option ${shown}; did you mean ${meant}? It has ${this.#known.join(', ')}`
  }
}
