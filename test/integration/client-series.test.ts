// The TypeScript client works backlogs off in series on real nodes, while jobs fail and a leader dies.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { join } from 'node:path'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { PackedEntries } from '../../src/client/consume/packed-reader.ts'
import { type Client, connect } from '../../src/client/index.ts'
import { LeasedSeries } from '../../src/client/jobs/leased-job.ts'
import { LocalCluster } from '../chaos/cluster.ts'
import { earlierBuild, NO_EARLIER_BUILD, RELEASE_0_5 } from '../support/earlier-build.ts'
import { until } from '../support/until.ts'

const COUNT = 6_000
const PATIENCE_MS = 60_000
const numbers = [...Array(COUNT).keys()]
const textOf = (n: number): string => `é${'x'.repeat(n % 200)}`

async function consumeAll(client: Client, key: string, halfway = () => {}): Promise<void> {
  const ids = await Promise.all(
    numbers.map(n => client.streams.append(key, { n, text: textOf(n), none: '' })),
  )
  const seen = new Map<string, unknown>()
  const acks = []
  const options = { group: 'g', consumer: 'c', streams: [key], credit: 700, creditBytes: 90_000 }
  for await (const delivery of client.consume(options)) {
    seen.set(delivery.id, delivery.entry.toObject())
    if (seen.size === COUNT / 2) halfway()
    if (Number(delivery.entry.get('n')) % 1_000 === 7) delivery.release()
    else acks.push(delivery.ack())
    if (seen.size < COUNT) continue
    await Promise.all(acks)
    break
  }
  assert.deepEqual(
    [...seen],
    numbers.map(n => [ids[n], { n: `${n}`, text: textOf(n), none: '' }]),
  )
  const pending = await client.command('XPENDING', key, 'g', '-', '+', 100)
  assert.deepEqual(
    pending.map(([id]) => id),
    ids.filter((_, n) => n % 1_000 === 7),
  )
}

async function workAll(
  client: Client,
  name: string,
  options = {},
  halfway = () => {},
  optionsOf = (_n: number) => ({}),
): Promise<void> {
  const queue = client.queue<number>(name, options)
  const added = await queue.addMany(numbers.map(data => ({ data, ...optionsOf(data) })))
  const finished = new Map<number, string>()
  let runs = 0
  const handle = async (job): Promise<void> => {
    if (job.data % 400 === 1 && job.delivery === 1) throw new Error('once')
    if (job.data % 400 === 2) await job.progress(1)
    if (job.data % 400 === 3) await sleep(30)
    finished.set(job.data, job.id)
    runs += 1
    if (runs === COUNT / 2) halfway()
  }
  const worker = queue.work(handle, { concurrency: 300, backoffMs: [1, 1], onFailure() {} })
  await until(() => finished.size === COUNT, 'all jobs have run', PATIENCE_MS)
  await worker.close()
  assert.deepEqual(
    numbers.map(n => finished.get(n)),
    added.map(({ id }) => id),
  )
  const { counts } = await queue.describe()
  assert.deepEqual([runs, counts.done, counts.running], [COUNT, COUNT, 0])
}

/** One job is not UTF-8, and another has the character that stands for such bytes. */
async function workOddJobs(client: Client): Promise<void> {
  const texts = ['1', Buffer.from([0x22, 0xff, 0x22]), '"\ufffd"', '', '5']
  await client.command(
    'XADDMANY',
    'odd',
    5,
    '*',
    ...texts.flatMap((data, i) => [2, 'tenant', i, 'data', data]),
  )
  const queue = client.queue('odd')
  const seen = []
  const worker = queue.work(job => void seen.push([job.data, job.fields]), { concurrency: 9 })
  await until(() => seen.length === 3, 'the valid jobs have run', PATIENCE_MS)
  await worker.close()
  assert.deepEqual(seen, [
    [1, { tenant: '0' }],
    ['\ufffd', { tenant: '2' }],
    [5, { tenant: '4' }],
  ])
  assert.equal((await queue.describe()).counts.dead, 2)
}

test('backlogs are worked off in series', { timeout: 180_000 }, t =>
  LocalCluster.run({}, async cluster => {
    await cluster.awaitHome()
    const client = await connect({
      producer: { id: 'series', epoch: 1 },
      seeds: cluster.nodes.map(({ number }) => cluster.grpcAddress(number)),
    })
    const unpacked = [
      t.mock.method(PackedEntries.prototype, 'fields'),
      t.mock.method(LeasedSeries.prototype, 'jobs'),
    ]
    t.mock.method(console, 'error', () => {})
    try {
      await workOddJobs(client)
      const twins = [1, 1, 1].map(n => client.streams.append('once', { n }, { dedupe: 'same' }))
      assert.equal(new Set(await Promise.all(twins)).size, 1)
      await workAll(client, 'spread', { partitions: 4 })
      await client.command('XGROUP', 'CREATE', 'managed', 'g', 0, 'MKSTREAM')
      await client.command('XGROUP', 'CFGSET', 'managed', 'g', 'LEASE', 60_000)
      await consumeAll(client, 'managed')
      for (const { mock } of unpacked) assert.ok(mock.callCount() > 0, 'series have come')
      t.mock.reset()
      const leader = await cluster.leaderOf('{s}')
      let killed = null
      const kill = (): void => {
        killed ??= cluster.node(leader).kill()
      }
      await Promise.all([
        consumeAll(client, '{s}plain', kill),
        workAll(client, '{s}jobs', {}, kill),
        workAll(client, '{s}ids', {}, kill, n => ({ id: `é${n}`, timeoutMs: 600_000 })),
      ])
      await killed
    } finally {
      await client.close()
    }
  }),
)

/** @returns the id and the fields that the handler has seen of each job */
async function seenBy(client: Client, name: string, count: number): Promise<unknown[]> {
  const seen = []
  const handle = job => void seen.push([job.id, job.fields])
  const worker = client.queue(name).work(handle, { concurrency: count })
  await until(() => seen.length === count, 'all jobs have run', PATIENCE_MS)
  await worker.close()
  return seen
}

/** The jobs `hangs` and `blocks` exceed their limit in the middle of a series. */
async function workOverdueJobs(client: Client): Promise<void> {
  const queue = client.queue('overdue')
  const ids = ['a', 'hangs', 'b', 'blocks', 'c', 'd']
  await queue.addMany(ids.map(id => ({ data: 1, id, timeoutMs: 500 })))
  const handle = ({ id, signal }) => {
    if (id === 'blocks') Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 550)
    return id === 'hangs' ? once(signal, 'abort') : undefined
  }
  const worker = queue.work(handle, {
    concurrency: 9,
    maxDeliveries: 2,
    backoffMs: [60_000, 60_000],
  })
  const errors = async () =>
    (await Promise.all(ids.map(id => queue.get(id)))).map(job => job.error || job.state)
  const expected = ['done', 'timeout', 'done', 'timeout', 'done', 'done']
  await until(async () => `${await errors()}` === `${expected}`, 'both have failed', PATIENCE_MS)
  await worker.close()
}

test('jobs with ids and time limits come in series only to a library that reads them', t =>
  LocalCluster.run({ nodes: 1 }, async cluster => {
    const client = await connect(cluster.grpcAddress(1))
    const { mock } = t.mock.method(LeasedSeries.prototype, 'jobs')
    const inSeries = (): number => mock.calls.reduce((sum, { result }) => sum + result.length, 0)
    const ids = numbers.slice(0, 20).map(n => `é${n}`)
    const fill = (name: string) => {
      const words = ids.flatMap(id => [
        5,
        'data',
        1,
        'id',
        id,
        'timeout-ms',
        60_000,
        'id-request',
        'r',
        'tenant',
        't',
      ])
      return client.command('XADDMANY', name, ids.length, '*', ...words)
    }
    const expected = ids.map(id => [id, { tenant: 't' }])
    t.mock.method(process, 'emitWarning', () => {})
    try {
      await fill('new')
      assert.deepEqual([await seenBy(client, 'new', 20), inSeries()], [expected, 20])
      await workOverdueJobs(client)
      assert.equal(inSeries(), 26)
      const build = earlierBuild(RELEASE_0_5)
      await t.test('release 0.5', { skip: build === null && NO_EARLIER_BUILD }, async () => {
        const library = await import(join(build, 'src/client/index.ts'))
        const old = await library.connect(cluster.grpcAddress(1))
        await fill('old')
        assert.deepEqual(await seenBy(old, 'old', 20).finally(() => old.close()), expected)
      })
    } finally {
      await client.close()
    }
  }))
