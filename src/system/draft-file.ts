// A file that appears under its name only when it is whole and on disk.

import { randomInt } from 'node:crypto'
import {
  closeSync,
  fsyncSync,
  openSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { dirname } from 'node:path'
import { OperationalError } from '../base/errors.ts'

/** Its methods throw OperationalError DISK. */
export class DraftFile {
  bytes = 0
  readonly #path: string
  readonly #draft: string
  /** null: it is closed. */
  #descriptor: number | null

  constructor(path: string, mode = 0o600) {
    this.#path = path
    // In a container, the next process has the id of the one that was killed and left its draft.
    this.#draft = `${path}.${randomInt(2 ** 32)}.partial`
    this.#descriptor = this.#try(() => {
      // The rename would replace a device or a pipe.
      if (statSync(path, { throwIfNoEntry: false })?.isFile() === false)
        throw new Error('it is not a regular file')
      return openSync(this.#draft, 'wx', mode)
    })
  }

  #try<T>(work: () => T): T {
    try {
      return work()
    } catch (error) {
      const why = (error as Error).message
      throw new OperationalError('DISK', `cannot write ${this.#path}: ${why}`, error)
    }
  }

  write(bytes: Buffer): void {
    this.#try(() => writeFileSync(this.#descriptor as number, bytes))
    this.bytes += bytes.length
  }

  /** Gives the file its name, in place of an older one. */
  commit(): void {
    this.#try(() => {
      fsyncSync(this.#descriptor as number)
      renameSync(this.#draft, this.#path)
      const folder = openSync(dirname(this.#path), 'r')
      fsyncSync(folder)
      closeSync(folder)
    })
  }

  /** Closes the file, and removes it unless it was committed. */
  discard(): void {
    if (this.#descriptor !== null) closeSync(this.#descriptor)
    this.#descriptor = null
    rmSync(this.#draft, { force: true })
  }
}

/** After a crash the file has its old or its new content. @throws OperationalError DISK */
export function replaceFile(path: string, content: string | Buffer, mode?: number): void {
  const draft = new DraftFile(path, mode)
  try {
    draft.write(Buffer.from(content))
    draft.commit()
  } finally {
    draft.discard()
  }
}
