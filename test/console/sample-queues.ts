// Queues with jobs in every state, for the pictures of the console.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Client } from '../../src/client/index.ts'
import { until } from '../support/until.ts'
import { PATIENCE_MS } from './browser.ts'

class PaymentError extends Error {}

/** A picture has room for few frames, and shows no folder of the machine that made it. */
function tidied(error: Error): Error {
  const lines = `${error.stack}`.split('\n').slice(0, 4)
  error.stack = lines.join('\n').replaceAll(new URL('../..', import.meta.url).href, '/app/')
  return error
}

function callGateway(): never {
  throw tidied(new Error('connection reset by the gateway'))
}

function charge({ order }: { order: number }): { charged: number } {
  try {
    return order % 7 === 0 ? callGateway() : { charged: order }
  } catch (cause) {
    throw tidied(new PaymentError(`cannot charge order ${order}`, { cause }))
  }
}

/** The workers run until the client closes. */
export async function addSampleQueues(client: Client): Promise<void> {
  const payments = client.queue<{ order: number }>('payments', { partitions: 4 })
  await payments.configure({ maxDeliveries: 3, backoffMs: [300, 600], groups: ['audit'] })
  payments.work(({ data }) => charge(data), { concurrency: 4, onFailure() {} })
  for (let order = 1_000; order < 1_090; order += 1)
    await payments.add({ order }, { id: `order-${order}`, keepResult: true })
  const mail = client.queue('mail')
  await mail.addMany(Array.from({ length: 2_400 }, (_, data) => ({ data })))
  for (const concurrency of [2, 4]) mail.work(() => sleep(200), { concurrency })
  await client.queue('reports').add({ month: 3 }, { delayMs: 3_600_000 })
  await until(async () => (await payments.describe()).counts.dead === 13, 'dead jobs', PATIENCE_MS)
}
