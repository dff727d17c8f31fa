// Writes a table of members into a snapshot, in parts.
//
//   head  := u32, u32 hash key, u8 tag, varint count of pages   (first part only)
//   part  := [head] u32 count, item x count
//   item  := page | long value                                  (each page is followed by its long values)
//   page  := u8 depth, varint count of entries, varint bytes, entries           (as member-page.ts has them)
//   long value := varint length, bytes
//
// Pages are in the order of hashes and are written unchanged. Their boundaries are part of the state,
// because random choices depend on positions.

import { Page } from './member-page.ts'
import { type Cut, cutOf, type SnapshotParts } from './part.ts'

/** The hash key of a table, and one byte of its owner: for a set, the encoding. */
export type TableFacts = { readonly key0: number; readonly key1: number; readonly tag: number }

function* itemsOf(pages: readonly Page[]): Generator<Page | Buffer> {
  for (const page of pages) {
    yield page
    if (page.hasValues) yield* page.longValues()
  }
}

function* partsOf({ key0, key1, tag }: TableFacts, pages: readonly Page[]): SnapshotParts {
  const items = itemsOf(pages)
  let next = items.next()
  for (let isFirst = true; next.done !== true; isFirst = false) {
    const { writer, bytesMax } = yield
    const end = writer.length + bytesMax
    if (isFirst) {
      writer.u32(key0)
      writer.u32(key1)
      writer.u8(tag)
      writer.varint(pages.length)
    }
    const countAt = writer.length
    writer.u32(0)
    let count = 0
    for (; next.done !== true && (count === 0 || writer.length < end); count += 1) {
      const item = next.value
      if (item instanceof Page) {
        writer.u8(item.depth)
        writer.varint(item.count)
        writer.varint(item.used)
        writer.raw(item.bytes, 0, item.used)
      } else {
        writer.bytes(item)
      }
      next = items.next()
    }
    writer.patchU32(countAt, count)
  }
}

/** @param pages must not change any more */
export function cutOfTable(facts: TableFacts, pages: readonly Page[]): Cut {
  return cutOf(partsOf(facts, pages))
}
