// Planted bugs in leases, alarms and order per key.

import type { Planted } from './planted-bug.ts'

const SEEDS = { seeds: '1..100' }
const MODEL = { tests: 'test/fuzz/delivery-model.test.ts' }

export const deliveryBugs: readonly Planted[] = [
  {
    name: 'lease-ends-early',
    what: 'a lease ends after a quarter of its time',
    edits: [
      {
        file: 'src/machine/stream/delivery/leases.ts',
        from: 'since + settings.lease,',
        to: 'since + Math.ceil(settings.lease / 4),',
      },
    ],
    caughtBy: { ...SEEDS, likely: 901 },
  },
  {
    name: 'time-wakes-nobody',
    what: 'a blocked reader sleeps through the end of a backoff',
    edits: [
      { file: 'src/machine/stream/delivery/alarm-clock.ts', from: 'keyspace.wake(key)', to: '' },
    ],
    caughtBy: { tests: 'test/sim/alarms.test.ts' },
  },
  {
    name: 'result-without-input',
    what: '`XADD … ACK` appends although its input is not pending',
    edits: [
      {
        file: 'src/machine/stream/commands/xadd-delivery.ts',
        from: ' || !group.pending.seek(id)) return null',
        to: ') return null',
      },
    ],
    caughtBy: { ...SEEDS, likely: 640 },
  },
  {
    name: 'alarms-not-restored',
    what: 'a stream from a snapshot has no alarm',
    edits: [
      {
        file: 'src/machine/keys/keyspace.ts',
        from: 'own.take(theirs.#keys)',
        to: 'theirs.#keys.alarms = own.alarms; own.take(theirs.#keys)',
      },
    ],
    caughtBy: { tests: 'test/unit/machine/stream/delivery/delivery-bounds.test.ts' },
  },
  {
    name: 'held-entry-overtakes',
    what: 'an entry is ready while an earlier one of its key is pending',
    edits: [
      {
        file: 'src/machine/stream/delivery/delivery-filter.ts',
        from: "lanes.add(id, lane, 'held')",
        to: "lanes.add(id, lane, 'ready')",
      },
    ],
    caughtBy: { ...SEEDS, likely: 640 },
  },
  {
    name: 'no-grace-after-election',
    what: 'leases that nobody could renew end right after an election',
    edits: [
      {
        file: 'src/machine/stream/delivery/leases.ts',
        from: 'electedAt + ELECTION_GRACE_MS',
        to: 'electedAt',
      },
    ],
    caughtBy: MODEL,
  },
]
