// The frames that level 6 adds to snapshots. `GOLDEN_WRITE=1` writes the file anew.

import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { BACKLOG_LEVEL } from '../../../src/base/level.ts'
import { Runner, restored, snapshotBytes } from '../../unit/machine/run.ts'

const PATH = join(import.meta.dirname, 'removals.hex')

test('the frames of recent removals and of the time of scripts have not changed', () => {
  const r = new Runner(BACKLOG_LEVEL)
  for (const key of ['', 'k', 'arq:job:1', '\xff'.repeat(300)]) {
    r.database = key === 'k' ? 3 : 0
    r.run('SET', key, 'v')
    r.run('DEL', key)
  }
  r.machine.keyspace.shared.scriptTime = 1_700_000_000_123_004
  const bytes = snapshotBytes(r.machine)
  const { GOLDEN_WRITE } = process.env
  if (GOLDEN_WRITE === '1') writeFileSync(PATH, bytes.toString('hex').replace(/.{1,64}/g, '$&\n'))
  const frozen = Buffer.from(readFileSync(PATH, 'utf8').replaceAll('\n', ''), 'hex')
  assert.equal(bytes.toString('hex'), frozen.toString('hex'))
  assert.deepEqual(snapshotBytes(restored(frozen)), frozen)
})
