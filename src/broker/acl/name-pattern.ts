// A pattern for the names of keys or channels in a user's rights.
//
// Most end with their only `*` or have none. Those are compared byte by byte, which allocates nothing.

import type { Argv } from '../../base/argv.ts'
import { limits } from '../../base/limits.ts'
import { Glob } from '../../machine/glob.ts'
import { aclBudget } from './acl-budget.ts'

/** What a pattern with wildcards before its end counts (`limits.userPatternsMax`), and the steps that it takes. */
const WILD_WEIGHT = 16
/** A longer one takes as many times the work (machine/glob.ts). */
const GLOB_WORD = 32
/** Bytes of a name that a glob passes in one step. */
const BYTES_PER_STEP = 16

export class NamePattern {
  /** One character per byte. */
  readonly text: string
  readonly weight: number
  /** Without wildcards before the end: what names must begin with, or be. */
  readonly #start: Uint8Array
  readonly #isPrefix: boolean
  /** Null: `#start` says it all. */
  readonly #glob: Glob | null

  constructor(text: string) {
    this.text = text
    const start = text.replace(/\*+$/, '')
    this.#start = Buffer.from(start, 'latin1')
    this.#isPrefix = start.length < text.length
    this.#glob = /[*?[\\]/.test(start) ? new Glob(text) : null
    this.weight = this.#glob === null ? 1 : WILD_WEIGHT * Math.ceil(text.length / GLOB_WORD)
  }

  /** Whether word `i` matches. */
  matches(argv: Argv, i: number): boolean {
    if (this.#glob !== null) return this.#matchesGlob(this.#glob, argv, i)
    const start = this.#start
    const from = argv.from(i)
    const length = argv.to(i) - from
    if (this.#isPrefix ? length < start.length : length !== start.length) return false
    const bytes = argv.buffer
    // From the end: patterns of one user often begin alike.
    for (let k = start.length - 1; k >= 0; k -= 1) if (bytes[from + k] !== start[k]) return false
    // As in Redis, `*` does not match the empty name.
    return length > 0 || !this.#isPrefix
  }

  #matchesGlob(glob: Glob, argv: Argv, i: number): boolean {
    const length = argv.length(i)
    // No name is so long. The command will be refused for it.
    if (length > limits.channelBytesMax) return false
    const steps = this.weight * (1 + length / BYTES_PER_STEP / WILD_WEIGHT)
    return aclBudget.spend(steps) && glob.matches(argv.key(i))
  }
}
