// The bytes of hashes in snapshots. `GOLDEN_WRITE=1` writes the file anew.

import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { SCRIPTING_LEVEL } from '../../../src/base/level.ts'
import { Runner, restored, snapshotBytes } from '../../unit/machine/run.ts'

const PATH = join(import.meta.dirname, 'hashes.hex')

test('the snapshot format of hashes has not changed', () => {
  const r = new Runner(SCRIPTING_LEVEL)
  r.run('HSET', 'listpack', 'name', 'send', '', '', 'at', '1700000000000')
  r.run('HSET', 'packed', 'data', 'd'.repeat(128), 'n', '1')
  r.run('HSET', 'table', 'long', 'x'.repeat(1025))
  for (let i = 0; i < 130; i += 1) r.run('HSET', 'table', i, i % 7)
  const bytes = snapshotBytes(r.machine)
  const { GOLDEN_WRITE } = process.env
  if (GOLDEN_WRITE === '1') writeFileSync(PATH, bytes.toString('hex').replace(/.{1,64}/g, '$&\n'))
  const frozen = Buffer.from(readFileSync(PATH, 'utf8').replaceAll('\n', ''), 'hex')
  assert.equal(bytes.toString('hex'), frozen.toString('hex'))
  assert.deepEqual(snapshotBytes(restored(frozen)), frozen)
})
