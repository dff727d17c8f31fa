// Rows that signal or remove a job: they follow the row that adds it, and take effect once, whichever relay sends them.

import assert from 'node:assert/strict'
import { after, describe, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { addingParts } from '../../../src/client/client.ts'
import { namedOf } from '../../../src/client/entry.ts'
import { Changes } from '../../../src/outbox/changes.ts'
import { JobSender } from '../../../src/outbox/job-sender.ts'
import { startCluster } from '../../../src/testing/cluster.ts'
import { startPostgres } from '../../support/postgres.ts'
import { until } from '../../support/until.ts'
import { createTable, drained, startRelay, WAIT_MS } from './relays.ts'

const [database, cluster] = await Promise.all([
  startPostgres(),
  startCluster({ nodes: 1, timeoutMs: WAIT_MS }),
])
const client = await cluster.connect()
after(() => Promise.all([database.stop(), cluster.stop()]))

const KEEP = { keepResult: true }
const errorsIn = async (table: string) =>
  (await database.sql(`SELECT id, error FROM ${table} ORDER BY position`)).map(Object.values)

/** Each case has a table and a queue of its name, and a connection that can lock rows. */
async function open(table: string, options = {}) {
  await createTable(database, table)
  const [db, locker] = [await database.connect(), await database.connect()]
  return {
    db,
    queue: client.queue(table, options),
    start: () => startRelay(database.url, cluster.seeds, table),
    /** The lock keeps a relay between sending a row and deleting it. */
    lock: (where: string) => locker.query(`BEGIN; SELECT FROM ${table} WHERE ${where} FOR UPDATE`),
    unlock: () => locker.query('COMMIT'),
    [Symbol.asyncDispose]: async () => void (await Promise.all([db.end(), locker.end()])),
  }
}

async function followsItsJob() {
  const table = 'follows'
  await using site = await open(table, { partitions: 4 })
  const { db, queue } = site
  const jobs = Array.from({ length: 120 }, (_, n) => ({
    id: `job-${n >> 1}`,
    // Two jobs have each id: one of a tenant, and one whose ordering key decides its partition.
    ...(n % 2 === 0 ? { tenant: `tenant-${n % 5}` } : { order: `key-${n}` }),
  }))
  await db.query('BEGIN')
  for (const [n, { id, tenant, ...order }] of jobs.entries()) {
    const where = { table, ...(tenant && { tenant }) }
    await queue.addInTransaction(db, 'old', { id, ...order, ...where, ...KEEP })
    if (n % 3 > 0) await queue.removeInTransaction(db, id, where)
    if (n % 3 === 1) await queue.addInTransaction(db, 'new', { id, ...order, ...where, ...KEEP })
    if (n % 3 < 2) await queue.signalInTransaction(db, id, 'go', n, where)
  }
  await db.query('COMMIT')
  using _ = await site.start()
  await drained(database, table)
  assert.deepEqual(await errorsIn(table), [])
  const worker = queue.work(async job => [job.data, await job.waitFor('go')], { concurrency: 8 })
  for (const [n, { id, tenant }] of jobs.entries()) {
    const where = tenant ? { tenant } : {}
    if (n % 3 === 2) assert.equal(await queue.get(id, where), undefined)
    else assert.deepEqual(await queue.wait(id, where), [n % 3 === 0 ? 'old' : 'new', n])
  }
  await worker.close()
}

async function addThenRemove() {
  const table = 'cancelled'
  await using site = await open(table)
  const { db, queue } = site
  await queue.addInTransaction(db, 'x', { id: 'x', table })
  await queue.removeInTransaction(db, 'x', { table })
  await queue.addInTransaction(db, 'y', { id: 'y', table })
  await queue.removeInTransaction(db, 'y', { table })
  await site.lock('position = 1')
  {
    using doomed = await site.start()
    await doomed.shows({ undeleted_rows: 1, jobs_total: 2 })
    await sleep(300)
    // Had the removal freed the id, the next relay would add the job again.
    assert.equal((await queue.get('x'))?.state, 'waiting')
    doomed.child.kill('SIGKILL')
  }
  await site.unlock()
  using _ = await site.start()
  await drained(database, table)
  assert.deepEqual([await queue.get('x'), await queue.get('y')], [undefined, undefined])
  assert.equal(namedOf(await client.command('XINFO', 'STREAM', table)).get('entries-added'), 2)
}

async function removeThenAdd() {
  const table = 'renewed'
  await using site = await open(table)
  const { db, queue } = site
  await queue.add('old', { id: 'x' })
  await queue.removeInTransaction(db, 'x', { table })
  await queue.addInTransaction(db, 'new', { id: 'x', order: 'k', table })
  await queue.addInTransaction(db, 'next', { order: 'k', table })
  await site.lock('position = 1')
  {
    using doomed = await site.start()
    await doomed.shows({ undeleted_rows: 1, waiting_queues: 1 })
    assert.equal(await queue.get('x'), undefined)
    doomed.child.kill('SIGKILL')
  }
  await site.unlock()
  using _ = await site.start()
  await drained(database, table)
  const ran: unknown[] = []
  const worker = queue.work(job => void ran.push(job.data))
  await until(() => ran.includes('next'), 'the last job runs', WAIT_MS)
  await worker.close()
  assert.deepEqual(ran, ['new', 'next'])
}

async function signalIsRepeated() {
  const table = 'repeated'
  await using site = await open(table)
  const { db, queue } = site
  for (const id of ['ends', 'stays']) {
    await queue.add(id, { id, ...KEEP })
    await queue.signalInTransaction(db, id, 'go', 'yes', { table })
  }
  const worker = queue.work(async job => [
    await job.waitFor('go'),
    job.data === 'stays' && (await job.waitFor('more')),
  ])
  await site.lock('true')
  {
    using doomed = await site.start()
    await doomed.shows({ undeleted_rows: 2 })
    doomed.child.kill('SIGKILL')
  }
  assert.deepEqual(await queue.wait('ends'), ['yes', false])
  await site.unlock()
  await queue.removeInTransaction(db, 'ends', { table })
  await queue.signalInTransaction(db, 'stays', 'more', 2, { table })
  using _ = await site.start()
  await drained(database, table)
  assert.deepEqual([await queue.get('ends'), await queue.wait('stays')], [undefined, ['yes', 2]])
  await worker.close()
  assert.deepEqual(await errorsIn(table), [
    ['ends', 'ERR no such job: the queue does not know it, or it is done'],
  ])
}

async function isRejected() {
  const table = 'unheard'
  await using site = await open(table)
  const { db, queue } = site
  const worker = queue.work(async job => {
    await job.waitFor('brief', { timeoutMs: 1 })
    return await job.waitFor('go')
  })
  await queue.add(0, { id: 'x' })
  const waitsForGo = async () => /\bgo\b/.test((await queue.get('x'))?.waitsFor ?? '')
  await until(waitsForGo, 'the first wait is over', WAIT_MS)
  const rows = [
    ['x', 1, { signal: 'other' }, null],
    ['x', 2, { signal: 'other' }, /already has this signal/],
    ['x', 1, { signal: 'brief' }, /is late/],
    ['x', 'x'.repeat(1 << 20), { signal: 'go' }, /at most 1048576 bytes/],
    ['x', 1, { signal: '' }, /signal must be a string/],
    ['x', 1, { signal: 'go', remove: true }, /cannot both/],
    ['x', 1, { remove: 'yes' }, /remove must be true or false/],
    ['x', 1, { remove: true, delayMs: 5 }, /cannot have delayMs/],
    ['x', 1, { signal: 'go', tenant: 'stranger' }, /no such job/],
    ['absent', null, { remove: true }, null],
    ['early', 7, { signal: 'go' }, /no such job/],
    ['early', 0, { ...KEEP, remove: false }, null],
  ] as const
  for (const [id, data, options] of rows)
    await db.query(`INSERT INTO ${table} (queue, id, data, options) VALUES ($1, $2, $3, $4)`, [
      ...[table, id, JSON.stringify(data), JSON.stringify(options)],
    ])
  using _ = await site.start()
  await drained(database, table)
  const reasons = rows.flatMap(row => row[3] ?? [])
  const errors = await errorsIn(table)
  assert.equal(errors.length, reasons.length, `${errors}`)
  for (const [i, reason] of reasons.entries()) assert.match(errors[i]?.[1], reason)
  assert.ok(await waitsForGo())

  await database.sql(`UPDATE ${table} SET error = NULL WHERE id = 'early'`)
  assert.equal(await queue.wait('early'), 7)
  await worker.close()
}

/** A relay's own parts in this process. Its changes are held back until `thaw`, as on a frozen machine. */
async function frozenRelay(table: string, options = '{"remove":true}') {
  const own = await cluster.connect()
  const sender = new JobSender(async () => own, null)
  await sender.connect()
  const [frozen, thawed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  const { calls } = addingParts.get(own)
  let delivered: Promise<unknown> = Promise.resolve()
  for (const kind of ['changing', 'repeating']) {
    const send = calls[kind].bind(calls)
    calls[kind] = (method, request, call) => {
      if (!/Remove$|Signal$/.test(method.path)) return send(method, request, call)
      frozen.resolve()
      delivered = thawed.promise.then(() => send(method, request, { ...call, deadlineMs: 500 }))
      return delivered
    }
  }
  const columns = { queue: table, id: 'x', json: 'null', at: null, options }
  const row = { position: '1', insertedAt: '0', queueHash: '0', bytes: 1, columns }
  const changes = new Changes({
    sender,
    table: { fetch: async rows => rows.map(() => row), behindOthers: async () => new Set() },
    settler: { settle: async () => {} },
    clock: { monotonic: () => performance.now(), sleep },
    hasLock: () => true,
  })
  changes.note(row)
  let isFrozen = false
  void frozen.promise.then(() => (isFrozen = true))
  await until(async () => (await changes.advance(false)) || isFrozen, 'it freezes', WAIT_MS)
  return async function thaw() {
    thawed.resolve()
    await delivered.catch(() => {})
    await sender.close()
  }
}

async function staleRemoval(table: string, partitions?: number) {
  await using site = await open(table, { partitions })
  const { db, queue } = site
  await queue.add('old', { id: 'x', order: 'a' })
  await queue.removeInTransaction(db, 'x', { table })
  const thaw = await frozenRelay(table)
  await queue.addInTransaction(db, 'new', { id: 'x', order: 'b', table })
  using _ = await site.start()
  await drained(database, table)
  await thaw()
  assert.equal((await queue.get('x'))?.data, 'new')
}

async function staleSignal() {
  const table = 'stale_signal'
  await using site = await open(table)
  const { queue } = site
  await queue.add('old', { id: 'x' })
  const thaw = await frozenRelay(table, '{"signal":"go"}')
  await queue.remove('x')
  await queue.add('new', { id: 'x' })
  await thaw()
  assert.equal(await queue.signal('x', 'go', 'for the new job'), 'accepted')
}

async function passesNamesake() {
  const table = 'namesake'
  await using site = await open(table, { partitions: 8 })
  const { db, queue } = site
  const brief = client.queue(table, { partitions: 8, rememberIdsMs: 1 })
  await brief.add('old', { id: 'x', delayMs: 3_600_000 })
  await sleep(20)
  await queue.add('new', { id: 'x', order: 'b' })
  assert.equal((await queue.get('x'))?.data, 'new')
  await queue.signalInTransaction(db, 'x', 'go', 7, { table })
  using _ = await site.start()
  await until(async () => (await errorsIn(table)).length === 0, 'the row has gone', 20_000)
  const worker = queue.work(job => job.waitFor('go'))
  await until(async () => (await queue.get('x'))?.state === 'done', 'it is done', WAIT_MS).finally(
    () => worker.close(),
  )
}

async function waitsForLostQueue() {
  const table = 'lost'
  await using site = await open(table, { partitions: 2 })
  const { db, queue } = site
  await queue.addInTransaction(db, 'old', { id: 'x', table })
  {
    using first = await site.start()
    await drained(database, table)
    await queue.delete()
    await queue.removeInTransaction(db, 'x', { table })
    await queue.signalInTransaction(db, 'y', 'go', 1, { table })
    const noted = `SELECT FROM ${table} WHERE options::text LIKE '%hadPartitions%'`
    await until(async () => (await database.sql(noted)).length === 2, 'both rows wait', 20_000)
    first.child.kill('SIGKILL')
  }
  {
    using next = await site.start()
    await next.shows({ waiting_queues: 1 })
    assert.deepEqual(await errorsIn(table), [
      ['x', null],
      ['y', null],
    ])
    next.child.kill('SIGKILL')
  }
  await client.queue(table, { partitions: 2 }).configure({})
  for (const id of ['x', 'y']) await queue.add('restored', { id })
  using _ = await site.start()
  await drained(database, table)
  assert.deepEqual([await queue.get('x'), await errorsIn(table)], [undefined, []])
}

describe('rows that signal or remove a job', { concurrency: 3 }, () => {
  test('they follow their job into any partition, with an ordering key or a tenant', followsItsJob)
  test('after a crash, a job that was added and removed is not added again', addThenRemove)
  test('after a crash, a job that was removed and added again is not lost', removeThenAdd)
  test('the removal of a frozen relay spares the next job with that id', () =>
    staleRemoval('stale'))
  test('so does its signal', staleSignal)
  test('it also spares that job in another partition', () => staleRemoval('stale_wide', 8))
  test('a signal passes an earlier job with its id in another partition', passesNamesake)
  test('they wait for a partitioned queue that was lost, also in the next relay', waitsForLostQueue)
  test('a signal that is repeated after its job has ended holds nothing up', signalIsRepeated)
  test('a signal that its job does not get stays in the table, and can be sent again', isRejected)
})
