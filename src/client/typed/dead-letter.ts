// An entry of a dead-letter stream, divided into the entry that failed and the broker's notes.

import { Entry } from '../entry.ts'

/** A note that the dead letter does not have is empty or 0, as `group` is for an entry that expired. */
export type DeadLetter = {
  /** The ID in the dead-letter stream. */
  readonly id: string
  /** The entry that failed, with its former ID and without the notes. */
  readonly entry: Entry
  readonly key: string
  readonly group: string
  /** The consumer that had it last. */
  readonly consumer: string
  readonly deliveries: number
  /** Unix ms. */
  readonly at: number
  /** The reason of the last nack, or `nack`, `rejected`, `lease` or `expired`. */
  readonly reason: string
  /** A line for each of the last failures, oldest first: `<consumer> <unix-ms> <reason>`. */
  readonly history: string
}

export function deadLetterOf({ id, fields }: Entry): DeadLetter {
  // The last note counts the others, so the entry's own fields may have any names.
  const count = String(fields.at(-2)) === '@notes' ? Number(String(fields.at(-1))) + 1 : 0
  const isCount = Number.isInteger(count) && count >= 0 && count * 2 <= fields.length
  const own = fields.length - (isCount ? count * 2 : 0)
  const notes = new Entry(id, fields.slice(own))
  const note = (name: string): string => notes.get(name) ?? ''
  return {
    id,
    entry: new Entry(note('@id'), fields.slice(0, own)),
    key: note('@key'),
    group: note('@group'),
    consumer: note('@consumer'),
    deliveries: Number(note('@deliveries')),
    at: Number(note('@at')),
    reason: note('@reason'),
    history: note('@history'),
  }
}
