// A client with a cache at one node. It keeps what it has read until the node invalidates it or the connection ends.

import type { NodeId } from '../../src/base/types.ts'
import { listOf, type Plain, Refused, textOf } from './plain.ts'
import { RedisClient } from './redis-client.ts'
import type { Scenario } from './scenario.ts'

const SCRIPT = "return redis.call('GET', KEYS[1])"

export const WAYS = ['command', 'transaction', 'script'] as const
export type Way = (typeof WAYS)[number]

export class CachingClient {
  readonly node: NodeId
  readonly cache = new Map<string, Plain>()
  /** How often the node has invalidated all keys. */
  flushes = 0
  readonly #client: RedisClient
  /** For each missing reply, the key whose value it brings, or null. */
  readonly #awaited: (string | null)[] = []
  /** Commands of the setup that have not succeeded. A node that has just started refuses them. */
  #setupLeft: number

  /** @param setup commands after HELLO, with CLIENT TRACKING among them */
  constructor(scenario: Scenario, node: NodeId, setup: readonly string[]) {
    this.node = node
    this.#client = new RedisClient(scenario, node, {
      reply: reply => this.#answered(reply),
      push: message => this.#invalidate(listOf(message)[1] ?? null),
    })
    this.#setupLeft = 1 + setup.length
    this.#send(null, 'HELLO 3', ...setup)
  }

  get isConnected(): boolean {
    return this.#client.isAlive && !this.#client.isClosed && !(this.isIdle && this.#setupLeft > 0)
  }

  get isIdle(): boolean {
    return this.#awaited.length === 0
  }

  read(key: string, way: Way = 'command'): void {
    if (way === 'command') this.#send(key, `GET ${key}`)
    else if (way === 'script') this.#send(key, ['EVAL_RO', SCRIPT, '1', key])
    else this.#send(key, 'MULTI', `PTTL ${key}`, `GET ${key}`, 'EXEC')
  }

  #send(key: string | null, ...commands: readonly (string | readonly string[])[]): void {
    this.#awaited.push(...commands.map((_, i) => (i === commands.length - 1 ? key : null)))
    this.#client.send(...commands)
  }

  #answered(reply: Plain): void {
    const key = this.#awaited.shift() ?? null
    if (reply instanceof Refused) return
    if (this.#setupLeft > 0) this.#setupLeft -= 1
    else if (key !== null) this.cache.set(key, Array.isArray(reply) ? reply.at(-1) : reply)
  }

  #invalidate(keys: Plain): void {
    for (const key of listOf(keys)) this.cache.delete(textOf(key))
    if (keys !== null) return
    this.cache.clear()
    this.flushes += 1
  }
}
