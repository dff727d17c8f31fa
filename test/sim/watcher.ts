// What monitoring and subscribers do beside an application: they ask every node at any moment, also in the middle of
// an entry. The slow log must name the right clients, and messages must come in order.

import { prometheusText } from '../../src/base/prometheus.ts'
import type { NodeId } from '../../src/base/types.ts'
import { PRESENT } from './build.ts'
import type { Cluster } from './cluster.ts'
import { listOf, type Plain, textOf } from './plain.ts'
import type { Prng } from './prng.ts'
import { RedisClient } from './redis-client.ts'
import type { Us } from './scheduler.ts'

const EVERY: Us = 150_000
const QUESTIONS = [
  'INFO everything',
  'LATENCY LATEST',
  'CLIENT LIST',
  'MEMORY STATS',
  'SLOTCAST HEALTH',
  'SLOTCAST QUEUES',
  'SLOTCAST FINDINGS',
]
const UNHEARD = { reply: () => {}, push: () => {} }

type Clients = Record<'asker' | 'slowLog' | 'subscriber', RedisClient>

export class Watcher {
  readonly #cluster: Cluster
  readonly #prng: Prng
  readonly #violations: string[]
  readonly #clients = new Map<NodeId, Clients>()
  readonly #subscribers: RedisClient[] = []
  #published = 0
  #isStopped = false

  constructor(cluster: Cluster, prng: Prng, violations: string[]) {
    this.#cluster = cluster
    this.#prng = prng
    this.#violations = violations
  }

  start(): void {
    this.#cluster.scheduler.after(this.#prng.exponential(EVERY), 0, 'watcher', () => {
      if (this.#isStopped) return
      this.#visit(this.#prng.pick(this.#cluster.nodes))
      this.start()
    })
  }

  stop(): void {
    this.#isStopped = true
    for (const { messages } of this.#subscribers) this.#checkOrder(messages)
  }

  #visit(node: NodeId): void {
    const { process, up, build, metrics, lives } = this.#cluster.machine(node)
    if (!up || build !== PRESENT) return
    const known = this.#clients.get(node)
    const { asker, slowLog } = known?.asker.isAlive ? known : this.#connect(node)
    this.#published += 1
    asker.send(`PUBLISH watch:${node}/${lives} ${this.#published}`, this.#prng.pick(QUESTIONS))
    slowLog.send('SLOWLOG GET 16')
    if (this.#prng.chance(0.1)) process?.deliver(0, 'scrape', () => prometheusText(metrics))
  }

  #connect(node: NodeId): Clients {
    const connect = (reply: (reply: Plain) => void = UNHEARD.reply): RedisClient =>
      new RedisClient({ cluster: this.#cluster }, node, { ...UNHEARD, reply })
    const clients = {
      asker: connect().send('CONFIG SET latency-monitor-threshold 1'),
      slowLog: connect(reply => this.#checkSlowLog(node, reply)),
      subscriber: connect().send('PSUBSCRIBE *'),
    }
    if (this.#prng.chance(0.3)) connect().send('MONITOR')
    this.#clients.set(node, clients)
    this.#subscribers.push(clients.subscriber)
    return clients
  }

  /** A writer's values begin with its number, which is also its port. */
  #checkSlowLog(node: NodeId, reply: Plain): void {
    for (const entry of Array.isArray(reply) ? reply : []) {
      const [, , , args = null, address] = listOf(entry)
      const command = listOf(args).map(textOf).join(' ')
      const writer = /^XADD (?:log|trimmed|work):.* v (\d+):/.exec(command)?.[1]
      // The client is named when the whole entry is applied.
      if (writer === undefined || address === '') continue
      this.#cluster.invariants.counts.add('slow commands named')
      if (!textOf(address).endsWith(`:${writer}`))
        this.#violations.push(`the slow log of n${node} blames ${address} for ${command}`)
    }
  }

  #checkOrder(messages: readonly string[]): void {
    const { invariants, knobs } = this.#cluster
    // Pub/sub relies on TCP, which neither repeats nor reorders.
    if (knobs.links.duplicate + knobs.links.overtake > 0) return
    const last = new Map<string, number>()
    for (const message of messages) {
      const [channel = '', number] = message.split(' ')
      if (!channel.startsWith('watch:')) continue
      invariants.counts.add('messages heard')
      if (Number(number) <= (last.get(channel) ?? 0))
        this.#violations.push(`message ${message} came after ${last.get(channel)}`)
      last.set(channel, Number(number))
    }
  }
}
