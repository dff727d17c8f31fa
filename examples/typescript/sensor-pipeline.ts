// Sensors write measurements, and a worker stores them. Another worker dies with some of them. Their leases end, and
// the broker delivers them again: the program has no code that looks for dead workers.
//
//   bin/node examples/typescript/sensor-pipeline.ts [address] [number of measurements]

import { begin, each } from './begin.ts'

const { client, count, name, end } = await begin(500)
const streams = ['sensor:{a}', 'sensor:{b}', 'sensor:{c}'].map(base => name(base))

for (const stream of streams) {
  // The group also forgets the name of a dead worker.
  const settings = { leaseMs: 500, backoffMs: [0, 0], consumerTtlMs: 60_000 } as const
  await client.groups.configure(stream, 'store', settings)
  await client.streams.configure(stream, { maxAgeMs: 3_600_000 })
}
await each(count, i =>
  client.streams.append(streams[i % streams.length] as string, { celsius: 20 + (i % 7) }),
)

// For the broker, a worker that reads and is never heard of again is the same as one that was killed.
const taken = new Set<string>()
for (const stream of streams)
  for (const { id } of await client.groups.read(stream, 'store', 'mortal', { count: 7 }))
    taken.add(`${stream} ${id}`)
console.log(`one worker died with ${taken.size} measurements`)

const stored = new Set<string>()
let rescued = 0
if (count > 0)
  for await (const found of client.consume({ group: 'store', consumer: 'worker', streams })) {
    // Storing twice is harmless: the place is made of stream and ID.
    const place = `${found.stream} ${found.id}`
    stored.add(place)
    if (taken.delete(place)) rescued += 1
    void found.ack()
    if (stored.size === count) break
  }
console.log(`${count} measured, ${stored.size} stored, ${rescued} of them after their lease ended`)
await end()
