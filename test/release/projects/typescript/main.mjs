// Adds a job, works on it, and prints its result.
// biome-ignore lint/correctness/noUndeclaredDependencies: the test installs it from the release folder
import { connect } from 'slotcast-client'

const client = await connect(process.argv[2])
const queue = client.queue('typescript')
queue.work(async job => job.data * 2)
console.log('result', await queue.run(21, { waitMs: 120_000 }))
await client.close()
