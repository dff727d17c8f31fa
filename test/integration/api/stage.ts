// A cluster with users, as the tests of the JSON API see it: over HTTP, and with Redis commands to compare.

import assert from 'node:assert/strict'
import { after } from 'node:test'
import { LocalCluster } from '../../chaos/cluster.ts'
import { Connection, listOf, type Plain, Refused } from '../../chaos/connection.ts'
import { until } from '../../support/until.ts'
import { ApiClient, WAIT_MS } from './api-client.ts'

type Words = readonly (string | number)[]

const NOT_EXECUTED = /^(MOVED|CLUSTERDOWN|TRYAGAIN) /

class Stage {
  readonly cluster: LocalCluster
  readonly #connections = new Map<number, Connection>()
  readonly #opened: Connection[] = []

  constructor(cluster: LocalCluster) {
    this.cluster = cluster
  }

  /** Gives `default` its name as its password, on all nodes. */
  async lock(): Promise<void> {
    for (const { number } of this.cluster.nodes)
      this.#connections.set(number, await this.#open(number))
    await this.setUser('default', '+@all', '~*', '&*')
  }

  /** Makes a user whose password is its name, and waits until all nodes know it. */
  async setUser(name: string, ...rules: readonly string[]): Promise<void> {
    assert.equal(
      await this.on(1, 'ACL', 'SETUSER', name, 'reset', 'on', `>${name}`, ...rules),
      'OK',
    )
    const user = async (node: number) => JSON.stringify(await this.on(node, 'ACL', 'GETUSER', name))
    for (const node of this.#connections.keys())
      await until(
        async () => (await user(node)) === (await user(1)),
        `${name} on n${node}`,
        WAIT_MS,
      )
  }

  api(node = 1, user: string | null = 'default'): ApiClient {
    return new ApiClient(this.cluster.httpPort(node), user)
  }

  /** @param key latin1 */
  async leaderOf(key: string): Promise<number> {
    const reply = await this.on(1, 'EXISTS', key)
    return reply instanceof Refused ? this.cluster.nodeAt(Number(reply.text.split(':').at(-1))) : 1
  }

  /** A node that does not lead `key` (latin1). */
  async besides(key: string): Promise<number> {
    return ((await this.leaderOf(key)) % this.cluster.nodes.length) + 1
  }

  async apiBesides(key: string): Promise<ApiClient> {
    return this.api(await this.besides(key))
  }

  /** A further connection. */
  async connect(node: number): Promise<Connection> {
    const connection = await this.#open(node)
    assert.equal(await connection.ask(['AUTH', 'default']), 'OK')
    return connection
  }

  /** Runs a command on a node. Words and replies are latin1. */
  on(node: number, ...args: Words): Promise<Plain> {
    return (this.#connections.get(node) as Connection).ask(args, WAIT_MS)
  }

  /** Runs a command on the leader of its key. It must succeed. */
  async redis(...args: Words): Promise<Plain> {
    let node = this.cluster.nodes.find(({ isRunning }) => isRunning)?.number ?? 1
    let reply: Plain = null
    const isAnswered = async (): Promise<boolean> => {
      reply = await this.on(node, ...args)
      if (!(reply instanceof Refused)) return true
      assert.match(reply.text, NOT_EXECUTED, args.slice(0, 4).join(' '))
      const named =
        reply.word === 'MOVED' && this.cluster.nodeAt(Number(reply.text.split(':').at(-1)))
      if (named !== false && this.cluster.node(named).isRunning) node = named
      return false
    }
    if (!(await isAnswered())) await until(isAnswered, `a leader for ${args[0]}`, WAIT_MS)
    return reply
  }

  /** Runs many commands for `key` in a pipeline. Those that a change of leader has refused are sent again. */
  async pipeline(key: string, commands: readonly Words[]): Promise<void> {
    const node = await this.leaderOf(key)
    const replies = await Promise.all(commands.map(args => this.on(node, ...args)))
    for (const [i, reply] of replies.entries()) {
      if (!(reply instanceof Refused)) continue
      assert.match(reply.text, NOT_EXECUTED)
      await this.redis(...(commands[i] as Words))
    }
  }

  close(): void {
    for (const connection of this.#opened) connection.close()
  }

  async #open(node: number): Promise<Connection> {
    const connection = await Connection.open(this.cluster.respPort(node))
    this.#opened.push(connection)
    return connection
  }
}

const ready = Promise.withResolvers<Stage>()
const over = Promise.withResolvers<void>()
const running = LocalCluster.run({}, async cluster => {
  await cluster.awaitHome()
  const made = new Stage(cluster)
  await made.lock()
  ready.resolve(made)
  await over.promise
  made.close()
}).catch(error => {
  ready.reject(error)
  throw error
})
after(() => {
  over.resolve()
  return running
})

/** All tests of the process share it. */
export const stage = await ready.promise

export function rows(reply: Plain): (readonly Plain[])[] {
  return listOf(reply).map(listOf)
}

/** The fields of a map reply. */
export function named(reply: Plain | undefined): Record<string, Plain> {
  const items = listOf(reply ?? [])
  return Object.fromEntries(items.flatMap((item, i) => (i % 2 === 0 ? [[item, items[i + 1]]] : [])))
}

/** The IDs in the reply to a read of one stream. */
export function idsIn(reply: Plain): string[] {
  if (reply === null) return []
  return listOf(listOf(listOf(reply)[0] ?? [])[1] ?? []).map(row => String(listOf(row)[0]))
}

/** `1-0` to `count-0`. */
export function idsUpTo(count: number): string[] {
  return Array.from({ length: count }, (_, i) => `${i + 1}-0`)
}
