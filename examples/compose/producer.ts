// Adds two jobs a second until it is stopped. `add` waits through the failure of a node.

import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { client, invoices } from './queue.ts'

let isStopping = false
for (const signal of ['SIGTERM', 'SIGINT']) process.once(signal, () => (isStopping = true))

while (!isStopping) {
  const invoice = randomUUID()
  try {
    await invoices.add({ invoice })
    console.log(`added ${invoice}`)
  } catch (error) {
    console.error(`${invoice} may not have been queued: ${error}`)
  }
  await sleep(500)
}
await client.close()
