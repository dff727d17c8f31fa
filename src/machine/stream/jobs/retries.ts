// Which entries of a queue are retries of earlier ones that it still keeps, from FENCE_LEVEL on. A replay needs to know
// (replay.ts). It is a part of the trail.

import { type FixedRows, ID_WORDS, Rows, rowsBytes } from '../rows.ts'
import { compareIds, type StreamId } from '../stream-id.ts'

/** The most retries that a stream remembers. It decides the state, so it changes only with a level. */
export const RETRIES_MAX = 65_536
/** A row has the ID of a retry, and then that of the entry whose death has led to it. */
const EARLIER_ID = ID_WORDS
export const RETRY_WORDS = 2 * ID_WORDS

export type RetriedEntry = { readonly entryId: StreamId; readonly earlier: StreamId }

export class Retries {
  readonly #rows: Rows

  constructor(rows = new Rows(RETRY_WORDS)) {
    this.#rows = rows
  }

  get size(): number {
    return this.#rows.size
  }

  /** A full table forgets its oldest retry. */
  add({ entryId, earlier }: RetriedEntry): void {
    const rows = this.#rows
    rows.place(entryId)
    rows.setWide(EARLIER_ID, earlier.ms)
    rows.setWide(EARLIER_ID + 2, earlier.seq)
    if (rows.size <= RETRIES_MAX) return
    rows.first()
    rows.remove()
  }

  /** The retries above `id`, oldest first. The table must not change meanwhile. */
  *after(id: StreamId): Generator<RetriedEntry> {
    const rows = this.#rows
    if (rows.seek(id)) rows.next()
    for (; rows.valid; rows.next())
      yield {
        entryId: rows.id(),
        earlier: { ms: rows.wide(EARLIER_ID), seq: rows.wide(EARLIER_ID + 2) },
      }
  }

  /** Forgets the retries that have no entry before them any more. @param firstId null: the stream is empty */
  dropBefore(firstId: StreamId | null): void {
    const rows = this.#rows
    for (rows.first(); rows.valid && (firstId === null || compareIds(rows.id(), firstId) <= 0);)
      rows.remove()
  }

  /** Forgets the IDs above `id`, which may be given out again. */
  dropAfter(id: StreamId): void {
    const rows = this.#rows
    if (rows.seek(id)) rows.next()
    while (rows.valid) rows.remove()
  }

  memoryBytes(): number {
    return this.size === 0 ? 0 : rowsBytes(this.size, RETRY_WORDS)
  }

  copy(): Retries {
    return new Retries(this.#rows.copy())
  }

  cut(): FixedRows {
    return this.#rows.cut()
  }

  /** Adds a row of `cut`. @returns what is wrong with it, or null */
  adopt(id: StreamId, words: readonly number[]): string | null {
    const rows = this.#rows
    rows.place(id)
    for (const [i, word] of words.entries()) rows.setWord(EARLIER_ID + i, word)
    return rows.size > RETRIES_MAX ? 'the retries of a trail are within their limit' : null
  }
}
