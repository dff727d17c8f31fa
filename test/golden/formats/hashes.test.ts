// The bytes of hashes in snapshots. `GOLDEN_WRITE=1` writes the file anew.

import { test } from 'node:test'
import { REDIS_8_LEVEL, SCRIPTING_LEVEL } from '../../../src/base/level.ts'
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

test('the snapshot format of hashes with expiring fields has not changed', () => {
  const r = new Runner(REDIS_8_LEVEL)
  r.run('HSET', 'small', 'name', 'send', 'lock', '1')
  r.run('HPEXPIREAT', 'small', 1_700_000_000_000, 'FIELDS', 1, 'lock')
  r.run('HSETEX', 'large', 'PX', 5, 'FIELDS', 2, 'f'.repeat(65), 'x'.repeat(4100), 'g', 1)
  assertFrozenSnapshot(r.machine, 'expiring-hashes.hex')
})
