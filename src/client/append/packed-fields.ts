// The fields of an entry in the form of XADDMANY PACKED (docs/reference/batches.md).

import { Buffer } from 'node:buffer'
import { readVarint, varintEnd } from '../../base/bytes.ts'
import { ProtobufWriter } from '../../base/protobuf-writer.ts'
import type { Word } from '../session/call.ts'
import { Chunk } from './chunks.ts'

/** The field of a call that has its arguments. */
const ARGV = 2
/** More than a number takes as a varint, or a tag and a length. */
const HEAD_BYTES_MAX = 6
/** Longer text is measured, since three bytes for each of its units would waste memory. */
const LONG_TEXT = 2_048
/** Larger names are not kept for the next entry. */
const KEPT_NAMES_BYTES_MAX = 16 * 1024

/** A number, and after it every second word of an entry. */
type PackedWords = { readonly buffer: Buffer; readonly from: number; readonly to: number }

function wordsBytesAtMost(fields: readonly Word[], first: number): number {
  let bytes = HEAD_BYTES_MAX
  for (let i = first; i < fields.length; i += 2) bytes += bytesAtMost(fields[i] as Word)
  return bytes
}

/** Writes `number`, and every second word of `fields` from `first` on. @returns their end */
function packWords(
  writer: ProtobufWriter,
  number: number,
  fields: readonly Word[],
  first: number,
): number {
  writer.varint(number)
  for (let i = first; i < fields.length; i += 2) {
    const word = fields[i] as Word
    if (typeof word === 'object') {
      writer.varint(word.length)
      writer.raw(word)
    } else writer.sizedText(typeof word === 'string' ? word : String(word))
  }
  return writer.position
}

class Names implements PackedWords {
  readonly buffer: Buffer
  readonly from = 0
  readonly to: number
  readonly words: readonly Word[]

  constructor(fields: readonly Word[]) {
    this.buffer = Buffer.allocUnsafe(wordsBytesAtMost(fields, 0))
    this.to = packWords(new ProtobufWriter(this.buffer), fields.length / 2, fields, 0)
    this.words = fields.filter((_, i) => i % 2 === 0)
  }

  /** Bytes never match, since their owner may have changed them. */
  match(fields: readonly Word[]): boolean {
    const { words } = this
    if (fields.length !== 2 * words.length) return false
    for (let i = 0; i < words.length; i += 1)
      if (words[i] !== fields[2 * i] || typeof words[i] === 'object') return false
    return true
  }
}

let lastNames = new Names([])

function namesOf(fields: readonly Word[]): Names {
  if (lastNames.match(fields)) return lastNames
  const names = new Names(fields)
  if (names.buffer.length <= KEPT_NAMES_BYTES_MAX) lastNames = names
  return names
}

/** The values are encoded at once, so the caller may reuse its buffers. */
export class PackedFields implements PackedWords {
  readonly chunk: Chunk
  readonly buffer: Buffer
  readonly from: number
  readonly to: number
  readonly names: Names
  /** No form of the entry is larger. */
  readonly bytes: number

  constructor(fields: readonly Word[]) {
    const names = namesOf(fields)
    this.chunk = Chunk.take(wordsBytesAtMost(fields, 1))
    const { writer } = this.chunk
    this.buffer = writer.buffer
    this.from = writer.position
    this.to = packWords(writer, 0, fields, 1)
    this.names = names
    this.bytes = this.to - this.from + names.to - names.from + fields.length + HEAD_BYTES_MAX
  }
}

function bytesAtMost(word: Word): number {
  if (typeof word === 'object') return word.length + HEAD_BYTES_MAX
  const text = typeof word === 'string' ? word : String(word)
  return (text.length > LONG_TEXT ? Buffer.byteLength(text) : text.length * 3) + HEAD_BYTES_MAX
}

/** Writes the entries as one argument of a call. @param bytes about how many they have */
export function writePacked(
  writer: ProtobufWriter,
  entries: readonly PackedFields[],
  bytes: number,
): void {
  const at = writer.open(ARGV, bytes)
  let names: Names | null = null
  let { buffer } = lastNames
  let from = 0
  let to = 0
  const add = (piece: PackedWords): void => {
    if (piece.buffer !== buffer || piece.from !== to) {
      writer.raw(buffer, from, to)
      buffer = piece.buffer
      from = piece.from
    }
    to = piece.to
  }
  for (const entry of entries) {
    if (entry.names !== names) add(entry.names)
    names = entry.names
    add(entry)
  }
  writer.raw(buffer, from, to)
  writer.close(at)
}

/** Writes each name and value of the entry as an argument of a call. */
export function writeWords(writer: ProtobufWriter, entry: PackedFields): void {
  const { names } = entry
  readVarint(names.buffer, names.from)
  let name = varintEnd
  for (let value = entry.from + 1; value < entry.to;) {
    name = writeWord(writer, names.buffer, name)
    value = writeWord(writer, entry.buffer, value)
  }
}

/** @returns the position after the word */
function writeWord(writer: ProtobufWriter, source: Buffer, at: number): number {
  const end = Number(readVarint(source, at)) + varintEnd
  writer.slice(ARGV, source, varintEnd, end)
  return end
}
