// PUBLISH by redis-benchmark to one subscriber.
//
// A round counts only if the subscriber got every message of it.

import { connect, type Socket } from 'node:net'
import { VALUE_BYTES } from '../bench-context.ts'
import type { Driven } from '../contender.ts'
import { pause } from '../processes.ts'
import { redisBenchmark } from '../redis.ts'

const COUNT_FIRST = 20_000
const CHANNEL = 'bench'
/** How long a subscriber may lag behind the last PUBLISH. */
const LAG_MS_MAX = 5_000
const LAG_LOOK_MS = 5

/** One subscriber, which counts bytes. */
export class Listener {
  readonly #socket: Socket
  #bytes = 0

  constructor(port: number) {
    this.#socket = connect(port, '127.0.0.1')
    this.#socket.on('data', bytes => {
      this.#bytes += bytes.length
    })
    this.#socket.write(`SUBSCRIBE ${CHANNEL}\r\n`)
  }

  forget(): void {
    this.#bytes = 0
  }

  /** Waits until `count` messages came since `forget`. */
  async got(count: number): Promise<void> {
    const message = `*3\r\n$7\r\nmessage\r\n$${CHANNEL.length}\r\n${CHANNEL}\r\n$${VALUE_BYTES}\r\n\r\n`
    const wanted = count * (message.length + VALUE_BYTES)
    const deadline = performance.now() + LAG_MS_MAX
    while (this.#bytes < wanted) {
      if (performance.now() > deadline)
        throw new Error(`${wanted - this.#bytes} bytes of messages are missing`)
      await pause(LAG_LOOK_MS)
    }
  }

  close(): void {
    this.#socket.destroy()
  }
}

/** Publishes at `to` for about so long, with a subscriber at `from`. */
export function publishDrive(
  to: number,
  listener: Listener,
  clients: number,
  pipeline: number,
): (seconds: number) => Promise<Driven> {
  let speed = 0
  const command = ['PUBLISH', CHANNEL, 'x'.repeat(VALUE_BYTES)]
  const publish = (count: number) => redisBenchmark({ port: to, command, clients, pipeline, count })
  return async seconds => {
    if (speed === 0) {
      await publish(COUNT_FIRST)
      await pause(200)
      speed = (await publish(COUNT_FIRST)).perSecond
      await pause(200)
    }
    const count = Math.max(COUNT_FIRST, Math.round(speed * seconds))
    listener.forget()
    const begun = performance.now()
    const { p50Ms } = await publish(count)
    await listener.got(count)
    const took = (performance.now() - begun) / 1000
    speed = count / took
    return { commands: count, seconds: took, p50Ms }
  }
}
