// `wait.ts 10` waits until ten more jobs are done, and `wait.ts` until no job is left. Both print the queue's counts.

import { setTimeout as sleep } from 'node:timers/promises'
import { client, invoices } from './queue.ts'

const [more] = process.argv.slice(2)
const doneBefore = (await invoices.describe()).counts.done

for (;;) {
  const { done, dead, waiting, running, delayed } = (await invoices.describe()).counts
  const left = waiting + running + delayed
  if (more === undefined ? left === 0 : done >= doneBefore + Number(more)) {
    console.log(`jobs: ${done} finished, ${left} left, ${dead} dead`)
    break
  }
  await sleep(250)
}
await client.close()
