// Lets the machines of a node pack keys that are not used any more, and tells them whether memory is short.
//
// A key that is used often takes about 200 bytes more (machine/keys/busy-keys.ts). Reads are never refused, so they
// must not fill the memory: keys stay open only while at most half of it is in use.

import type { Clock } from '../../base/clock.ts'
import type { ProcessPort } from '../../base/process.ts'
import type { Ms } from '../../base/types.ts'
import type { Machine } from '../../machine/machine.ts'
import type { RuntimeSettings } from '../runtime-settings.ts'

const STEP_EVERY_MS: Ms = 100
/** Keys that one step looks at, in one database of all shards together. To pack them all takes some 5 ms. */
const STEP_KEYS = 8192
/** Part of `maxmemory`, and of the engine's heap, above which memory is short. */
const ROOMY_SHARE_MAX = 1 / 2

type Ports = { readonly clock: Clock; readonly process: ProcessPort }
export type ShardMachines = ReadonlyMap<unknown, { readonly machine: Pick<Machine, 'reviewKeys'> }>

/** @returns the function that runs at the end of every turn, so that it wakes no process at rest */
export function keyReview(
  { clock, process }: Ports,
  settings: Pick<RuntimeSettings, 'memoryBytesMax'>,
): (shards: ShardMachines) => void {
  let stepAt: Ms = 0
  return shards => {
    const now = clock.monotonic()
    if (now < stepAt) return
    stepAt = now + STEP_EVERY_MS
    const { heap, buffers } = process.memory()
    const bound = settings.memoryBytesMax > 0 ? settings.memoryBytesMax : process.dataBytesMax
    const hasRoom =
      heap + buffers <= bound * ROOMY_SHARE_MAX && heap <= process.heapBytesMax * ROOMY_SHARE_MAX
    const most = Math.ceil(STEP_KEYS / shards.size)
    for (const { machine } of shards.values()) machine.reviewKeys(now, hasRoom, most)
  }
}
