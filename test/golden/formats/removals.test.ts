// The frames that level 6 adds to snapshots. `GOLDEN_WRITE=1` writes the file anew.

import { test } from 'node:test'
import { BACKLOG_LEVEL } from '../../../src/base/level.ts'
import { Runner } from '../../unit/machine/run.ts'
import { assertFrozenSnapshot } from './frozen-snapshot.ts'

test('the frames of recent removals and of the time of scripts have not changed', () => {
  const r = new Runner(BACKLOG_LEVEL)
  for (const key of ['', 'k', 'arq:job:1', '\xff'.repeat(300)]) {
    r.database = key === 'k' ? 3 : 0
    r.run('SET', key, 'v')
    r.run('DEL', key)
  }
  r.machine.keyspace.shared.scriptTime = 1_700_000_000_123_004
  assertFrozenSnapshot(r.machine, 'removals.hex')
})
