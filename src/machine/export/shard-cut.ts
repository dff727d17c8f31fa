// The frames of one shard in an export (export-frames.ts). They have the blocks of extents, whose files stay meanwhile.

import { Writer } from '../../base/bytes.ts'
import { type Ranges, writeRanges } from '../../base/slot-ownership.ts'
import type { Ms } from '../../base/types.ts'
import { allFrames, type Frames, framesOf } from '../encoding/frames.ts'
import { KeysCut } from '../keys/keys-cut.ts'
import type { Keyspace } from '../keys/keyspace.ts'
import type { Extent } from '../stream/extents/extent.ts'
import type { ExtentTable } from '../stream/extents/extent-table.ts'
import { Fetch } from '../stream/extents/fetch.ts'
import { EXPORT_FRAME } from './export-frames.ts'

export class ShardCut implements Frames {
  readonly #table: ExtentTable
  readonly #keys: KeysCut[] = []
  readonly #frames: Required<Frames>
  readonly #release: () => void
  /** Null: the cut has no extents. */
  readonly #fetch: Fetch | null

  /** The keys of all databases as they are now. @param extents those that they name */
  constructor(
    { databases, shared }: Keyspace,
    extents: readonly Extent[],
    ranges: Ranges,
    now: Ms,
  ) {
    const head = new Writer()
    head.varint(Math.floor(now))
    writeRanges(head, ranges)
    const parts = [framesOf(EXPORT_FRAME.SHARD, [head.take()])]
    for (const keyspace of databases) {
      const keys = new KeysCut(keyspace, true)
      this.#keys.push(keys)
      parts.push(framesOf(EXPORT_FRAME.DATABASE, [Buffer.of(keyspace.number)]), keys)
    }
    this.#frames = allFrames(parts)
    this.#table = shared.extents
    this.#release = shared.extents.hold(extents)
    this.#fetch = extents.length === 0 ? null : new Fetch(shared.extents.cache, false)
  }

  /** Loads what the next frame needs. @returns false: `write` would block the node, so ask again soon */
  prepare(): boolean {
    const fetch = this.#fetch
    if (fetch === null) return true
    if (!fetch.isReady) return false
    fetch.begin()
    this.#table.attempt(fetch, () => {
      for (const keys of this.#keys) keys.foresee()
    })
    return !fetch.isLacking
  }

  /** @throws Unreadable */
  write(writer: Writer): boolean {
    const hasWritten = this.#frames.write(writer)
    if (this.#fetch?.isEmpty === false) this.#fetch.release()
    return hasWritten
  }

  close(): void {
    this.#frames.close()
    this.#fetch?.release()
    this.#release()
  }
}
