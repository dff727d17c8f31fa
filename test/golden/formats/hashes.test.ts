// The bytes of hashes in snapshots. `GOLDEN_WRITE=1` writes the file anew.

import { test } from 'node:test'
import { SCRIPTING_LEVEL } from '../../../src/base/level.ts'
import { Runner } from '../../unit/machine/run.ts'
import { assertFrozenSnapshot } from './frozen-snapshot.ts'

test('the snapshot format of hashes has not changed', () => {
  const r = new Runner(SCRIPTING_LEVEL)
  r.run('HSET', 'listpack', 'name', 'send', '', '', 'at', '1700000000000')
  r.run('HSET', 'packed', 'data', 'd'.repeat(128), 'n', '1')
  r.run('HSET', 'table', 'long', 'x'.repeat(1025))
  for (let i = 0; i < 130; i += 1) r.run('HSET', 'table', i, i % 7)
  assertFrozenSnapshot(r.machine, 'hashes.hex')
})
