// Compares the snapshot of a machine with a file of this folder. `GOLDEN_WRITE=1` writes the file anew.

import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Machine } from '../../../src/machine/machine.ts'
import { restored, snapshotBytes } from '../../unit/machine/run.ts'

/** The snapshot has the bytes of the file `name`, and so has that of a machine that is restored from the file. */
export function assertFrozenSnapshot(machine: Machine, name: string): void {
  const path = join(import.meta.dirname, name)
  const hex = snapshotBytes(machine).toString('hex')
  const { GOLDEN_WRITE } = process.env
  if (GOLDEN_WRITE === '1') writeFileSync(path, hex.replace(/.{1,64}/g, '$&\n'))
  const frozen = Buffer.from(readFileSync(path, 'utf8').replaceAll('\n', ''), 'hex')
  assert.equal(hex, frozen.toString('hex'))
  assert.deepEqual(snapshotBytes(restored(frozen)), frozen)
}
