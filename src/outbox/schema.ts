// The outbox table: its name, and the SQL that creates it or brings it up to date.
//
// A relay of 0.5 would ignore `options`. A table that has this column therefore lacks `created_at`, without which such
// a relay can read no row (docs/internals/decisions/0059).

import { OperationalError } from '../base/errors.ts'
import { parseTableName, TABLE_NAME_RULE, type TableName } from '../base/table-name.ts'

export type { TableName }

/** The advisory lock of 0.5 has this key, whose bytes are the letters `slot`, and the table's OID. */
export const OLD_LOCK_CLASS = 0x736c6f74
/** Later relays hold this lock, and on a table of 0.5 the old one too. */
export const LOCK_CLASS = OLD_LOCK_CLASS + 1

/** @param schema comes from the URL, and applies if the name has none @throws OperationalError CONFIG */
export function tableNameOf(text: string, schema: string | null = null): TableName {
  const name = parseTableName(text)
  if (name === null) throw new OperationalError('CONFIG', `--table must be ${TABLE_NAME_RULE}`)
  if (schema === null || name.text !== name.withoutSchema) return name
  const qualified = parseTableName(`${schema}.${text}`)
  if (qualified !== null) return qualified
  throw new OperationalError(
    'CONFIG',
    `with the URL's schema, the table must be ${TABLE_NAME_RULE}`,
  )
}

/** It is one statement, as asyncpg needs, without the percent signs and colons that some tools take for parameters. */
export function schemaOf({ text, sql, withoutSchema }: TableName): string {
  const lacksIndex = (suffix: string): string =>
    `NOT EXISTS (SELECT FROM pg_index JOIN pg_class c ON c.oid = indexrelid
    WHERE indrelid = outbox AND relname = '${withoutSchema}_${suffix}')`
  return `-- Slotcast's outbox, for PostgreSQL 13 or later. This creates the table, or brings it up to date.
DO $$
DECLARE
  patience text = current_setting('lock_timeout');
  outbox regclass;
  is_old boolean;
  lacks_transactions boolean;
  lacks_rejected boolean;
BEGIN
  CREATE TABLE IF NOT EXISTS ${sql} (
    -- Applications write these columns. Only the first two are required.
    queue          text NOT NULL,
    data           json NOT NULL,
    id             text NOT NULL DEFAULT CAST(gen_random_uuid() AS text),
    order_key      text,
    run_at         timestamptz,
    options        json,
    -- The relay uses these columns.
    position       bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    transaction_id xid8 NOT NULL DEFAULT pg_current_xact_id(),
    inserted_at    timestamptz NOT NULL DEFAULT clock_timestamp(),
    error          text
  );

  outbox = '${sql}';
  is_old = NOT EXISTS (SELECT FROM pg_attribute WHERE attrelid = outbox AND attname = 'inserted_at');
  lacks_transactions = ${lacksIndex('transactions')};
  lacks_rejected = ${lacksIndex('rejected')};
  IF NOT (is_old OR lacks_transactions OR lacks_rejected) THEN RETURN; END IF;
  IF is_old AND EXISTS (
    SELECT FROM pg_locks JOIN pg_database d ON d.oid = database AND datname = current_database()
    WHERE locktype = 'advisory' AND objid = outbox AND classid IN (${OLD_LOCK_CLASS}, ${LOCK_CLASS})
    GROUP BY pid HAVING every(classid = ${OLD_LOCK_CLASS})
  ) THEN
    RAISE 'A relay of Slotcast 0.5 works on ${text}, and could not read the new table. Upgrade the relays first.';
  END IF;
  -- Inserts queue up behind a statement that waits for the table, so each attempt waits only briefly.
  SET LOCAL lock_timeout = '50ms';
  FOR attempt IN 1..600 LOOP
    BEGIN
      IF is_old THEN
        ALTER TABLE ${sql} ADD COLUMN options json;
        ALTER TABLE ${sql} RENAME created_at TO inserted_at;
      END IF;
      IF lacks_transactions THEN
        CREATE INDEX "${withoutSchema}_transactions" ON ${sql} (transaction_id);
      END IF;
      IF lacks_rejected THEN
        CREATE INDEX "${withoutSchema}_rejected" ON ${sql} (position) WHERE error IS NOT NULL;
      END IF;
      PERFORM set_config('lock_timeout', patience, true);
      RETURN;
    EXCEPTION WHEN lock_not_available THEN
      PERFORM pg_sleep(0.45);
    END;
  END LOOP;
  RAISE 'Other transactions have kept ${text} in use for five minutes. End the long ones, and try again.';
END $$;
`
}
