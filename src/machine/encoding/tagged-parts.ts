// Parts of a cut that begin with a tag and hold a list: of items, or of rows (rows.ts). An empty list has no part.
//
//   part := u8 tag, u32 count, item x count
//   row  := varint ms, varint seq, a varint for each further word

import type { Reader, Writer } from '../../base/bytes.ts'
import { type FixedRows, halfAt, ID_WORDS } from '../stream/rows.ts'
import type { StreamId } from '../stream/stream-id.ts'
import { type Cut, type SnapshotParts, writeItems } from './part.ts'

const WORD_MAX = 0xffff_ffff

export function writeId(writer: Writer, id: StreamId): void {
  writer.varint(id.ms)
  writer.varint(id.seq)
}

export function readId(reader: Reader): StreamId {
  const ms = reader.varint()
  return { ms, seq: reader.varint() }
}

/** Writes the parts of `cut`, each after the number `kind`. */
export function* partsOfCut(kind: number, cut: Cut): SnapshotParts {
  for (let isLast = false; !isLast;) {
    const { writer, bytesMax } = yield
    writer.u8(kind)
    isLast = cut.write(writer, bytesMax)
  }
}

export function* partsOfList<T>(
  tag: number,
  items: readonly T[],
  write: (writer: Writer, item: T) => void,
): SnapshotParts {
  for (let next = 0; next < items.length;) {
    const { writer, bytesMax } = yield
    const end = writer.length + bytesMax
    writer.u8(tag)
    next = writeItems(writer, items, next, end, item => write(writer, item))
  }
}

/** Reads the items of a part, after its tag. @returns the first flaw that `read` found, or null */
export function readList(reader: Reader, read: () => string | null): string | null {
  let flaw: string | null = null
  for (let left = reader.things32(1); left > 0 && flaw === null; left -= 1)
    flaw = read() ?? reader.flaw
  return flaw
}

/** The parts do not depend on the chunks, which differ between replicas. @param written the first words of a row */
export function* partsOfRows(
  tag: number,
  { chunks, width, size }: FixedRows,
  written = width,
): SnapshotParts {
  let chunk = 0
  let row = 0
  for (let left = size; left > 0;) {
    const { writer, bytesMax } = yield
    const end = writer.length + bytesMax
    writer.u8(tag)
    const countAt = writer.length
    writer.u32(0)
    let count = 0
    for (; count < left && (count === 0 || writer.length < end); count += 1) {
      const { words, from, to } = chunks[chunk] as FixedRows['chunks'][number]
      const at = (from + row) * width
      writer.varint(halfAt(words, at))
      writer.varint(halfAt(words, at + 2))
      for (let k = ID_WORDS; k < written; k += 1) writer.varint(words[at + k] as number)
      row += 1
      if (from + row < to) continue
      chunk += 1
      row = 0
    }
    writer.patchU32(countAt, count)
    left -= count
  }
}

/** Reads the rows of a part, after its tag. @param take gets the words after the ID, and returns a flaw or null */
export function readRows(
  reader: Reader,
  width: number,
  take: (id: StreamId, words: readonly number[]) => string | null,
): string | null {
  return readList(reader, () => {
    const id = readId(reader)
    const words: number[] = []
    for (let k = ID_WORDS; k < width; k += 1) words.push(reader.count())
    return words.some(word => word > WORD_MAX) ? 'a word has 32 bits' : take(id, words)
  })
}
