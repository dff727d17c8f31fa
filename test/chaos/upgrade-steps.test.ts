// Jobs that release 0.6 has parked go on after the upgrade, and its workers get no job with a recorded error.

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { type Client, connect, type Job } from '../../src/client/index.ts'
import { earlierBuild, NO_EARLIER_BUILD, programIn, RELEASE_0_6 } from '../support/earlier-build.ts'
import { until } from '../support/until.ts'
import { LocalCluster } from './cluster.ts'
import { slotcast } from './operator.ts'
import { awaitReplayed } from './replayed.ts'

const waitMs = 60_000
const ROOT = earlierBuild(RELEASE_0_6)
const TENANTS = [undefined, 'acme']

class Declined extends Error {}

/** The handlers of both libraries. It notes which steps have run. */
class Shop {
  readonly effects: string[] = []

  async order(job: Job<unknown>) {
    const step = (name: string) => job.step(name, () => this.#act(job, name))
    const reserved = await Promise.all(['book', 'pen'].map(step))
    const [labels, approver] = await Promise.all([
      job.children('print', 'labels', ['ann', 'bob']),
      job.waitFor('approval'),
    ])
    return [reserved, labels, approver, await step('ship')]
  }

  async pay(job: Job<unknown>) {
    if (job.data === 'cash') return 'cash'
    const decline = () => {
      throw new Declined(this.#act(job, 'card'))
    }
    const means = await job.step('card', decline).catch(error => {
      if (!(error instanceof Declined)) throw error
      return job.step('wallet', () => this.#act(job, 'wallet'))
    })
    await job.waitFor('approval')
    return means
  }

  effectsOf(id: string): string[] {
    return this.effects.flatMap(each =>
      each.startsWith(`${id} `) ? each.slice(id.length + 1) : [],
    )
  }

  #act(job: Job<unknown>, name: string): string {
    this.effects.push(`${job.id} ${name}`)
    return name
  }
}

const awaitParked = (client: Client, queue: string, id: string, tenant?: string) =>
  until(async () => Boolean((await client.queue(queue).get(id, { tenant }))?.waitsFor), id, waitMs)

/** Parks jobs with steps, children and a signal, whose ids begin with `when`. */
async function parkOrders(shop: Shop, client: Client, when: string): Promise<void> {
  const orders = client.queue('orders')
  const worker = orders.work(job => shop.order(job))
  for (const tenant of TENANTS) {
    const id = `${when}-${tenant}`
    await orders.add(1, { id, tenant, order: id, keepResult: true })
    await awaitParked(client, 'orders', id, tenant)
  }
  await worker.close()
}

async function finishOrders(shop: Shop, client: Client, whens: readonly string[]): Promise<void> {
  const orders = client.queue('orders')
  const keys = new Set<string>()
  client.queue('labels').work(job => `label of ${job.data}`)
  orders.work(job => keys.add(job.idempotencyKey) && shop.order(job))
  for (const when of whens)
    for (const tenant of TENANTS) {
      const id = `${when}-${tenant}`
      await orders.signal(id, 'approval', 'cy', { tenant })
      const labels = ['label of ann', 'label of bob']
      const result = await orders.wait(id, { tenant, waitMs })
      assert.deepEqual(result, [['book', 'pen'], labels, 'cy', 'ship'], id)
      assert.deepEqual(shop.effectsOf(id).sort(), ['book', 'pen', 'ship'], id)
    }
  assert.equal(keys.size, whens.length * TENANTS.length)
}

async function withholdRecordedErrors(shop: Shop, present: Client, old: Client): Promise<void> {
  const payments = present.queue('payments')
  const first = payments.work(job => shop.pay(job))
  await payments.add('card', { id: 'recorded', keepResult: true })
  await awaitParked(present, 'payments', 'recorded')
  await first.close()
  await payments.signal('recorded', 'approval')

  const warnings: string[] = []
  const note = ({ message }: Error) => warnings.push(message)
  process.on('warning', note)
  const seen: string[] = []
  old.queue('payments').work(job => seen.push(job.id) && shop.pay(job))
  assert.equal(await payments.run('cash', { id: 'plain', waitMs }), 'cash')
  await until(() => warnings.some(text => /recorded error/.test(text)), 'the warning', waitMs)
  process.off('warning', note)

  payments.work(job => shop.pay(job))
  // The two workers take turns, so the job may come to the old one again.
  assert.equal(await payments.wait('recorded', { waitMs }), 'wallet')
  assert.deepEqual(seen, ['plain'])
  assert.deepEqual(shop.effectsOf('recorded'), ['card', 'wallet'])
}

test('steps and waits outlast an upgrade from 0.6', {
  skip: ROOT === null && NO_EARLIER_BUILD,
  timeout: 300_000,
}, async t => {
  await LocalCluster.run({ main: programIn(ROOT), nodes: 1 }, async cluster => {
    const address = cluster.grpcAddress(1)
    const library = await import(join(ROOT, 'src/client/index.ts'))
    const old: Client = await library.connect(address, { connectMs: 10_000 })
    const present = await connect(address, { connectMs: 10_000 })
    const shop = new Shop()
    try {
      await parkOrders(shop, old, 'released')
      await parkOrders(shop, present, 'new-library')
      const keys = present.queue('keys')
      keys.work(job => job.idempotencyKey, { maxDeliveries: 1, onFailure() {} })
      await assert.rejects(keys.run(1, { waitMs }), /sends no idempotency key/)
      assert.equal((await cluster.node(1).terminate()).code, 0)
      cluster.node(1).start()
      await awaitReplayed(cluster, 1)
      await parkOrders(shop, present, 'new-node')
      const { code, text } = await slotcast('ctl', 'upgrade', '--apply', '--address', address)
      assert.equal(code, 0, text)
      const hasRisen = () =>
        present
          .queue('orders')
          .removeAll('dead', { parked: false })
          .then(
            () => true,
            () => false,
          )
      await until(hasRisen, 'cluster version 17', waitMs, 50)
      await parkOrders(shop, old, 'old-library')
      await t.test('parked jobs go on, and repeat no step', () =>
        finishOrders(shop, present, ['released', 'new-library', 'new-node', 'old-library']),
      )
      await t.test('a job with a recorded error waits for a worker of this release', () =>
        withholdRecordedErrors(shop, present, old),
      )
    } finally {
      await Promise.all([present, old].map(client => client.close()))
    }
  })
})
