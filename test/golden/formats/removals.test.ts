// The bytes of recent removals in snapshots. `GOLDEN_WRITE=1` writes the file anew.

import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { EXACT_WATCH_LEVEL } from '../../../src/base/level.ts'
import { Runner, restored, snapshotBytes } from '../../unit/machine/run.ts'

const PATH = join(import.meta.dirname, 'removals.hex')

test('the snapshot format and the fingerprints of recent removals have not changed', () => {
  const r = new Runner(EXACT_WATCH_LEVEL)
  for (const key of ['', 'k', 'arq:job:1', '\xff'.repeat(300)]) {
    r.database = key === 'k' ? 3 : 0
    r.run('SET', key, 'v')
    r.run('DEL', key)
  }
  const bytes = snapshotBytes(r.machine)
  const { GOLDEN_WRITE } = process.env
  if (GOLDEN_WRITE === '1') writeFileSync(PATH, bytes.toString('hex').replace(/.{1,64}/g, '$&\n'))
  const frozen = Buffer.from(readFileSync(PATH, 'utf8').replaceAll('\n', ''), 'hex')
  assert.equal(bytes.toString('hex'), frozen.toString('hex'))
  assert.deepEqual(snapshotBytes(restored(frozen)), frozen)
})
