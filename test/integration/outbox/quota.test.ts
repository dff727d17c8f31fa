// A command that is larger than its user's quota on memory gets its answer, from each kind of client.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect } from 'node:net'
import { after, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { startCluster } from '../../../src/testing/cluster.ts'
import { encode } from '../../chaos/connection.ts'
import { startPostgres } from '../../support/postgres.ts'
import { until } from '../../support/until.ts'
import { createTable, drained, jobsIn, startRelay, WAIT_MS } from './relays.ts'

const LARGE = 'x'.repeat(5_000_000)
/** The node measures memory several times meanwhile. */
const SLOW_MS = 400
const [database, cluster] = await Promise.all([
  startPostgres(),
  startCluster({ nodes: 1, timeoutMs: WAIT_MS }),
])
after(() => Promise.all([database.stop(), cluster.stop()]))
const admin = await cluster.connect()
await admin.command('ACL', 'SETUSER', 'relay', 'on', '>secret', '~*', '&*', '+@all')
await admin.command('ACL', 'QUOTA', 'relay', 'memory', 2_000_000)

/** Holds back writes until the node has measured a large command of the user several times. */
async function slowly<T>(work: () => Promise<T>): Promise<T> {
  await admin.command('CLIENT', 'PAUSE', WAIT_MS, 'WRITE')
  const done = work()
  done.catch(() => {})
  const used = async () => {
    const quotas = JSON.stringify(await admin.command('ACL', 'QUOTA', 'relay'), (_, value) =>
      value instanceof Map ? Object.fromEntries(value) : value,
    )
    return Number(/"memory".*?"used"\D+(\d+)/.exec(quotas)?.[1])
  }
  try {
    await until(async () => (await used()) >= LARGE.length, 'the command is held', WAIT_MS, 10)
    await sleep(SLOW_MS)
    assert.ok((await used()) >= LARGE.length, 'the client was cut off')
  } finally {
    await admin.command('CLIENT', 'UNPAUSE')
  }
  return done
}

test('the TypeScript client learns the outcome of a large job and of a large command', async () => {
  const client = await cluster.connect({ username: 'relay', password: 'secret' })
  await slowly(() => client.queue('added').add(LARGE, { deadlineMs: WAIT_MS }))
  assert.equal(await admin.command('XLEN', 'added'), 1)
  assert.equal(await slowly(() => client.command('APPEND', 'text', LARGE)), LARGE.length)
})

test('a large command that arrives slowly over RESP is answered, and leaves nothing behind', async () => {
  await sleep(SLOW_MS)
  const socket = connect(Number(new URL(cluster.redisUrl).port), '127.0.0.1').setEncoding('latin1')
  const ask = async (bytes: Buffer) => {
    socket.write(bytes)
    return (await Promise.race([once(socket, 'data'), once(socket, 'close')]))[0]
  }
  assert.equal(await ask(encode(['AUTH', 'relay', 'secret'])), '+OK\r\n')
  const command = encode(['APPEND', 'slow', LARGE])
  socket.write(command.subarray(0, -10))
  await sleep(SLOW_MS)
  assert.ok(!socket.closed)
  assert.equal(await ask(command.subarray(-10)), `:${LARGE.length}\r\n`)
  await sleep(SLOW_MS)
  const other = await cluster.connect({ username: 'relay', password: 'secret' })
  await other.queue('beside').add(1, { deadlineMs: 5_000 })
  assert.equal(await ask(encode(['PING'])), '+PONG\r\n')
  socket.destroy()
})

test('rows that are larger than the quota become jobs, and hold up no other queue', async () => {
  await createTable(database, 'slotcast_outbox')
  const login = ['SLOTCAST_USER=relay', 'SLOTCAST_PASSWORD=secret']
  using _ = await startRelay(database.url, cluster.seeds, 'slotcast_outbox', login)
  const insert = `INSERT INTO slotcast_outbox (queue, data) VALUES ('large', $1), ('large', $1), ('small', '1')`
  await slowly(() => database.sql(insert, [JSON.stringify(LARGE)]))
  await drained(database, 'slotcast_outbox')
  assert.deepEqual(await database.sql('SELECT error FROM slotcast_outbox'), [])
  assert.equal(await admin.command('XLEN', 'large'), 2)
  assert.deepEqual(
    (await jobsIn(admin, 'small')).map(job => job['data']),
    ['1'],
  )
})
