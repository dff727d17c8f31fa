// Counts the files of one replica, and has a snapshot taken when its sweep is worth it.
//
// A count goes through all extents. So none is made while nothing changes, and with more files they get rarer.

import { sizeOfAll } from '../../base/extent.ts'
import type { Index, Ms } from '../../base/types.ts'
import type { Extent } from '../../machine/stream/extents/extent.ts'
import type { MovingShard } from '../moves/ports.ts'
import { FILES_PER_EXTENT } from './closer.ts'
import type { ExtentPorts } from './ports.ts'
import type { FileSum, ReplicaExtents } from './replica-extents.ts'

/** The pause between two counts for each extent: some hundred times the work. */
const PAUSE_MS: Ms = 0.2
/** Files that no stream needs wait for a snapshot. It is taken for them when they have this many extents' bytes. */
const DROPPED_EXTENTS_MIN = 4
/** At the limit of files, it is taken for this part of them. */
const DROPPED_SHARE_MIN = 1 / 16
const NONE: FileSum = { count: 0, bytes: 0 }

export class FileReview {
  /** The extents that streams need, and the bytes of other files, as of the last count. */
  named = NONE
  otherBytes = 0
  readonly #ports: ExtentPorts
  readonly #extents: ReplicaExtents
  readonly #replica: MovingShard['replica']
  readonly #fullBytes: number
  #dropped = NONE
  #counted = { applied: -1, revision: '', at: -Infinity }
  /** At the last run. */
  #applied: Index = -1

  constructor(
    ports: ExtentPorts,
    extents: ReplicaExtents,
    replica: MovingShard['replica'],
    fullBytes: number,
  ) {
    this.#ports = ports
    this.#extents = extents
    this.#replica = replica
    this.#fullBytes = fullBytes
  }

  /** @param lacksFiles a node of the shard has reached its limit of small files */
  run(now: Ms, lacksFiles: boolean): void {
    const { storage, wantSnapshot } = this.#ports
    const { applied, isDamaged } = this.#replica
    const { shard, table, revision, recordedIndex } = this.#extents
    const isResting = applied === this.#applied
    this.#applied = applied
    const counted = this.#counted
    if (counted.applied !== applied || counted.revision !== revision) {
      const isUrgent = isResting || lacksFiles || storage.full
      if (!isUrgent && now < counted.at + table.known.size * PAUSE_MS) return
      this.#counted = { applied, revision, at: now }
      this.#count(applied)
    }
    if (this.#dropped.count === 0 || !(storage.full || this.#isWorthIt(isResting, lacksFiles)))
      return
    // A full disk takes no writes, so a new entry for another snapshot may never come.
    if (applied > recordedIndex) wantSnapshot(shard)
    else if (storage.full && !isDamaged) this.#extents.sweepNow()
  }

  #count(applied: Index): void {
    const { shard, table, machine } = this.#extents
    const named = table.known.size === 0 ? new Set<Extent>() : machine.namedExtentSet()
    this.named = { count: named.size, bytes: sizeOfAll(named) }
    this.#dropped = this.#extents.unneeded(applied, named)
    this.otherBytes = 0
    for (const [name, size] of this.#ports.storage.extents.filesOf(shard))
      if (!named.has(table.known.get(name) as Extent)) this.otherBytes += size
  }

  #isWorthIt(isResting: boolean, lacksFiles: boolean): boolean {
    const { snapshots } = this.#ports.storage
    const { shard } = this.#extents
    const { count, bytes } = this.#dropped
    if (lacksFiles && count >= this.named.count * DROPPED_SHARE_MIN) return true
    // After a drain the last snapshot, with all tails, says little about the next.
    if (isResting && count >= Math.max(this.named.count, FILES_PER_EXTENT)) return true
    const snapshot = snapshots.newest(shard)
    const cost = snapshot === null ? 0 : snapshots.size(shard, snapshot)
    return bytes >= Math.max(cost, DROPPED_EXTENTS_MIN * this.#fullBytes)
  }
}
