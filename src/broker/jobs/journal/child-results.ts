// What a handler is told of its children once they have all ended.

import { ATTEMPT_REASONS } from '../../../base/attempt-reasons.ts'
import { childIdOf } from '../../../machine/stream/journal/format.ts'
import type { RecapOutcome } from '../../../machine/stream/journal/recap-format.ts'
import { NO_BYTES } from '../replies.ts'
import type { Answer, ChildResult } from './cell-messages.ts'

/** The message of a failure names so many children. */
const NAMED_FAILURES_MAX = 3

/** Makes the parts of one answer, in their order. */
export class ChildResults {
  /** The index of the next child. */
  next = 0
  readonly #name: string
  readonly #token: string
  readonly #count: number
  readonly #named: string[] = []
  #failedCount = 0

  constructor(name: string, token: string, count: number) {
    this.#name = name
    this.#token = token
    this.#count = count
  }

  partOf(stored: readonly RecapOutcome[]): Answer & { readonly kind: 'children' } {
    const first = this.next
    const outcomes = stored.map((each, i) => this.#resultOf(each, first + i))
    this.next += outcomes.length
    const more = this.next < this.#count
    const failure =
      more || this.#failedCount === 0
        ? ''
        : `${this.#failedCount} of the ${this.#count} children of '${this.#name}' failed: ${this.#named.join('; ')}`
    return { kind: 'children', first, outcomes, more, failure }
  }

  #resultOf({ state, text }: RecapOutcome, index: number): ChildResult {
    const id = childIdOf(this.#token, index)
    if (state === 'done') return { state, id, result: text, error: '' }
    const error = text.toString()
    // A handler's own error could be `timeout`, but hardly `lease`.
    const why = error === 'lease' ? ATTEMPT_REASONS.get(error) : error
    this.#failedCount += 1
    if (this.#named.length < NAMED_FAILURES_MAX)
      this.#named.push(`child ${index} (${state}): ${why}`)
    return { state, id, result: NO_BYTES, error }
  }
}
