// The bytes of sorted sets in snapshots. `GOLDEN_WRITE=1` writes the file anew.

import { test } from 'node:test'
import { SCRIPTING_LEVEL } from '../../../src/base/level.ts'
import { Runner } from '../../unit/machine/run.ts'
import { assertFrozenSnapshot } from './frozen-snapshot.ts'

test('the snapshot format of sorted sets has not changed', () => {
  const r = new Runner(SCRIPTING_LEVEL)
  r.run('ZADD', 'small', '-inf', '', -0.1, 'a', 0, 'b', 3, 'c'.repeat(16), 1_700_000_000_001, 'd')
  for (let i = 0; i < 140; i += 1) r.run('ZADD', 'large', (i * 37) % 50, i)
  r.run('ZREMRANGEBYRANK', 'large', 10, 99)
  assertFrozenSnapshot(r.machine, 'sorted-sets.hex')
})
