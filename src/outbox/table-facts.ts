// What must be true of the server and the table before a row may become a job. Every read asks for it, because a
// failover, a pooler, a migration or a REVOKE can change it without any error.

import type { Values } from './connection.ts'
import { DatabaseFailure } from './database-failure.ts'
import type { TableName } from './schema.ts'

export type TableFacts = {
  /** Positions and snapshots can be compared only while this text stays the same. */
  readonly server: string
  readonly snapshot: string
  /** A table of 0.5 has another name for the column with the time of the insert. */
  readonly timeColumn: 'inserted_at' | 'created_at'
  readonly hasOptions: boolean
}

/** The answer is one value, since the driver's work for each column would add up in a query that runs so often. */
export function factsQueryOf({ sql }: TableName): string {
  return `SELECT json_build_array(pg_is_in_recovery() OR current_setting('transaction_read_only')::bool,
    current_database(), current_user, t::oid, has_table_privilege(t, 'SELECT') AND has_table_privilege(t, 'DELETE')
      AND has_any_column_privilege(t, 'UPDATE'),
    row_security_active(t), date_part('epoch', pg_postmaster_start_time()), pg_current_snapshot()::text,
    ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = t AND attname IN ('inserted_at', 'options')))
    FROM to_regclass('${sql}') t`
}

/** @throws DatabaseFailure, which names what is wrong */
export function factsOf([answer]: Values, { text, sql }: TableName): TableFacts {
  const [isReadOnly, database, user, oid, mayWork, isHidden, since, snapshot, columns] =
    answer as Values
  const has = (column: string): boolean => (columns as readonly string[]).includes(column)
  if (isReadOnly) fail('it is read-only, as a standby is; the relay needs the primary')
  if (oid === null) fail(`${user} finds no table ${text} in ${database}; ${createAdvice(text)}`)
  if (!mayWork)
    fail(`${user} lacks a permission: GRANT SELECT, UPDATE, DELETE ON ${sql} TO "${user}"`)
  if (isHidden) fail(`row-level security may hide rows of ${text} from ${user}; give it BYPASSRLS`)
  return {
    server: `${since} ${database} ${oid}`,
    snapshot: String(snapshot),
    timeColumn: has('inserted_at') ? 'inserted_at' : 'created_at',
    hasOptions: has('options'),
  }
}

export function createAdvice(table: string): string {
  return `create it with \`slotcast outbox schema --table ${table}\``
}

function fail(text: string): never {
  throw new DatabaseFailure(text)
}
