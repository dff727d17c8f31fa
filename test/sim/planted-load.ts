// Planted bugs of the load (docs/internals/load.md).

import type { Planted } from './planted-bug.ts'

const caughtBy = { tests: 'test/sim/load.test.ts' }

export const loadBugs: readonly Planted[] = [
  {
    name: 'join-forgets-what-was-read',
    what: 'a group that a restore has set back gets the newer entries again',
    edits: [
      {
        file: 'src/machine/stream/join.ts',
        from: 'if (ranges.length > 0) skips.set(name, ranges)',
        to: '',
      },
    ],
    caughtBy: { tests: 'test/unit/machine/stream/join.test.ts' },
  },
  {
    name: 'load-applies-a-put-again',
    what: 'a PUT that is repeated is applied a second time',
    edits: [
      {
        file: 'src/machine/load/shard-load.ts',
        from: 'if (step.number !== state.puts + 1)',
        to: 'if (step.number === state.puts) state.puts -= 1\n    if (step.number !== state.puts + 1)',
      },
    ],
    caughtBy,
  },
  {
    name: 'load-lets-keys-expire',
    what: 'a key expires during an exclusive load',
    edits: [
      {
        file: 'src/machine/keys/keyspace-shared.ts',
        from: 'return this.stopsTime ? 0 : this.now',
        to: 'return this.now',
      },
    ],
    caughtBy,
  },
  {
    name: 'snapshot-lacks-the-open-value',
    what: 'a snapshot has the open key of a load without its words so far',
    edits: [
      {
        file: 'src/machine/load/load-frames.ts',
        from: 'open.cut(LOAD_PART)',
        to: 'framesOf(LOAD_PART, [])',
      },
    ],
    caughtBy,
  },
]
