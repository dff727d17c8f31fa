// Puts a delayed or recurring entry into `{key}:later`.

import { limits } from '../../../base/limits.ts'
import type { Ms } from '../../../base/types.ts'
import { type ErrorReply, fail } from '../../replies/reply.ts'
import type { Stream } from '../stream.ts'
import type { StreamId } from '../stream-id.ts'
import { UNPLANNED } from './deadlines.ts'
import { deliveryOf } from './due-entries.ts'
import { areEqual, type EntryFields, readNotes, withNotes } from './notes.ts'
import type { DeliveryStep } from './step.ts'
import { append, remove } from './target.ts'

const tooManyRules = fail(
  `ERR a stream has at most ${limits.recurringEntriesMax} recurring entries`,
)

export type Delayed = {
  /** The stream in which it will arrive. */
  readonly key: string
  readonly fields: EntryFields
  /** Unix ms, or UNPLANNED. */
  readonly at: Ms
  /** Counts from its arrival; null: none. */
  readonly ttl: Ms | null
  readonly every: { readonly name: string; readonly rule: string } | null
}

/** `q` and `{q}` have the same companion, and the length tells them apart. */
function nameOf(key: string, name: string): string {
  return `${key.length} ${name}`
}

/** The recurring entry with the name of `delayed`, and whether it is the same in all else. */
function namesake(later: Stream, delayed: Delayed): { id: StreamId; isSame: boolean } | null {
  const { key, fields, ttl, every } = delayed
  const id = every === null ? null : (later.delivery?.ends.named(nameOf(key, every.name)) ?? null)
  if (id === null) return null
  const entry = later.get(id)
  const noted = entry === null ? null : readNotes(entry)
  const isSame =
    noted !== null &&
    noted.notes.get('@rule') === every?.rule &&
    noted.notes.get('@ttl') === ttl?.toString() &&
    areEqual(noted.own, fields)
  return { id, isSame }
}

/** @returns the entry's ID in `later`. After an error nothing has changed */
export function delay(later: DeliveryStep, delayed: Delayed): StreamId | ErrorReply {
  const { key, fields, at, ttl, every } = delayed
  const before = namesake(later.stream, delayed)
  if (before?.isSame === true) return before.id
  const { ends } = deliveryOf(later.stream)
  if (before !== null) {
    ends.remove(before.id)
    remove(later, before.id)
  } else if (every !== null && ends.recurringCount >= limits.recurringEntriesMax)
    return tooManyRules
  const notes = new Map([
    ['@key', key],
    ['@at', String(at === UNPLANNED ? 0 : at)],
  ])
  if (ttl !== null) notes.set('@ttl', String(ttl))
  if (every !== null) notes.set('@name', every.name).set('@rule', every.rule)
  const id = append(later, withNotes(fields, notes))
  ends.set(id, at, 'arrives')
  if (every !== null) ends.name({ name: nameOf(key, every.name), id })
  return id
}
