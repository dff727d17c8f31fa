// The keys of one database whose streams have more than one block. Not part of the state.
//
// A key stays until it is removed, so it may have another value by now.

import type { Stream } from '../stream.ts'

export class LongStreams {
  readonly all = new Set<string>()
  /** Those that may have extents. The sweep of files relies on it: none may be absent. */
  readonly stored = new Set<string>()
  /** Those that have got a block since a leader last looked at them. */
  readonly grown = new Set<string>()

  /** To be called when `stream` comes to `key`, and when it gets a block or an extent. */
  note(key: string, stream: Stream): void {
    if (stream.blockCount < 2) return
    this.all.add(key)
    this.grown.add(key)
    if (stream.storedBytes > 0) this.stored.add(key)
  }

  hasExtents(key: string): boolean {
    return this.stored.size > 0 && this.stored.has(key)
  }

  remove(key: string): void {
    if (this.all.size === 0 || !this.all.delete(key)) return
    this.stored.delete(key)
    this.grown.delete(key)
  }
}
