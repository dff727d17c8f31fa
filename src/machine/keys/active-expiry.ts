// Finds the expired keys and hash fields whose removal a leader proposes (commands/active-expire.ts).

import { Argv } from '../../base/argv.ts'
import type { Ms } from '../../base/types.ts'
import { DiskCheck } from '../stream/jobs/record-expiry.ts'
import { activeExpireCommand } from './commands/active-expire.ts'
import type { Keyspace } from './keyspace.ts'

/** Keys that one entry removes because they expired, and the approximate bytes of their names. */
const EXPIRED_KEYS_MAX = 500
const EXPIRED_BYTES_MAX = 64 * 1024
/** Steps in which one entry removes expired fields (`Keyspace.expireDue`). */
const FIELD_STEPS_MAX = 64

export class ActiveExpiry {
  readonly #databases: readonly Keyspace[]
  readonly #command = new Argv()
  readonly #diskCheck = new DiskCheck()
  /** The databases take turns, so that a backlog in one does not delay the others. */
  #turn = 0

  constructor({ databases }: Keyspace) {
    this.#databases = databases
  }

  /** The command that removes some keys of one database. Valid until the next call; null: none has expired. */
  next(now: Ms): Argv | null {
    for (let left = this.#databases.length; left > 0; left -= 1) {
      this.#turn = (this.#turn + 1) % this.#databases.length
      const keyspace = this.#databases[this.#turn] as Keyspace
      const due = keyspace.due(now, EXPIRED_KEYS_MAX)
      const keys = this.#diskCheck
        .wordsFor(keyspace, due, due.length === EXPIRED_KEYS_MAX, now)
        .concat(keyspace.dueFields(now, FIELD_STEPS_MAX))
      if (keys.length === 0) continue
      let bytes = 0
      const few = keys.filter(key => {
        const fits = bytes < EXPIRED_BYTES_MAX
        bytes += key.length
        return fits
      })
      activeExpireCommand(this.#command, few)
      this.#command.database = keyspace.number
      return this.#command
    }
    return null
  }
}
