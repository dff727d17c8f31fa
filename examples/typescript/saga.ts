// A saga: an order reserves stock, is paid, and is shipped. If the payment is declined, the stock is released. Each step
// appends its result and acknowledges its input at once (XADD … ACK), so each order has exactly one result of each step.
// The hash tag puts all streams into one slot.
//
//   bin/node examples/typescript/saga.ts [address] [number of orders]

import { begin, each, until } from './begin.ts'

const { client, count, name, end } = await begin(200)
const placed = name('{shop}:placed')
const reserved = name('{shop}:reserved')
const declined = name('{shop}:declined')
const shipped = name('{shop}:shipped')
const cancelled = name('{shop}:cancelled')

const done = new AbortController()
/** @param decide does the work of the step, and returns the stream of the next one */
async function step(group: string, input: string, decide: (n: number) => string): Promise<void> {
  const options = { group, consumer: 'w1', streams: [input], signal: done.signal }
  const consumer = client.consume(options)
  const work = async (): Promise<void> => {
    for await (const order of consumer)
      await order.forward(decide(Number(order.entry.get('order'))), order.entry.toObject())
  }
  await Promise.all(Array.from({ length: 20 }, work))
}

await client.groups.configure(placed, 'reserve', { leaseMs: 500, backoffMs: [0, 0] })
await client.groups.configure(reserved, 'pay', { leaseMs: 30_000 })
await client.groups.configure(declined, 'release', { leaseMs: 30_000 })
await each(count, order => client.streams.append(placed, { order }))

// This worker reads some orders and stalls. Their leases end, and others do its work.
const stalled = await client.groups.read(placed, 'reserve', 'stalled', { count: 5 })
const working = Promise.all([
  step('reserve', placed, () => reserved),
  step('pay', reserved, order => (order % 4 === 3 ? declined : shipped)),
  step('release', declined, () => cancelled),
])
const results = () =>
  Promise.all([client.streams.length(shipped), client.streams.length(cancelled)])
await until(async () => (await results()).reduce((a, b) => a + b) >= count)

// Now it goes on. Its orders are not pending any more, so the broker appends nothing.
let refused = 0
for (const entry of stalled) {
  const acks = [{ key: placed, group: 'reserve', id: entry.id }]
  if ((await client.streams.append(reserved, entry.toObject(), { acks })) === null) refused += 1
}
done.abort()
await working

const [ships, cancels] = await results()
const reserves = await client.streams.length(reserved)
console.log(`${refused} late results refused`)
console.log(`${count} orders, ${reserves} reserved, ${ships} shipped, ${cancels} cancelled`)
await end()
