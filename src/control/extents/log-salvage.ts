// Applies the rest of a replica's log before a snapshot with damaged extents replaces it (docs/internals/extents.md).
//
// The log may have the last sound copy of their entries, also past the commit index that this replica knows. An
// extent's id is drawn for one entry. So if a snapshot names the extent, that entry is committed.

import type { Argv } from '../../base/argv.ts'
import { readMoveStep } from '../../base/move-steps.ts'
import { payloadCount } from '../../base/payload.ts'
import { visitCommands } from '../../base/payload-commands.ts'
import type { Index, Term } from '../../base/types.ts'
import { readLoadStep } from '../../machine/load/steps.ts'
import { closedIdOf } from '../../machine/stream/extents/closing.ts'
import type { Extent } from '../../machine/stream/extents/extent.ts'
import type { MovingShard } from '../moves/ports.ts'
import { hasApplied } from '../moves/step-proposer.ts'

const TURN_BYTES = 1024 * 1024

export class LogSalvage {
  readonly #replica: MovingShard['replica']
  readonly #snapshotIndex: Index
  readonly #lacking: ReadonlyMap<string, Extent>
  readonly #schedule: () => void
  /** The entries that close lacking extents. */
  readonly #found = new Map<Extent, Index>()
  /** The last fill of a slot move, which may bring any of them. */
  #lastFill: Index = 0
  #searched: Index = 0

  constructor(
    replica: MovingShard['replica'],
    snapshotIndex: Index,
    lacking: readonly Extent[],
    schedule: () => void,
  ) {
    this.#replica = replica
    this.#snapshotIndex = snapshotIndex
    this.#lacking = new Map(lacking.map(extent => [extent.id, extent]))
    this.#schedule = schedule
  }

  /** @returns `blocked`: the log may have one of the extents, behind an entry that waits for a replica that is down */
  advance(): 'busy' | 'done' | 'blocked' {
    const replica = this.#replica
    if (replica.isDamaged && replica.damage !== 'old') return 'done'
    const last = Math.min(replica.commit, replica.durableIndex, this.#snapshotIndex)
    if (!(hasApplied(replica, last) || replica.lacksExtent) || !this.#search()) return 'busy'
    return this.unreached().some(each => each.isLost && !each.isLostForGood) ? 'blocked' : 'done'
  }

  /** The extents that the log may have behind an entry that waits for a repair. */
  unreached(): Extent[] {
    const replica = this.#replica
    if (!replica.lacksExtent) return []
    return [...this.#lacking.values()].filter(
      extent => !hasApplied(replica, this.#found.get(extent) ?? this.#lastFill),
    )
  }

  /** @returns whether no entry was left */
  #search(): boolean {
    const replica = this.#replica
    const applied = replica.isApplying ? replica.applied - 1 : replica.applied
    const first = Math.max(this.#searched, applied) + 1
    const entries = replica.durableEntries(first, this.#snapshotIndex, TURN_BYTES)
    if (entries === null) return false
    for (const { kind, data, index, term } of entries) {
      this.#searched = index
      if (kind === 'normal' && data.length > 0) this.#inspect(data, index, term)
    }
    if (entries.length > 0) this.#schedule()
    return entries.length === 0
  }

  #inspect(data: Uint8Array, index: Index, term: Term): void {
    const payload = Buffer.from(data.buffer, data.byteOffset, data.length)
    visitCommands(payload, payloadCount(payload), argv => {
      if (readMoveStep(argv)?.kind === 'fill') this.#lastFill = index
      const extent = this.#lacking.get(extentIdOf(argv) ?? '')
      if (extent === undefined) return
      this.#found.set(extent, index)
      this.#replica.raft.learnCommit(index, term)
    })
  }
}

function extentIdOf(argv: Argv): string | null {
  const step = readLoadStep(argv)
  return step?.kind === 'close' ? String(step.pieces[0]) : closedIdOf(argv)
}
