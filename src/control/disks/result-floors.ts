// How far results, steps and children may fill a disk that is full. What lies below is for deletions.
//
// News of free space comes late, so fast writers leave a disk well below its mark. A floor that counted from the mark
// alone would then let no job finish, and the disk could never be drained.

import { getOrMake } from '../../base/get-or-make.ts'
import type { DiskStatus } from '../../base/node-status.ts'
import type { Ms, NodeId } from '../../base/types.ts'

/** Results, steps and children may take this part of the fixed reserve. */
export const RESULTS_SHARE = 1 / 4
/** Results, steps and children may also take this part of the reserve below the room that other writes have left. */
const FURTHER_SHARE = 1 / 8
/** So long after a disk became full, the writes that filled it have all been counted. */
const SETTLE_MS: Ms = 5_000

export type Space = Pick<DiskStatus, 'room' | 'freeBytes'>

export class ResultFloors {
  readonly #reserveBytes: number
  /** The full nodes, with their room when it had settled. */
  readonly #full = new Map<NodeId, { readonly since: Ms; settled: number | null }>()

  constructor(reserveBytes: number) {
    this.#reserveBytes = reserveBytes
  }

  /** @param spaces of all nodes that have told theirs */
  review(spaces: ReadonlyMap<NodeId, Space>, now: Ms): void {
    for (const node of this.#full.keys())
      if ((spaces.get(node)?.room ?? 1) > 0) this.#full.delete(node)
    for (const [node, { room }] of spaces) {
      if (room > 0) continue
      const full = getOrMake(this.#full, node, () => ({ since: now, settled: null }))
      if (now - full.since >= SETTLE_MS) full.settled ??= room
    }
  }

  hasRoom(node: NodeId, { room, freeBytes }: Space): boolean {
    const reserve = this.#reserveBytes
    if (room >= -reserve * RESULTS_SHARE) return true
    const settled = this.#full.get(node)?.settled ?? 0
    return room >= settled - reserve * FURTHER_SHARE && freeBytes >= reserve * (1 - RESULTS_SHARE)
  }
}
