// The field `@parent` of a child, which says where its outcome goes. All texts are latin1.
//
//   link := journal, space, cell, space, round, space, length of the key, space, key, id, [NUL, held keys]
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
  /** The ordering keys of the child's ancestors (held-keys.ts). Links have them from OWN_KEYS_LEVEL on. */
  readonly heldKeys?: string
}

export const DIGEST_LENGTH = 16

const HELD_KEYS = new RegExp(`\\0((?:[0-9a-f]{${DIGEST_LENGTH}})+)$`)
const HEAD = /^([\d.-]{1,64}) (\d{1,10}) (\d{1,4}) (\d{1,5}) /

export function linkText({ key, journal, cell, round, id, heldKeys }: ParentLink): string {
  return `${journal} ${cell} ${round} ${key.length} ${key}${id}${heldKeys ? `\0${heldKeys}` : ''}`
}

export function parseLink(text: string): ParentLink | null {
  const [head, journal = '', cell, round, length] = HEAD.exec(text) ?? []
  if (head === undefined || Number(length) > limits.keyBytesMax) return null
  const end = head.length + Number(length)
  const key = text.slice(head.length, end)
  const [tail = '', heldKeys = ''] = HELD_KEYS.exec(text.slice(end)) ?? []
  const id = text.slice(end, text.length - tail.length)
  return { key, journal, cell: Number(cell), round: Number(round), id, heldKeys }
}

/** @returns null: the job is no child */
export function linkOf(entry: EntryFields): ParentLink | null {
  const at = findValue(entry, JOB_FIELDS.parent)
  return at < 0 ? null : parseLink(wordAt(entry, at))
}
