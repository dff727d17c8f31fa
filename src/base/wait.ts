// What a blocking command answers when there is nothing for it yet.

import { type Database, qualifiedKey } from './database.ts'
import type { Ms } from './types.ts'

export class Wait {
  /** Keys whose change may serve the command, as latin1 text. After `madeIn` they are qualified (database.ts). */
  keys: readonly string[]
  /** How long to wait at most, counted from the first call; 0: without end. */
  readonly timeout: Ms
  /**
   * For a write: the queue on each of its keys in which it waits. The state machine names the queues; all others
   * only compare the names. The default is the queue of commands that any change may serve.
   */
  readonly queue: string
  /** When time alone may serve the command, Unix ms; 0: only a change can. */
  readonly dueAt: Ms
  /** How many commands the machine had run when it answered this: the command has seen all changes up to there. */
  seen = 0

  constructor(keys: readonly string[], timeout: Ms, queue = '', dueAt: Ms = 0) {
    this.keys = keys
    this.timeout = timeout
    this.queue = queue
    this.dueAt = dueAt
  }

  /** The machine calls it once, before the wait leaves it. */
  madeIn(database: Database, seen: number): void {
    this.seen = seen
    if (database !== 0) this.keys = this.keys.map(key => qualifiedKey(database, key))
  }
}
