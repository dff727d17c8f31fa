// Planted bugs of extents (docs/internals/extents.md).

import type { Planted } from './planted-bug.ts'

const ARRIVAL = 'src/control/extents/snapshot-arrival.ts'
const CLOSER = 'src/control/extents/closer.ts'
const KEEPER = 'src/control/extents/replica-extents.ts'
const EXTENTS = 'src/machine/stream/extents'
const CRASHES = 'test/sim/extents-crashes.test.ts'
const DAMAGE = 'test/sim/extents-damage.test.ts'
const LAST_COPY = 'test/sim/extents-last-copy.test.ts'
const LOST = 'test/sim/extents-lost.test.ts'
const TRANSFERS = 'test/sim/extents-transfers.test.ts'

function bug(name: string, what: string, tests: string, edit: Planted['edits'][number]): Planted {
  return { name, what, edits: [edit], caughtBy: { tests } }
}

export const extentBugs: readonly Planted[] = [
  bug(
    'voter-refuses-damaged-snapshot',
    'a voter takes no snapshot with a block that no running replica has',
    LOST,
    {
      file: ARRIVAL,
      from: 'extent.isLostForGood || excused.has(extent)',
      to: 'extent.isLostForGood',
    },
  ),
  bug('last-copy-replaced', 'a damaged snapshot replaces the log with the last copy', LAST_COPY, {
    file: ARRIVAL,
    from: 'extents.length === 0 || replica === null',
    to: 'true',
  }),
  bug('waiting-log-replaced', 'the same, while that log waits for a repair', LAST_COPY, {
    file: ARRIVAL,
    from: "state === 'busy' ? null : false",
    to: "state === 'busy' ? null : true",
  }),
  bug('room-before-salvage', 'files make room although the log needs them', LAST_COPY, {
    file: ARRIVAL,
    from: 'this.#salvageLog(lacking) === null',
    to: 'false',
  }),
  bug('room-before-check', 'the same, for an extent that is not written yet', LAST_COPY, {
    file: ARRIVAL,
    from: 'this.#canDropLog()',
    to: 'true',
  }),
  bug('swept-too-soon', 'a returning replica drops the file that a peer waits for', LAST_COPY, {
    file: KEEPER,
    from: 'isTaken && this.#awaitsAny(flawed)',
    to: 'false',
  }),
  bug('move-ends-early', 'a move ends while only one replica knows of its extents', LAST_COPY, {
    file: 'src/control/moves/target.ts',
    from: 'machine.extents.known.size === 0',
    to: 'true',
  }),
  bug('writes-not-screened', 'a write that needs a lost block gets into the log', LOST, {
    file: `${EXTENTS}/write-screen.ts`,
    from: 'return refusals ?? NONE',
    to: 'return NONE',
  }),
  {
    name: 'target-closes-hidden-keys',
    what: 'the target of a move closes blocks of keys that arrive',
    edits: [
      { file: CLOSER, from: 'serves(slotOfKey(found.key))', to: 'servesKey(found.key)' },
      { file: CLOSER, from: 'keyspace.states.hides(record.slot)', to: 'false' },
    ],
    caughtBy: { tests: TRANSFERS },
  },
  bug(
    'snapshot-before-its-extents',
    'a snapshot is committed before its extents are durable',
    CRASHES,
    {
      file: 'src/replica/snapshots/snapshot-taker.ts',
      from: 'if (!keeper) draft.commit(done)',
      to: 'if (true) draft.commit(done)',
    },
  ),
  bug('image-freed-early', 'an image leaves memory before its file is durable', CRASHES, {
    file: KEEPER,
    from: 'bytes: image, done })',
    to: 'bytes: image, done })\n    extent.image = null',
  }),
  bug(
    'extent-rename-not-synced',
    'the directory is not synced after the rename of an extent',
    CRASHES,
    {
      file: 'src/storage/extent-store.ts',
      from: 'disk.syncDirectoryLater(this.#directory, failure',
      to: 'disk.syncDirectoryLater(this.#parent, failure',
    },
  ),
  bug(
    'sweep-ignores-transfers',
    'the sweep removes the extents of a snapshot that is being sent',
    TRANSFERS,
    {
      file: KEEPER,
      from: 'release: this.table.hold(extents)',
      to: 'release: this.table.hold([])',
    },
  ),
  bug(
    'sweep-ignores-arrivals',
    'the sweep forgets the extents of a snapshot that is arriving',
    TRANSFERS,
    {
      file: KEEPER,
      from: 'this.#expectedAfter = this.table.serial',
      to: 'this.#expectedAfter = Infinity',
    },
  ),
  bug('sweep-before-record', 'the sweep runs before the log has recorded the snapshot', CRASHES, {
    file: KEEPER,
    from: '    if (candidates.size > CANDIDATES_MAX)',
    to: '    this.#recorded = candidates.get(index)\n    this.#isSweepDue = true\n    if (candidates.size > CANDIDATES_MAX)',
  }),
  bug(
    'ack-without-extents',
    'a snapshot is acknowledged while its last extent is being written',
    TRANSFERS,
    {
      file: ARRIVAL,
      from: '!writer.has(extent) && (extent.flaws === null',
      to: '(extent.flaws === null',
    },
  ),
  bug(
    'close-counts-own-images',
    'where an extent ends depends on what this replica has in memory',
    CRASHES,
    {
      file: `${EXTENTS}/closing.ts`,
      from: 'runs.close(runs.size - 1, table, id, bytes)',
      to: 'runs.close(runs.size - 1, table, id, [...table.known.values()].some(each => each.image) ? 1 : bytes)',
    },
  ),
  bug(
    'snapshot-omits-arrived-extents',
    'a snapshot does not name the extents that a move has brought',
    TRANSFERS,
    {
      file: `${EXTENTS}/named.ts`,
      from: 'new Set(importing?.extents)',
      to: 'new Set()',
    },
  ),
  bug('deletions-not-copied', 'a fork of a run shares its deletions with the stream', CRASHES, {
    file: `${EXTENTS}/stored-run.ts`,
    from: 'if (this.#isShared) this.#deletions',
    to: 'if (false) this.#deletions',
  }),
  bug('snapshot-omits-deletions', 'a snapshot lacks the bits of deleted entries', CRASHES, {
    file: `${EXTENTS}/deletions.ts`,
    from: 'writer.raw(this.#bits)',
    to: 'writer.raw(new Uint8Array(this.#bits.length))',
  }),
  bug(
    'trim-takes-a-block-more',
    'a trim in an extent removes the block at its border too',
    CRASHES,
    {
      file: 'src/machine/stream/trimming.ts',
      from: 'run.set(head, withoutFirst(block, few))',
      to: 'run === runs.tail ? run.set(head, withoutFirst(block, few)) : run.remove(head)',
    },
  ),
  bug('partial-reply-sent', 'a read that lacks a block is answered with what it has', CRASHES, {
    file: 'src/machine/machine.ts',
    from: 'if (fetch.isLacking) return fetch',
    to: 'if (fetch.isLacking && fetch.attempts < 2) return fetch',
  }),
  bug('span-not-checked', 'a block from the disk is used without its checksum', DAMAGE, {
    file: `${EXTENTS}/extent-file.ts`,
    from: 'crc32c(own) !== this.#word(i, ROW.checksum)',
    to: 'false',
  }),
  bug('eviction-ignores-pins', 'a piece that a command waits for is evicted', CRASHES, {
    file: `${EXTENTS}/extent-cache.ts`,
    from: 'else this.#rest(piece)\n    const { extent',
    to: 'this.#rest(piece)\n    const { extent',
  }),
  bug(
    'snapshot-keeps-waiting-entries',
    'an installed snapshot leaves old entries in the apply queue',
    DAMAGE,
    {
      file: 'src/replica/applier.ts',
      from: '    this.fail()\n    this.#work = []\n',
      to: '    this.fail()\n',
    },
  ),
  bug(
    'copy-names-no-extents',
    'the extents of a stream that COPY has made are not noted',
    CRASHES,
    {
      file: `${EXTENTS}/long-streams.ts`,
      from: 'if (stream.storedBytes > 0) this.stored.add(key)',
      to: 'if (stream.storedBytes > 0 && stream.runs.stored().some(run => run.extent.image)) this.stored.add(key)',
    },
  ),
]
