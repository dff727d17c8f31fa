// Two relays' locks in a real PostgreSQL, with each step of one placed between two steps of the other.

import assert from 'node:assert/strict'
import { after, type TestContext, test } from 'node:test'
import { Connection } from '../../../src/outbox/connection.ts'
import { dialerOf } from '../../../src/outbox/dial.ts'
import { RelayLock } from '../../../src/outbox/relay-lock.ts'
import { LOCK_CLASS, schemaOf, tableNameOf } from '../../../src/outbox/schema.ts'
import { startPostgres } from '../../support/postgres.ts'

const database = await startPostgres()
after(() => database.stop())

/** A relay's lock. Its clock stands still, and `duringSleep` runs in place of each pause. */
function lockOf(t: TestContext, table: string, duringSleep: () => Promise<unknown>) {
  const clock = { monotonic: () => 0, sleep: async () => void (await duringSleep()) }
  const connection = new Connection(dialerOf(database.url, {}, assert.fail), clock)
  t.after(() => connection.close())
  const lock = new RelayLock(connection, tableNameOf(table), clock)
  /** Begins a renewal, and runs `act` while that has left the lock free. */
  const renewAround = (act: () => Promise<unknown>): Promise<void> => {
    const commit = t.mock.method(connection, 'commit', async (silenceMs: number) => {
      commit.mock.restore()
      await connection.commit(silenceMs)
      await act()
    })
    return lock.take()
  }
  return Object.assign(lock, { renewAround })
}

test('a relay that starts during a renewal leaves the lock where it is', async t => {
  await database.sql(schemaOf(tableNameOf('started')))
  const [paused, renewed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  const active = lockOf(t, 'started', async () => {})
  const newcomer = lockOf(t, 'started', () => {
    paused.resolve()
    return renewed.promise
  })
  await active.take()
  let attempt = Promise.resolve()
  await active.renewAround(() => {
    attempt = newcomer.take()
    return Promise.race([attempt, paused.promise])
  })
  renewed.resolve()
  await attempt
  assert.deepEqual([active.isHeld, newcomer.isHeld, newcomer.isStandingBy], [true, false, true])
})

test('a renewal outlasts the slow look of another relay, but not its takeover', async t => {
  await database.sql(schemaOf(tableNameOf('looked')))
  const other = await database.connect()
  t.after(() => other.end())
  const grab = () =>
    other.query(`BEGIN; SELECT pg_advisory_xact_lock(${LOCK_CLASS}, 'looked'::regclass::oid::int)`)
  let pausesLeft = 0
  const active = lockOf(t, 'looked', async () => --pausesLeft === 0 && other.query('COMMIT'))
  await active.take()
  pausesLeft = 10
  await active.renewAround(grab)
  assert.deepEqual([active.isHeld, active.isStandingBy], [true, false])
  await active.renewAround(grab)
  assert.deepEqual([active.isHeld, active.isStandingBy], [false, true])
})
