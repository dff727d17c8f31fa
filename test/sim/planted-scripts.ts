// Planted bugs of scripts.

import type { Planted } from './planted-bug.ts'

export const scriptBugs: readonly Planted[] = [
  {
    name: 'script-keeps-memory',
    what: 'a run begins with the memory that the run before it left, if that was of the same script (scripts.md)',
    edits: [
      {
        file: 'src/machine/lua/interpreter.ts',
        from: 'this.vm.restore(image)',
        to: 'if (image !== this.planted) this.vm.restore(image); this.planted = image',
      },
    ],
    caughtBy: { tests: 'test/sim/scripts.test.ts' },
  },
  {
    name: 'script-without-replies-on-followers',
    what: 'followers leave out the replies of the commands that a script calls (decisions/0026)',
    edits: [
      {
        file: 'src/machine/scripts/script-runner.ts',
        from: '...at, asked: true, kept: true',
        to: '...at, kept: true',
      },
    ],
    caughtBy: { tests: 'test/sim/scripts.test.ts' },
  },
  {
    name: 'undo-forgets-earlier-writes',
    what: 'an undo returns to its savepoint, and does not repeat the last write before the script (decisions/0031)',
    edits: [
      {
        file: 'src/machine/undo/savepoint.ts',
        from: 'this.#writes.repeat(count,',
        to: 'this.#writes.repeat(Math.max(0, count - 1),',
      },
    ],
    caughtBy: { tests: 'test/fuzz/undo.test.ts' },
  },
  {
    name: 'snapshot-takes-a-returned-key-twice',
    what: 'a snapshot writes a key that an undo has put back, and also the one that was removed',
    edits: [
      {
        file: 'src/machine/keys/keys-cut.ts',
        from: 'removed.number <= number',
        to: 'removed.number < number',
      },
    ],
    caughtBy: { tests: 'test/fuzz/undo.test.ts' },
  },
  {
    name: 'eval-trusts-the-table',
    what: 'EVAL is proposed without its text while an entry that removes it is under way (decisions/0026)',
    edits: [
      {
        file: 'src/broker/scripts/script-cache-guard.ts',
        from: 'return this.#validIn === this.#replica.term',
        to: 'return true',
      },
    ],
    caughtBy: { tests: 'test/unit/broker/scripts/texts.test.ts' },
  },
]
