// A command that has removed elements, and has their only copy in its reply.

import type { Argv } from './argv.ts'

export type Pop = {
  /** The commands that put back what the pop took. */
  readonly commands: readonly Argv[]
  /** Whether the client is expected to write the elements to another key next, and to drop them if that fails. */
  readonly isRelayed: boolean
  readonly isScript: boolean
  /** Whether `argv`, a command for the log, is the same blocking pop or the same script. Its arguments may differ. */
  isRepeatedBy(argv: Argv): boolean
}
