// Planted bugs in the queue API. The model of queue-model/ must find most, in seeds that were not picked for it.

import type { Planted } from './planted-bug.ts'

const MODEL = { seeds: '1..100', flags: ['--queues'] }
const PACKS = { tests: 'test/sim/table-extents.test.ts' }
const TABLE = 'src/machine/stream/jobs/table'
const TENANTS = 'src/machine/stream/tenants'
const DEFINITION = 'src/machine/stream/jobs/definition.ts'

export const queueBugs: readonly Planted[] = [
  {
    name: 'pack-not-synced',
    what: 'a snapshot counts before its new pack is durable',
    edits: [
      { file: 'src/storage/snapshot-draft.ts', from: 'pack.syncLater(next)', to: 'next(null)' },
    ],
    caughtBy: PACKS,
  },
  {
    name: 'old-pack-removed',
    what: 'a pack is removed although a later snapshot refers to it',
    edits: [
      {
        file: 'src/storage/snapshot-store.ts',
        from: 'filter(pack => !users.some(packs => packs.has(pack)))',
        to: 'filter(pack => pack.uses > 1 || !users.some(packs => packs.has(pack)))',
      },
    ],
    caughtBy: PACKS,
  },
  {
    name: 'further-group-comes-first',
    what: 'the worker of a further group does not create `workers`, so its acks delete the jobs',
    edits: [
      {
        file: DEFINITION,
        from: 'if (join.group !== WORKERS && !stream.groups.has(WORKERS))',
        to: 'if (false)',
      },
    ],
    caughtBy: MODEL,
  },
  {
    name: 'time-limit-of-all-groups',
    what: "a worker's time limit becomes that of the whole queue",
    edits: [
      {
        file: DEFINITION,
        from: 'queue.setOptions(join.group, { given: joining.given, timeout })',
        to: `queue.setOptions(join.group, { given: joining.given, timeout: null })
  if (joining.starts) queue.timeout = join.settings.timeoutMs ?? queue.timeout`,
      },
    ],
    caughtBy: MODEL,
  },
  {
    name: 'worker-forgets-history',
    what: 'a worker without `keepFinished` resets the one that was given',
    edits: [
      {
        file: DEFINITION,
        from: 'if (isPinned || (kept !== null && (held & bit) !== 0)) {',
        to: 'if (isPinned && !queue.wasGiven(bit)) {',
      },
      { file: DEFINITION, from: 'if (kept !== null || delivery?.hasLimit) return {}', to: '' },
    ],
    caughtBy: MODEL,
  },
  {
    name: 'worker-resets-running-options',
    what: 'a worker resets the options that it omits, although a worker that gave them runs',
    edits: [
      {
        file: DEFINITION,
        from: 'else if (isHeld) {',
        to: 'else if (false) {',
      },
    ],
    caughtBy: MODEL,
  },
  {
    name: 'unfinished-job-loses-id',
    what: 'the record of a job expires while the job is unfinished or dead',
    edits: [
      {
        file: 'src/machine/keys/keyspace.ts',
        from: 'return this.shared.keepsRecords && isUnfinishedRecord(record)',
        to: 'return false',
      },
    ],
    caughtBy: MODEL,
  },
  {
    name: 'delayed-id-expires-early',
    what: 'the default time to remember an id counts from the add, and not from when the job is due',
    edits: [
      {
        file: 'src/machine/stream/jobs/new-job.ts',
        from: '(isDefault ? readyAt : now) + rememberMs',
        to: 'now + rememberMs',
      },
    ],
    caughtBy: MODEL,
  },
  {
    name: 'sweep-drops-unfinished-job',
    what: 'the sweep of a table drops the record of a job that has outlasted the time of its id',
    edits: [
      {
        file: `${TABLE}/sweep.ts`,
        from: '  if (!exists && expiry <= now)',
        to: '  if (expiry <= now)',
      },
    ],
    // With this bug, some seeds wait a long time for jobs that never end.
    caughtBy: { ...MODEL, likely: 7 },
  },
  {
    name: 'hash-decides-id',
    what: 'a record counts for every id with its hash',
    edits: [
      {
        file: `${TABLE}/table-record.ts`,
        from: 'return isIt ? decode(',
        to: 'return true ? decode(',
      },
    ],
    caughtBy: MODEL,
  },
  {
    name: 'unique-waits-for-dead-job',
    what: 'with `unique`, a dead job keeps its id',
    edits: [{ file: `${TABLE}/adding.ts`, from: " && job.state !== 'dead'", to: '' }],
    caughtBy: MODEL,
  },
  {
    name: 'replaced-job-runs',
    what: 'a job that was replaced stays among the delayed ones',
    edits: [
      {
        file: `${TABLE}/adding.ts`,
        from: 'if (isReplaced) replaceEntry(',
        to: 'if (false) replaceEntry(',
      },
    ],
    caughtBy: MODEL,
  },
  {
    name: 'replay-begins-with-pending',
    what: 'after a seek back, an entry that is under way is delivered at once, ahead of the earlier ones of its key',
    edits: [
      {
        file: 'src/machine/stream/delivery/seeking.ts',
        from: 'const lanes = at.level < SHARED_QUEUES_LEVEL ? null',
        to: 'const lanes = at.level > 0 ? null',
      },
      {
        file: 'src/machine/stream/delivery/seeking.ts',
        from: 'if (at.level < SHARED_QUEUES_LEVEL || (group',
        to: 'if (at.level > 0 || (group',
      },
      {
        file: 'src/machine/stream/delivery/delivery-filter.ts',
        from: 'if (isPending && this.#step.at.level >= SHARED_QUEUES_LEVEL &&',
        to: 'if (false &&',
      },
    ],
    caughtBy: MODEL,
  },
  {
    name: 'partitions-lose-their-name',
    what: 'after DEL of the list, workers make a plain queue, while producers go on adding to the partitions',
    edits: [
      {
        file: 'src/machine/stream/jobs/partition-list.ts',
        from: 'if (!isUnused(state, queue) || !canHavePartitions(queue)) return 0',
        to: 'if (state !== null) return 0',
      },
    ],
    caughtBy: MODEL,
  },
  {
    name: 'ack-without-fence',
    what: 'a late ack ends the attempt of another worker',
    edits: [
      {
        file: 'src/machine/stream/delivery/fence.ts',
        from: 'return fence !== null && group.ownerHere() !== null && !isOwnAttempt(group, fence)',
        to: 'return false',
      },
    ],
    caughtBy: MODEL,
  },
  {
    name: 'failure-without-fence',
    what: 'a late failure ends the attempt of another worker',
    edits: [
      {
        file: 'src/machine/stream/commands/xnack.ts',
        from: 'if (!isOwnAttempt(group, args)) return null',
        to: '',
      },
    ],
    caughtBy: MODEL,
  },
  {
    name: 'results-are-mixed-up',
    what: 'the jobs of one ack all get the result of the first',
    edits: [
      {
        file: 'src/broker/jobs/work/outcome-sender.ts',
        from: "words.push('VALUE', outcome.result)",
        to: "words.push('VALUE', items[0].outcome.result)",
      },
    ],
    caughtBy: MODEL,
  },
  {
    name: 'schedule-keeps-its-namesake',
    what: 'a schedule that is added with another `order` leaves the old one in its partition',
    edits: [
      {
        file: 'src/broker/jobs/adding.ts',
        from: 'if (this.#layout.partitions <= 1 || !this.#commands.hasUniqueSchedules) return []',
        to: 'return []',
      },
    ],
    caughtBy: MODEL,
  },
  {
    name: 'replaced-schedule-goes-on',
    what: 'a schedule that was replaced goes on adding jobs',
    edits: [
      {
        file: 'src/machine/stream/delivery/delaying.ts',
        from: '    ends.remove(before.id)\n    remove(later, before.id)\n',
        to: '',
      },
    ],
    caughtBy: MODEL,
  },
  {
    name: 'schedule-runs-twice',
    what: 'a schedule adds two jobs in each interval',
    edits: [
      {
        file: 'src/machine/stream/delivery/recurrence.ts',
        from: 'return last + (Math.floor((now - last) / interval) + 1) * interval',
        to: 'return now + Math.floor(interval / 2)',
      },
    ],
    caughtBy: MODEL,
  },
  {
    name: 'schedule-runs-once',
    what: 'a schedule with an interval adds only its first job',
    edits: [
      {
        file: 'src/machine/stream/delivery/recurrence.ts',
        from: 'return last + (Math.floor((now - last) / interval) + 1) * interval',
        to: 'return now + 1_000 * 86_400_000',
      },
    ],
    caughtBy: MODEL,
  },
  {
    name: 'redrive-has-no-end',
    what: 'the later pages of a redrive take the jobs that have died again',
    edits: [
      {
        file: 'src/machine/stream/commands/xgroup-settings.ts',
        from: 'last: dead.topId() } : { ...cursor }',
        to: 'last: dead.topId() } : { ...cursor, last: dead.topId() }',
      },
    ],
    caughtBy: MODEL,
  },
  {
    name: 'redrive-ends-early',
    what: 'a redrive ends after its first page',
    edits: [
      {
        file: 'src/broker/jobs/groups.ts',
        from: 'const hasMore = isPaged && key !== undefined',
        to: 'const hasMore = false',
      },
    ],
    caughtBy: MODEL,
  },
  {
    name: 'retention-resets-history',
    what: 'the `keepFinished` that was given does not return when a retention ends',
    edits: [
      {
        file: 'src/machine/stream/jobs/keeping.ts',
        from: 'const kept = keepFinished ?? afterRetention(before, retentionMs ?? 0)',
        to: 'const kept = keepFinished',
      },
    ],
    caughtBy: MODEL,
  },
  {
    name: 'move-loses-alarm',
    what: 'a stream whose slot has moved lets no delayed job arrive, and no schedule run',
    edits: [
      {
        file: 'src/machine/moves/importer.ts',
        from: 'keyspace.adopt(key, value, keyspace.nextNumber, expiry, index)',
        to: 'keyspace.adopt(key, value, keyspace.nextNumber, expiry, index)\n    keyspace.alarms.remove(key)',
      },
    ],
    caughtBy: MODEL,
  },
  {
    name: 'restore-drops-failed-job',
    what: 'a job that fails after a restore has set its group back is forgotten, as if a replay would bring it again',
    edits: [
      {
        file: 'src/machine/stream/delivery/seeking.ts',
        from: ' && !willSkip(stream, group, id)',
        to: '',
      },
    ],
    caughtBy: { tests: 'test/unit/machine/stream/delivery/superseded.test.ts' },
  },
  {
    name: 'replay-runs-retry-too',
    what: 'a replay runs both the first entry of a job and its retry',
    edits: [
      {
        file: 'src/machine/stream/commands/xgroup.ts',
        from: 'addSkips(found.stream, name, id, skips)',
        to: '',
      },
    ],
    caughtBy: { ...MODEL, seeds: '1..500', likely: 161 },
  },
  {
    name: 'flood-keeps-its-turn',
    what: 'the tenant that has come first is served for as long as it has jobs',
    edits: [
      {
        file: `${TENANTS}/turns.ts`,
        from: 'if (a.rank !== b.rank) return a.rank < b.rank',
        to: 'if (a !== b) return a.number < b.number',
      },
    ],
    caughtBy: { ...MODEL, seeds: '1..500', likely: 11 },
  },
  {
    name: 'add-overtakes-backlog',
    what: 'a new job takes the room in the window, although earlier ones of its tenant are in the backlog',
    edits: [
      {
        file: `${TENANTS}/backlogs.ts`,
        from: 'hasRoom && backlogIn(state, queue, tenant) === null',
        to: 'hasRoom',
      },
    ],
    caughtBy: { ...MODEL, seeds: '1..500', likely: 10 },
  },
  {
    name: 'retries-ignore-concurrency',
    what: 'a retry starts although its tenant runs all the jobs that it may',
    edits: [
      {
        file: `${TENANTS}/tenant.ts`,
        from: 'concurrency === 0 ? NEVER',
        to: 'concurrency === 0 || this.retryCount > 0 ? NEVER',
      },
    ],
    caughtBy: { ...MODEL, seeds: '1..500', likely: 18 },
  },
  {
    name: 'moved-tenant-has-no-limits',
    what: 'a tenant loses its limits in a snapshot or a slot move',
    edits: [
      {
        file: `${TENANTS}/tenant.ts`,
        from: 'writeLimits(writer, limits)\n  for (const value of [debt.amount,',
        to: 'writeLimits(writer, {})\n  for (const value of [0,',
      },
    ],
    caughtBy: { ...MODEL, seeds: '1..500', likely: 162 },
  },
]
