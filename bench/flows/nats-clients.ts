// The clients of a group in NATS JetStream: one durable pull consumer, which all share.
//
// Each waits for the reply to its acknowledgement, as for that of XACK. It pulls one message at a time, because a pull
// for more stays open until it is full.

import { makeConsumer, NEXT_MESSAGES } from '../history-nats.ts'
import { type NatsCluster, NatsConnection, natsGreeting, natsPublish, SUBJECT } from '../nats.ts'
import type { Flow } from './plan.ts'
import { type Clients, PRODUCERS, type Tally, VALUE } from './round.ts'
import { ageMs, STAMP_MARK } from './stamp.ts'

const NOTHING = Buffer.alloc(0)

function consume(port: number, inbox: string, tally: Tally): NatsConnection {
  const pull = natsPublish(NEXT_MESSAGES, inbox, NOTHING)
  const connection = new NatsConnection(port, inbox, (payload, line) => {
    const value = payload.latin1Slice()
    // The stream also has the messages that probed for its leader.
    if (value.startsWith(STAMP_MARK)) tally.delivered(ageMs(value, 0))
    connection.write(value === '' ? pull : natsPublish(line.split(' ')[3] ?? '', inbox, NOTHING))
  })
  connection.failed = tally.failed
  connection.write(pull)
  return connection
}

export async function natsClients(nats: NatsCluster, flow: Flow, tally: Tally): Promise<Clients> {
  await nats.awaitLeader()
  const port = await makeConsumer(nats, VALUE.length)
  // New names, so that the pulls of the round before get nothing.
  const inbox = `_INBOX.${Date.now()}`
  const connections = Array.from({ length: flow.consumers }, (_, i) =>
    consume(port, `${inbox}.c${i}`, tally),
  )
  return {
    port: nats.port(nats.leader),
    producers: Array.from({ length: PRODUCERS }, (_, i) => ({
      greeting: natsGreeting(`${inbox}.p${i}`),
      request: natsPublish(SUBJECT, `${inbox}.p${i}`, Buffer.from(VALUE)).latin1Slice(),
    })),
    close: () => {
      for (const connection of connections) connection.end()
    },
  }
}
