// The entries of an extent that one stream has lost: a bit for each entry, and two sums for each block.
//
//   deletions := bits, ( varint entries, varint bytes ) for each block

import type { Reader, Writer } from '../../../base/bytes.ts'
import type { FileFacts } from './extent-file.ts'

export class Deletions {
  /** By the number of the entry in its extent. */
  readonly #bits: Uint8Array
  /** By block. */
  readonly entries: Uint32Array
  readonly bytes: Uint32Array

  private constructor(bits: Uint8Array, entries: Uint32Array, bytes: Uint32Array) {
    this.#bits = bits
    this.entries = entries
    this.bytes = bytes
  }

  static none({ entries, blocks }: FileFacts): Deletions {
    const bits = new Uint8Array(Math.ceil(entries / 8))
    return new Deletions(bits, new Uint32Array(blocks), new Uint32Array(blocks))
  }

  static read(reader: Reader, facts: FileFacts): Deletions {
    const deletions = Deletions.none(facts)
    deletions.#bits.set(reader.raw(deletions.#bits.length))
    for (let i = 0; i < facts.blocks; i += 1) {
      deletions.entries[i] = reader.count()
      deletions.bytes[i] = reader.count()
    }
    return deletions
  }

  get memoryBytes(): number {
    return this.#bits.length + this.entries.byteLength + this.bytes.byteLength
  }

  has(entry: number): boolean {
    return ((this.#bits[entry >>> 3] as number) & (1 << (entry & 7))) !== 0
  }

  add(entry: number): void {
    this.#bits[entry >>> 3] = (this.#bits[entry >>> 3] as number) | (1 << (entry & 7))
  }

  copy(): Deletions {
    return new Deletions(this.#bits.slice(), this.entries.slice(), this.bytes.slice())
  }

  write(writer: Writer): void {
    writer.raw(this.#bits)
    for (const [i, entries] of this.entries.entries()) {
      writer.varint(entries)
      writer.varint(this.bytes[i] as number)
    }
  }
}
