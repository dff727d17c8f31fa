// The TypeScript library keeps ids in the table, and has the options `unique` and `replace`.

import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { type AddedJob, connect } from '../../src/client/index.ts'
import { startCluster } from '../../src/testing/cluster.ts'
import '../support/node-exits.ts'

const HOUR = 3_600_000
const cluster = await startCluster({ nodes: 1 })
const client = await cluster.connect()
after(() => cluster.stop())

const effectOf = ({ duplicate, replaced }: AddedJob): string =>
  duplicate ? 'found' : replaced ? 'replaced' : 'added'

test('even the first add of a lazy client keeps its id in the table', async t => {
  const fresh = await connect({ seeds: cluster.seeds, lazy: true })
  t.after(() => fresh.close())
  const entryId = await fresh.queue('first').add(1, { id: 'a' })
  const queue = client.queue('first')
  assert.deepEqual(await queue.addOne(2, { id: 'a' }), { id: 'a', entryId, duplicate: true })
  const { ids } = await queue.describe()
  assert.deepEqual([ids?.count, ids?.strings], [1, 0])
  assert.ok(Number(ids?.memoryBytes) > 0)
})

for (const partitions of [undefined, 3]) {
  const where = `with ${partitions ?? 'no'} partitions`
  const options = partitions === undefined ? {} : { partitions }

  test(`a unique id is free once its job is done, ${where}`, async () => {
    const queue = client.queue<number>(`unique ${where}`, options)
    const job = { id: 'a', unique: 'unfinished', keepResult: true } as const
    const added = await Promise.all([1, 2].map(n => queue.addOne(n, job)))
    assert.deepEqual(added.map(effectOf), ['added', 'found'])
    queue.work(({ data }) => data)
    assert.equal(await queue.wait('a'), 1)
    assert.equal(await queue.run(3, { id: 'a', unique: 'unfinished' }), 3)
  })

  test(`the last of the jobs that replace each other runs, ${where}`, async () => {
    const queue = client.queue<number>(`replace ${where}`, options)
    const job = { replace: true, delayMs: HOUR, keepResult: true }
    const added = await queue.addMany([...'abaab'].map((id, data) => ({ ...job, id, data })))
    assert.deepEqual(added.map(effectOf), ['added', 'added', 'replaced', 'replaced', 'replaced'])
    assert.equal(added[0]?.replaced, false)
    assert.equal((await queue.describe()).counts.delayed, 2)
    assert.equal((await queue.addOne(9, { ...job, id: 'a', delayMs: 1 })).replaced, true)
    queue.work(({ data, fields }) => [data, fields])
    assert.deepEqual(await queue.wait('a'), [9, { order: 'a' }])
  })
}

test('middleware sees the options and the outcome', async () => {
  const seen: unknown[] = []
  const wrapped = await cluster.connect({
    middleware: [
      { add: async (job, next) => seen.push(job.options.replace, effectOf(await next())) },
    ],
  })
  for (const n of [1, 2]) await wrapped.queue('m').add(n, { id: 'a', replace: true, delayMs: HOUR })
  assert.deepEqual(seen, [true, 'added', true, 'replaced'])
})

test('a wrong use of the options is refused by name', async () => {
  const queue = client.queue('wrong')
  const db = { query: async () => assert.fail('no row is inserted') }
  await assert.rejects(queue.addOne(1, { replace: true }), /replace needs an id/)
  await assert.rejects(queue.run(1, { unique: 'unfinished' }), /unique needs an id/)
  await assert.rejects(queue.addInTransaction(db, 1, { replace: true }), /replace needs an id/)
  await assert.rejects(queue.add(1, { id: 'a', unique: 'always' as never }), /must be 'unfinished'/)
  const flagged = { id: 'a', unique: true as never }
  await assert.rejects(queue.addInTransaction(db, 1, flagged), /must be 'unfinished'/)
})
