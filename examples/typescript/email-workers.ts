// Workers that share a queue of e-mails. Each mail goes to one of them. The broker delivers a mail again if sending
// fails or its worker dies, and keeps a mail that cannot be sent as a dead letter. No worker looks after the others.
//
//   bin/node examples/typescript/email-workers.ts [address] [number of mails]

import type { Delivery } from 'slotcast/client'
import { begin, each, until } from './begin.ts'

const { client, count, name, end } = await begin(300)
const mails = name('mails', 'dead:mailers')
const sentBy = new Map<string, number>()
let retried = 0

await client.groups.configure(mails, 'mailers', {
  leaseMs: 30_000,
  maxDeliveries: 5,
  backoffMs: [50, 1_000],
})
// A work queue: a mail leaves the stream when it is sent, or is a dead letter.
await client.streams.configure(mails, { maxLength: 0, references: 'acked' })

/** Stands for a mail server that is busy at the first attempt of every tenth mail. */
function send({ entry, deliveriesBefore }: Delivery): void {
  if (Number(entry.get('n')) % 10 === 3 && deliveriesBefore === 0) throw new Error('421 try later')
}

const done = new AbortController()
async function work(consumer: string): Promise<void> {
  const options = { group: 'mailers', consumer, streams: [mails], credit: 10, signal: done.signal }
  for await (const mail of client.consume(options)) {
    if (!mail.entry.get('to')?.includes('@')) {
      await mail.reject('not an address')
      continue
    }
    try {
      send(mail)
    } catch (error) {
      retried += 1
      await mail.nack({ reason: String(error) })
      continue
    }
    sentBy.set(consumer, (sentBy.get(consumer) ?? 0) + 1)
    await mail.ack()
  }
}

const working = Promise.all(['anna', 'ben', 'chris'].map(work))
await each(count, n =>
  client.streams.append(mails, { n, to: n % 100 === 7 ? 'nobody' : `user-${n}@example.org` }),
)
await until(async () => (await client.streams.length(mails)) === 0)
done.abort()
await working

for (const [worker, share] of sentBy) console.log(`${worker} sent ${share}`)
for (const { entry, reason } of await client.groups.deadLetters(mails, 'mailers', { count: 3 }))
  console.log(`mail ${entry.get('n')} is a dead letter: ${reason}`)
const sent = [...sentBy.values()].reduce((sum, share) => sum + share, 0)
const { dead } = await client.groups.describe(mails, 'mailers')
console.log(`${count} mails written, ${sent} sent, ${retried} retried, ${dead} dead letters`)
await end()
