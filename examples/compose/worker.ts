// Does the producer's jobs until it is stopped, and finishes the running ones first.

import { client, invoices } from './queue.ts'

const worker = invoices.work(job => console.log(`done ${job.data.invoice}`), { concurrency: 4 })
for (const signal of ['SIGTERM', 'SIGINT']) process.once(signal, () => worker.close())

await worker.done
await client.close()
