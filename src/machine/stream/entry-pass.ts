// Looks up and removes many entries of a stream in one pass over each block.
//
// Removing one entry rewrites its block, or in an extent compares the block with the file's. So the removals from a
// block are gathered while the IDs rise within it, and made together. The result is that of `Stream.delete` for each.

import { type Block, type BlockCursor, isBefore } from './block.ts'
import type { Stream, StreamEntry } from './stream.ts'
import type { StreamId } from './stream-id.ts'

/** A stream, or a pass over it. */
export type Entries = Pick<Stream, 'get' | 'delete'>

/** Nothing else may read or change the entries of the stream until `end`. */
export class EntryPass implements Entries {
  readonly #stream: Stream
  #cursor: BlockCursor | null = null
  #block: Block | null = null
  /** The entries of `#block` that are still to be removed, and where each begins and ends. */
  #ids: StreamId[] = []
  #spans: number[] = []

  constructor(stream: Stream) {
    this.#stream = stream
  }

  get(id: StreamId): StreamEntry | null {
    const cursor = this.#seek(id)
    return cursor === null ? null : { id, bytes: cursor.bytes, bounds: cursor.bounds() }
  }

  delete(id: StreamId): boolean {
    const cursor = this.#seek(id)
    if (cursor === null) return false
    this.#ids.push(id)
    this.#spans.push(cursor.at, cursor.end)
    return true
  }

  /** Makes the removals that are gathered. */
  end(): void {
    this.#cursor = null
    this.#block = null
    if (this.#ids.length === 0) return
    this.#stream.deleteInBlock(this.#ids, this.#spans)
    this.#ids = []
    this.#spans = []
  }

  #seek(id: StreamId): BlockCursor | null {
    const { ms, seq } = id
    const cursor = this.#cursor
    const block = this.#block
    if (block === null || isBefore(block.lastMs, block.lastSeq, ms, seq)) return this.#enter(id)
    if (cursor?.resume(block, ms, seq) !== true) return this.#enter(id)
    while (isBefore(cursor.ms, cursor.seq, ms, seq)) cursor.next()
    const isRemoved = this.#spans.at(-1) === cursor.end
    return cursor.ms === ms && cursor.seq === seq && !isRemoved ? cursor : null
  }

  #enter(id: StreamId): BlockCursor | null {
    this.end()
    this.#cursor = this.#stream.cursorOn(id)
    this.#block = this.#cursor?.block ?? null
    return this.#cursor
  }
}
