// Works out which tails of streams must leave memory for one node, and how fast writers may add to them meanwhile.
//
// A leader has one for itself and for each peer that holds one of its shards, from the figures that peers announce.
// It ranks the tails of all shards that both hold, so leaders agree on the largest without a word between them.

import type { Ms } from '../../base/types.ts'
import { smallFilesMax } from '../../machine/stream/extents/resident.ts'
import type { Closer } from './closer.ts'
import type { MemoryUse } from './ports.ts'
import { ROOMY_SHARE, TAILS_WHEN_FULL, TARGET_SHARE, TailBudget } from './tail-budget.ts'

/** Parts of the data limit that this node has yet to close: from the first writers are slowed, at the second most. */
const LAG_MIN = 1 / 128
const LAG_MAX = 1 / 24
/** Tails that are closed together share an entry of the log and a directory sync. */
const BATCH_BYTES = 1024 * 1024
/** Usually so many leaders write to a node. */
const LEADERS = 3
/** Writers may fill the room that is left in this time. */
const FILL_MS: Ms = 250
const ROOM_MIN = 1 / 4096
/** Writers do not wait for a disk that has taken no extent for so long. */
const PATIENCE_MS: Ms = 2_000

export class MemoryPressure {
  /** The node's small files, and their limit. */
  files = { count: 0, max: Infinity }
  readonly #budget = new TailBudget()
  #bytesPerMs = Infinity
  /** Until then closing is expected to free memory. Monotonic. */
  #hopeUntil: Ms = 0
  #serials = 0

  /** What writers may add. Without hope they are not slowed, so that a full node refuses them at once. */
  bytesPerMs(now: Ms, isFull: boolean): number {
    if (now >= this.#hopeUntil) return Infinity
    return isFull ? 0 : this.#bytesPerMs
  }

  /** Adds the node's needs to the `demand` of `closers`, which are those of the shards that it holds. */
  assess(now: Ms, { bytesMax, usedShare, isFull }: MemoryUse, closers: readonly Closer[]): void {
    const count = sumOf(closers, ({ table }) => table.smallCount)
    this.files = { count, max: smallFilesMax(bytesMax) }
    const lacksFiles = count >= this.files.max
    for (const { demand } of closers) {
      demand.isShort ||= isFull || usedShare > ROOMY_SHARE
      demand.lacksFiles ||= lacksFiles
    }
    const sizes = closers.map(closer => closer.bytesByClass())
    const tails = sumOf(sizes, each => sumOf(each.values(), bytes => bytes)) / bytesMax
    const excess = tails - this.#budget.update(now, usedShare, tails, isFull)
    const dues = largestOf(sizes, excess * bytesMax)
    const lag =
      sumOf(closers.entries(), ([i, { isLeader }]) => (isLeader ? (dues[i] as number) : 0)) /
      bytesMax
    const isDue = isFull || lag >= Math.min(LAG_MIN / 2, BATCH_BYTES / bytesMax)
    for (const [i, { demand }] of isDue ? closers.entries() : [])
      demand.bytes = Math.max(demand.bytes, dues[i] as number)
    const unused = (TARGET_SHARE - this.#budget.other - tails) / LEADERS
    const room = Math.max(LAG_MAX - lag, unused, ROOM_MIN)
    this.#bytesPerMs = lag < LAG_MIN ? Infinity : (room * bytesMax) / FILL_MS
    const serials = sumOf(closers, ({ table }) => table.serial)
    if (tails > TAILS_WHEN_FULL && (!isDue || serials !== this.#serials))
      this.#hopeUntil = now + PATIENCE_MS
    this.#serials = serials
  }
}

/** How many of the `bytes` in the largest tails each shard has. @param sizes of each shard, by class */
function largestOf(sizes: readonly ReadonlyMap<number, number>[], bytes: number): number[] {
  let dues = sizes.map(() => 0)
  if (bytes <= 0) return dues
  let left = bytes
  for (const number of [...new Set(sizes.flatMap(each => [...each.keys()]))].sort(
    (a, b) => b - a,
  )) {
    const all = sumOf(sizes, each => each.get(number) ?? 0)
    const share = Math.min(1, left / all)
    dues = dues.map((due, i) => due + share * (sizes[i]?.get(number) ?? 0))
    left -= all
    if (left <= 0) break
  }
  return dues
}

function sumOf<T>(all: Iterable<T>, sizeOf: (each: T) => number): number {
  let sum = 0
  for (const each of all) sum += sizeOf(each)
  return sum
}
