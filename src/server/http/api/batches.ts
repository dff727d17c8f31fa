// Reads items of unknown size in batches, so that a page of large items does not fetch them all.

import { isTooLarge } from './faults.ts'

const FIRST_BATCH = 4
/** What a batch should have, going by the largest item so far. */
const BATCH_BYTES = 1024 * 1024

/** A page ends once it has fetched so much, although it keeps only the beginnings of values. */
export const FETCHED_BYTES_MAX = 8 * 1024 * 1024
/** A page shows so much of a value. */
export const VALUE_BYTES_SHOWN = 2 * 1024

/**
 * Yields items until there are no more. It fetches only when the caller asks for the next one.
 *
 * @param most  the largest useful batch
 * @param fetch gets how many items to read, and the last one so far
 */
export async function* inBatches<T extends { readonly bytes: number }>(
  most: number,
  fetch: (count: number, last: T | undefined) => Promise<readonly T[]>,
): AsyncGenerator<T> {
  let count = Math.min(most, FIRST_BATCH)
  let largest = 1
  let last: T | undefined
  for (;;) {
    let items: readonly T[]
    try {
      items = await fetch(count, last)
    } catch (error) {
      if (count === 1 || !isTooLarge(error)) throw error
      largest = Math.max(largest, BATCH_BYTES / Math.ceil(count / 8))
      count = Math.ceil(count / 8)
      continue
    }
    yield* items
    if (items.length < count) return
    last = items.at(-1)
    for (const { bytes } of items) largest = Math.max(largest, bytes)
    count = Math.max(1, Math.min(most, Math.floor(BATCH_BYTES / largest)))
  }
}
