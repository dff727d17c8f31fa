// Adds and runs jobs, and prints this process's memory after each fifth of them, as JSON:
// node --expose-gc worker-memory.ts ADDRESS COUNT

import { connect } from '../src/client/index.ts'

const SAMPLES = 5
const BATCH = 1_000
const [address, count] = process.argv.slice(2)

const client = await connect(address)
const queue = client.queue<number>('weighed')
let left = 0
let drained = (): void => {}
queue.work(
  ({ signal }) => {
    signal.throwIfAborted()
    left -= 1
    if (left === 0) drained()
  },
  { concurrency: 50 },
)

const samples: NodeJS.MemoryUsage[] = []
while (samples.length < SAMPLES) {
  for (let done = 0; done < Number(count) / SAMPLES; done += BATCH) {
    left = BATCH
    const finished = new Promise<void>(resolve => {
      drained = resolve
    })
    await Promise.all([finished, ...Array.from({ length: BATCH }, (_, i) => queue.add(i))])
  }
  globalThis.gc?.()
  samples.push(process.memoryUsage())
}
await client.close()
console.log(JSON.stringify(samples))
