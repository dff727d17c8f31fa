// Puts a delayed or recurring entry into `{key}:later`.

import { JOBS_LEVEL } from '../../../base/level.ts'
import { limits } from '../../../base/limits.ts'
import type { Ms } from '../../../base/types.ts'
import { type ErrorReply, fail } from '../../replies/reply.ts'
import type { Stream } from '../stream.ts'
import type { StreamId } from '../stream-id.ts'
import { UNPLANNED } from './deadlines.ts'
import { deliveryOf, markAt } from './due-entries.ts'
import { areEqual, type EntryFields, type Notes, readNotes, withNotes } from './notes.ts'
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
  /** Whether an arrival is left out while the last one waits. */
  readonly skips: boolean
  /** Whether FIRST has given `at`. */
  readonly hasFirst: boolean
}

/** `q` and `{q}` have the same companion, and the length tells them apart. */
function nameOf(key: string, name: string): string {
  return `${key.length} ${name}`
}

export function scheduleIn(later: Stream, key: string, name: string): StreamId | null {
  return later.delivery?.ends.named(nameOf(key, name)) ?? null
}

export function scheduleCountIn(later: Stream | null, key: string): number {
  return later?.delivery?.ends.countNamed(nameOf(key, '')) ?? 0
}

type Namesake = {
  readonly id: StreamId
  readonly notes: Notes | undefined
  readonly isSame: boolean
}

/** The recurring entry with the name of `delayed`, and whether it is the same in all else. */
function namesake({ stream: later, at }: DeliveryStep, delayed: Delayed): Namesake | null {
  const { key, fields, ttl, every } = delayed
  const id = every === null ? null : scheduleIn(later, key, every.name)
  if (id === null) return null
  const entry = later.get(id)
  const noted = entry === null ? null : readNotes(entry)
  const isSame =
    noted !== null &&
    noted.notes.get('@rule') === every?.rule &&
    noted.notes.get('@ttl') === ttl?.toString() &&
    (at.level < JOBS_LEVEL || noted.notes.has('@last') === delayed.skips) &&
    areEqual(noted.own, fields)
  return { id, notes: noted?.notes, isSame }
}

/** @returns the entry's ID in `later`. After an error nothing has changed */
export function delay(later: DeliveryStep, delayed: Delayed): StreamId | ErrorReply {
  const { key, fields, ttl, every } = delayed
  const before = namesake(later, delayed)
  if (before?.isSame === true) return before.id
  const { ends } = deliveryOf(later.stream)
  // Otherwise a schedule whose data changes often would never arrive.
  const keepsTime =
    later.at.level >= JOBS_LEVEL && !delayed.hasFirst && before?.notes?.get('@rule') === every?.rule
  const at = (keepsTime && before !== null ? ends.of(before.id)?.at : null) ?? delayed.at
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
  if (delayed.skips) notes.set('@last', before?.notes?.get('@last') ?? '0-0')
  const id = append(later, withNotes(fields, notes))
  ends.set(id, at, 'arrives', markAt(later.at.level, fields))
  if (every !== null) ends.name({ name: nameOf(key, every.name), id })
  return id
}
