// A small JSON file in the work directory, which survives a crash whole or not at all.

import { readFileSync, rmSync } from 'node:fs'
import { OperationalError } from '../base/errors.ts'
import { replaceFile } from '../system/draft-file.ts'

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
    replaceFile(this.path, JSON.stringify(content))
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
