// Planted bugs in the queue API. The model of queue-model/ must find each, in seeds that were not picked for it.

import type { Planted } from './planted-bug.ts'

const MODEL = { seeds: '1..100', flags: ['--queues'] }
const DEFINITION = 'src/machine/stream/jobs/definition.ts'

export const queueBugs: readonly Planted[] = [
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
        file: 'src/machine/stream/jobs/actions.ts',
        from: '(isDefault ? readyAt : now) + rememberMs',
        to: 'now + rememberMs',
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
]
