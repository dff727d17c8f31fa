// What a workload of the soak is. To add one, write a file in workloads/ and list it in run.ts.

import type { Prng } from '../../sim/prng.ts'
import type { Stage } from './stage.ts'

/** Hash tags such as `{t1}`, with which keys begin. */
export type Tags = {
  /** One for each shard, in the order of the shards. */
  readonly fixed: readonly string[]
  /** Its slot moves from shard to shard. */
  readonly moving: string
}

/**
 * Starts loops with `stage.repeat`. They check replies as they come, and keep a bounded amount of data, both in the
 * cluster and in this process.
 *
 * @returns the last check, which runs once the loops have stopped. It leaves nothing that changes by itself, and says
 *   what was done
 */
export type Workload = (stage: Stage, tags: Tags, random: Prng) => Promise<() => Promise<string>>
