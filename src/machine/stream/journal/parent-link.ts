// The field `@parent` of a child, which says where its outcome goes. All texts are latin1.
//
//   link := journal, space, cell, space, round, space, length of the key, space, key, id
//
// Any client can write such a field. It has no effect unless the job's `id` has the token of that cell.

import { limits } from '../../../base/limits.ts'
import { type EntryFields, findValue, wordAt } from '../delivery/notes.ts'
import { JOB_FIELDS } from '../jobs/format.ts'

export type ParentLink = {
  /** The parent's queue or partition. */
  readonly key: string
  readonly journal: string
  /** The hash of the cell. */
  readonly cell: number
  /** The round of the parent's journal in which the child was added. */
  readonly round: number
  /** The parent's `id`, or else its entry. It is only shown to people. */
  readonly id: string
}

const HEAD = /^([\d.-]{1,64}) (\d{1,10}) (\d{1,4}) (\d{1,5}) /

export function linkText({ key, journal, cell, round, id }: ParentLink): string {
  return `${journal} ${cell} ${round} ${key.length} ${key}${id}`
}

export function parseLink(text: string): ParentLink | null {
  const [head, journal = '', cell, round, length] = HEAD.exec(text) ?? []
  if (head === undefined || Number(length) > limits.keyBytesMax) return null
  const end = head.length + Number(length)
  const key = text.slice(head.length, end)
  return { key, journal, cell: Number(cell), round: Number(round), id: text.slice(end) }
}

/** @returns null: the job is no child */
export function linkOf(entry: EntryFields): ParentLink | null {
  const at = findValue(entry, JOB_FIELDS.parent)
  return at < 0 ? null : parseLink(wordAt(entry, at))
}
