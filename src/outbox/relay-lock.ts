// Chooses the one relay that works on a table, by an advisory lock.
//
// The lock belongs to a transaction and not to a session, so it also works behind a pooler. That transaction writes
// nothing and keeps no snapshot, so it does not hold back vacuuming. Each renewal leaves the connection outside a
// transaction for a moment, in which a pooler can pause. The lock only saves work: two relays would add the same ids in
// the same order.

import type { Ms } from '../base/types.ts'
import type { RetryClock } from '../system/retry.ts'
import type { Connection } from './connection.ts'
import { LOCK_CLASS, OLD_LOCK_CLASS, type TableName } from './schema.ts'

/** PostgreSQL takes the lock from a relay that has been silent for this long. */
const SILENCE_MS: Ms = 8_000
const ANSWER_MS: Ms = 5_000
/** A lock that is free twice, this far apart, is not merely being renewed. */
const RENEWAL_MS: Ms = 400
/** The look of another relay holds the lock for a moment, so a renewal that fails is tried again after this pause. */
const LOOK_MS: Ms = 20

export class RelayLock {
  readonly #connection: Connection
  readonly #clock: RetryClock
  readonly #attempt: string
  /** When the query was sent that last got the lock. Null: no transaction is open. */
  #takenAt: Ms | null = null
  /** Whether another relay had the lock at the last attempt. */
  isStandingBy = false

  /** @param connection is used for nothing else */
  constructor(connection: Connection, table: TableName, clock: RetryClock) {
    this.#connection = connection
    this.#clock = clock
    const oid = `'${table.sql}'::regclass::oid`
    // A relay of 0.5 cannot read a new table, so its lock must not count there.
    this.#attempt = `SELECT CASE WHEN NOT pg_try_advisory_xact_lock(${LOCK_CLASS}, ${oid}::int) THEN false
      WHEN EXISTS (SELECT FROM pg_attribute WHERE attrelid = ${oid} AND attname = 'inserted_at') THEN true
      ELSE pg_try_advisory_xact_lock(${OLD_LOCK_CLASS}, ${oid}::int) END`
  }

  get isHeld(): boolean {
    return this.#takenAt !== null && this.#clock.monotonic() - this.#takenAt < SILENCE_MS
  }

  /** Takes or renews the lock, unless another relay has it. @throws DatabaseFailure */
  async take(): Promise<void> {
    try {
      const isTaken = this.#takenAt === null ? await this.#takeOver() : await this.#renew()
      this.isStandingBy = !isTaken
      if (!isTaken) this.#takenAt = null
    } catch (error) {
      this.release()
      throw error
    }
  }

  release(): void {
    this.#connection.close()
    this.#takenAt = null
  }

  /** No attempt follows for some time. */
  rest(): void {
    this.#connection.forgetWait()
  }

  async #renew(): Promise<boolean> {
    await this.#connection.commit(ANSWER_MS)
    for (let waitedMs = 0; !(await this.#hold()); waitedMs += LOOK_MS) {
      if (waitedMs >= RENEWAL_MS) return false
      await this.#clock.sleep(LOOK_MS)
    }
    return true
  }

  async #takeOver(): Promise<boolean> {
    if (!(await this.#ask(this.#attempt))) return false
    await this.#clock.sleep(RENEWAL_MS)
    return await this.#hold()
  }

  async #hold(): Promise<boolean> {
    const now = this.#clock.monotonic()
    const isTaken = await this.#ask(`BEGIN ISOLATION LEVEL READ COMMITTED;
      SET LOCAL idle_in_transaction_session_timeout = ${SILENCE_MS}; ${this.#attempt}`)
    if (isTaken) this.#takenAt = now
    else await this.#connection.commit(ANSWER_MS)
    return isTaken
  }

  async #ask(text: string): Promise<boolean> {
    return (await this.#connection.query(text, ANSWER_MS)).at(-1)?.rows[0]?.[0] === true
  }
}
