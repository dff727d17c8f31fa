// Decides when a leader takes stacks out of the failures that it proposes. Replicas differ in their memory, so they
// cannot decide that themselves.

import { FAILURES_LEVEL } from '../../base/level.ts'
import type { Ms } from '../../base/types.ts'
import type { Shortage } from '../../machine/command.ts'
import type { BrokerPorts, Shard } from '../ports.ts'
import type { RuntimeSettings } from '../runtime-settings.ts'
import type { Census } from './data-census.ts'

/** The part of `maxmemory` from which the groups of a node get no more stacks. Those cannot move to disk. */
const GROUPS_SHARE_MAX = 1 / 8
const COUNT_EVERY_MS: Ms = 100

export type ShortageOf = (shard: Shard | undefined) => Shortage | null

/** @returns the function that tells what the nodes of a shard lack, or without one, this node */
export function shortages(
  ports: Pick<BrokerPorts, 'clock' | 'directory' | 'memoryFull'>,
  settings: Pick<RuntimeSettings, 'memoryBytesMax'>,
  census: () => Census,
): ShortageOf {
  let groupsBytes = 0
  let countAt: Ms = 0
  return shard => {
    // Earlier levels have no place for a stack.
    if (ports.directory.map().level < FAILURES_LEVEL) return 'full'
    if (shard === undefined ? ports.memoryFull(null) : shard.machine.isFull()) return 'full'
    const limit = settings.memoryBytesMax
    if (limit === 0) return null
    const now = ports.clock.monotonic()
    if (now >= countAt) {
      countAt = now + COUNT_EVERY_MS
      groupsBytes = census().pending
    }
    return groupsBytes > limit * GROUPS_SHARE_MAX ? 'groups' : null
  }
}
