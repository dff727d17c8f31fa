// What the contract asks of a language: whether its client can be built here, how, and how it is run.

import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'

export type Language = {
  /** The folder in examples/, the consumer's name, and how the values of its program begin. */
  readonly name: string
  /** Why it cannot be had here, or false. */
  missing(): string | false
  build(): void
  /** The program before its arguments. */
  readonly command: readonly string[]
  /** Builds the programs that job-program.ts runs, one for each flavour of the client. @returns them by name */
  jobCommands?(): Record<string, readonly string[]>
}

/** With a slash at the end. */
export function directory(language: string): string {
  return fileURLToPath(new URL(`../../../../examples/${language}/`, import.meta.url))
}

export function has(file: string, ...args: readonly string[]): boolean {
  return spawnSync(file, args).status === 0
}
