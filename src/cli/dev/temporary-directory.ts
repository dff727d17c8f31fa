// The data directory of `slotcast dev --temporary`.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { OperationalError } from '../../base/errors.ts'

/** Makes a directory that is deleted when this process exits. */
export function temporaryDirectory(): string {
  try {
    const path = mkdtempSync(join(tmpdir(), 'slotcast-'))
    process.on('exit', () => rmSync(path, { recursive: true, force: true }))
    return path
  } catch (error) {
    const text = `cannot make a directory in ${tmpdir()}: ${(error as Error).message}; set TMPDIR to another one`
    throw new OperationalError('CONFIG', text, error)
  }
}
