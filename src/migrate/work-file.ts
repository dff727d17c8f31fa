// A small JSON file in the work directory, which survives a crash whole or not at all.

import {
  closeSync,
  fsyncSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { dirname } from 'node:path'
import { OperationalError } from '../base/errors.ts'

/** Its methods throw OperationalError DISK. */
export class WorkFile<T> {
  readonly path: string

  constructor(path: string) {
    this.path = path
  }

  /** Null: there is none. */
  read(): T | null {
    try {
      return JSON.parse(readFileSync(this.path, 'utf8'))
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null
      throw this.#failure(error)
    }
  }

  write(content: T): void {
    try {
      writeFileSync(`${this.path}.new`, JSON.stringify(content), { flush: true, mode: 0o600 })
      renameSync(`${this.path}.new`, this.path)
      const directory = openSync(dirname(this.path), 'r')
      fsyncSync(directory)
      closeSync(directory)
    } catch (error) {
      throw this.#failure(error)
    }
  }

  remove(): void {
    try {
      rmSync(this.path, { force: true })
    } catch (error) {
      throw this.#failure(error)
    }
  }

  #failure(error: unknown): OperationalError {
    return new OperationalError('DISK', `${this.path}: ${(error as Error).message}`, error)
  }
}
