// Tells which streams may stay in memory for now, because they fit and are being written fast.
//
// Writing extents would slow such a burst down, and its entries may be gone before it ends.

import type { Ms } from '../../base/types.ts'
import type { Stream } from '../../machine/stream/stream.ts'

const MiB = 1024 * 1024
/** A burst adds at least so many bytes in each period. */
const BURST_BYTES_MIN = MiB
const PERIOD_MS: Ms = 1_000
/** Of one stream. Beyond the default of `snapshot_log_bytes`, snapshots would write it anyway. */
const BYTES_MAX = 256 * MiB
const MEMORY_SHARE_MAX = 1 / 4

type Sample = { readonly at: Ms; readonly added: number; readonly isFast: boolean }

export class Bursts {
  readonly #samples = new WeakMap<Stream, Sample>()

  /** @param memoryBytes the limit for data */
  spares(stream: Stream, now: Ms, memoryBytes: number): boolean {
    const { bytes, storedBytes, length } = stream.runs
    const bytesMax = Math.min(BYTES_MAX, memoryBytes * MEMORY_SHARE_MAX)
    if (storedBytes > 0 || bytes < BURST_BYTES_MIN || bytes > bytesMax) return false
    const last = this.#samples.get(stream)
    if (last !== undefined && now - last.at < PERIOD_MS) return last.isFast
    const added = Number(stream.entriesAdded)
    const isFast =
      last === undefined ||
      (added - last.added) * (bytes / length) * PERIOD_MS >= BURST_BYTES_MIN * (now - last.at)
    this.#samples.set(stream, { at: now, added, isFast })
    return isFast
  }
}
