// Writes values into a snapshot in slices, while they change.
//
// `cut` is called on a value before its first change after the snapshot began (keyspace.ts). A cut must be
// fast, below a millisecond even with 100,000 pending entries, so it shares packed data, which is copied on
// write. From then on it returns the state as of that moment. A stream's groups are cut one by one in the
// same way (groups.ts), because there may be a hundred thousand. Each call of `write` writes one part. A
// builder reads the parts in the same order, each as a whole.

import type { Reader, Writer } from '../../base/bytes.ts'
import type { ExtentTable } from '../stream/extents/extent-table.ts'

/** Size of the parts in snapshots and fills. Fixed, so that the bytes do not depend on the reader. */
export const PART_BYTES = 64 * 1024

export interface Cut {
  /**
   * Writes the next part of about `bytesMax` bytes. It always makes progress. Equal states with equal
   * `bytesMax` write equal bytes.
   *
   * @returns whether this was the last part
   */
  write(writer: Writer, bytesMax: number): boolean
  /** Ends the cut before its last part, so that no more data is kept for it. */
  close?(): void
  /** Before the first part: the parts have the blocks of extents, and not their names. */
  inline?(): void
  /** After `inline`: asks for the blocks of about the next `bytesMax` bytes (stream/extents/look-ahead.ts). */
  foresee?(bytesMax: number): void
}

/**
 * Writes the parts of a cut. Each begins with a `yield`, which returns where it goes and its size. What is before the
 * first one runs at once, so it sees the state as of the cut.
 */
export type SnapshotParts = Generator<
  undefined,
  void,
  { readonly writer: Writer; readonly bytesMax: number }
>

/** The cut whose parts `parts` writes. */
export function cutOf(parts: SnapshotParts): Cut {
  parts.next()
  return { write: (writer, bytesMax) => parts.next({ writer, bytesMax }).done === true }
}

/**
 * Restores a value from its parts, and checks that they can be read. Those of a client need a *wary* builder, which
 * also checks all that commands rely on, part by part. The builders of streams and strings are always wary.
 */
export interface Builder<T> {
  /**
   * Reads one complete part. No call may follow an error.
   *
   * @param extents of the shard; absent: the part may name none, because it comes from a client
   * @returns what is wrong with it, or null
   */
  read(reader: Reader, extents?: ExtentTable): string | null
  /** The value after the last part, or a text: what is wrong with it. */
  finish(): T | string
}

/**
 * Writes a u32 count and as many items of `items` from `next` on: at least one, if there is one, and
 * no more once the writer has reached `end`.
 *
 * @returns the index of the first item that was not written
 */
export function writeItems<T>(
  writer: Writer,
  items: readonly T[],
  next: number,
  end: number,
  write: (item: T) => void,
): number {
  const countAt = writer.length
  writer.u32(0)
  let i = next
  for (; i < items.length && (i === next || writer.length < end); i += 1) write(items[i] as T)
  writer.patchU32(countAt, i - next)
  return i
}

/** Writes `head` and then all `items`, in as many parts as they need. */
export function* partsOfItems<T>(
  items: readonly T[],
  head: (writer: Writer) => void,
  write: (writer: Writer, item: T) => void,
): SnapshotParts {
  let next = 0
  do {
    const { writer, bytesMax } = yield
    const end = writer.length + bytesMax
    if (next === 0) head(writer)
    next = writeItems(writer, items, next, end, item => write(writer, item))
  } while (next < items.length)
}

/** What is wrong with a part after it was read, or null. */
export function flawAtEnd(reader: Reader): string | null {
  if (reader.flaw !== null) return reader.flaw
  return reader.left === 0 ? null : 'a part has no extra bytes'
}
