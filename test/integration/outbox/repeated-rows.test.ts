// Rows with `unique` and `replace`: they take effect once and in their order, whichever relay sends them how often.

import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { startCluster } from '../../../src/testing/cluster.ts'
import { startPostgres } from '../../support/postgres.ts'
import { createTable, drained, startRelay, WAIT_MS } from './relays.ts'

const TABLE = 'slotcast_outbox'
const HOUR = 3_600_000
const [database, cluster] = await Promise.all([
  startPostgres(),
  startCluster({ nodes: 1, timeoutMs: WAIT_MS }),
])
const client = await cluster.connect()
after(() => Promise.all([database.stop(), cluster.stop()]))
await createTable(database, TABLE)

test('rows that are sent again after a crash add and replace nothing', async t => {
  const [db, locker] = [await database.connect(), await database.connect()]
  t.after(() => Promise.all([db.end(), locker.end()]))
  const queue = client.queue<string>('q')
  const later = { id: 'later', replace: true, delayMs: HOUR }
  const unique = { id: 'unique', unique: 'unfinished' } as const
  const dataOf = async (id: string): Promise<unknown> => (await queue.get(id))?.data
  for (const data of ['first', 'second', 'third']) await queue.addInTransaction(db, data, later)
  for (const data of ['added', 'found']) await queue.addInTransaction(db, data, unique)
  await queue.addInTransaction(db, 'due', { id: 'due', replace: true })

  // The locks keep the relay between sending and deleting.
  await locker.query(`BEGIN; SELECT FROM ${TABLE} FOR UPDATE`)
  {
    using doomed = await startRelay(database.url, cluster.seeds, TABLE)
    await doomed.shows({ undeleted_rows: 6 })
    doomed.child.kill('SIGKILL')
  }
  assert.equal(await dataOf('later'), 'third')
  const ran: unknown[] = []
  const worker = queue.work(({ data, fields }) => void ran.push([data, fields]))
  await Promise.all([queue.wait('unique'), queue.wait('due')])
  await worker.close()
  assert.deepEqual(ran.sort(), [
    ['added', {}],
    ['due', { order: 'due' }],
  ])
  await queue.add('newer', later)

  await locker.query('COMMIT')
  using _ = await startRelay(database.url, cluster.seeds, TABLE)
  await drained(database, TABLE)
  assert.deepEqual(await database.sql(`SELECT error FROM ${TABLE}`), [])
  assert.equal(await dataOf('later'), 'newer')
  const { counts, ids } = await queue.describe()
  assert.deepEqual([counts.delayed, counts.waiting, ids?.strings], [1, 0, 0])

  // A new row with the position of an earlier one is another row.
  await database.sql(`TRUNCATE ${TABLE} RESTART IDENTITY`)
  await queue.addInTransaction(db, 'after the reset', later)
  await drained(database, TABLE)
  assert.equal(await dataOf('later'), 'after the reset')
})
