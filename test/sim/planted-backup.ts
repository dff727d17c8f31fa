// Planted bugs of backups (docs/internals/backup.md).

import type { Planted } from './planted-bug.ts'

const bug = (name: string, what: string, file: string, from: string, to: string): Planted => ({
  name,
  what,
  edits: [{ file, from, to }],
  caughtBy: { tests: 'test/sim/backup.test.ts' },
})

export const backupBugs: readonly Planted[] = [
  bug(
    'backup-end-without-read-index',
    'a node gives the end of its log without asking whether it still leads',
    'src/replica/backups/backup-reader.ts',
    'return replica.requests.read(requester, 0, { run }, false) === null ? null : notLeader',
    'return replica.isLeader && !replica.isApplying ? run(this.#ports.clock.now()) : notLeader',
  ),
  bug(
    'restore-forgets-a-dropped-slot',
    'a slot that its source has dropped, and its target lacks, is not taken from before the drop',
    'src/backup/restore/slot-sources.ts',
    'for (const slot of slotsIn(ranges)) this.#claim(slot, source, 2 * move)',
    '',
  ),
  bug(
    'restore-takes-the-later-owner',
    'a slot is taken from its target, although its source stops before the fence',
    'src/backup/restore/slot-sources.ts',
    'isServed ? SERVED - lastMove : 2 * lastMove + 1',
    '2 * lastMove + 1 + Number(isServed) / 2',
  ),
  bug(
    'backup-point-before-its-base',
    'a point names a base whose upload has not ended',
    'src/backup/agent/upload-base.ts',
    'await catalog.create(name, stored)',
    'catalog.create(name, stored).catch(() => {})',
  ),
  bug(
    'backup-pin-is-ignored',
    'a node compacts the log that an agent has pinned',
    'src/replica/snapshots/snapshots.ts',
    'this.#pins.neededFrom(shard)',
    'Infinity',
  ),
  bug(
    'backup-pins-a-stored-entry',
    'the last stored entry of a quiet shard keeps the log of all shards',
    'src/replica/backups/pins.ts',
    'needed = Math.min(needed, last)',
    'needed = Math.min(needed, Math.max(first, last) - 1)',
  ),
  bug(
    'backup-prunes-a-needed-base',
    'retention removes the base of the oldest point that it keeps',
    'src/backup/store/retention.ts',
    '?.[1]) < limit',
    '?.[1]) <= limit',
  ),
  bug(
    'backup-follows-another-history',
    'the agent appends the log of a cluster that has returned to old data',
    'src/backup/agent/round.ts',
    'if (!follows) return forked',
    '',
  ),
  bug(
    'pinned-shard-takes-snapshots',
    'a pinned shard takes a snapshot for each new segment of the log',
    'src/replica/snapshots/snapshot-taker.ts',
    'upTo === index && ',
    '',
  ),
]
