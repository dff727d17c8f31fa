// The appends and jobs that a program starts without waiting are stored once, and in the order of their calls.

import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { connect } from '../../src/client/index.ts'
import { startCluster } from '../../src/testing/cluster.ts'
import { LocalCluster } from '../chaos/cluster.ts'
import { earlierBuild, NO_EARLIER_BUILD, programIn, RELEASE_0_4 } from '../support/earlier-build.ts'
import { IS_FULL, ONLY_FULL } from '../support/full.ts'
import { eventually, until } from '../support/until.ts'
import '../support/node-exits.ts'

const PATIENT = { connectMs: 30_000, deadlineMs: 60_000 }
const WITHIN = { timeout: 120_000 }
const cluster = await startCluster({ nodes: IS_FULL ? 3 : 1 })
const admin = await cluster.connect(PATIENT)
after(() => cluster.stop())

const numbers = length => Array.from({ length }, (_, n) => n)

/** Starts `count` calls of each kind over ten turns, and checks what `reader` then finds. */
async function storeInOrder(client, name, count, { reader = admin, midway = () => {} } = {}) {
  const [plain, parted] = [client.queue(`${name}-q`), client.queue(`${name}-p`, { partitions: 2 })]
  await reader.queue(parted.name, { partitions: 2 }).configure({})
  const optionsOf = n => ({ order: 'k', ...(n % 20 >= 10 && { id: `${n}` }) })
  const jobs = numbers(count).map(n => ({ data: n, ...optionsOf(n) }))
  const [appends, adds] = [[], []]
  for (const n of numbers(count)) {
    appends.push(client.streams.append(name, { n }, n % 30 < 20 ? {} : { maxLength: 1e6 }))
    adds.push(plain.add(n, optionsOf(n)))
    if (n % (count / 10) === 0) await new Promise(setImmediate)
    if (n === count / 2) await midway()
  }
  const many = parted.addMany(jobs)
  const [ids, added] = await Promise.all([Promise.all(appends), Promise.all(adds), many])
  const storedIn = async (key, field) =>
    (await reader.streams.range(key)).map(entry => [entry.id, Number(entry.get(field))])
  assert.deepEqual(
    await storedIn(name, 'n'),
    ids.map((id, n) => [id, n]),
  )
  assert.deepEqual(
    await storedIn(plain.name, 'data'),
    added.map((id, n) => [id, n]),
  )
  assert.deepEqual(
    await Array.fromAsync(reader.queue(parted.name).list('waiting'), job => [
      job.entryId,
      job.data,
    ]),
    (await many).map((job, n) => [job.entryId, n]),
  )
}

async function connectWithQuota(reader, seeds) {
  await reader.command('ACL', 'SETUSER', 'slow', 'on', '>pw', '~*', '+@all')
  await reader.command('ACL', 'QUOTA', 'slow', 'commands', IS_FULL ? 100 : 300)
  return await connect({ seeds, username: 'slow', password: 'pw', ...PATIENT })
}

test('under a quota', WITHIN, async t => {
  const client = await connectWithQuota(admin, cluster.seeds)
  t.after(() => client.close())
  await storeInOrder(client, 'quota', 250)
  assert.ok(client.stats.retries > 0)
})

test('on a node that is full for a while', WITHIN, async () => {
  const client = await cluster.connect(PATIENT)
  const [, before] = /^maxmemory:(\d+)/m.exec(await admin.command('INFO', 'memory'))
  const limit = bytes => admin.command('CONFIG', 'SET', 'maxmemory', bytes)
  const isFull = () =>
    admin.execute(['SET', 'probe', 1], { deadlineMs: 100 }).then(
      () => false,
      error => error.cause?.code === 'OOM',
    )
  const midway = async () => {
    await limit(1)
    await eventually(isFull)
    void eventually(() => client.stats.retries > 3).then(() => limit(before))
  }
  await storeInOrder(client, 'full', 1_000, { midway })
  assert.ok(client.stats.retries > 3)
})

test('duplicates within a batch and across batches get the first entry', WITHIN, async () => {
  const queue = admin.queue('twice')
  const jobs = numbers(1_200).map(n => ({
    data: n,
    id: `${n % 400}`,
    delayMs: n < 3 ? 1e6 : undefined,
  }))
  const added = await queue.addMany(jobs)
  assert.deepEqual(
    added,
    jobs.map(({ id }, n) => ({ id, entryId: added[n % 400].entryId, duplicate: n >= 400 })),
  )
  assert.deepEqual(
    added.slice(3, 400).map(job => job.entryId),
    (await admin.streams.range('twice')).map(entry => entry.id),
  )
  assert.equal(await queue.cancel(added[2].entryId), true)
})

test('jobs without a key are spread evenly', WITHIN, async () => {
  const jobs = numbers(900).map(data => ({ data }))
  const added = await admin.queue('spread', { partitions: 3 }).addMany(jobs)
  const counts = Object.values(Object.groupBy(added, job => job.entryId.split('@')[1]))
  assert.deepEqual(
    counts.map(each => each.length),
    [300, 300, 300],
  )
})

test('with the leader killed', { ...WITHIN, skip: ONLY_FULL }, async () => {
  const client = await cluster.connect({ ...PATIENT, maxQueued: 100_000 })
  const ids = []
  let isKilled = false
  const killed = cluster.killLeader('killed').finally(() => {
    isKilled = true
  })
  const added = []
  while (!isKilled && ids.length < 40_000) {
    for (const _ of numbers(5)) {
      ids.push(client.streams.append('killed', { n: ids.length }))
      added.push(client.queue('{killed}q').add(added.length, { order: 'k', id: `${added.length}` }))
    }
    await new Promise(resolve => setTimeout(resolve, 2))
  }
  await killed
  for (const [key, calls] of Object.entries({ killed: ids, '{killed}q': added })) {
    const expected = await Promise.all(calls)
    assert.deepEqual(
      (await admin.streams.range(key)).map(entry => entry.id),
      expected,
    )
  }
  assert.ok(client.stats.lost > 0)
})

test('a redrive goes on when its leader is killed', { ...WITHIN, skip: ONLY_FULL }, async () => {
  const queue = admin.queue('redriven')
  const count = async state => (await queue.describe()).counts[state]
  const jobs = numbers(20_000).map(data => ({ data }))
  await queue.addMany(jobs)
  const options = { maxDeliveries: 1, concurrency: 1_000, onFailure() {} }
  const worker = queue.work(() => Promise.reject(new Error('no')), options)
  await until(async () => (await count('dead')) === jobs.length, 'all are dead', 60_000)
  await worker.close()
  const redriven = queue.redrive()
  await until(async () => (await count('waiting')) > 0, 'the first page', 60_000, 1)
  await cluster.killLeader(queue.name)
  assert.deepEqual([await redriven, await count('waiting')], [jobs.length, jobs.length])
})

const released = IS_FULL ? earlierBuild(RELEASE_0_4) : null
const skip = ONLY_FULL || (released === null && NO_EARLIER_BUILD)

test(
  'in a cluster of release 0.4, where jobs keep their order under a quota',
  { ...WITHIN, skip },
  () =>
    LocalCluster.run({ nodes: 1, main: programIn(released) }, async old => {
      const seeds = [old.grpcAddress(1)]
      const reader = await connect({ seeds, ...PATIENT })
      const client = await connectWithQuota(reader, seeds)
      try {
        await storeInOrder(reader, 'old', 200, { reader })
        await Promise.all(numbers(300).map(n => client.queue('slow').add(n, { order: 'k' })))
        assert.deepEqual(
          (await reader.streams.range('slow')).map(entry => Number(entry.get('data'))),
          numbers(300),
        )
      } finally {
        await Promise.all([client.close(), reader.close()])
      }
    }),
)

test(
  'in a cluster of release 0.4, ordered jobs find their partitions in few commits',
  { ...WITHIN, skip },
  () =>
    LocalCluster.run({ nodes: 1, main: programIn(released) }, async old => {
      const seeds = [old.grpcAddress(1)]
      const [reader, client] = [
        await connect({ seeds, ...PATIENT }),
        await connect({ seeds, ...PATIENT }),
      ]
      try {
        await reader.queue('orders', { partitions: 4 }).configure({})
        const queue = client.queue('orders')
        const ids = await Promise.all(
          numbers(600).map(n => queue.add(n, { order: `${Math.floor(n / 3)}` })),
        )
        // The entries of one commit have the same time.
        const commits = new Set(ids.map(id => id.replace(/-\d+/, ''))).size
        assert.ok(
          commits <= 60 && client.stats.sent <= 610,
          `${commits} commits, ${client.stats.sent} commands`,
        )
        const stored = await Array.fromAsync(queue.list('waiting'))
        for (const [order, jobs] of Object.entries(Object.groupBy(stored, job => job.order)))
          assert.deepEqual(
            jobs.map(job => job.data),
            [0, 1, 2].map(n => 3 * order + n),
          )

        assert.equal(await queue.cancel(await queue.add(0, { delayMs: 1e6 })), true)
        const worker = queue.work(() => Promise.reject(new Error('no')), {
          maxDeliveries: 1,
          concurrency: 50,
          onFailure() {},
        })
        await eventually(async () => (await queue.describe()).counts.dead === 600)
        assert.equal(await queue.redrive(), 600)
        await worker.close()
      } finally {
        await Promise.all([client.close(), reader.close()])
      }
    }),
)
