// The bytes of sorted sets in snapshots. `GOLDEN_WRITE=1` writes the file anew.

import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { SCRIPTING_LEVEL } from '../../../src/base/level.ts'
import { Runner, restored, snapshotBytes } from '../../unit/machine/run.ts'

const PATH = join(import.meta.dirname, 'sorted-sets.hex')

test('the snapshot format of sorted sets has not changed', () => {
  const r = new Runner(SCRIPTING_LEVEL)
  r.run('ZADD', 'small', '-inf', '', -0.1, 'a', 0, 'b', 3, 'c'.repeat(16), 1_700_000_000_001, 'd')
  for (let i = 0; i < 140; i += 1) r.run('ZADD', 'large', (i * 37) % 50, i)
  r.run('ZREMRANGEBYRANK', 'large', 10, 99)
  const bytes = snapshotBytes(r.machine)
  const { GOLDEN_WRITE } = process.env
  if (GOLDEN_WRITE === '1') writeFileSync(PATH, bytes.toString('hex').replace(/.{1,64}/g, '$&\n'))
  const frozen = Buffer.from(readFileSync(PATH, 'utf8').replaceAll('\n', ''), 'hex')
  assert.equal(bytes.toString('hex'), frozen.toString('hex'))
  assert.deepEqual(snapshotBytes(restored(frozen)), frozen)
})
