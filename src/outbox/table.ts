// The relay's statements: they read committed rows in the order of their positions, and delete or reject them.
//
// Only numbers, the table's name and the reasons of rejections become SQL. Nothing depends on the session, so a pooler
// may stand in between. The server itself limits each statement, so none outlives the relay's patience.

import pg from 'pg'
import { limits } from '../base/limits.ts'
import type { Ms } from '../base/types.ts'
import type { RetryClock } from '../system/retry.ts'
import type { Connection, Result, Values } from './connection.ts'
import type { Cursor } from './cursor.ts'
import {
  DATA_EXCEPTION,
  DatabaseFailure,
  LOCK_NOT_AVAILABLE,
  QUERY_CANCELED,
} from './database-failure.ts'
import type { TableName } from './schema.ts'
import { createAdvice, factsOf, factsQueryOf, type TableFacts } from './table-facts.ts'

/** A read ends with the row that reaches this size. */
export const READ_BYTES = 4 * 1024 * 1024
const POSTGRES_MIN = 130_000
const NO_SUCH_COLUMN = '42703'
/** The class of SQLSTATEs for a missing table, column or permission. */
const ACCESS_RULE = '42'
/** The limit doubles while statements exceed it, and returns to this once none has been slow for SLOW_MS. */
const STATEMENT_MS: Ms = 8_000
const SLOW_MS: Ms = 5 * 60_000
/** The server's own error should come before the relay gives the connection up. */
const GRACE_MS: Ms = 2_000
const TABLE_LOCK_MS: Ms = 2_000
const ROW_LOCK_MS: Ms = 50

const SETTINGS = settingsOf({
  // The table is mostly empty when it is analysed, so the planner would scan and sort a whole backlog for each read.
  ...{ enable_seqscan: 'off', enable_bitmapscan: 'off', enable_sort: 'off', jit: 'off' },
  // The planner hashes a list of values only if it fits. Otherwise it compares each row with each value.
  work_mem: '32MB',
  // A row is found again by the exact text of its time.
  extra_float_digits: 3,
  // A synchronous standby that is down would hold a commit without a limit. A row that comes back adds no job.
  synchronous_commit: 'local',
})
/** This must be the last column, so that the others are computed before it. */
const COST_MS = `1000 * date_part('epoch', clock_timestamp() - transaction_timestamp())`
const QUEUE_HASH = 'hashtextextended(queue COLLATE "C", 0)'
const ID_HASH = 'hashtextextended(id COLLATE "C", 0)'

/** A position alone may name another row later, as after a failover of the database. */
export type RowKey = {
  readonly position: string
  /** In Unix seconds, exactly as PostgreSQL has written them. */
  readonly insertedAt: string
}

export type Row = RowKey & {
  readonly bytes: number
  /** This number stands for the queue's name in SQL. */
  readonly queueHash: string
  /** A text tells why the columns cannot be read. */
  readonly columns: Columns | string
}

export type Columns = {
  readonly queue: string
  readonly json: string
  readonly id: string
  readonly order: string | null
  /** Null: the job is due. */
  readonly at: Ms | null
  readonly options: string | null
}

/** A row that has to leave the table or, with a reason, can never become a job. */
export type Verdict = RowKey & { readonly reason: string | null }

export type PartitionNote = RowKey & { readonly partitions: number }

/** The rows of only these queues, or of all others. */
export type QueueFilter = { readonly only: boolean; readonly hashes: readonly string[] }

export type Survey = {
  /** Null: no row waits. */
  readonly oldestAgeSeconds: number | null
  readonly rejectedRows: number
  /** How long the server has worked on the survey. */
  readonly costMs: Ms
}

export class OutboxTable {
  readonly #connection: Connection
  readonly #name: TableName
  readonly #clock: RetryClock
  readonly #factsQuery: string
  #facts: TableFacts | null = null
  #statementMs = STATEMENT_MS
  #slowAt: Ms = 0

  constructor(connection: Connection, name: TableName, clock: RetryClock) {
    this.#connection = connection
    this.#name = name
    this.#clock = clock
    this.#factsQuery = factsQueryOf(name)
  }

  /** @throws DatabaseFailure, which names what is missing */
  async check(): Promise<TableFacts> {
    const { text, sql } = this.#name
    this.#facts = null
    const [version] = await this.#connection.query('SHOW server_version_num', STATEMENT_MS)
    if (Number(firstOf(version)[0]) < POSTGRES_MIN)
      throw new DatabaseFailure('the outbox needs PostgreSQL 13 or later')
    const facts = factsOf(firstOf((await this.#run(this.#factsQuery)).at(-1)), this.#name)
    await this.#run(
      `${this.#selection(facts, 'false', 0, true)}; SELECT transaction_id FROM ${sql} WHERE false`,
    ).catch((error: DatabaseFailure) => {
      if (error.state !== NO_SUCH_COLUMN) throw error
      const why = (error.cause as Error).message
      throw new DatabaseFailure(`${text} is not an outbox (${why}); ${createAdvice(text)}`)
    })
    this.#facts = facts
    return facts
  }

  /**
   * Reads the next rows, and moves `cursor` behind them.
   *
   * @throws DatabaseFailure, after which the cursor must be rewound
   */
  async read(cursor: Cursor, filter: QueueFilter): Promise<readonly Row[]> {
    const where = `position >= (SELECT ${cursor.startIn(this.#name.sql)}) AND ${conditionOf(filter)}`
    const select = async (withColumns: boolean): Promise<readonly Row[]> => {
      const { server, snapshot, results } = await this.#ask(facts =>
        this.#selection(facts, where, cursor.count, withColumns),
      )
      const rows = rowsOf(results)
      const last = rows.at(-1)?.position
      const isCut =
        rows.length === cursor.count || rows.reduce((sum, row) => sum + row.bytes, 0) >= READ_BYTES
      const cut = isCut && last !== undefined ? { rows: rows.length, last } : null
      return cursor.advance(server, snapshot, cut) ? rows : []
    }
    return await select(true).catch(async (error: unknown) => {
      if (!isUnreadable(error)) throw error
      const rows = await select(false)
      const fetched = await this.fetch(rows)
      // A row that has grown meanwhile may have pushed others out.
      if (fetched.length < rows.length) cursor.rewind()
      return fetched.length < rows.length ? [] : fetched
    })
  }

  /** Reads rows again, as far as they still wait and fit into one read. @throws DatabaseFailure */
  async fetch(rows: readonly Row[]): Promise<readonly Row[]> {
    if (rows.length === 0) return []
    try {
      const { results } = await this.#ask(facts =>
        this.#selection(facts, matching(rows, facts), rows.length, true),
      )
      return rowsOf(results)
    } catch (error) {
      if (!isUnreadable(error)) throw error
      if (rows.length === 1) return [{ ...(rows[0] as Row), columns: error.message }]
      const half = Math.ceil(rows.length / 2)
      return [...(await this.fetch(rows.slice(0, half))), ...(await this.fetch(rows.slice(half)))]
    }
  }

  #selection(facts: TableFacts, where: string, count: number, withColumns: boolean): string {
    const options = facts.hasOptions ? 'options::text' : 'NULL::text'
    const fits = withColumns ? `bytes <= ${limits.valueBytesMax}` : 'false'
    const texts = ['queue', 'data::text', 'id', 'order_key', 'options']
    return `SELECT position, date_part('epoch', inserted_at)::text, bytes::float8, ${QUEUE_HASH},
        ${texts.map(column => `CASE WHEN ${fits} THEN ${column} END`)},
        CASE WHEN run_at > now() THEN date_part('epoch', run_at) END
      FROM (
        SELECT *, sum(bytes) OVER (ORDER BY position ROWS UNBOUNDED PRECEDING) - bytes AS bytes_before
        FROM (
          SELECT position, ${facts.timeColumn} AS inserted_at, queue, data, id, order_key, run_at, ${options} AS options,
            octet_length(data::text)::bigint + octet_length(queue) + octet_length(id)
              + coalesce(octet_length(order_key), 0) + coalesce(octet_length(${options}), 0) AS bytes
          FROM ${this.#name.sql} WHERE ${where} AND error IS NULL
          ORDER BY position LIMIT ${count}
        ) candidates
      ) sized
      WHERE bytes_before < ${READ_BYTES} ORDER BY position`
  }

  /**
   * Deletes the rows that have no reason, and stores the reasons of the others. Reads pass over those.
   *
   * @param skipsLocks costs a further write for each row. Without it, a locked row makes the whole call fail.
   * @returns the positions of the rows that are left as they were
   * @throws DatabaseFailure
   */
  async settle(verdicts: readonly Verdict[], skipsLocks: boolean): Promise<ReadonlySet<string>> {
    const { sql } = this.#name
    const facts = this.#facts ?? (await this.check())
    const target = (rows: readonly Verdict[]): string =>
      skipsLocks ? this.#unlocked(rows, facts) : matching(rows, facts)
    const stored = verdicts.filter(({ reason }) => reason === null)
    const rejected = verdicts.filter(({ reason }) => reason !== null)
    const reasons = rejected.map(({ reason }) => literalOf(reason as string))
    const changes = [
      stored.length > 0 && `DELETE FROM ${sql} WHERE ${target(stored)}`,
      rejected.length > 0 &&
        `UPDATE ${sql} SET error = (ARRAY[${reasons}])[array_position(${positionsOf(rejected)}, position)]
        WHERE ${target(rejected)}`,
    ].filter(change => change !== false)
    const results = await this.#run(changes.join('; '), ROW_LOCK_MS)
    const changed = results.slice(-changes.length).reduce((sum, it) => sum + (it.rowCount ?? 0), 0)
    if (changed === verdicts.length) return new Set()
    const left = await this.#run(
      `SELECT position FROM ${sql} WHERE ${matching(verdicts, facts)} AND error IS NULL`,
    )
    return new Set(left.at(-1)?.rows.map(([position]) => position as string))
  }

  /**
   * Writes into rows that wait how many partitions their queues have. Should such a queue be lost, a later relay then
   * waits for its restore too, and does not make a plain queue in its place. A failure leaves the rows as they are.
   */
  async notePartitions(notes: readonly PartitionNote[]): Promise<void> {
    const facts = this.#facts
    if (notes.length === 0 || !facts?.hasOptions) return
    const count = `(ARRAY[${notes.map(note => note.partitions)}])[array_position(${positionsOf(notes)}, position)]`
    await this.#run(
      `UPDATE ${this.#name.sql}
      SET options = coalesce(nullif(options::jsonb, 'null'), '{}') || jsonb_build_object('hadPartitions', ${count})
      WHERE ${this.#unlocked(notes, facts)}`,
      ROW_LOCK_MS,
    ).catch((error: unknown) => {
      if (!(error instanceof DatabaseFailure)) throw error
    })
  }

  #unlocked(rows: readonly RowKey[], facts: TableFacts): string {
    const selection = `SELECT position FROM ${this.#name.sql} WHERE ${matching(rows, facts)}`
    return `position = ANY (ARRAY(${selection} FOR UPDATE SKIP LOCKED))`
  }

  /** The process ID of a backend that has locked the row, if it is known. @throws DatabaseFailure */
  async lockerOf({ position }: RowKey): Promise<number | null> {
    const results = await this.#run(`SELECT pid FROM pg_locks JOIN ${this.#name.sql} row
      ON transactionid = row.xmax WHERE position = ${position} AND granted`)
    return (firstOf(results.at(-1))[0] as number | undefined) ?? null
  }

  /** @throws DatabaseFailure */
  async survey(): Promise<Survey> {
    const { sql } = this.#name
    const { results } = await this.#ask(
      ({ timeColumn }) => `SELECT (SELECT count(*) FROM ${sql} WHERE error IS NOT NULL),
        (SELECT date_part('epoch', clock_timestamp()) - date_part('epoch', ${timeColumn})
        FROM ${sql} WHERE error IS NULL ORDER BY position LIMIT 1), ${COST_MS}`,
    )
    const [rejected, age, costMs] = firstOf(results)
    return {
      oldestAgeSeconds: age === null ? null : Math.max(0, Number(age)),
      rejectedRows: Number(rejected),
      costMs: Number(costMs),
    }
  }

  /** The position of the first waiting row of some queues, apart from `known`. @throws DatabaseFailure */
  async firstWaiting(filter: QueueFilter, known: readonly RowKey[]): Promise<bigint | null> {
    const results = await this.#run(`SELECT position FROM ${this.#name.sql}
      WHERE error IS NULL AND ${conditionOf(filter)} AND position NOT IN (SELECT unnest(${positionsOf(known)}))
      ORDER BY position LIMIT 1`)
    const [position] = firstOf(results.at(-1))
    return position === undefined ? null : BigInt(position as string)
  }

  /** The positions of those rows that have an earlier waiting row with their queue and id. @throws DatabaseFailure */
  async behindOthers(rows: readonly RowKey[]): Promise<ReadonlySet<string>> {
    const { sql } = this.#name
    const positions = rows.map(row => row.position)
    const last = positions.reduce((a, b) => (BigInt(a) > BigInt(b) ? a : b))
    const results = await this.#run(`SELECT position FROM (
        SELECT position, min(position) OVER (PARTITION BY ${QUEUE_HASH}, ${ID_HASH}) AS first FROM ${sql}
        WHERE position <= ${last} AND error IS NULL
          AND (${ID_HASH} IN (SELECT ${ID_HASH} FROM ${sql} WHERE position = ANY (${positionsOf(rows)}))) IS TRUE
      ) namesakes WHERE position > first AND ${among('position', positions, 'bigint')}`)
    return new Set(results.at(-1)?.rows.map(([position]) => position as string))
  }

  /** Runs a query in one snapshot with the question for the facts. */
  async #ask(
    queryOf: (facts: TableFacts) => string,
    mayRepeat = true,
  ): Promise<{ server: string; snapshot: string; results: Result | undefined }> {
    const assumed = this.#facts ?? (await this.check())
    try {
      const all = await this.#run(
        `${this.#factsQuery}; ${queryOf(assumed)}`,
        TABLE_LOCK_MS,
        'REPEATABLE READ',
      )
      const { server, snapshot, hasOptions } = factsOf(firstOf(all.at(-2)), this.#name)
      if (hasOptions === assumed.hasOptions) return { server, snapshot, results: all.at(-1) }
    } catch (error) {
      // The check finds the new form of the table, or explains the error better.
      if (!mayRepeat || !(error instanceof DatabaseFailure) || !isOfClass(error, ACCESS_RULE))
        throw error
    }
    if (!mayRepeat) throw new DatabaseFailure(`the columns of ${this.#name.text} keep changing`)
    await this.check()
    return await this.#ask(queryOf, false)
  }

  async #run(
    statements: string,
    lockMs = TABLE_LOCK_MS,
    isolation = 'READ COMMITTED',
  ): Promise<readonly Result[]> {
    const since = this.#clock.monotonic()
    if (since - this.#slowAt > SLOW_MS) this.#statementMs = STATEMENT_MS
    const timeouts = settingsOf({ statement_timeout: this.#statementMs, lock_timeout: lockMs })
    try {
      const results = await this.#connection.query(
        `SET TRANSACTION ISOLATION LEVEL ${isolation}; SELECT concat(${SETTINGS}, ${timeouts}); ${statements}`,
        this.#statementMs + GRACE_MS,
      )
      if (this.#clock.monotonic() - since > STATEMENT_MS / 2) this.#slowAt = this.#clock.monotonic()
      return results
    } catch (error) {
      const { state, cause } = error as DatabaseFailure
      if (state === LOCK_NOT_AVAILABLE)
        throw new DatabaseFailure(`another transaction has a lock on ${this.#name.text}`, cause)
      if (state === QUERY_CANCELED) {
        this.#statementMs = Math.min(2 * this.#statementMs, SLOW_MS)
        this.#slowAt = this.#clock.monotonic()
      }
      throw error
    }
  }
}

/** Expressions that change settings until the end of the transaction. Each SET LOCAL would cost a result of its own. */
function settingsOf(values: Readonly<Record<string, string | number>>): string {
  return Object.entries(values)
    .map(([name, value]) => `set_config('${name}', '${value}', true)`)
    .join()
}

function isOfClass({ state }: DatabaseFailure, stateClass: string): boolean {
  return state.startsWith(stateClass)
}

/** Whether a row's own bytes have made a read fail. */
function isUnreadable(error: unknown): error is DatabaseFailure {
  return error instanceof DatabaseFailure && isOfClass(error, DATA_EXCEPTION)
}

function firstOf(result: Result | undefined): Values {
  return result?.rows[0] ?? []
}

function rowsOf(result: Result | undefined): readonly Row[] {
  return (result?.rows ?? []).map(values => {
    const [position, insertedAt, bytes, queueHash, queue, json, id, order, options, runAt] =
      values as readonly [
        ...[string, string, number, string],
        ...[string | null, string, string, string | null, string | null, number | null],
      ]
    const at = runAt === null ? null : Math.ceil(runAt * 1_000)
    const columns =
      queue === null
        ? `the row has ${bytes} bytes, and the limit is ${limits.valueBytesMax}`
        : { queue, json, id, order, at, options }
    return { position, insertedAt, bytes, queueHash, columns }
  })
}

/** `IS TRUE` makes the planner hash the values, instead of joining them with the table. */
function among(expression: string, values: readonly string[], type: string): string {
  return `(${expression} IN (SELECT unnest('{${values}}'::${type}[]))) IS TRUE`
}

function conditionOf({ only, hashes }: QueueFilter): string {
  if (hashes.length === 0) return String(!only)
  return `${only ? '' : 'NOT '}(${among(QUEUE_HASH, hashes, 'bigint')})`
}

function positionsOf(rows: readonly RowKey[]): string {
  return `'{${rows.map(row => row.position)}}'::bigint[]`
}

function matching(rows: readonly RowKey[], { timeColumn }: TableFacts): string {
  const times = rows.map(row => row.insertedAt)
  return `position = ANY (${positionsOf(rows)}) AND ${among(`date_part('epoch', ${timeColumn})`, times, 'float8')}`
}

/** Every encoding of a database has printable ASCII. */
function literalOf(reason: string): string {
  return pg.escapeLiteral(reason.replace(/[^ -~]/g, '?'))
}
