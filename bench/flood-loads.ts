// The loads of the phase `flood`: many clients at once against small nodes. Each counts its errors by their text.

import type { LocalCluster } from '../test/chaos/cluster.ts'
import { Connection, listOf, type Plain, Refused } from '../test/chaos/connection.ts'
import { UPLOADERS } from '../test/support/uploaders.ts'
import { MIB } from './history-plan.ts'
import { pause } from './processes.ts'

const VALUE = 'x'.repeat(10 * 1024)
const STREAMS = 100
const PIPELINE = 16
const PAGE = 100
const WITHIN_MS = 120_000
const RETRY_MS = 100

export class Flood {
  readonly errors = new Map<string, number>()
  readonly #cluster: LocalCluster
  /** A key of each shard. */
  readonly #tags: readonly string[]

  constructor(cluster: LocalCluster, tags: readonly string[]) {
    this.#cluster = cluster
    this.#tags = tags
  }

  #note(error: string): void {
    const text = error
      .replace(/^.*'maxmemory'\./, 'OOM')
      .replace(/\d+/g, 'N')
      .slice(0, 80)
    if (text !== '') this.errors.set(text, (this.errors.get(text) ?? 0) + 1)
  }

  /** Runs `count` clients, each with a key of its own and the node that leads it. */
  async #clients(
    name: string,
    count: number,
    run: (key: string, node: number) => Promise<void>,
  ): Promise<void> {
    const tags = this.#tags
    const leaders = await Promise.all(tags.map(tag => this.#cluster.leaderOf(tag)))
    const client = (_: unknown, i: number): Promise<void> =>
      run(`{${tags[i % tags.length]}}${name}${i}`, leaders[i % tags.length] as number).catch(
        error => this.#note(error.message),
      )
    await Promise.all(Array.from({ length: count }, client))
  }

  #overResp(
    name: string,
    count: number,
    run: (key: string, ask: (...words: (string | number)[]) => Promise<Plain>) => Promise<unknown>,
  ): Promise<void> {
    return this.#clients(name, count, async (key, node) => {
      const connection = await Connection.open(this.#cluster.respPort(node))
      const ask = async (...words: (string | number)[]): Promise<Plain> => {
        const reply = await connection.ask(words, WITHIN_MS)
        if (reply instanceof Refused) this.#note(reply.text)
        return reply
      }
      await run(key, ask).finally(() => connection.close())
    })
  }

  /** Offers `mib` to 100 streams. */
  append(mib: number): Promise<void> {
    return this.#overResp('stream', STREAMS, async (key, ask) => {
      for (let left = (mib * MIB) / STREAMS; left > 0; left -= PIPELINE * VALUE.length) {
        const replies = await Promise.all(
          Array.from({ length: PIPELINE }, () => ask('XADD', key, '*', 'v', VALUE)),
        )
        if (replies.some(reply => reply instanceof Refused)) await pause(RETRY_MS)
      }
    })
  }

  /** Reads those streams, all at once. */
  readBack(): Promise<void> {
    return this.#overResp('stream', STREAMS, async (key, ask) => {
      let left = Number(await ask('XLEN', key))
      for (let from = '-'; left > 0;) {
        const page = listOf(await ask('XRANGE', key, from, '+', 'COUNT', PAGE))
        if (page.length === 0) throw new Error('a stream was not read to its end')
        from = `(${listOf(page.at(-1))[0]}`
        left -= page.length
      }
    })
  }

  /** Fills the memory with lists. */
  fill(): Promise<void> {
    return this.#overResp('list', 30, async (key, ask) => {
      for (let refusals = 0; refusals < 10;) {
        if (!((await ask('RPUSH', key, VALUE, VALUE)) instanceof Refused)) continue
        refusals += 1
        await pause(RETRY_MS)
      }
    })
  }

  /** `count` clients send `bytes` each, at once. What they have added is deleted afterwards. */
  async upload(way: keyof typeof UPLOADERS, count: number, bytes: number): Promise<void> {
    const cluster = this.#cluster
    const value = 'x'.repeat(bytes)
    await this.#clients(way, count, async (key, node) => {
      const grpc = Number(cluster.grpcAddress(node).split(':')[1])
      const ports = { resp: cluster.respPort(node), http: cluster.httpPort(node), grpc }
      const { send, close } = await UPLOADERS[way](ports, key, value)
      this.#note(await send().finally(close))
    })
    await this.#overResp(way, count, (key, ask) => ask('DEL', key))
  }
}
