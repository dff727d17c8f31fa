// Planted bugs that show only between features, or while one node stays sick. Ordinary seeds must catch them.

import type { Planted } from './planted-bug.ts'

const SEEDS = { seeds: '1..500' }

export const sickBugs: readonly Planted[] = [
  {
    name: 'shards-share-a-meter',
    what: "the slow log looks up one shard's command among the clients of another's entry (broker/stats/entry-meter.ts)",
    edits: [
      {
        file: 'src/node/node.ts',
        from: 'this.broker.makeObserver()',
        to: 'this.planted ??= this.broker.makeObserver()',
      },
    ],
    caughtBy: { ...SEEDS, likely: 43 },
  },
  {
    name: 'full-voter-is-not-paused',
    what: 'one full disk stops the writes of a shard with extents (raft.md 4.5)',
    edits: [
      {
        file: 'src/control/disks/full-disks.ts',
        from: 'const mayPause = pauseAfterMs > 0 && map().level >= PAUSE_LEVEL',
        to: 'const mayPause = false',
      },
    ],
    caughtBy: { ...SEEDS, likely: 3 },
  },
  {
    name: 'recovered-node-stays-slow',
    what: 'a leader with a hung disk stays because another node was slow earlier (recovery.md)',
    edits: [
      {
        file: 'src/replica/conditions.ts',
        from: "if (this.#stuckShare >= 1) return 'stuck'",
        to: "if (this.#has('slow')) return 'slow'",
      },
    ],
    caughtBy: { ...SEEDS, likely: 30 },
  },
  {
    name: 'damage-stops-snapshots',
    what: 'one damaged block stops a shard that has two nodes left (internals/extents.md)',
    edits: [
      {
        file: 'src/control/extents/snapshot-arrival.ts',
        from: 'extent.isLostForGood || excused.has(extent)',
        to: 'extent.isLostForGood',
      },
    ],
    caughtBy: { ...SEEDS, likely: 265 },
  },
]
