// Concurrent transactions fill the outbox while the relay, the database and a primary are killed in turn.

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Client } from '../../src/client/index.ts'
import { startCluster } from '../../src/testing/cluster.ts'
import { createTable, drained, jobsIn, startRelay, WAIT_MS } from '../integration/outbox/relays.ts'
import { fullTest } from '../support/full.ts'
import { startPostgres } from '../support/postgres.ts'
import { until } from '../support/until.ts'

const WRITERS = 8
const TRANSACTIONS = 250
const ROWS_EACH = 50
const QUEUES = ['north', 'south']
const KILLS = ['relay', 'database', 'primary', 'relay', 'primary', 'database', 'relay'] as const

/** @param steps the transactions that each writer has committed */
async function checkJobs(client: Client, steps: readonly number[]) {
  for (const [parity, queue] of QUEUES.entries()) {
    const jobs = await jobsIn(client, queue)
    const expected = steps.flatMap(step =>
      Array.from({ length: ROWS_EACH / 2 }, (_, n) => String(step * ROWS_EACH + 2 * n + parity)),
    )
    assert.equal(jobs.length, WRITERS * expected.length)
    for (let writer = 0; writer < WRITERS; writer += 1) {
      const data = jobs.filter(job => job['order'] === String(writer)).map(job => job['data'])
      const wrong = expected.findIndex((each, i) => each !== data[i])
      assert.equal(
        wrong,
        -1,
        `${queue}, key ${writer}: ${data[wrong]} in place of ${expected[wrong]}`,
      )
    }
  }
}

fullTest(
  'each of 100,000 rows that was committed becomes one job, in the order of its key',
  async t => {
    const [database, cluster] = await Promise.all([
      startPostgres(),
      startCluster({ timeoutMs: WAIT_MS }),
    ])
    t.after(() => Promise.all([database.stop(), cluster.stop()]))
    await createTable(database, 'outbox')
    // A commit may be in doubt, so each transaction leaves a row here that tells.
    await database.sql('CREATE TABLE committed (writer int, step int, PRIMARY KEY (writer, step))')
    let relay = await startRelay(database.url, cluster.seeds, 'outbox')
    t.after(() => relay.child.kill('SIGKILL'))
    // The writers stay at most one share ahead of the kills, so each kill meets rows on their way.
    let allowed = 0
    let ended = 0

    async function write(writer: number) {
      let connection: Awaited<ReturnType<typeof database.connect>> | null = null
      const attempt = async (step: number): Promise<boolean> => {
        try {
          connection ??= await database.connect()
          await connection.query(`BEGIN; INSERT INTO committed VALUES (${writer}, ${step});
          INSERT INTO outbox (queue, data, order_key)
          SELECT (ARRAY['${QUEUES.join("', '")}'])[n % 2 + 1], to_json(${step * ROWS_EACH} + n), '${writer}'
          FROM generate_series(0, ${ROWS_EACH - 1}) n`)
          await sleep(step % 50 === writer ? 300 : (step * writer) % 7)
          await connection.query(step % 10 === 9 ? 'ROLLBACK' : 'COMMIT')
          return true
        } catch (error) {
          await connection?.end().catch(() => {})
          connection = null
          // The key exists if an attempt that was in doubt has committed.
          return (error as { code?: string }).code === '23505'
        }
      }
      for (let step = 0; step < TRANSACTIONS; step += 1) {
        await until(() => step < allowed, 'the next kill', WAIT_MS)
        await until(() => attempt(step), 'a transaction ends', WAIT_MS, 100)
        ended += 1
      }
      await (connection as { end(): Promise<void> } | null)?.end()
    }

    async function kill() {
      for (const [i, victim] of KILLS.entries()) {
        const share = TRANSACTIONS / KILLS.length
        const before = await relay.metric('jobs_total')
        allowed = Math.ceil((i + 1) * share)
        const isBusy = async () =>
          ended >= (i + 0.4) * share * WRITERS && (await relay.metric('jobs_total')) > before
        await until(isBusy, 'the relay moves rows', WAIT_MS, 20)
        if (victim === 'primary') await cluster.killLeader(QUEUES[i % 2] as string)
        else if (victim === 'database') await database.kill().then(database.start)
        else {
          relay.child.kill('SIGKILL')
          relay = await startRelay(database.url, cluster.seeds, 'outbox')
        }
      }
    }

    await Promise.all([kill(), ...Array.from({ length: WRITERS }, (_, writer) => write(writer))])
    await drained(database, 'outbox')

    assert.deepEqual(await database.sql('SELECT error FROM outbox'), [])
    const steps = Array.from({ length: TRANSACTIONS }, (_, step) => step).filter(
      step => step % 10 !== 9,
    )
    assert.deepEqual(await database.sql('SELECT count(*)::int FROM committed'), [
      { count: WRITERS * steps.length },
    ])
    const client = await cluster.connect({ deadlineMs: WAIT_MS })
    await checkJobs(client, steps)
  },
)
