// The traffic of a small shop, to look at in the web console. It runs until Ctrl-C, and has two faults:
//
// - A worker of the group `billing` has died with orders that it never acknowledged.
// - The worker of `ledger` fails at one payment, a poison message, and tries it again and again.
//
// Each start deletes the keys that are named below.
//
//   npm run shop [-- address]

import { setTimeout as sleep } from 'node:timers/promises'
import { connectTo, each } from './begin.ts'

const ORDERS = 'shop:orders'
const PAYMENTS = 'shop:payments'
const MAILS = 'shop:mails'
const CLICKS = 'shop:clicks'
const THUMBNAILS = 'shop:thumbnails'
const ITEMS = ['book', 'lamp', 'teapot', 'pencil', 'chair', 'scarf', 'kite']
const CUSTOMERS = ['ann', 'ben', 'chloe', 'dev', 'emil', 'fatima']

const client = await connectTo(process.argv[2] ?? '127.0.0.1:7101')
const { streams, groups, lists } = client
const pick = (from: readonly string[], n: number) => from[n % from.length] ?? ''
let orders = 0

async function sell(): Promise<void> {
  orders += 1
  const order = 1000 + orders
  const customer = pick(CUSTOMERS, order)
  const cart = JSON.stringify({ item: pick(ITEMS, order), count: 1 + (order % 3) })
  const amount = orders === 20 ? '12,50 €' : (5 + (order % 40) * 1.25).toFixed(2)
  const to = orders === 5 || orders === 9 ? customer : `${customer}@example.org`
  await Promise.all([
    streams.append(ORDERS, { order, customer, cart }),
    streams.append(PAYMENTS, { order, amount }),
    streams.append(MAILS, { to, subject: `Your order ${order}` }),
    each(4, i => streams.append(CLICKS, { customer, page: `/items/${pick(ITEMS, order + i)}` })),
    client.publish('shop.sold', cart),
    order % 10 === 0 && lists.push(THUMBNAILS, 'right', [`photo-${order}.jpg`]),
  ])
}

/** Does `step` again and again. After a failure it waits for a moment. */
async function forEver(step: () => Promise<unknown>): Promise<never> {
  for (;;) await step().catch(() => sleep(500))
}

function worker(key: string, group: string, consumer: string): void {
  void forEver(async () => {
    for await (const delivery of client.consume({ group, consumer, streams: [key] })) {
      const isUndeliverable = delivery.entry.get('to')?.includes('@') === false
      await (isUndeliverable ? delivery.reject('550 not an address') : delivery.ack())
    }
  })
}

/** Takes no new payment while it has one that is not booked. */
async function bookNext(): Promise<void> {
  let [payment] = await groups.claim(PAYMENTS, 'ledger', 'bookkeeper-1', 0, { count: 1 })
  payment ??= (await groups.read(PAYMENTS, 'ledger', 'bookkeeper-1', { count: 1 }))[0]
  if (payment === undefined) return sleep(200)
  if (Number.isNaN(Number(payment.get('amount')))) throw new Error('the amount is not a number')
  await groups.ack(PAYMENTS, 'ledger', [payment.id])
}

await client.keys.delete([ORDERS, PAYMENTS, MAILS, `{${MAILS}}:dead:senders`, CLICKS, THUMBNAILS])
await client.keys.delete([`{${ORDERS}}:dead:billing`, `{${PAYMENTS}}:dead:ledger`])
await groups.create(ORDERS, 'billing')
await groups.create(ORDERS, 'shipping')
await groups.create(PAYMENTS, 'ledger')
await groups.create(CLICKS, 'analytics')
await groups.configure(MAILS, 'senders', { leaseMs: 30_000, maxDeliveries: 5 })
for (const key of [ORDERS, PAYMENTS, MAILS, CLICKS])
  await streams.configure(key, { maxLength: 100_000 })

await each(30, sell)
// This worker takes twelve orders, and is never heard of again.
await groups.read(ORDERS, 'billing', 'worker-3', { count: 12 })
worker(ORDERS, 'billing', 'worker-1')
worker(ORDERS, 'billing', 'worker-2')
worker(ORDERS, 'shipping', 'packer-1')
worker(CLICKS, 'analytics', 'counter-1')
worker(MAILS, 'senders', 'mailer-1')
void forEver(bookNext)
void forEver(() => sleep(5_000).then(() => lists.pop(THUMBNAILS, 'left')))
void forEver(async () => {
  for await (const _ of client.subscribe({ channels: ['shop.sold', 'shop.prices'] }));
})

console.log('The shop is open until Ctrl-C. Within a minute the console shows two stuck groups.')
// Customers come in waves, about four a second.
await forEver(() => sleep(250 + 100 * Math.sin(Date.now() / 30_000)).then(sell))
