// Planted bugs in the moves of slots.

import type { Planted } from './planted-bug.ts'

const flags = ['--operator']

export const moveBugs: readonly Planted[] = [
  {
    name: 'lift-by-timer',
    what: 'the source lifts a fence that stands for long, without asking the meta shard',
    edits: [
      {
        file: 'src/control/moves/source.ts',
        from: "this.#context.ask({ kind: 'ABORT', move, reason: 'the slots were fenced for too long' })",
        to: "this.#steps.propose({ kind: 'lift', move })",
      },
    ],
    caughtBy: { tests: 'test/sim/move-faults.test.ts' },
  },
  {
    name: 'commit-before-whole',
    what: 'the target asks for the decision before the last fill is applied',
    edits: [
      {
        file: 'src/control/moves/target.ts',
        from: "if (importing?.phase === 'whole') {",
        to: "if (importing?.phase === 'whole' || this.#attempt?.isLast) {",
      },
    ],
    caughtBy: { seeds: '1..100', flags, likely: 381 },
  },
  {
    name: 'drop-before-commit',
    what: 'the source drops fenced slots before the decision',
    edits: [
      {
        file: 'src/control/moves/source.ts',
        from: '    this.#pausedAt ??= now\n',
        to: "    this.#steps.propose({ kind: 'drop', move })\n    this.#pausedAt ??= now\n",
      },
    ],
    caughtBy: { seeds: '1..100', flags, likely: 381 },
  },
  {
    name: 'judged-by-an-old-map',
    what: 'a leader judges a fence or an import by a map that is older than the move',
    edits: [{ file: 'src/control/moves/judge.ts', from: 'move <= map.lastMove && ', to: '' }],
    caughtBy: { tests: 'test/sim/move-faults.test.ts' },
  },
  {
    name: 'finished-move-again',
    what: 'a shard begins a move that it has finished',
    edits: [{ file: 'src/machine/moves/steps.ts', from: ' && move > shard.lastMove', to: '' }],
    caughtBy: { tests: 'test/fuzz/slot-moves.test.ts' },
  },
  {
    name: 'check-at-admission',
    what: 'ownership is checked when a command comes, and not when it is applied',
    edits: [
      {
        file: 'src/machine/moves/ownership.ts',
        from: 'return this.isKnown && (stamp === 0 || stamp !== this.stamp)',
        to: 'return false',
      },
      {
        file: 'src/replica/slot-gate.ts',
        from: 'this.#closed = ranges',
        to: 'this.#closed = null',
      },
    ],
    caughtBy: { tests: 'test/sim/move-faults.test.ts' },
  },
  {
    name: 'stamp-without-agreement',
    what: 'a leader stamps commands for slots that its map gives to the shard and its machine does not',
    edits: [
      {
        file: 'src/replica/slot-gate.ts',
        from: 'return this.owns(slot) && (this.#closed === null || !contains(this.#closed, slot))',
        to: 'return true',
      },
    ],
    caughtBy: { tests: 'test/sim/operator-regressions.test.ts' },
  },
  {
    name: 'mark-before-check',
    what: 'the refusal of a command for a fenced slot is remembered for its producer',
    edits: [
      {
        file: 'src/machine/entry-applier.ts',
        from: '    if (refusal !== null) this.#skip(payload, start)\n',
        to: `    if (refusal !== null) this.#skip(payload, start)
    if (refusal !== null && start > from) {
      const { id, epoch, sequence } = readProducerMark(payload, from)
      const slot = slotAt(payload, start)
      const sessions = this.#ownership.sessionsOf(slot)
      const known = sessions.begin(id, epoch, sequence, this.#at.now)
      if (!isKnown(known)) this.#keep(sessions, known, sequence, slot, refusal)
    }
`,
      },
    ],
    caughtBy: { tests: 'test/fuzz/slot-moves.test.ts' },
  },
  {
    name: 'marks-stay-behind',
    what: 'the replies that are remembered for producers do not move',
    edits: [
      {
        file: 'src/machine/moves/exporter.ts',
        from: 'sessions.producers().filter(mayRepeat)',
        to: '[]',
      },
    ],
    caughtBy: { tests: 'test/sim/move-data.test.ts' },
  },
  {
    name: 'marks-share-a-floor',
    what: "the replies that have moved are merged with the target's at once",
    edits: [
      {
        file: 'src/machine/moves/steps.ts',
        from: 'shard.ledgers.add(ledger)',
        to: 'shard.sessions.merge(ledger.sessions, ledger.slots, now)',
      },
    ],
    caughtBy: { tests: 'test/unit/machine/moves/slot-moves.test.ts' },
  },
  {
    name: 'chance-not-noted',
    what: 'SPOP draws anew when the target repeats it',
    edits: [
      {
        file: 'src/machine/moves/changes.ts',
        from: 'writer.u32(at.prng.state)',
        to: 'writer.u32(1)',
      },
    ],
    caughtBy: { tests: 'test/fuzz/slot-moves.test.ts' },
  },
  {
    name: 'expires-while-importing',
    what: 'the target removes an imported key whose life the source may still extend',
    edits: [
      {
        file: 'src/machine/keys/keyspace.ts',
        from: "slot => this.states.of(slot) !== 'owned')",
        to: "slot => this.states.of(slot) === 'fenced')",
      },
      {
        file: 'src/machine/keys/keyspace.ts',
        from: "!this.shared.isAsSource && this.states.of(stored.slot) !== 'owned'",
        to: "this.states.of(stored.slot) === 'fenced'",
      },
    ],
    caughtBy: { tests: 'test/unit/machine/moves/slot-moves.test.ts' },
  },
  {
    name: 'watch-across-shards',
    what: 'EXEC at the target compares the indexes of a WATCH at the source',
    edits: [
      {
        file: 'src/broker/transactions/watch.ts',
        from: 'return this.#shards.size === 1 && this.#shards.has(shard)',
        to: 'return true',
      },
    ],
    caughtBy: { tests: 'test/sim/move-clients.test.ts' },
  },
  {
    name: 'sweep-too-late',
    what: 'an import begins over the keys that an earlier one has left',
    edits: [
      {
        file: 'src/machine/moves/steps.ts',
        from: '  mergeLedger(shard, now)\n  sweep(shard, SWEPT_KEYS_MAX)',
        to: "  shard.importing.phase = 'copying'",
      },
    ],
    caughtBy: { tests: 'test/unit/machine/moves/slot-moves.test.ts' },
  },
]
