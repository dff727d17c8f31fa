// Backups and restores through the command line, on two nodes that all cases share. The cases are in backup/.
//
// SLOTCAST_TEST_FULL=1 adds further cases, and the largest values.

import { test } from 'node:test'
import { LocalCluster } from '../chaos/cluster.ts'
import { DAY_MS } from '../support/backup/samples.ts'
import { variants } from '../support/full.ts'
import { SMALL_EXTENTS } from '../support/long-stream.ts'
import { JOURNALS } from './backup/journals.ts'
import { LARGE } from './backup/large.ts'
import { LATE_ENTRIES } from './backup/late-entries.ts'
import { LONG_STREAMS } from './backup/long-streams.ts'
import { MISTAKES } from './backup/mistakes.ts'
import { NEW_APPLICATION } from './backup/new-application.ts'
import { OPERATING } from './backup/operating.ts'
import { PARTITIONED } from './backup/partitions.ts'
import { QUEUES } from './backup/queues.ts'
import { Rig } from './backup/rig.ts'
import { SINGLE_KEYS } from './backup/single-keys.ts'
import { TABLES } from './backup/tables.ts'
import { TENANTS } from './backup/tenants.ts'
import { WHOLE } from './backup/whole.ts'

/** The default run has the first cases of each subject. */
const CASES = [
  ...variants(Object.entries(OPERATING)),
  ...variants(Object.entries(MISTAKES)),
  ...variants(Object.entries(SINGLE_KEYS)),
  ...variants(Object.entries(QUEUES)),
  ...variants(Object.entries(PARTITIONED), 2),
  ...variants(Object.entries(NEW_APPLICATION), 2),
  ...variants(Object.entries(LATE_ENTRIES)),
  ...variants(Object.entries(WHOLE)),
  ...variants(Object.entries(LONG_STREAMS)),
  ...variants(Object.entries(TABLES), 3),
  ...Object.entries(TENANTS),
  ...Object.entries(JOURNALS),
  ...variants(Object.entries(LARGE), 0),
]

const PLAIN = {
  nodes: 1,
  noSlots: true,
  settings: { backup: { age_ms_max: DAY_MS }, storage: SMALL_EXTENTS },
}
/** Its backup is always too old. */
const SLOTTED = { nodes: 1, settings: { backup: { age_ms_max: 1 } } }

test('backups of a node', t =>
  LocalCluster.run(PLAIN, plain =>
    LocalCluster.run(SLOTTED, async slotted => {
      for (const [name, run] of CASES)
        await t.test(name, async () => run(await Rig.emptied(plain), await Rig.emptied(slotted)))
    }),
  ))
