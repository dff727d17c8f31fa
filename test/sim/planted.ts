// Bugs that are put into the product on purpose, one at a time: each must be caught.
//
// Most are the mistakes that raft.md 3 warns of and that the field has made.
// Each is a replacement of text in one or two source files (plant.ts); the
// simulator catches most within the seeds given, the rest is what other tests
// are for. `npm run sim -- --planted` shows them all.

import { backupBugs } from './planted-backup.ts'
import { batchBugs } from './planted-batches.ts'
import type { Planted } from './planted-bug.ts'
import { deliveryBugs } from './planted-delivery.ts'
import { extentBugs } from './planted-extents.ts'
import { journalBugs } from './planted-journals.ts'
import { loadBugs } from './planted-load.ts'
import { meetingBugs } from './planted-meetings.ts'
import { memberBugs } from './planted-members.ts'
import { moveBugs } from './planted-moves.ts'
import { queueBugs } from './planted-queues.ts'
import { scriptBugs } from './planted-scripts.ts'
import { sickBugs } from './planted-sick.ts'
import { userBugs } from './planted-users.ts'
import { valueBugs } from './planted-values.ts'

const WITHIN = { seeds: '1..40' }

const conditions: readonly Planted[] = [
  {
    name: 'ill-leader-stays',
    what: 'a leader whose disk is slow, stuck or full keeps its shards',
    edits: [
      {
        file: 'src/control/leadership/handover.ts',
        from: "if (conditions.own === 'fit' && catchUp.behind.length === 0) {",
        to: "if (conditions.own !== '') {",
      },
    ],
    caughtBy: { tests: 'test/sim/ill-leader.test.ts' },
  },
  {
    name: 'replaying-node-in-sync',
    what: 'a node that is replaying its log counts as in sync',
    edits: [
      {
        file: 'src/control/shard-reports.ts',
        from: 'if (hasLog && this.isCaughtUp(nodeOf(id), shard))',
        to: 'if (hasLog)',
      },
    ],
    caughtBy: { tests: 'test/sim/catching-up.test.ts' },
  },
  {
    name: 'ill-leader-returns',
    what: 'the first voter of a shard gets it back although it is ill',
    edits: [
      {
        file: 'src/control/leadership/balancer.ts',
        from: 'return conditions.isWelcome(node)',
        to: 'return conditions !== undefined',
      },
    ],
    caughtBy: { tests: 'test/sim/ill-leader.test.ts' },
  },
]

const raft: readonly Planted[] = [
  {
    name: 'ack-before-durable',
    what: 'append and vote responses leave before the disk has what they vouch for (raft.md 3.8)',
    edits: [
      {
        file: 'src/replica/replica.ts',
        from: 'for (const response of message.responses) held.push(response)',
        to: 'for (const m of message.responses) m.to === this.#options.self ? held.push(m) : this.#send(m)',
      },
    ],
    caughtBy: WITHIN,
  },
  {
    name: 'vote-not-durable',
    what: 'the vote is left out of the hard state that is written (raft.md 3.8)',
    edits: [
      {
        file: 'src/replica/persistence.ts',
        from: 'hardState: changed ? hard : null,',
        to: 'hardState: changed ? { ...hard, vote: 0 } : null,',
      },
    ],
    caughtBy: WITHIN,
  },
  {
    name: 'candidate-forgets-its-term',
    what: 'requests for votes leave before the new term is durable (raft.md 3.8)',
    edits: [
      {
        file: 'src/replica/persistence.ts',
        from: 'return term !== this.#durable.term || vote !== this.#durable.vote',
        to: 'return term < 0 || vote < 0',
      },
    ],
    caughtBy: WITHIN,
  },
  {
    name: 'vote-twice',
    what: 'a vote is given although another was given in this term (raft.md 3.2)',
    edits: [
      {
        file: 'src/raft/election.ts',
        from: '(core.vote === NO_NODE && core.leader === NO_NODE) ||',
        to: 'core.leader === NO_NODE ||',
      },
    ],
    caughtBy: { seeds: '1..80', likely: 196 },
  },
  {
    name: 'vote-without-log-check',
    what: 'a vote is given to a candidate whose log lacks entries (raft.md 3.2)',
    edits: [
      {
        file: 'src/raft/election.ts',
        from: 'if (!free || !core.log.isUpToDate(message.index, message.logTerm)) {',
        to: 'if (!free) {',
      },
    ],
    caughtBy: { ...WITHIN, likely: 4 },
  },
  {
    name: 'commit-by-old-term',
    what: 'entries of earlier terms commit by counting, figure 8 (raft.md 3.6)',
    edits: [
      {
        file: 'src/raft/log.ts',
        from: 'if (index <= this.#committed || !this.matches(index, term)) return false',
        to: 'if (index <= this.#committed || term < 0) return false',
      },
    ],
    caughtBy: { seeds: '1..80', likely: 918 },
  },
  {
    name: 'commit-without-majority',
    what: 'half of the voters is taken for a majority (raft.md 3.6)',
    edits: [
      {
        file: 'src/raft/quorum.ts',
        from: 'const majority = (count >> 1) + 1\n  return scratch',
        to: 'const majority = (count + 1) >> 1 || 1\n  return scratch',
      },
    ],
    caughtBy: { tests: 'test/unit/raft/*.test.ts' },
  },
  {
    name: 'no-commit-cap',
    what: 'a follower commits beyond what the append vouched for (raft.md 3.4, rule 6)',
    edits: [
      {
        file: 'src/raft/log.ts',
        from: 'this.commitTo(Math.min(leaderCommit, prevIndex + entries.length))',
        to: 'this.commitTo(Math.min(leaderCommit, this.lastIndex))',
      },
    ],
    caughtBy: { tests: 'test/unit/raft/*.test.ts' },
  },
  {
    name: 'heartbeat-commit-uncapped',
    what: "a heartbeat's commit index is not capped at the peer's match (raft.md 3.4)",
    edits: [
      {
        file: 'src/raft/replication.ts',
        from: 'const commit = Math.min(peer.match, core.log.committed)',
        to: 'const commit = core.log.committed',
      },
    ],
    caughtBy: { ...WITHIN, likely: 171 },
  },
  {
    name: 'truncate-without-conflict',
    what: 'an old, short append cuts off what later ones brought (raft.md 3.4, rule 3)',
    edits: [
      {
        file: 'src/raft/log.ts',
        from: 'if (!entry || this.matches(entry.index, entry.term)) continue',
        to: 'if (!entry || entry.index <= this.#committed) continue',
      },
    ],
    caughtBy: { seeds: '1..80', likely: 6 },
  },
  {
    name: 'apply-before-durable',
    what: 'committed entries are applied before the own disk has them (raft.md 3.6, etcd#14370)',
    edits: [
      {
        file: 'src/raft/core.ts',
        from: 'this.log = new RaftLog(storage, options.maxCommittedBytesPerReady, !options.asyncStorageWrites)',
        to: 'this.log = new RaftLog(storage, options.maxCommittedBytesPerReady, true)',
      },
    ],
    caughtBy: { ...WITHIN, likely: 381 },
  },
  {
    name: 'leader-counts-unwritten',
    what: 'a leader counts its own entry before its own disk has it (raft.md 3.6)',
    edits: [
      {
        file: 'src/raft/leader.ts',
        from: "core.sendAfterAppend('append-response', core.id, { index })\n  return true",
        to: "core.tracker.get(core.id)?.acknowledge(index)\n  core.sendAfterAppend('append-response', core.id, { index })\n  return true",
      },
    ],
    caughtBy: { ...WITHIN, likely: 381 },
  },
  {
    name: 'restart-forgets-term',
    what: 'a node starts in term 0 whatever its disk says (raft.md 9, invariant 7)',
    edits: [
      {
        file: 'src/raft/core.ts',
        from: 'this.term = hardState.term\n    this.vote = hardState.vote',
        to: 'this.term = 0\n    this.vote = 0',
      },
    ],
    caughtBy: { ...WITHIN, likely: 196 },
  },
  {
    name: 'stale-rejection-lowers-match',
    what: 'a late rejection takes back what a peer has acknowledged (raft.md 3.5)',
    edits: [
      {
        file: 'src/raft/progress.ts',
        from: 'if (rejected <= this.match) return false\n      this.next = this.match + 1',
        to: 'this.match = Math.min(this.match, hint)\n      this.next = this.match + 1',
      },
    ],
    caughtBy: { seeds: '1..120', likely: 26 },
  },
  {
    name: 'read-without-round',
    what: 'a leader serves reads without asking whether it still leads (raft.md 7)',
    edits: [
      {
        file: 'src/raft/leader.ts',
        from: 'if (core.tracker.isSingleton || leased) {',
        to: 'if (core.tracker.isSingleton || leased || read.index >= 0) {',
      },
    ],
    caughtBy: { tests: 'test/sim/regressions.test.ts' },
  },
  {
    name: 'read-before-own-commit',
    what: 'a new leader serves reads before it has committed an entry of its term (raft.md 7, redisraft#18)',
    edits: [
      {
        file: 'src/raft/leader.ts',
        from: 'if (!core.committedInTerm) core.reads.wait({ from, context, index: 0 })\n  else serveRead',
        to: 'serveRead',
      },
    ],
    caughtBy: { seeds: '1..120', likely: 1 },
  },
  {
    name: 'any-echo-confirms',
    what: "a late heartbeat's answer confirms reads that came after it (raft.md 7, etcd#20418)",
    edits: [
      {
        file: 'src/raft/reads.ts',
        from: 'const count = Math.min(Number(view.getBigUint64(0)), this.#takenCount)',
        to: 'const count = Number(view.getBigUint64(0)) >= 0 ? this.#takenCount : 0',
      },
    ],
    caughtBy: { tests: 'test/sim/regressions.test.ts' },
  },
  {
    name: 'no-stickiness',
    what: 'voters help a candidate depose a leader that they hear (raft.md 3.2)',
    edits: [
      {
        file: 'src/raft/election.ts',
        from: 'core.options.checkQuorum &&\n    core.leader',
        to: 'core.term < 0 &&\n    core.leader',
      },
    ],
    caughtBy: { tests: 'test/unit/raft/*.test.ts' },
  },
]

const storage: readonly Planted[] = [
  {
    name: 'no-fsync',
    what: 'the log is written but not synced (raft.md 4.1)',
    edits: [
      {
        file: 'src/storage/wal.ts',
        from: 'file.writeDurably(parts, offset, error => {',
        to: 'file.writeLater(Buffer.concat(parts), offset, error => {',
      },
    ],
    caughtBy: { ...WITHIN, likely: 38 },
  },
  {
    name: 'no-directory-sync',
    what: "a new segment's name is not made durable (raft.md 4.1)",
    edits: [
      {
        file: 'src/storage/spare-segment.ts',
        from: 'this.#disk.syncDirectoryLater(this.#directory, error => {\n      if (error === null) this',
        to: 'this.#file?.syncLater(error => {\n      if (error === null) this',
      },
    ],
    caughtBy: { seeds: '1..80', likely: 440 },
  },
  {
    name: 'recycles-before-sync',
    what: 'a retired segment is filled with zeros while a crash may bring its name back (raft.md 4.1)',
    edits: [
      {
        file: 'src/storage/recycled-segments.ts',
        from: '    this.#leaving += leaving.length\n',
        to: '    this.#kept.push(...leaving.splice(0))\n',
      },
    ],
    caughtBy: { tests: 'test/unit/storage/recycled-segments.test.ts' },
  },
  {
    name: 'sync-error-ignored',
    what: 'a failed fsync is taken for a success (raft.md 4.3)',
    edits: [
      {
        file: 'src/storage/wal.ts',
        from: '      if (error !== null) {\n        this.#isFailed = true\n        return batch.done(error)\n      }\n      this.#bytesTotal',
        to: '      this.#bytesTotal',
      },
    ],
    caughtBy: { tests: 'test/unit/storage/storage.test.ts' },
  },
  {
    name: 'truncate-on-corruption',
    what: 'a bad record in the middle of the log is cut off like a torn tail (raft.md 4.2, nats#7549)',
    edits: [
      {
        file: 'src/storage/wal-recovery.ts',
        from: 'const witness = findSynced(bytes, offset, header.base)\n      if (witness !== null) {',
        to: 'const witness = findSynced(bytes, offset, header.base) ?? 0\n      if (witness < 0) {',
      },
    ],
    caughtBy: { tests: 'test/unit/storage/wal-recovery.test.ts' },
  },
  {
    name: 'old-copy-welcome',
    what: 'a copy of a data directory is taken for the directory (raft.md 8)',
    edits: [
      {
        file: 'src/storage/open-storage.ts',
        from: 'const doubt = opened.doubt ?? doubtOf(opened, copied > 0)',
        to: 'const doubt = ((): Doubt | null => null)()',
      },
    ],
    caughtBy: { tests: 'test/sim/old-copies.test.ts' },
  },
  {
    name: 'old-copy-asks-nobody',
    what: 'an old replica is sound again before it has heard all voters (raft.md 8)',
    edits: [
      {
        file: 'src/replica/voter-logs.ts',
        from: '!this.#logStates.has(id))',
        to: 'this.#logStates.size < 0)',
      },
    ],
    caughtBy: { tests: 'test/sim/old-copies.test.ts' },
  },
  {
    name: 'nobody-remembers-acks',
    what: 'peers do not remember what a replica had acknowledged (raft.md 8)',
    edits: [
      {
        file: 'src/storage/shard-log.ts',
        from: 'if (index <= this.acknowledgedBy(replica)) continue',
        to: 'if (index >= 0) continue',
      },
    ],
    caughtBy: { tests: 'test/sim/old-copies.test.ts' },
  },
  {
    name: 'readmitted-votes-at-once',
    what: 'a node that came back empty votes and acknowledges before it is repaired (decisions/0003)',
    edits: [
      {
        file: 'src/storage/shards.ts',
        from: 'this.#doubt ??= doubt',
        to: 'this.#doubt ??= null',
      },
      // Else its peers' memory of what it had acknowledged stops it all the same.
      {
        file: 'src/replica/snapshots/repair-state.ts',
        from: 'yours <= lastIndex) return null',
        to: 'yours >= 0) return null',
      },
    ],
    caughtBy: { tests: 'test/sim/readmission.test.ts' },
  },
  {
    name: 'vote-after-amnesia',
    what: 'a replica with a damaged log goes on voting and acknowledging (raft.md 4.2)',
    edits: [{ file: 'src/node/replicas.ts', from: 'log.damage,', to: 'null,' }],
    caughtBy: { tests: 'test/sim/old-copies.test.ts' },
  },
]

const broker: readonly Planted[] = [
  {
    name: 'no-dedupe',
    what: 'a repeated sequence of a producer session is done again (semantics.md 6)',
    edits: [
      {
        file: 'src/machine/entry-applier.ts',
        from: 'this.#skip(payload, end)\n      return known\n',
        to: 'return this.#applyOne(payload, end, this.#at)\n',
      },
    ],
    caughtBy: { ...WITHIN, likely: 171 },
  },
  {
    name: 'dedupe-not-in-snapshot',
    what: 'producer sessions are left out of snapshots (semantics.md 6)',
    edits: [
      {
        file: 'src/machine/producers/producers-cut.ts',
        from: 'this.#producers = producers',
        to: 'this.#producers = producers.slice(0, 0)',
      },
    ],
    caughtBy: { seeds: '1..120', likely: 28 },
  },
  {
    name: 'pending-not-in-snapshot',
    what: 'the newest pending entry of a group is left out of snapshots (semantics.md 7.4, rule 8)',
    edits: [
      {
        file: 'src/machine/stream/groups/group-cut.ts',
        from: 'writer.varint(halfAt(words, at + PENDING_COUNT))',
        to: 'writer.varint(0)',
      },
    ],
    caughtBy: { seeds: '1..80', likely: 38 },
  },
  {
    name: 'clock-in-apply',
    what: 'a replica reads a clock while it applies (semantics.md 5)',
    edits: [
      {
        file: 'src/machine/entry-applier.ts',
        from: 'at.now = Math.max(0, Math.floor(payloadNow(payload)))',
        to: 'at.now = Math.floor(payloadNow(payload)) + (Math.floor(performance.now() * 1000) % 1000)',
      },
    ],
    caughtBy: { ...WITHIN, likely: 381 },
  },
  {
    name: 'id-follows-clock',
    what: 'an ID needs a clock that is ahead of the last one (semantics.md 7.3, rule 4)',
    edits: [
      {
        file: 'src/machine/stream/commands/xadd.ts',
        from: 'return idAt(last, now)',
        to: 'return now > last.ms ? { ms: now, seq: 0 } : null',
      },
    ],
    caughtBy: { ...WITHIN, likely: 196 },
  },
  {
    name: 'watch-not-compared',
    what: 'a transaction is applied although a key that it watches was changed',
    edits: [
      {
        file: 'src/machine/entry-applier.ts',
        from: 'if (this.hasChanged(head.watches, at.now)) return NULL_ARRAY',
        to: 'if (head.watches.length > this.index) return NULL_ARRAY',
      },
    ],
    caughtBy: { ...WITHIN, likely: 6 },
  },
  {
    name: 'changes-not-in-snapshot',
    what: 'a replica that takes a snapshot forgets which entry changed a key last',
    edits: [
      {
        file: 'src/machine/snapshot.ts',
        from: 'VERSION_WITHOUT_CHANGES ? reader.count() : 0',
        to: 'VERSION_WITHOUT_CHANGES ? reader.count() * 0 : 0',
      },
    ],
    caughtBy: { seeds: '1..120', likely: 38 },
  },
  {
    name: 'exec-overtakes-watch',
    what: 'a transaction does not wait for the WATCH before it',
    edits: [
      {
        file: 'src/broker/transactions/transaction-dispatcher.ts',
        from: 'return (transaction.writes || watch !== null) && session.reads > 0',
        to: 'return transaction.writes && watch === null && session.reads > 0',
      },
    ],
    caughtBy: { tests: 'test/unit/broker/transactions/*.test.ts' },
  },
  {
    name: 'interest-not-asked',
    what: 'a node that missed a change of what another wants to hear does not ask for it',
    edits: [
      {
        file: 'src/broker/pubsub/peers.ts',
        from: '    } else if (base !== peer.known) {',
        to: '    } else if (base !== peer.known && peer.id < 0) {',
      },
    ],
    caughtBy: { tests: 'test/sim/pubsub.test.ts' },
  },
  {
    name: 'publish-overtakes-write',
    what: 'a PUBLISH does not wait for the write before it in the pipeline',
    edits: [
      {
        file: 'src/broker/commands/pubsub.ts',
        from: 'publish: { ...PUBLISHING, run: publish(',
        to: 'publish: { ...PUBLISHING, barrier: false, run: publish(',
      },
    ],
    caughtBy: { tests: 'test/unit/broker/pubsub/*.test.ts' },
  },
  {
    name: 'claim-ignores-idle',
    what: 'XCLAIM takes an entry that was delivered just now (semantics.md 7.4, rule 5)',
    edits: [
      {
        file: 'src/machine/stream/commands/claims.ts',
        from: 'if (!mayClaimHere(group, minIdle, at)) continue',
        to: 'if (!mayClaimHere(group, -1, at)) continue',
      },
    ],
    caughtBy: { ...WITHIN, likely: 640 },
  },
  {
    name: 'answer-by-index',
    what: 'a waiting client is answered by the entry at its index, whatever its term (raft.md 3.9)',
    edits: [
      {
        file: 'src/replica/proposals.ts',
        from: 'if (found.term !== term) {',
        to: 'if (found.term < 0) {',
      },
    ],
    caughtBy: { seeds: '1..300', likely: 20 },
  },
  {
    name: 'in-doubt-is-not-done',
    what: 'a proposal whose leader was deposed is called surely not done (raft.md 3.9)',
    edits: [
      {
        file: 'src/replica/proposals.ts',
        from: "proposal.term < term, 'in-doubt')",
        to: "proposal.term < term, 'moved')",
      },
    ],
    caughtBy: { seeds: '1..200', likely: 6 },
  },
]

export const PLANTED: readonly Planted[] = [
  ...conditions,
  ...raft,
  ...storage,
  ...broker,
  ...userBugs,
  ...valueBugs,
  ...moveBugs,
  ...memberBugs,
  ...deliveryBugs,
  ...queueBugs,
  ...meetingBugs,
  ...journalBugs,
  ...batchBugs,
  ...scriptBugs,
  ...loadBugs,
  ...extentBugs,
  ...backupBugs,
  ...sickBugs,
]
