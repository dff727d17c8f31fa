// Chooses the one relay that works on a table, by an advisory lock.
//
// The lock belongs to a transaction and not to a session, so it also works behind a pooler. That transaction writes
// nothing and keeps no snapshot, so it does not hold back vacuuming. The lock only saves work: two relays would add the
// same ids in the same order.

import type { Ms } from '../base/types.ts'
import type { RetryClock } from '../system/retry.ts'
import type { Connection } from './connection.ts'
import type { TableName } from './schema.ts'

/** The letters `slot` keep the lock apart from those of applications. */
const LOCK_CLASS = 0x736c6f74
/** PostgreSQL takes the lock from a relay that has been silent for this long. */
const SILENCE_MS: Ms = 10_000

export class RelayLock {
  readonly #connection: Connection
  readonly #table: TableName
  readonly #clock: RetryClock
  /** When the query was sent that last got the lock. Null: no transaction is open. */
  #takenAt: Ms | null = null

  /** @param connection is used for nothing else */
  constructor(connection: Connection, table: TableName, clock: RetryClock) {
    this.#connection = connection
    this.#table = table
    this.#clock = clock
  }

  get isHeld(): boolean {
    return this.#takenAt !== null && this.#clock.monotonic() - this.#takenAt < SILENCE_MS
  }

  /** Takes or renews the lock, unless another relay has it. @throws DatabaseFailure */
  async take(): Promise<void> {
    const now = this.#clock.monotonic()
    try {
      const results = await this.#connection.query(
        `${this.#takenAt === null ? '' : 'COMMIT;'} BEGIN ISOLATION LEVEL READ COMMITTED;
        SET LOCAL idle_in_transaction_session_timeout = ${SILENCE_MS};
        SELECT pg_try_advisory_xact_lock(${LOCK_CLASS}, '${this.#table.sql}'::regclass::oid::int)`,
      )
      const isTaken = results.at(-1)?.[0]?.[0] === true
      this.#takenAt = isTaken ? now : null
      if (!isTaken) await this.#connection.query('COMMIT')
    } catch (error) {
      this.#takenAt = null
      throw error
    }
  }

  release(): void {
    if (this.#takenAt !== null) this.#connection.close()
    this.#takenAt = null
  }
}
