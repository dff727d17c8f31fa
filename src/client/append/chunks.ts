// The memory in which entries wait for their replies.
//
// Entries that are made one after the other lie side by side, so a batch copies them in a few large pieces. A chunk is
// used again once all its entries are answered, because new buffers at that rate make V8 collect its whole heap often.

import { ProtobufWriter } from '../../base/protobuf-writer.ts'

const CHUNK_BYTES = 64 * 1024
/** An entry that may be larger gets a chunk of its own. */
const SHARED_BYTES_MAX = 16 * 1024
const SPARES_MAX = 16

const spares: Chunk[] = []
let current: Chunk | null = null

export class Chunk {
  readonly writer: ProtobufWriter
  /** Its entries that are not released, and 1 while it takes more. */
  #users = 1

  private constructor(bytes: number) {
    this.writer = new ProtobufWriter(Buffer.allocUnsafeSlow(bytes))
  }

  /** A chunk whose writer has room for an entry of `bytes`. */
  static take(bytes: number): Chunk {
    if (bytes > SHARED_BYTES_MAX) return new Chunk(bytes)
    if (current === null || current.writer.position + bytes > CHUNK_BYTES) {
      current?.release()
      current = spares.pop() ?? new Chunk(CHUNK_BYTES)
    }
    current.#users += 1
    return current
  }

  /** One of its entries will never be sent again. Without this call, the chunk is left to the garbage collector. */
  release(): void {
    const { writer } = this
    this.#users -= 1
    if (this.#users > 0 || writer.buffer.length !== CHUNK_BYTES || spares.length >= SPARES_MAX)
      return
    this.#users = 1
    writer.begin(writer.buffer)
    spares.push(this)
  }
}
