// Commands as lines of text, and replies as plain values that tests compare.

import assert from 'node:assert/strict'
import { isDeepStrictEqual } from 'node:util'

/** A reply as in RESP2. An error is its text after `!`. */
export type Answer = string | number | null | readonly Answer[]
/** A pattern matches a text or a number. */
export type Expected = string | number | null | RegExp | readonly Expected[]

/** An ID, a time or a duration. */
export const T = /^\d+(-\d+)?$/

type Decoded = string | number | null | { readonly text: string } | readonly Decoded[]

export function answerOf(reply: Decoded): Answer {
  if (reply === null || typeof reply !== 'object') return reply
  return 'text' in reply ? `!${reply.text}` : reply.map(answerOf)
}

/** The words of a line. Double quotes keep spaces, or make an empty word. */
export function wordsOf(line: string): string[] {
  return Array.from(line.matchAll(/"([^"]*)"|\S+/g), ([word, quoted]) => quoted ?? word)
}

/** `answer`, with the patterns of `expected` in the places where they match. */
function masked(answer: Answer, expected: Expected | undefined): Expected {
  if (Array.isArray(answer))
    return Array.isArray(expected) ? answer.map((item, i) => masked(item, expected[i])) : answer
  return expected instanceof RegExp && expected.test(String(answer)) ? expected : answer
}

export function fits(answer: Answer, expected: Expected): boolean {
  return isDeepStrictEqual(masked(answer, expected), expected)
}

export function assertFits(answer: Answer, expected: Expected, what: string): void {
  assert.deepEqual({ [what]: masked(answer, expected) }, { [what]: expected })
}

/** The items of an array; nil has none. Fails for an error. */
export function itemsOf(answer: Answer | undefined): readonly Answer[] {
  if (answer === null) return []
  assert.ok(Array.isArray(answer), `an array is expected: ${answer}`)
  return answer
}

/** A flat map, or the fields of an entry. Of equal names the last counts. */
export function mapOf(answer: Answer | undefined): Record<string, Answer> {
  const items = itemsOf(answer)
  const map: Record<string, Answer> = {}
  for (let i = 0; i < items.length; i += 2) map[String(items[i])] = items[i + 1] ?? null
  return map
}

export function fieldOf(answer: Answer | undefined, name: string): Answer {
  return mapOf(answer)[name] ?? null
}

export type Entry = {
  readonly id: string
  readonly field: (name: string) => string
  /** Of a read with CLAIM: the deliveries before this one. */
  readonly before: number
}

/** The entries of XRANGE. */
export function entriesOf(answer: Answer | undefined): Entry[] {
  return itemsOf(answer).map(item => {
    const [id, fields, , before = 0] = itemsOf(item)
    const map = mapOf(fields)
    return { id: String(id), field: name => String(map[name] ?? ''), before: Number(before) }
  })
}

/** The entries of XREADGROUP, of all its streams. */
export function deliveredOf(answer: Answer): Entry[] {
  return itemsOf(answer).flatMap(stream => entriesOf(itemsOf(stream)[1]))
}

/** The time in an ID, Unix ms. */
export function msOf(id: Answer | undefined): number {
  assert.match(String(id), /^\d+-\d+$/)
  return Number.parseInt(String(id), 10)
}

/** Negative if the ID `a` comes before `b`. */
export function compareIds(a: string, b: string): number {
  const [x = 0, i = 0] = a.split('-').map(Number)
  const [y = 0, k = 0] = b.split('-').map(Number)
  return x - y || i - k
}
