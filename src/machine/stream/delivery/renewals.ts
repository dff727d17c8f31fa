// When the running entries of a group were delivered. A renewal overwrites that time in the pending entry, so it is
// kept here. A row holds while the entry's time is that of its last renewal.

import type { IdSeries } from '../../../base/id-series.ts'
import type { Ms } from '../../../base/types.ts'
import { type FixedRows, ID_WORDS, Rows, rowsBytes } from '../rows.ts'
import type { StreamId } from '../stream-id.ts'

const STARTED_AT = ID_WORDS
const RENEWED_AT = ID_WORDS + 2
const IS_REMOVED = ID_WORDS + 4
export const RENEWAL_WORDS = ID_WORDS + 5
/** Rows of entries that have left unnoticed are dropped when they outnumber the pending ones by this. */
const STALE_ROWS_MAX = 16

/** A group, whose own type would make a cycle of imports. */
type Group = { readonly pending: Rows; timeHere(): Ms }

export class Renewals {
  readonly #rows: Rows

  constructor(rows = new Rows(RENEWAL_WORDS)) {
    this.#rows = rows
  }

  /** When the leased entry `id`, which is under the cursor of `group`, was delivered. */
  startedAt(group: Group, id: StreamId): Ms {
    const rows = this.#rows
    const time = group.timeHere()
    return rows.seek(id) && rows.wide(RENEWED_AT) === time ? Number(rows.wide(STARTED_AT)) : time
  }

  /** To be called before the lease of `id`, which is under the cursor, begins again at `time`. */
  note(group: Group, id: StreamId, time: Ms): void {
    const rows = this.#rows
    const startedAt = this.startedAt(group, id)
    if (rows.size > 2 * group.pending.size + STALE_ROWS_MAX) {
      for (rows.first(); rows.valid;)
        if (group.pending.seek(rows.id())) rows.next()
        else rows.remove()
      group.pending.seek(id)
    }
    if (rows.place(id)) rows.setWord(IS_REMOVED, 0)
    rows.setWide(STARTED_AT, startedAt)
    rows.setWide(RENEWED_AT, time)
  }

  /** The job under the cursor was removed while it ran. */
  noteRemoval(group: Group, id: StreamId): void {
    this.note(group, id, group.timeHere())
    this.#rows.setWord(IS_REMOVED, 1)
  }

  isRemoved(id: StreamId): boolean {
    return this.#rows.seek(id) && this.#rows.word(IS_REMOVED) === 1
  }

  hasAnyOf(series: IdSeries): boolean {
    return this.#rows.hasAnyOf(series)
  }

  forget(id: StreamId): void {
    if (this.#rows.seek(id)) this.#rows.remove()
  }

  memoryBytes(): number {
    return rowsBytes(this.#rows.size, RENEWAL_WORDS)
  }

  copy(): Renewals {
    return new Renewals(this.#rows.copy())
  }

  cut(): FixedRows {
    return this.#rows.cut()
  }

  /** Adds a row of `cut`. @returns what is wrong with it, or null */
  adopt(id: StreamId, words: readonly number[]): string | null {
    const rows = this.#rows
    rows.place(id)
    for (const [i, word] of words.entries()) rows.setWord(ID_WORDS + i, word)
    return typeof rows.wide(STARTED_AT) === 'number' ? null : 'a job has started at a time'
  }
}
