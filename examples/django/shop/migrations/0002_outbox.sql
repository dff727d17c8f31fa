-- Slotcast's outbox, for PostgreSQL 13 or later. This creates the table, or brings it up to date.
DO $$
DECLARE
  patience text = current_setting('lock_timeout');
  outbox regclass;
  is_old boolean;
  lacks_transactions boolean;
  lacks_rejected boolean;
BEGIN
  CREATE TABLE IF NOT EXISTS "slotcast_outbox" (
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

  outbox = '"slotcast_outbox"';
  is_old = NOT EXISTS (SELECT FROM pg_attribute WHERE attrelid = outbox AND attname = 'inserted_at');
  lacks_transactions = NOT EXISTS (SELECT FROM pg_index JOIN pg_class c ON c.oid = indexrelid
    WHERE indrelid = outbox AND relname = 'slotcast_outbox_transactions');
  lacks_rejected = NOT EXISTS (SELECT FROM pg_index JOIN pg_class c ON c.oid = indexrelid
    WHERE indrelid = outbox AND relname = 'slotcast_outbox_rejected');
  IF NOT (is_old OR lacks_transactions OR lacks_rejected) THEN RETURN; END IF;
  IF is_old AND EXISTS (
    SELECT FROM pg_locks JOIN pg_database d ON d.oid = database AND datname = current_database()
    WHERE locktype = 'advisory' AND objid = outbox AND classid IN (1936486260, 1936486261)
    GROUP BY pid HAVING every(classid = 1936486260)
  ) THEN
    RAISE 'A relay of Slotcast 0.5 works on slotcast_outbox, and could not read the new table. Upgrade the relays first.';
  END IF;
  -- Inserts queue up behind a statement that waits for the table, so each attempt waits only briefly.
  SET LOCAL lock_timeout = '50ms';
  FOR attempt IN 1..600 LOOP
    BEGIN
      IF is_old THEN
        ALTER TABLE "slotcast_outbox" ADD COLUMN options json;
        ALTER TABLE "slotcast_outbox" RENAME created_at TO inserted_at;
      END IF;
      IF lacks_transactions THEN
        CREATE INDEX "slotcast_outbox_transactions" ON "slotcast_outbox" (transaction_id);
      END IF;
      IF lacks_rejected THEN
        CREATE INDEX "slotcast_outbox_rejected" ON "slotcast_outbox" (position) WHERE error IS NOT NULL;
      END IF;
      PERFORM set_config('lock_timeout', patience, true);
      RETURN;
    EXCEPTION WHEN lock_not_available THEN
      PERFORM pg_sleep(0.45);
    END;
  END LOOP;
  RAISE 'Other transactions have kept slotcast_outbox in use for five minutes. End the long ones, and try again.';
END $$;
