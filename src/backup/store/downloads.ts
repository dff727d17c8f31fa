// The downloads in `--work-dir`, for the second pass of a restore and for the run after a failure.
//
// A file is named after the hash of its content, so it is right for any store that names that hash. The catalog checks
// it at each use like a download, so it needs no sync, and a torn one is fetched again.

import { mkdirSync, writeFileSync } from 'node:fs'
import { readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { OperationalError } from '../../base/errors.ts'

export class Downloads {
  readonly folder: string
  #isRemoved = false

  constructor(folder: string) {
    this.folder = folder
  }

  read(hash: string): Promise<Buffer | null> {
    return readFile(this.#pathOf(hash)).catch(() => null)
  }

  /** @throws OperationalError DISK */
  keep(hash: string, bytes: Buffer): void {
    // A read ahead may end after the command.
    if (this.#isRemoved) return
    try {
      mkdirSync(this.folder, { recursive: true, mode: 0o700 })
      writeFileSync(this.#pathOf(hash), bytes, { mode: 0o600 })
    } catch (error) {
      const text = `cannot write to ${this.folder}: ${(error as Error).message}; name another --work-dir`
      throw new OperationalError('DISK', text, error)
    }
  }

  forget(hash: string): Promise<void> {
    return rm(this.#pathOf(hash), { force: true }).catch(() => {})
  }

  removeAll(): Promise<void> {
    this.#isRemoved = true
    return rm(this.folder, { recursive: true, force: true }).catch(() => {})
  }

  /** The hash comes from the store, and must not lead out of the folder. */
  #pathOf(hash: string): string {
    return join(this.folder, `${encodeURIComponent(hash)}.zst`)
  }
}
