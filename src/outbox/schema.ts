// The outbox table: its name, and the SQL that creates it.

import { OperationalError } from '../base/errors.ts'

/** PostgreSQL cuts names at 63 bytes, and the names of the indexes are longer than that of the table. */
const NAME = /^(?:([\w-]{1,63})\.)?([\w-]{1,50})$/

export type TableName = {
  /** The name as the user wrote it, for messages. */
  readonly text: string
  /** The name in quotes, for SQL. */
  readonly sql: string
  readonly withoutSchema: string
}

/** @throws OperationalError CONFIG */
export function tableNameOf(text: string): TableName {
  const [, schema, table] = NAME.exec(text) ?? []
  if (table === undefined)
    throw new OperationalError(
      'CONFIG',
      '--table must be NAME or SCHEMA.NAME, of letters, digits, _ and -, with at most 50 in NAME',
    )
  const sql = schema === undefined ? `"${table}"` : `"${schema}"."${table}"`
  return { text, sql, withoutSchema: table }
}

export function schemaOf({ sql, withoutSchema }: TableName): string {
  return `-- Slotcast's outbox, for PostgreSQL 13 or later. Running this again changes nothing.
CREATE TABLE IF NOT EXISTS ${sql} (
  -- Applications write these columns. Only the first two are required.
  queue          text NOT NULL,
  data           json NOT NULL,
  id             text NOT NULL DEFAULT gen_random_uuid()::text,
  order_key      text,
  run_at         timestamptz,
  -- The relay uses these columns.
  position       bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  transaction_id xid8 NOT NULL DEFAULT pg_current_xact_id(),
  created_at     timestamptz NOT NULL DEFAULT clock_timestamp(),
  error          text
);
CREATE INDEX IF NOT EXISTS "${withoutSchema}_transactions" ON ${sql} (transaction_id);
CREATE INDEX IF NOT EXISTS "${withoutSchema}_rejected" ON ${sql} (position) WHERE error IS NOT NULL;
`
}
