// Reads committed rows of the outbox in the order of their positions, and deletes or rejects them.
//
// A row gets its position before its transaction commits, so it may appear behind rows that were read already. Each
// read therefore keeps its snapshot, and the next one goes back to the lowest position of the transactions that have
// ended since. Reading from the start each time would be simpler, but while any old transaction is open, such a read
// passes over every row that has been deleted since that transaction began.
//
// Only numbers and the table's name become SQL. Nothing depends on the session, so a pooler may stand in between.

import { limits } from '../base/limits.ts'
import type { Ms } from '../base/types.ts'
import type { Connection, Values } from './connection.ts'
import { DatabaseFailure } from './database-failure.ts'
import type { TableName } from './schema.ts'

/** A read ends with the row that reaches this size. */
const READ_BYTES = 4 * 1024 * 1024
const LOWEST_POSITION = -(2n ** 63n)
const REASON_LENGTH_MAX = 1_000
/** The class of SQLSTATEs for a value that cannot be converted, such as text that is not UTF-8. */
const DATA_EXCEPTION = '22'
const NO_SUCH_COLUMN = '42703'
const POSTGRES_MIN = 130_000

/** The table is mostly empty when it is analysed, so the planner would scan and sort a whole backlog for each read. */
const BY_INDEX = ['enable_seqscan', 'enable_bitmapscan', 'enable_sort', 'jit']
  .map(name => `SET LOCAL ${name} = off;`)
  .join(' ')
const BYTES = `octet_length(data::text)::bigint + octet_length(queue) + octet_length(id)
  + coalesce(octet_length(order_key), 0)`

export type Row = {
  readonly position: string
  /** In Unix seconds. It tells the row from a later one with the same position, as after a failover of the database. */
  readonly createdAt: number
  readonly bytes: number
  /** Null: the row is too large to be read. */
  readonly job: RowJob | null
}

export type RowJob = {
  readonly queue: string
  readonly json: string
  readonly id: string
  readonly order: string | null
  /** Null: the job is due. */
  readonly at: Ms | null
}

export type Rejection = { readonly row: Row; readonly reason: string }

export type Survey = {
  /** Null: no row waits. */
  readonly oldestAgeSeconds: number | null
  readonly rejectedRows: number
}

export class OutboxTable {
  readonly #connection: Connection
  readonly #name: TableName
  /** The rows from this position on may be unread. Null: all rows of the last snapshot were read. */
  #from: bigint | null = LOWEST_POSITION
  #snapshot: string | null = null
  /** The first waiting row that a survey has seen since the last read. */
  #surveyed: bigint | null = null

  constructor(connection: Connection, name: TableName) {
    this.#connection = connection
    this.#name = name
  }

  /** @throws DatabaseFailure, which names what is missing */
  async check(): Promise<void> {
    const { text, sql } = this.#name
    const [[facts] = []] = await this.#connection.query(
      `SELECT current_setting('server_version_num')::int, current_setting('transaction_read_only')::bool,
        current_database(), current_user, t IS NOT NULL, has_table_privilege(t, 'SELECT'),
        has_table_privilege(t, 'UPDATE') OR has_any_column_privilege(t, 'UPDATE'),
        has_table_privilege(t, 'DELETE'), row_security_active(t)
      FROM to_regclass($1) t`,
      [sql],
    )
    const [version, isReadOnly, database, user, exists, select, update, remove, isHidden] =
      facts ?? []
    const create = `create it with \`slotcast outbox schema --table ${text}\``
    if (Number(version) < POSTGRES_MIN) fail('the outbox needs PostgreSQL 13 or later')
    if (isReadOnly) fail('it is read-only, as a replica is; the relay needs the primary')
    if (!exists) fail(`${user} finds no table ${text} in ${database}; ${create}`)
    if (!select || !update || !remove)
      fail(`${user} lacks a permission: GRANT SELECT, UPDATE, DELETE ON ${sql} TO "${user}"`)
    if (isHidden)
      fail(`row-level security may hide rows of ${text} from ${user}; give it BYPASSRLS`)
    await this.#connection
      .query(
        `${this.#selection('0', 0)}; UPDATE ${sql} SET error = NULL WHERE transaction_id IS NULL AND false`,
      )
      .catch((error: DatabaseFailure) => {
        if (error.state !== NO_SUCH_COLUMN) throw error
        fail(`${text} is not an outbox (${(error.cause as Error).message}); ${create}`)
      })
  }

  /** Makes the next read begin at the first row. */
  rewind(): void {
    this.#from = LOWEST_POSITION
    this.#snapshot = null
  }

  /** Whether the last read has left no row behind. */
  get isCaughtUp(): boolean {
    return this.#from === null
  }

  /**
   * The caller must delete or reject all the rows before it reads again, or else rewind.
   *
   * @throws DatabaseFailure
   */
  async read(count: number): Promise<readonly Row[]> {
    const known = [this.#from, this.#surveyed].flatMap(at => (at === null ? [] : `'${at}'::bigint`))
    this.#surveyed = null
    const results = await this.#connection.query(
      `SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; ${BY_INDEX}
      SELECT pg_current_snapshot()::text;
      ${this.#selection(`least(${[...known, ...this.#newcomers()].join(', ')})`, count)}`,
    )
    const rows = (results.at(-1) ?? []).map(rowOf)
    const last = rows.at(-1)
    const isCut =
      rows.length === count || rows.reduce((sum, row) => sum + row.bytes, 0) >= READ_BYTES
    this.#from = isCut && last !== undefined ? BigInt(last.position) + 1n : null
    this.#snapshot = String(results.at(-2)?.[0]?.[0]).replace(/[^\d:,]/g, '')
    return rows
  }

  /** The lowest positions of the transactions that have ended since the last read: older ones, and newer ones. */
  #newcomers(): readonly string[] {
    if (this.#snapshot === null) return []
    const last = `'${this.#snapshot}'::pg_snapshot`
    return [
      `= ANY (ARRAY(SELECT x FROM pg_snapshot_xip(${last}) x WHERE pg_visible_in_snapshot(x, pg_current_snapshot())))`,
      `>= pg_snapshot_xmax(${last}) AND transaction_id < pg_snapshot_xmax(pg_current_snapshot())`,
      // The sum keeps the planner from walking the primary key.
    ].map(test => `(SELECT min(position + 0) FROM ${this.#name.sql} WHERE transaction_id ${test})`)
  }

  #selection(from: string, count: number): string {
    const fitting = (column: string): string =>
      `CASE WHEN bytes <= ${limits.valueBytesMax} THEN ${column} END`
    return `SELECT position, date_part('epoch', inserted_at), bytes::float8,
        ${['queue', 'data::text', 'id', 'order_key'].map(fitting).join(', ')},
        CASE WHEN run_at > now() THEN date_part('epoch', run_at) END
      FROM (
        SELECT *, sum(bytes) OVER (ORDER BY position ROWS UNBOUNDED PRECEDING) - bytes AS bytes_before
        FROM (
          SELECT position, inserted_at, queue, data, id, order_key, run_at, ${BYTES} AS bytes
          FROM ${this.#name.sql} WHERE position >= (SELECT ${from}) AND error IS NULL
          ORDER BY position LIMIT ${count}
        ) candidates
      ) sized
      WHERE bytes_before < ${READ_BYTES} ORDER BY position`
  }

  /** @throws DatabaseFailure */
  async delete(rows: readonly Row[]): Promise<void> {
    if (rows.length === 0) return
    await this.#connection.query(
      `SET TRANSACTION ISOLATION LEVEL READ COMMITTED; ${BY_INDEX}
      DELETE FROM ${this.#name.sql}
      WHERE position = ANY ('{${rows.map(row => row.position)}}'::bigint[]) AND ${notNewerThan(rows)}`,
    )
  }

  /** Stores why rows can never become jobs. Reads pass over such rows. @throws DatabaseFailure */
  async reject(rejections: readonly Rejection[]): Promise<void> {
    if (rejections.length === 0) return
    const rows = rejections.map(({ row }) => row)
    await this.#connection.query(
      `UPDATE ${this.#name.sql} SET error = ($2::text[])[array_position($1::bigint[], position)]
      WHERE position = ANY ($1::bigint[]) AND ${notNewerThan(rows)}`,
      [rows.map(row => row.position), rejections.map(({ reason }) => storable(reason))],
    )
  }

  /** Rejects the first waiting row, after a read of only that row has failed with `failure`. @throws DatabaseFailure */
  async rejectFirst(failure: DatabaseFailure): Promise<void> {
    const { sql } = this.#name
    await this.#connection.query(
      `UPDATE ${sql} SET error = $1 WHERE position = (SELECT min(position) FROM ${sql} WHERE error IS NULL)`,
      [storable(failure.message)],
    )
  }

  /**
   * Looks at the table from its start. The next read then also gets rows whose `error` somebody has cleared.
   *
   * @throws DatabaseFailure
   */
  async survey(): Promise<Survey> {
    const { sql } = this.#name
    const results = await this.#connection.query(
      `SET TRANSACTION ISOLATION LEVEL READ COMMITTED; ${BY_INDEX}
      SELECT count(*) FROM ${sql} WHERE error IS NOT NULL;
      SELECT position, date_part('epoch', clock_timestamp()) - date_part('epoch', inserted_at)
      FROM ${sql} WHERE error IS NULL ORDER BY position LIMIT 1`,
    )
    const [position, age] = results.at(-1)?.[0] ?? []
    if (position !== undefined) this.#surveyed = BigInt(position as string)
    return {
      oldestAgeSeconds: position === undefined ? null : Math.max(0, Number(age)),
      rejectedRows: Number(results.at(-2)?.[0]?.[0]),
    }
  }
}

/** Whether a row's own bytes have made a read fail. */
export function isUnreadableRow(error: unknown): error is DatabaseFailure {
  return error instanceof DatabaseFailure && error.state.startsWith(DATA_EXCEPTION)
}

function rowOf(values: Values): Row {
  const [position, createdAt, bytes, queue, json, id, order, runAt] = values as readonly [
    string,
    number,
    number,
    string | null,
    string,
    string,
    string | null,
    number | null,
  ]
  const at = runAt === null ? null : Math.ceil(runAt * 1_000)
  return { position, createdAt, bytes, job: queue === null ? null : { queue, json, id, order, at } }
}

/** The millisecond covers the rounding of a time that was sent as a number. */
function notNewerThan(rows: readonly Row[]): string {
  const newest = rows.reduce((most, row) => Math.max(most, row.createdAt), -Infinity)
  return `date_part('epoch', inserted_at) <= '${newest + 0.001}'::float8`
}

/** Every encoding of a database has printable ASCII. */
function storable(reason: string): string {
  return reason.slice(0, REASON_LENGTH_MAX).replace(/[^ -~]/g, '?')
}

function fail(text: string): never {
  throw new DatabaseFailure(text)
}
