// The TypeScript client works backlogs off in series on real nodes, while jobs fail and a leader dies.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { PackedEntries } from '../../src/client/consume/packed-reader.ts'
import { type Client, connect } from '../../src/client/index.ts'
import { LeasedSeries } from '../../src/client/jobs/leased-job.ts'
import { LocalCluster } from '../chaos/cluster.ts'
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
): Promise<void> {
  const queue = client.queue<number>(name, options)
  const added = await queue.addMany(numbers.map(data => ({ data })))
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
      ])
      await killed
    } finally {
      await client.close()
    }
  }),
)
