// The invariants of queues that one state can show, checked after every entry (docs/internals/queue-invariants.md).
//
// They hold for queues that only the job service changes, so a workload names its queues.

import { slotOfKey } from '../../src/base/slot.ts'
import type { Index, NodeId, ShardId } from '../../src/base/types.ts'
import type { Machine } from '../../src/machine/machine.ts'
import type { SlotMap } from '../../src/topology/slot-map.ts'
import { type Counts, fail } from './findings.ts'
import { type Census, censusOf, isUnfinished, laneOf, type Row } from './queue-census.ts'

type Listener = (key: string, census: Census) => void

export class QueueInvariants {
  readonly #counts: Counts
  readonly #watched = new Map<string, { slot: number; listener?: Listener | undefined }>()
  readonly #checked = new Map<ShardId, Index>()

  constructor(counts: Counts) {
    this.#counts = counts
  }

  /** @param keys of queues or partitions @param listener gets each census, to check what needs a history */
  watch(keys: readonly string[], listener?: Listener): void {
    for (const key of keys) this.#watched.set(key, { slot: slotOfKey(key), listener })
  }

  /** Replicas are equal, so only the first one that applies an entry is looked at. */
  applied(node: NodeId, shard: ShardId, index: Index, machine: Machine, map: SlotMap): void {
    if (index <= (this.#checked.get(shard) ?? 0)) return
    this.#checked.set(shard, index)
    for (const [key, { slot, listener }] of this.#watched) {
      const census = map.ownerOf(slot) === shard && censusOf(machine.keyspace, key, machine.time)
      if (!census) continue
      if (census.rows.length > 0) this.#counts.add('queues checked')
      const fault = orderFault(census)
      if (fault !== null) fail(node, shard, `after entry ${index}, in ${key}, ${fault}`)
      listener?.(key, census)
    }
  }
}

function orderFault({ rows, ghosts }: Census): string | null {
  const lanes = Map.groupBy(
    rows.filter(row => row.place === 'queue' && isUnfinished(row)),
    row => laneOf(row) || row.entry,
  )
  const named = (some: readonly Row[]): string => some.map(row => row.entry).join(' and ')
  for (const lane of lanes.values()) {
    const running = lane.filter(row => row.state === 'running')
    if (running.length > 1) return `in-order: ${named(running)} have one key, and run at once`
    if (ghosts === 0 && lane.every(row => row.isHeld))
      return `free-job-starts: ${named(lane)} must wait, but not for a job with the same key`
  }
  return null
}
