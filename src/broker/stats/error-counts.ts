// Counts error replies by their code, the first word, for INFO errorstats.

import type { ErrorReply } from '../../machine/replies/reply.ts'

/** The most codes that are counted. There are a few dozen. */
const KINDS_MAX = 128
const REST = 'OTHER'
/** A script can fail with any text, but a code becomes the name of a field of INFO. */
const CODE = /^[\w-]{1,32}(?= |$)/

export class ErrorCounts {
  readonly #counts = new Map<string, number>()

  add({ text }: ErrorReply): void {
    // A part of a long text would keep the whole text in memory.
    const word = Buffer.from(CODE.exec(text)?.[0] ?? REST, 'latin1').latin1Slice()
    const known = this.#counts.has(word) || this.#counts.size < KINDS_MAX
    const kind = known ? word : REST
    this.#counts.set(kind, (this.#counts.get(kind) ?? 0) + 1)
  }

  /** Code and count, sorted by code. */
  all(): readonly (readonly [string, number])[] {
    return [...this.#counts].sort(([a], [b]) => (a < b ? -1 : 1))
  }

  reset(): void {
    this.#counts.clear()
  }
}
