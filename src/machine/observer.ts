// Measures commands while they are applied.

import type { Argv } from '../base/argv.ts'
import type { Ms } from '../base/types.ts'
import type { Wait } from '../base/wait.ts'
import type { CommandSpec } from './command.ts'
import type { Reply } from './replies/reply.ts'

/**
 * Called for each command of an entry for which this node has clients, one after the other. It counts
 * and measures, must not throw, and cannot change what the commands do. It serves one shard only.
 */
export interface Observer {
  /** The commands of an entry begin. */
  entry(): void
  /** @param position number of the command within the entry, from 0 */
  begin(spec: CommandSpec, position: number): void
  /** @param argv points into the entry and is reused for the next command */
  end(argv: Argv, outcome: Reply | Wait): void
  /** The rest of the entry is applied later, after other work. @returns the time of a command that has not ended */
  paused(): Ms
  /** @param spent what `paused` has returned */
  resumed(spent: Ms): void
  entryDone(): void
  /** Names the clients of the entry that was just applied, by their places in it. */
  settling(senders: readonly unknown[]): void
}
