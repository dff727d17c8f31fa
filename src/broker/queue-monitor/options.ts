// The options of the commands of queues: words with one value each, in any order, and `KEYS n key…`.

import type { Argv } from '../../base/argv.ts'
import { limits } from '../../base/limits.ts'
import { type ErrorReply, fail, syntaxError } from '../../machine/replies/reply.ts'
import { numberAt } from '../admin/operation.ts'

const KEYS_MAX = 1_000
/** A cursor has a key in it, and a pattern may be longer than a key. */
const VALUE_BYTES_MAX = 2 * limits.keyBytesMax

/** Reading an option that is wrong sets `error`, and returns the default. */
export class Options {
  error: ErrorReply | null = null
  /** The keys after KEYS, as latin1 text; null: there is no such option. */
  keys: readonly string[] | null = null
  readonly #argv: Argv
  /** The place of each option's value. */
  readonly #places = new Map<string, number>()

  constructor(argv: Argv, first: number, optionNames: readonly string[]) {
    this.#argv = argv
    for (let i = first; i < argv.count && this.error === null; i += 2) {
      const word = optionNames.find(each => argv.is(i, each))
      if (word === undefined || i + 1 === argv.count || this.#places.has(word))
        this.error = syntaxError
      else if (argv.length(i + 1) > VALUE_BYTES_MAX) this.refuse(`the value of ${word} is too long`)
      else this.#places.set(word, i + 1)
      if (word === 'KEYS' && this.error === null) i += this.#readKeys(i + 2)
    }
  }

  /** @returns their number */
  #readKeys(first: number): number {
    const argv = this.#argv
    const count = this.number('KEYS', 0, 1, KEYS_MAX)
    const places = Array.from({ length: count }, (_, i) => first + i)
    if (first + count > argv.count) this.error = syntaxError
    else if (places.some(i => argv.length(i) > limits.keyBytesMax)) this.refuse('a key is too long')
    else this.keys = places.map(i => argv.latin1(i))
    return count
  }

  refuse(reason: string): void {
    this.error ??= fail(`ERR ${reason}`)
  }

  /** The place of the option's value among the words; -1: it is not given. */
  placeOf(word: string): number {
    return this.#places.get(word) ?? -1
  }

  /** As latin1 text; null: it is not given. */
  text(word: string): string | null {
    const place = this.#places.get(word)
    return place === undefined ? null : this.#argv.latin1(place)
  }

  number(word: string, otherwise: number, least: number, most: number): number {
    const place = this.#places.get(word)
    const value = place === undefined ? otherwise : numberAt(this.#argv, place)
    if (value >= least && value <= most) return value
    this.refuse(`${word} must be a whole number from ${least} to ${most}`)
    return otherwise
  }

  /** One of `choices`, in any case; null: it is not given. */
  choice<C extends string>(word: string, choices: readonly C[]): C | null {
    const text = this.text(word)?.toLowerCase()
    const chosen = choices.find(each => each === text) ?? null
    if (text !== undefined && chosen === null)
      this.refuse(`${word} must be one of ${choices.join(', ')}`)
    return chosen
  }
}
