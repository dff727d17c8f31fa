// A small text file that is read at the start, and again whenever it changes.
//
// It is looked at every few seconds instead of being watched, for the reasons of certificate-files.ts. A text counts
// when two looks have found it, since the file may be written in several steps.

import { readFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { OperationalError } from '../base/errors.ts'
import type { Logger } from '../base/log.ts'
import { decodeText } from '../base/text-encoding.ts'
import type { Ms } from '../base/types.ts'

export type WatchedFileOptions<T> = {
  readonly path: string
  /** Reads the text. The message of an Error that it throws is logged, and must not contain anything of the text. */
  readonly parse: (text: string, bytes: Buffer) => T
  readonly logger: Logger
  /** Time between two looks at the file. */
  readonly pollMs?: Ms
}

const LOOK_MS = 5_000

export class WatchedFile<T> {
  readonly #options: WatchedFileOptions<T>
  readonly #listeners: (() => void)[] = []
  readonly #timer: NodeJS.Timeout
  #current: T
  #bytes: Buffer
  /** The contents at the last look. */
  #seen: Buffer
  /** Why the file as it is now is not in use; empty: it is. */
  #fault = ''
  #isLooking = false

  /** Looks at the file until `close`. @throws OperationalError CONFIG when it cannot be used */
  constructor(options: WatchedFileOptions<T>) {
    this.#options = options
    const { path, parse, pollMs: lookMs = LOOK_MS } = options
    try {
      this.#bytes = readFileSync(path)
      this.#seen = this.#bytes
      this.#current = parse(decodeText(this.#bytes), this.#bytes)
    } catch (error) {
      throw new OperationalError('CONFIG', `${path}: ${reasonOf(error)}`, error)
    }
    this.#timer = setInterval(() => void this.poll(), lookMs).unref()
  }

  get current(): T {
    return this.#current
  }

  /** What operators should know, in a sentence; null: the file is in use. */
  get warning(): string | null {
    return this.#fault === '' ? null : `${this.#options.path} is not in use: ${this.#fault}`
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener)
  }

  close(): void {
    clearInterval(this.#timer)
  }

  /** Runs by itself, too. */
  async poll(): Promise<void> {
    // A file system that hangs must not collect reads.
    if (this.#isLooking) return
    this.#isLooking = true
    const { path, parse, logger } = this.#options
    let fault = ''
    try {
      const bytes = await readFile(path)
      const isSettled = bytes.equals(this.#seen)
      this.#seen = bytes
      if (!isSettled) fault = this.#fault
      else if (!bytes.equals(this.#bytes)) {
        this.#current = parse(decodeText(bytes), bytes)
        this.#bytes = bytes
        logger.info({ path }, 'a changed file is in use')
        for (const listener of this.#listeners) listener()
      }
    } catch (error) {
      fault = reasonOf(error)
      if (fault !== this.#fault) logger.warn({ path, fault }, 'a changed file is not in use')
    }
    this.#fault = fault
    this.#isLooking = false
  }
}

function reasonOf(error: unknown): string {
  const { code, message } = error as NodeJS.ErrnoException
  return code === undefined ? message : `cannot be read: ${code}`
}
