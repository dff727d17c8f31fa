// The keys of one database whose streams have more than one block. Not part of the state.
//
// A key stays until it is removed, so it may have another value by now.

import type { Stream } from '../stream.ts'
import { TailSizes } from './tail-sizes.ts'

export class LongStreams {
  readonly all = new Set<string>()
  /** Those that may have extents. The sweep of files relies on it: none may be absent. */
  readonly stored = new Set<string>()
  /** Those that may have changed since the closer last measured them. It keeps the next two. */
  readonly changed = new Set<string>()
  readonly tails = new TailSizes()
  /** Those whose extents a leader has yet to look at. */
  readonly unchecked = new Set<string>()

  /** To be called when `stream` comes to `key`, and when it gets a block or an extent. */
  note(key: string, stream: Stream): void {
    if (stream.blockCount < 2 && !this.all.has(key)) return
    this.all.add(key)
    this.changed.add(key)
    if (stream.storedBytes > 0) this.stored.add(key)
  }

  /** To be called before a write to the stream at `key`. */
  touch(key: string): void {
    if (this.all.has(key)) this.changed.add(key)
  }

  hasExtents(key: string): boolean {
    return this.stored.size > 0 && this.stored.has(key)
  }

  remove(key: string): void {
    if (this.all.size === 0 || !this.all.delete(key)) return
    this.stored.delete(key)
    this.changed.delete(key)
    this.unchecked.delete(key)
    this.tails.set(key, 0)
  }
}
