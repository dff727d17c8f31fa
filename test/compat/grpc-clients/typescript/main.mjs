// Appends, consumes, publishes and subscribes as the examples in other languages do:
// main.mjs ADDRESSES STREAMS CHANNELS GROUP RATE

import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, InDoubtError } from 'slotcast-client'
import { access, tell } from './access.mjs'

const MESSAGES_A_SECOND = 20
const SETTINGS = { leaseMs: 10_000, maxDeliveries: 3, backoffMs: [100, 5_000] }
const [addresses, keys, names, group, rate] = process.argv.slice(2)
const [streams, channels] = [keys.split(','), names.split(',')]
const client = await connect(addresses, access)
let isStopping = false

async function appendAll() {
  const open = new Set()
  for (let number = 0; !isStopping; number += 1) {
    const [key, value] = [streams[number % streams.length], `typescript-${number}`]
    const append = client.streams.append(key, { value }).then(id => {
      open.delete(append)
      tell('appended', { key, id, value })
    })
    open.add(append)
    await sleep(1_000 / rate)
  }
  await Promise.all(open)
}

async function publishAll(key, turn) {
  for (let number = turn; !isStopping; number += channels.length) {
    const value = `typescript-${number}`
    try {
      tell('published', { key, value, count: await client.publish(key, value, { sharded: true }) })
    } catch (error) {
      if (!(error instanceof InDoubtError)) throw error
    }
    await sleep((1_000 * channels.length) / MESSAGES_A_SECOND)
  }
}

async function handle(delivery) {
  const { stream: key, id, entry, redelivered, deliveriesBefore } = delivery
  const about = { key, id, deliveries: deliveriesBefore + 1 }
  if (entry.get('value') === undefined) {
    await delivery.nack({ reason: 'it has no value' })
    return tell('nacked', about)
  }
  tell('entry', { ...about, redelivered })
  await sleep(Number(entry.get('work_ms') ?? 0))
  tell('settled', { ...about, count: Number(await delivery.ack()) })
}

async function consumeAll() {
  for await (const delivery of client.consume({ group, consumer: 'typescript', streams }))
    void handle(delivery)
}

async function hearAll() {
  const onEvent = ({ type, name }) => type === 'subscribed' && tell('subscribed', { key: name })
  for await (const event of client.subscribe({ sharded: channels, onEvent }))
    if (event.type !== 'gap') tell('message', { key: event.channel, value: event.text })
}

await Promise.all(streams.map(key => client.groups.configure(key, group, SETTINGS)))
const listening = [consumeAll(), hearAll()]
const working = [appendAll(), ...channels.map(publishAll)]
for await (const line of createInterface(process.stdin)) {
  if (line === 'end') break
  isStopping = true
  await Promise.all(working)
  tell('stopped')
}
process.stdin.destroy()
await client.close()
await Promise.all(listening)
tell('done', { redirects: client.stats.redirects })
