// Planted bugs in batches. The producers of batch-actor.ts must find each.

import type { Planted } from './planted-bug.ts'

const APPLIER = 'src/machine/entry-applier.ts'

export const batchBugs: readonly Planted[] = [
  {
    name: 'batch-overtakes',
    what: 'a batch is applied although the one that it follows is not',
    edits: [{ file: APPLIER, from: '!producer.isPast(before)', to: 'false' }],
    caughtBy: { seeds: '1..60', likely: 7 },
  },
  {
    name: 'out-of-order-is-remembered',
    what: 'the refusal of an early batch is remembered as its reply, so it is never applied',
    edits: [{ file: APPLIER, from: ' || outcome === outOfOrder', to: '' }],
    caughtBy: { seeds: '1..60', likely: 7 },
  },
  {
    name: 'run-covers-duplicate',
    what: 'a run of a reply goes on over a duplicate, so the jobs behind it are told wrong IDs',
    edits: [
      {
        file: 'src/machine/stream/commands/reply-runs.ts',
        from: 'location === null || firstLocation === null || raised(firstLocation, steps) !== location',
        to: 'firstLocation === null',
      },
    ],
    caughtBy: { seeds: '1..60', likely: 7 },
  },
]
