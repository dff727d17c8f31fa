// Takes back what a script has written (docs/internals/decisions/0031).
//
// A savepoint keeps each key as it was before its first change. For a large value it copies an array of blocks, which
// costs more than a short script does. So many scripts share one savepoint, which also lists the writes since it began.
// An undo returns to the savepoint, and repeats the writes that came before the script.
//
// Replicas begin their savepoints at different times. That is no part of the state, and no result depends on it.

import type { Argv } from '../../base/argv.ts'
import type { Database } from '../../base/database.ts'
import type { Sliced } from '../../base/sliced.ts'
import type { ApplyContext } from '../command.ts'
import type { Keyspace } from '../keys/keyspace.ts'
import { DatabaseSavepoint } from './database-savepoint.ts'
import { RedoLog } from './redo-log.ts'

export class Savepoint {
  /** Any of the shard's databases. */
  readonly #keyspace: Keyspace
  readonly #databases: DatabaseSavepoint[]
  readonly #writes = new RedoLog()
  readonly #blockEntries: number
  readonly #expired: number
  readonly #prolonged: number
  /** The number of writes before the script that runs; -1: none runs. */
  #before = -1

  private constructor(keyspace: Keyspace) {
    this.#keyspace = keyspace
    this.#databases = keyspace.databases.map(database => new DatabaseSavepoint(database))
    this.#blockEntries = keyspace.shared.blockEntries
    this.#expired = keyspace.shared.expired
    this.#prolonged = keyspace.shared.prolonged
  }

  /** Whether a lookup has removed an expired key or prolonged a record. No write would do that again. */
  get #hasLookupChanged(): boolean {
    const { expired, prolonged } = this.#keyspace.shared
    return expired !== this.#expired || prolonged !== this.#prolonged
  }

  /** The open savepoint of a shard, or null. */
  static of({ shared }: Keyspace): Savepoint | null {
    return shared.savepoint as Savepoint | null
  }

  /**
   * A script begins. It ends with `commit` or `rollBack`.
   *
   * @param isAlone no earlier write may be repeated
   */
  static begin(keyspace: Keyspace, isAlone: boolean): Savepoint {
    const { shared } = keyspace
    const earlier = Savepoint.of(keyspace)
    if (earlier !== null && (isAlone || earlier.#hasLookupChanged)) earlier.release()
    const savepoint = Savepoint.of(keyspace) ?? new Savepoint(keyspace)
    shared.savepoint = savepoint
    savepoint.#before = savepoint.#writes.length
    return savepoint
  }

  /** Whether the script may have changed anything. */
  get isChanged(): boolean {
    const writes = this.#writes
    return writes.isFull || writes.length > this.#before || this.#hasLookupChanged
  }

  /** A database is used for the first time. */
  addDatabase(number: Database): void {
    this.#databases.push(new DatabaseSavepoint(this.#keyspace.database(number)))
  }

  /** To be called before any write runs. */
  beforeWrite(argv: Argv, at: ApplyContext, keyspace: Keyspace): void {
    if (!this.#writes.add(argv, at, keyspace)) this.release()
  }

  commit(): void {
    this.#before = -1
    if (this.#writes.isFull) this.release()
  }

  /** Ends the savepoint and frees what it keeps, unless a script needs it. */
  release(): void {
    if (this.#before >= 0) return
    for (const database of this.#databases) database.release()
    this.#keyspace.shared.savepoint = null
  }

  /** Undoes the script, and ends the savepoint. Nothing may read the keys until it is done. */
  *rollBack(): Sliced {
    const count = this.#before
    for (const database of this.#databases) database.takeTableBack()
    for (const database of this.#databases) yield* database.restoreKeys()
    this.#keyspace.shared.blockEntries = this.#blockEntries
    this.#keyspace.shared.expired = this.#expired
    this.#before = -1
    this.release()
    yield* this.#writes.repeat(count, this.#keyspace)
  }
}
