// The replay of the phase `history` on NATS JetStream: a durable pull consumer that acknowledges each message.

import { randomBytes } from 'node:crypto'
import { mkdirSync, rmSync } from 'node:fs'
import {
  batchOf,
  dropPageCache,
  type HistoryPlan,
  STALL_MS,
  tenthOf,
  WINDOW,
} from './history-plan.ts'
import { NatsCluster, NatsConnection, natsPublish, natsRequest, STREAM, SUBJECT } from './nats.ts'
import { pause } from './processes.ts'

const CONSUMER = 'replay'
export const NEXT_MESSAGES = `$JS.API.CONSUMER.MSG.NEXT.${STREAM}.${CONSUMER}`
const INBOX = '_INBOX.history'
/** So long that nothing is delivered twice. */
const ACK_WAIT_NS = 3_600e9
/** Acknowledgements get no answer, so only this keeps them from falling ever further behind. */
const UNACKNOWLEDGED_WINDOWS = 8
const POLL_MS = 10

type ConsumerInfo = {
  readonly cluster?: { readonly leader?: string }
  readonly num_pending: number
  readonly num_ack_pending: number
}

/** Fills a stream, restarts the servers, and reads it with a cold cache. @returns messages read a second */
export async function natsReplay(directory: string, plan: HistoryPlan): Promise<number> {
  const length = 10 * tenthOf(plan)
  mkdirSync(directory)
  const nats = await NatsCluster.start(directory, false)
  try {
    await fill(nats.port(nats.leader), length, plan.valueBytes)
    await nats.restart()
    const port = await makeConsumer(nats, plan.valueBytes)
    const { num_pending: stored } = await consumerInfo(port)
    if (stored < length) throw new Error(`NATS has ${stored} of ${length} messages`)
    await dropPageCache(directory)
    const from = performance.now()
    await consume(port, stored, plan.valueBytes)
    await untilInfo(port, info => info.num_ack_pending === 0)
    return (stored * 1000) / (performance.now() - from)
  } finally {
    await nats.stop()
    rmSync(directory, { recursive: true, force: true })
  }
}

/**
 * Takes `length` messages from the inbox, and keeps a window of them asked for.
 *
 * @param ask  makes the request for so many more
 * @param take makes the answer to a message, or throws
 */
function pump(
  port: number,
  length: number,
  batch: number,
  ask: (count: number) => Buffer,
  take: (payload: Buffer, line: string) => string,
): Promise<void> {
  return new Promise((resolve, reject) => {
    let asked = 0
    let taken = 0
    let answers = ''
    const fail = (error: unknown): void => {
      clearTimeout(stallTimer)
      connection.close()
      reject(error)
    }
    const stallTimer = setTimeout(() => fail(new Error(`NATS stalls after ${taken}`)), STALL_MS)
    const connection = new NatsConnection(port, INBOX, (payload, line) => {
      try {
        answers += take(payload, line)
        taken += 1
        if (taken % batch === 0 || taken === length) goOn()
      } catch (error) {
        fail(error)
      }
    })
    const goOn = (): void => {
      stallTimer.refresh()
      if (answers !== '') connection.write(Buffer.from(answers, 'latin1'))
      answers = ''
      while (asked < length && asked - taken < WINDOW * batch) {
        const count = Math.min(batch, length - asked)
        connection.write(ask(count))
        asked += count
      }
      if (taken < length) return
      clearTimeout(stallTimer)
      connection.end()
      resolve()
    }
    connection.failed = fail
    goOn()
  })
}

function fill(port: number, length: number, valueBytes: number): Promise<void> {
  const batch = batchOf(valueBytes)
  const messages = Buffer.concat(
    Array.from({ length: batch }, () => natsPublish(SUBJECT, INBOX, randomBytes(valueBytes))),
  )
  const ask = (count: number): Buffer => messages.subarray(0, (messages.length / batch) * count)
  return pump(port, length, batch, ask, answer => {
    if (answer.length === 0 || answer.includes('"error"')) throw new Error(`NATS says "${answer}"`)
    return ''
  })
}

function consume(port: number, length: number, valueBytes: number): Promise<void> {
  const ask = (batch: number): Buffer =>
    natsPublish(NEXT_MESSAGES, INBOX, Buffer.from(JSON.stringify({ batch })))
  let last = 0
  return pump(port, length, batchOf(valueBytes), ask, (_, line) => {
    // The subject for the acknowledgement ends in: stream sequence, consumer sequence, time, pending.
    const reply = line.split(' ')[3] ?? ''
    last += 1
    if (Number(reply.split('.').at(-4)) !== last) throw new Error(`message ${last} is ${line}`)
    return `PUB ${reply} 0\r\n\r\n`
  })
}

/** @returns the port of its leader, which sends the messages from its own copy of the stream */
export async function makeConsumer(nats: NatsCluster, valueBytes: number): Promise<number> {
  const port = nats.port(nats.leader)
  const config = {
    durable_name: CONSUMER,
    deliver_policy: 'all',
    ack_policy: 'explicit',
    ack_wait: ACK_WAIT_NS,
    max_ack_pending: UNACKNOWLEDGED_WINDOWS * WINDOW * batchOf(valueBytes),
  }
  const subject = `$JS.API.CONSUMER.DURABLE.CREATE.${STREAM}.${CONSUMER}`
  await natsRequest(port, subject, { stream_name: STREAM, config })
  const { cluster } = await untilInfo(port, info => info.cluster?.leader !== undefined)
  return nats.port(Number(cluster?.leader?.slice(1)))
}

async function consumerInfo(port: number): Promise<ConsumerInfo> {
  return await natsRequest(port, `$JS.API.CONSUMER.INFO.${STREAM}.${CONSUMER}`, null)
}

async function untilInfo(
  port: number,
  holds: (info: ConsumerInfo) => boolean,
): Promise<ConsumerInfo> {
  for (const end = performance.now() + STALL_MS; ; await pause(POLL_MS)) {
    // JetStream answers with errors while it elects.
    const info = await consumerInfo(port).catch(({ message }) => ({ error: message }) as never)
    if (holds(info)) return info
    if (performance.now() > end) throw new Error(`the consumer stays at ${JSON.stringify(info)}`)
  }
}
