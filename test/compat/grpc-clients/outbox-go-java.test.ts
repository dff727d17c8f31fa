// Jobs that Go and Java add in a transaction of PostgreSQL.
//
// Each program takes `ADDRESS URL`. First it writes ROWS through each of its drivers, with a client whose cluster does not
// exist, and checks that invalid jobs leave the transaction intact. Then it becomes the application of outbox-shop.ts.

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { startCluster } from '../../../src/testing/cluster.ts'
import { createTable } from '../../integration/outbox/relays.ts'
import type { Postgres } from '../../support/postgres.ts'
import { POSTGRES } from '../../support/redis-servers.ts'
import { Watched } from '../../support/watched.ts'
import { buildGo, go, PGX } from './languages/go.ts'
import { java, tracesCommand } from './languages/java.ts'
import { checkShop, jdbcUrlOf, TABLE, UUID, withOutbox } from './outbox-shop.ts'

const PQ = 'github.com/lib/pq@v1.12.3'
const ODD = `it's \\ "$1" ? é😀`
const DATA = JSON.stringify(`${ODD}\0`)
/** The queue, id, ordering key, time of arrival in ms, and options. */
const ROWS = [
  ['rows', 'random', null, null, null],
  ['rows', ODD, ODD, 1_900_000_000_123, { timeoutMs: 2, keepResult: true }],
  ['rows', 'random', null, 253_402_300_799_000, null],
  ['rows', 'random', null, null, { every: { name: ODD, rule: '0 9 * * *' }, skipIfWaiting: true }],
  ['rows', 'random', null, null, { every: { name: 'often', rule: 60_000 } }],
  ['parts', 'random', null, null, { delayMs: 1_500, rememberIdsMs: 3_600_000, partitions: 2 }],
]
const PROGRAMS = [
  {
    language: go,
    drivers: 7,
    command: () => [buildGo(join(import.meta.dirname, 'go/outbox/main.go'), [PGX, PQ])],
    urlOf: ({ url }: Postgres) => `${url.replace('//postgres:', '//app:')}?sslmode=disable`,
  },
  { language: java, drivers: 3, command: () => tracesCommand('OutboxShop'), urlOf: jdbcUrlOf },
]

async function checkRows(database: Postgres, drivers: number): Promise<void> {
  const rows = await database.sql(`SELECT queue, id, order_key, options, data::text,
    CAST(extract(epoch FROM run_at) * 1000 AS float8) AS at FROM ${TABLE} ORDER BY position`)
  assert.deepEqual(
    rows.map(row => [
      row.queue,
      row.id.replace(UUID, 'random'),
      row.order_key,
      row.at,
      row.options,
    ]),
    Array(drivers).fill(ROWS).flat(),
  )
  for (const { data } of rows) assert.equal(JSON.stringify(JSON.parse(data)), DATA)
  assert.equal((await database.sql('SELECT FROM "Old"."my-outbox"')).length, drivers)
}

for (const { language, drivers, command, urlOf } of PROGRAMS) {
  const { SLOTCAST_CONTRACT_ONLY: only = language.name } = process.env
  const skip = only === language.name ? POSTGRES.missing || language.missing() : 'not asked for'
  const name = `${language.name} adds jobs in a transaction, and a trace runs through the outbox`
  test(name, { skip, timeout: 600_000 }, async () => {
    const words = command()
    await using cluster = await startCluster({ nodes: 1 })
    await withOutbox(async database => {
      await database.sql('CREATE SCHEMA "Old"; GRANT USAGE ON SCHEMA "Old" TO app')
      await createTable(database, 'Old.my-outbox')
      await database.sql(`ALTER TABLE "Old"."my-outbox" DROP options;
        GRANT INSERT ON "Old"."my-outbox" TO app`)
      using shop = new Watched([...words, cluster.seeds[0], urlOf(database)])
      await shop.prints(['listening '])
      await checkRows(database, drivers)
      await checkShop(shop, database, await cluster.connect(), cluster.seeds[0])
    })
  })
}
