// Four workers book the events of twenty customers. The events of one customer are booked one after the other and in
// their order, also when a booking fails and is repeated. Different customers do not wait for each other.
//
//   bin/node examples/typescript/customer-order.ts [address] [number of events]

import { begin, each, until } from './begin.ts'

const CUSTOMERS = 20
const { client, count, name, end } = await begin(400)
const events = name('account-events')
/** By customer: the number of its events that are booked. */
const booked = new Map<string, number>()
const totals = { booked: 0, retried: 0, outOfOrder: 0 }

await client.groups.configure(events, 'ledger', {
  orderBy: 'customer',
  leaseMs: 30_000,
  backoffMs: [10, 1_000],
})

const done = new AbortController()
async function work(consumer: string): Promise<void> {
  const options = { group: 'ledger', consumer, streams: [events], credit: 5, signal: done.signal }
  for await (const event of client.consume(options)) {
    const { customer = '', step, n } = event.entry.toObject()
    // Every seventh booking fails once. Only the later events of its customer wait for it.
    if (Number(n) % 7 === 6 && event.deliveriesBefore === 0) {
      totals.retried += 1
      void event.nack({ reason: 'the ledger is locked' })
      continue
    }
    const before = booked.get(customer) ?? 0
    if (Number(step) !== before) totals.outOfOrder += 1
    booked.set(customer, before + 1)
    totals.booked += 1
    void event.ack()
  }
}

const working = Promise.all(['w1', 'w2', 'w3', 'w4'].map(work))
await each(count, n =>
  client.streams.append(events, { customer: n % CUSTOMERS, step: Math.floor(n / CUSTOMERS), n }),
)
await until(() => totals.booked >= count)
done.abort()
await working
const { retried, outOfOrder } = totals
console.log(
  `${count} events, ${totals.booked} booked, ${retried} retried, ${outOfOrder} out of order`,
)
await end()
