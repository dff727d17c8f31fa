// The load of each shard as placement sees it. A short peak moves no leader, and neither does the dip after a transfer.

import type { Ms, ShardId } from '../base/types.ts'
import type { ClusterView } from '../topology/cluster-view.ts'

type Shards = ClusterView['shards']

const SAMPLE_MS: Ms = 5_000
/** The samples of one minute. */
const SAMPLES = 13

export class SteadyLoads {
  /** Oldest first. */
  #samples: readonly Shards[] = []
  #sampledAt: Ms = Number.NEGATIVE_INFINITY
  #medians = new Map<ShardId, number>()
  /** The shards as they were when the rebalance began. With loads that change it might never end. */
  #atRebalance: Shards | null = null

  /**
   * `shards` with the median load of the last minute, which is 0 in the first minute.
   *
   * @param now monotonic
   */
  of(shards: Shards, isRebalancing: boolean, now: Ms): Shards {
    if (now - this.#sampledAt >= SAMPLE_MS) this.#sample(shards, now)
    const fixed = isRebalancing ? (this.#atRebalance ?? shards) : null
    this.#atRebalance = fixed
    const loadOf = (id: ShardId): number =>
      (fixed === null ? this.#medians.get(id) : fixed.get(id)?.load) ?? 0
    return new Map([...shards].map(([id, shard]) => [id, { ...shard, load: loadOf(id) }]))
  }

  #sample(shards: Shards, now: Ms): void {
    this.#sampledAt = now
    this.#samples = [...this.#samples, shards].slice(-SAMPLES)
    if (this.#samples.length < SAMPLES) return
    for (const id of shards.keys()) {
      const loads = this.#samples.map(sample => sample.get(id)?.load ?? 0).sort((a, b) => a - b)
      this.#medians.set(id, loads[SAMPLES >> 1] ?? 0)
    }
  }
}
