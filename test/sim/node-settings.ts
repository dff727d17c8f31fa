// The settings in which the nodes of one run differ. None of them may change what a replica holds.

import type { NodeConfig } from '../../src/config/config.ts'
import type { Prng } from './prng.ts'
import type { Us } from './scheduler.ts'

export type NodeSettings = {
  /** Mean CPU time between two readings of the clock. Without it no meter sees a slow command, and no slice ends. */
  readonly readingCost: Us
  readonly slowerThanMicros: number
  /** Null: no tracer. */
  readonly traceRatio: number | null
  readonly keyspaceEvents: string
  /** These replace the knobs of the cluster. */
  readonly raft: Partial<NodeConfig['cluster']['raft']>
  readonly storage: Partial<NodeConfig['cluster']['storage']>
}

/** Nodes that join later share the settings of the first ones. */
const NODES = 5

export function drawNodeSettings(seed: Prng): readonly NodeSettings[] {
  return Array.from({ length: NODES }, (_, i) => {
    const prng = seed.fork(`settings of n${i + 1}`)
    return {
      readingCost: prng.pick([0, 1, 5, 20]),
      slowerThanMicros: prng.pick([-1, 0, 10, 1_000, 10_000]),
      traceRatio: prng.pick([null, null, 0.1, 1]),
      keyspaceEvents: prng.pick(['', '', 'KEA']),
      raft: prng.chance(0.3) ? { applyMsMax: prng.pick([0, 1, 10]) } : {},
      storage: prng.chance(0.3)
        ? { cacheBytes: prng.pick([0, 1_000_000]), logTailBytes: prng.pick([0, 1_000_000]) }
        : {},
    }
  })
}

export function settingsOf(
  { nodeSettings }: { readonly nodeSettings?: readonly NodeSettings[] },
  node: number,
): NodeSettings | undefined {
  return nodeSettings?.[(node - 1) % nodeSettings.length]
}
