// A whole cluster is lost. The application starts on a new one, and the restore follows.

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Client, connect } from '../../src/client/client.ts'
import { LocalCluster } from '../chaos/cluster.ts'
import { WITHIN_MS } from '../support/backup/asking.ts'
import {
  type Build,
  earlierBuild,
  NO_EARLIER_BUILD,
  RELEASE_0_3,
  RELEASE_0_4,
  RELEASE_0_5,
} from '../support/earlier-build.ts'
import { fullTest } from '../support/full.ts'
import { until } from '../support/until.ts'
import { upTo, withClient } from './backup/queues.ts'
import { Rig } from './backup/rig.ts'

const JOBS = 20
const ORDERS = 4
/** The partitions of each queue in the backup, and as the new application states them. */
const QUEUES = {
  orders: [4, 0],
  mail: [0, 0],
  parcels: [4, 6],
  bills: [0, 2],
  same: [3, 3],
} as const

type Connect = typeof connect
type Setting = {
  readonly nodes: number
  readonly old?: string
  readonly live?: string
  /** The library of a release without partitions, which fills the lost cluster. */
  readonly plainOnly?: Connect
}

const queueOf = (client: Client, name: string, partitions: number) =>
  client.queue<string>(name, partitions === 0 ? {} : { partitions })

/** `story` gets a new cluster, and a real process that restores the backup of the lost one into it. */
function afterLoss(
  { nodes, old, live, plainOnly }: Setting,
  story: (rig: Rig, restore: () => Promise<void>) => Promise<void>,
): Promise<void> {
  return LocalCluster.run({ nodes: 1, ...(old && { main: old }) }, async lost => {
    const source = await Rig.emptied(lost)
    const client = await (plainOnly ?? connect)({ seeds: [lost.grpcAddress(1)] })
    try {
      for (const [name, [partitions]] of Object.entries(QUEUES)) {
        const queue = queueOf(client, name, plainOnly ? 0 : partitions)
        for (const n of upTo(JOBS))
          await queue.add(`old ${n}`, { order: `o${n % ORDERS}`, ...(n % 2 && { id: `old ${n}` }) })
      }
    } finally {
      await client.close()
    }
    await source.backUp()
    await lost.node(1).kill()
    await LocalCluster.run({ nodes, ...(live && { main: live }) }, async cluster => {
      const rig = Rig.of(cluster)
      await story(rig, async () => {
        const { code, stdout, stderr } = await rig.slotcast([
          'restore',
          source.store,
          '--keys',
          '*',
        ])
        assert.equal(code, 0, stdout + stderr)
      })
    })
  })
}

async function runApplication(
  rig: Rig,
  restore: () => Promise<void>,
  open: Connect,
): Promise<void> {
  const client = await open({ seeds: [rig.cluster.grpcAddress(1)] })
  let isRestored = false
  const sides = Object.entries(QUEUES).map(([name, [, partitions]]) => {
    const queue = queueOf(client, name, partitions)
    const side = { name, queue, added: 0, done: [] as string[] }
    queue.work(({ data }) => void side.done.push(data), { concurrency: 4 })
    return side
  })
  const add = async (side: (typeof sides)[number]): Promise<void> => {
    await side.queue.add(`new ${side.added}`, { order: `o${side.added % ORDERS}` })
    side.added += 1
  }
  try {
    await Promise.all(sides.map(add))
    const producers = sides.map(async side => {
      for (; !isRestored; await sleep(10)) await add(side)
      await add(side)
    })
    const restored = restore().finally(() => {
      isRestored = true
    })
    await Promise.all([restored, ...producers])
    for (const { name, added, done } of sides) {
      await until(() => done.length >= JOBS + added, `all jobs of ${name} run`, WITHIN_MS)
      for (const [side, count] of [
        ['old', JOBS],
        ['new', added],
      ] as const)
        for (const order of upTo(ORDERS)) {
          const own = upTo(count).flatMap(n => (n % ORDERS === order ? `${side} ${n}` : []))
          assert.deepEqual(
            done.filter(data => own.includes(data)),
            own,
            name,
          )
        }
    }
  } finally {
    await client.close()
  }
}

test('one new job under the name of a partitioned queue holds up no key', () =>
  afterLoss({ nodes: 1 }, (rig, restore) =>
    withClient(rig, async client => {
      await client.queue('orders').add('new')
      await restore()
      const counts = async (name: string) => (await client.queue(name).describe()).counts
      const waiting = async (name: string) => (await counts(name)).waiting
      assert.deepEqual([await waiting('mail'), await waiting('orders')], [JOBS, JOBS + 1])
      // The application's workers still state the partitions that the queue had.
      queueOf(client, 'orders', QUEUES.orders[0]).work(() => {})
      const isDone = async () => (await counts('orders')).done === JOBS + 1
      await until(isDone, 'all jobs of orders run', WITHIN_MS)
    }),
  ))

test('new producers and workers start first, and every old and new job runs once', () =>
  afterLoss({ nodes: 3 }, (rig, restore) => runApplication(rig, restore, connect)))

/** @returns null: the test is skipped */
function sourceOf(t: TestContext, build: Build): string | null {
  const source = earlierBuild(build)
  if (source === null) t.skip(NO_EARLIER_BUILD)
  return source && join(source, 'src')
}

for (const build of [RELEASE_0_4, RELEASE_0_5]) {
  fullTest(`a backup of ${build.name} is restored beside the library of ${build.name}`, async t => {
    const source = sourceOf(t, build)
    if (source === null) return
    const earlier: { connect: Connect } = await import(join(source, 'client/client.ts'))
    await afterLoss({ nodes: 1, old: join(source, 'main.ts') }, (rig, restore) =>
      runApplication(rig, restore, earlier.connect),
    )
  })

  fullTest(`a new cluster of ${build.name} gets the jobs as well`, async t => {
    const source = sourceOf(t, build)
    if (source === null) return
    const main = join(source, 'main.ts')
    await afterLoss({ nodes: 1, old: main, live: main }, (rig, restore) =>
      runApplication(rig, restore, connect),
    )
  })
}

fullTest('a backup of 0.3 is restored beside a running application, once', async t => {
  const source = sourceOf(t, RELEASE_0_3)
  if (source === null) return
  const earlier: { connect: Connect } = await import(join(source, 'client/client.ts'))
  const setting = { nodes: 1, old: join(source, 'main.ts'), plainOnly: earlier.connect }
  await afterLoss(setting, async (rig, restore) => {
    await runApplication(rig, restore, connect)
    await assert.rejects(restore(), { actual: 10 })
  })
})

test('producers that ran through the loss work again, whichever form the queue has', () =>
  LocalCluster.run({ nodes: 1 }, async cluster => {
    for (const live of [null, 0, 6]) {
      const rig = await Rig.emptied(cluster)
      await withClient(rig, async running => {
        await withClient(rig, client => queueOf(client, 'orders', 4).configure({}))
        const queue = running.queue<string>('orders')
        await queue.add('old')
        await rig.backUp()
        await rig.empty()
        await assert.rejects(queue.add('refused'), { reason: 'QUEUE_DELETED' })
        if (live !== null)
          await withClient(
            rig,
            async client => void (await queueOf(client, 'orders', live).add('new')),
          )
        await rig.restore('--keys', '*')
        await Promise.all(upTo(8).map(() => queue.add('later')))
        const { counts, partitions } = await queue.describe()
        assert.deepEqual([counts.waiting, partitions.length], [live === null ? 9 : 10, live ?? 4])
      })
    }
  }))
