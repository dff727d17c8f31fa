// Reads slotcast.v1.PackedFields, in which a node sends the entries or jobs of a series.

import { ProtobufError, ProtobufReader } from '../../base/protobuf-reader.ts'

// Tags (number << 3 | wire type).
const PACKED = { count: 0x08, name: 0x12, values: 0x1a } as const
/** The varints before the values of each entry. */
const SKIPPED = 3
const EMPTY: Buffer = Buffer.alloc(0)

export class PackedEntries {
  count = 0
  readonly names: Buffer[] = []
  /** A copy of at most one block, so an entry that is kept does not keep its whole frame. */
  #values = EMPTY
  /** Begin and end of each value. */
  readonly #bounds: number[] = []

  /** @param reader stands before the message @throws if that is malformed */
  constructor(reader: ProtobufReader) {
    const outer = reader.open()
    for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
      if (tag === PACKED.count) this.count = reader.varint()
      else if (tag === PACKED.name) this.names.push(reader.copy())
      else if (tag === PACKED.values) this.#values = reader.copy()
      else reader.skip(tag)
    }
    reader.close(outer)
    this.#findBounds(new ProtobufReader(this.#values))
  }

  #findBounds(values: ProtobufReader): void {
    const bounds = this.#bounds
    for (let entry = 0; entry < this.count; entry += 1) {
      for (let i = 0; i < SKIPPED; i += 1) values.varint()
      for (let i = 0; i < this.names.length; i += 1)
        bounds.push(values.passBytes(), values.position)
    }
    if (values.position < values.end)
      throw new ProtobufError('a series has more values than entries')
  }

  /** `entry` and `field` are counted from 0. */
  value(entry: number, field: number): Buffer {
    const at = 2 * (entry * this.names.length + field)
    return this.#values.subarray(this.#bounds[at], this.#bounds[at + 1])
  }

  /** Decodes a field's value as UTF-8, without the cost of a Buffer for it. */
  text(entry: number, field: number): string {
    const at = 2 * (entry * this.names.length + field)
    return this.#values.utf8Slice(this.#bounds[at] as number, this.#bounds[at + 1] as number)
  }

  /** Returns the names and values of `entry` in turn. */
  fields(entry: number): Buffer[] {
    const { names } = this
    const fields = new Array<Buffer>(2 * names.length)
    for (let i = 0; i < names.length; i += 1) {
      fields[2 * i] = names[i] as Buffer
      fields[2 * i + 1] = this.value(entry, i)
    }
    return fields
  }
}
