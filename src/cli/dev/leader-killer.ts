// Kills the leader of a shard in a test's cluster, and waits for the next one.

import { setTimeout as sleep } from 'node:timers/promises'
import type { TestNode } from '../../testing/protocol.ts'
import type { Supervisor } from './supervisor.ts'
import type { TestOptions } from './test-requests.ts'

type Topology = {
  readonly shards: readonly {
    readonly leader: number
    readonly ranges: readonly { readonly first: number; readonly last: number }[]
  }[]
}

const POLL_MS = 25
const REQUEST_MS = 2000

export class LeaderKiller {
  readonly #supervisor: Supervisor
  readonly #nodes: readonly TestNode[]
  readonly #options: TestOptions

  constructor(supervisor: Supervisor, nodes: readonly TestNode[], options: TestOptions) {
    this.#supervisor = supervisor
    this.#nodes = nodes
    this.#options = options
  }

  /** @returns the node that led the shard of `slot`, once that shard has a leader again */
  async kill(slot: number): Promise<TestNode> {
    const deadline = performance.now() + this.#options.timeoutMs
    // Killing a second node while one is down would leave no majority.
    const leader = await poll(deadline, 'the nodes are not all ready', async () => {
      const answers = await Promise.all(this.#nodes.map(node => this.#get(node, '/readyz')))
      return answers.includes(null) ? undefined : this.#leaderOf(slot)
    })
    await this.#supervisor.kill(leader.name)
    await poll(deadline, 'no new leader was elected', () => this.#leaderOf(slot))
    return leader
  }

  /** The node that itself says that it leads the shard of `slot`. */
  async #leaderOf(slot: number): Promise<TestNode | undefined> {
    const answers = await Promise.all(this.#nodes.map(node => this.#get(node, '/v1/topology')))
    return this.#nodes.find(({ name }, i) => {
      const { shards }: Topology = JSON.parse(answers[i] ?? '{ "shards": [] }')
      const shard = shards.find(({ ranges }) =>
        ranges.some(({ first, last }) => first <= slot && slot <= last),
      )
      return `n${shard?.leader}` === name
    })
  }

  /** @returns null: the node is down, or not ready */
  async #get({ httpUrl }: TestNode, path: string): Promise<string | null> {
    const { password } = this.#options
    const login = Buffer.from(`default:${password}`).toString('base64')
    const response = await fetch(httpUrl + path, {
      headers: password === null ? {} : { authorization: `Basic ${login}` },
      signal: AbortSignal.timeout(REQUEST_MS),
    }).catch(() => null)
    const text = (await response?.text().catch(() => null)) ?? null
    if (response?.status === 401 || response?.status === 403)
      throw new Error(`the user default must keep the password of the cluster's start: ${text}`)
    return response?.ok ? text : null
  }
}

async function poll<T>(
  deadline: number,
  why: string,
  find: () => Promise<T | undefined>,
): Promise<T> {
  while (performance.now() < deadline) {
    const found = await find()
    if (found !== undefined) return found
    await sleep(POLL_MS)
  }
  throw new Error(why)
}
