// A broadcast channel with a publisher and two subscribers on every node. All connect again when their node is back.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Notes } from '../chaos/actors.ts'
import { Connection, Dropped, Refused } from '../chaos/connection.ts'
import { PATTERN, StreamSubscriber } from '../chaos/stream-subscriber.ts'
import { Listening } from '../chaos/subscriber.ts'
import { type ContainerCluster, NODES } from './container-cluster.ts'
import type { Heard, Publisher, Subscriber } from './messages.ts'

const CHANNEL = 'news'
const PUBLISH_EVERY_MS = 50
const RECONNECT_MS = 200
const POLL_MS = 20

export class Broadcasts {
  /** Order holds within a connection, so each one is a publisher of its own. */
  readonly publishers: Publisher[] = []
  readonly subscribers: Subscriber[] = []
  readonly #cluster: ContainerCluster
  readonly #notes: Notes
  readonly #publishing: Promise<void>[] = []
  #isStopped = false

  /** The subscribers listen until the cluster is over. */
  constructor(cluster: ContainerCluster, notes: Notes) {
    this.#notes = notes
    this.#cluster = cluster
    for (const node of NODES) {
      const resp: Subscriber = { name: `RESP subscriber of n${node}`, node, heard: [] }
      const grpc: Subscriber = { name: `gRPC subscriber of n${node}`, node, heard: [] }
      this.subscribers.push(resp, grpc)
      void this.#repeat(attempt => this.#listenByResp(node, resp.heard, attempt))
      void this.#repeat(attempt => this.#listenByGrpc(node, grpc.heard, attempt))
      const publish = (attempt: number): Promise<void> => this.#publish(node, `n${node}/${attempt}`)
      this.#publishing.push(this.#repeat(publish, () => this.#isStopped))
    }
  }

  /** The latest publisher of a node that got a reply. */
  publisherAt(node: number): Publisher | undefined {
    return this.publishers.findLast(each => each.node === node && each.confirmed.size > 0)
  }

  async stopPublishing(): Promise<void> {
    this.#isStopped = true
    await Promise.all(this.#publishing)
  }

  async #repeat(connect: (attempt: number) => Promise<void>, isDone = () => false): Promise<void> {
    for (let attempt = 1; !this.#cluster.isOver && !isDone(); attempt += 1) {
      await connect(attempt)
      await sleep(RECONNECT_MS)
    }
  }

  async #publish(node: number, name: string): Promise<void> {
    const connection = await Connection.open(this.#cluster.respPort(node)).catch(() => null)
    if (connection === null) return
    const confirmed = new Map<number, number>()
    this.publishers.push({ name, channel: CHANNEL, node, confirmed })
    try {
      for (let number = 0; !this.#isStopped; number += 1) {
        const reply = await connection.ask(['PUBLISH', CHANNEL, `${name} ${number}`])
        if (reply instanceof Refused && reply.word === 'LOADING') return
        if (typeof reply === 'number') confirmed.set(number, performance.now())
        else this.#notes.surprises.push(`PUBLISH at n${node}: ${JSON.stringify(reply)}`)
        await sleep(PUBLISH_EVERY_MS)
      }
    } catch (error) {
      if (!(error instanceof Dropped)) throw error
    } finally {
      connection.close()
    }
  }

  async #listenByResp(node: number, heard: Heard[], subscription: number): Promise<void> {
    const listening = await Listening.open(this.#cluster.respPort(node)).catch(() => null)
    if (listening === null) return
    listening.say('SUBSCRIBE', CHANNEL)
    while (!listening.closed) {
      await sleep(POLL_MS)
      for (const [kind = '', channel = '', payload = ''] of listening.told.splice(0)) {
        if (kind === 'message') heard.push({ ...parse(payload), channel, subscription })
        else if (kind.startsWith('LOADING')) listening.close()
        else if (kind !== 'subscribe') this.#notes.surprises.push(`SUBSCRIBE at n${node}: ${kind}`)
      }
    }
  }

  async #listenByGrpc(node: number, heard: Heard[], subscription: number): Promise<void> {
    const address = this.#cluster.grpcAddress(node)
    const stream = new StreamSubscriber(address, 1_000, ({ channel, payload, sequence }) => {
      heard.push({ ...parse(String(payload)), channel: String(channel), subscription, sequence })
    })
    await stream.subscribe(PATTERN, `${CHANNEL}*`)
    if (stream.events[0]?.$case === 'started') await stream.ended
    stream.close()
  }
}

function parse(payload: string): Pick<Heard, 'publisher' | 'number'> {
  const [publisher = '', number] = payload.split(' ')
  return { publisher, number: Number(number) }
}
