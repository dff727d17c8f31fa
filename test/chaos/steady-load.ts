// Applications that must not notice a change of the cluster: writers, group consumers and sharded subscribers, with
// the TypeScript client and with ioredis. Neither has a retry of ours around it.

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { Cluster } from 'ioredis'
import { type Client, connect, InDoubtError } from '../../src/client/index.ts'
import { until } from '../support/until.ts'

const GROUP = 'workers'
/** Between two publications, unless the writers are slower. */
const PUBLISH_MS = 50
const BLOCK_MS = 500
const DRAIN_MS = 60_000

type Append = (stream: string, value: string) => Promise<unknown>
type Read = [stream: string, entries: [id: string, fields: string[]][]][] | null

export class SteadyLoad {
  readonly #client: Client
  readonly #ports: readonly number[]
  readonly #pauseMs: number
  readonly #redis: Cluster[] = []
  /** How many entries each stream has acknowledged. Their values count from 0. */
  readonly #written = new Map<string, number>()
  readonly #delivered = new Map<string, number[]>()
  /** By subscriber and channel: the last number that was heard. */
  readonly #heard = new Map<string, number>()
  readonly #errors: string[] = []
  readonly #writers: Promise<void>[] = []
  readonly #stop = new AbortController()
  /** Of all writes, in ms. */
  readonly latencies: number[] = []
  #published = 0
  #isWriting = true
  /**
   * A node may be killed, and its last replies are lost with it. Then a publication is in doubt. ioredis repeats its
   * commands, so its writers use IDMP and its consumers also read what is pending for them.
   */
  expectsKill = false

  private constructor(client: Client, ports: readonly number[], pauseMs: number) {
    this.#pauseMs = pauseMs
    this.#client = client
    this.#ports = ports
  }

  /**
   * @param tags    each has two streams and a channel in its slot
   * @param pauseMs between two writes of one writer
   */
  static async start(
    seeds: readonly string[],
    respPorts: readonly number[],
    tags: readonly string[],
    pauseMs: number,
  ): Promise<SteadyLoad> {
    const load = new SteadyLoad(await connect({ seeds }), respPorts, pauseMs)
    await load.#startOwn(tags.map(tag => `{${tag}}:own`))
    await load.#startRedis(tags.map(tag => `{${tag}}:redis`))
    await load.#startChannels(tags.map(tag => `{${tag}}:news`))
    return load
  }

  /** Waits until every writer, consumer and subscriber has got on. */
  async goesOn(): Promise<void> {
    const written = [...this.#written]
    const published = this.#published
    const behind = (): string[] => [
      ...written.filter(([key, count]) => this.#written.get(key) === count).map(([key]) => key),
      ...written
        .filter(([key, count]) => (this.#delivered.get(key)?.at(-1) ?? 0) < count)
        .map(([key]) => `consumer of ${key}`),
      ...[...this.#heard].filter(([, number]) => number <= published).map(([name]) => name),
    ]
    const isOver = (): boolean => this.#errors.length > 0 || behind().length === 0
    await until(isOver, 'progress', DRAIN_MS).catch(() => assert.fail(`stuck: ${behind()}`))
    assert.deepEqual(this.#errors, [])
  }

  /** Ends the writers. Each entry must be stored, delivered and acknowledged once. */
  async verify(): Promise<void> {
    this.#isWriting = false
    await Promise.all(this.#writers)
    assert.deepEqual(this.#errors, [])
    for (const [stream, count] of this.#written) {
      const entries = await this.#client.streams.range(stream, '-', '+')
      const stored = entries.map(entry => Number(entry.get('n')))
      assertCounts(stored, count, `stored in ${stream}`)
      const delivered = this.#delivered.get(stream) ?? []
      await until(() => delivered.at(-1) === count - 1, `the last of ${stream}`, DRAIN_MS)
      assertCounts(delivered, count, `delivered from ${stream}`)
      const isSettled = async () => (await this.#client.groups.pending(stream, GROUP)).length === 0
      await until(isSettled, `acknowledgements of ${stream}`, DRAIN_MS)
    }
    assert.deepEqual(this.#errors, [])
  }

  async close(): Promise<void> {
    this.#isWriting = false
    this.#stop.abort()
    for (const redis of this.#redis) redis.disconnect()
    await this.#client.close()
  }

  async #startOwn(streams: readonly string[]): Promise<void> {
    const client = this.#client
    for (const stream of streams)
      await this.#startWriter(stream, (key, n) => client.streams.append(key, { n }))
    const { signal } = this.#stop
    void this.#guard('consumer', async () => {
      for await (const each of client.consume({ group: GROUP, consumer: 'c', streams, signal })) {
        this.#delivered.get(each.stream)?.push(Number(each.entry.get('n')))
        void this.#guard('ack', () => each.ack())
      }
    })
  }

  async #startRedis(streams: readonly string[]): Promise<void> {
    const writer = this.#connectRedis()
    for (const stream of streams) {
      await this.#startWriter(stream, (key, n) =>
        writer.xadd(key, ...(this.expectsKill ? ['IDMP', 'w', n] : []), '*', 'n', n),
      )
      const reader = this.#connectRedis()
      const read = async (from: string) => {
        const words = ['GROUP', GROUP, 'c', 'BLOCK', BLOCK_MS, 'STREAMS', stream, from] as const
        return ((await reader.xreadgroup(...words)) as Read)?.[0]?.[1] ?? []
      }
      void this.#guard(`consumer of ${stream}`, async () => {
        while (!this.#stop.signal.aborted) {
          const fresh = await read('>')
          const entries = this.expectsKill ? await read('0') : fresh
          for (const [, fields] of entries) this.#delivered.get(stream)?.push(Number(fields[1]))
          if (entries.length > 0) await reader.xack(stream, GROUP, ...entries.map(([id]) => id))
        }
      })
    }
  }

  async #startWriter(stream: string, append: Append): Promise<void> {
    await this.#client.command('XGROUP', 'CREATE', stream, GROUP, '0', 'MKSTREAM')
    this.#written.set(stream, 0)
    this.#delivered.set(stream, [])
    const write = async (): Promise<void> => {
      for (let n = 0; this.#isWriting; n += 1) {
        const since = performance.now()
        await append(stream, String(n))
        this.latencies.push(performance.now() - since)
        this.#written.set(stream, n + 1)
        await sleep(this.#pauseMs)
      }
    }
    this.#writers.push(this.#guard(`writer of ${stream}`, write))
  }

  /** Messages are not stored, so some are missed while a channel moves. None may come twice or out of order. */
  async #startChannels(channels: readonly string[]): Promise<void> {
    const subscription = this.#client.subscribe({ sharded: channels, signal: this.#stop.signal })
    void this.#guard('subscriber', async () => {
      for await (const event of subscription)
        if (event.type === 'message') this.#hear(`client ${event.channel}`, event.text)
    })
    const redis = this.#connectRedis(true)
    redis.on('smessage', (channel: string, text: string) => this.#hear(`ioredis ${channel}`, text))
    for (const channel of channels) {
      await redis.ssubscribe(channel)
      this.#heard.set(`client ${channel}`, 0).set(`ioredis ${channel}`, 0)
    }
    const publish = (channel: string) =>
      this.#client.publish(channel, this.#published, { sharded: true }).catch(error => {
        if (!(this.expectsKill && error instanceof InDoubtError)) throw error
      })
    const publishAll = async (): Promise<void> => {
      while (this.#isWriting) {
        this.#published += 1
        await Promise.all([...channels.map(publish), sleep(Math.max(PUBLISH_MS, this.#pauseMs))])
      }
    }
    this.#writers.push(this.#guard('publisher', publishAll))
  }

  #hear(name: string, text: string): void {
    const last = this.#heard.get(name) ?? 0
    if (Number(text) <= last) this.#errors.push(`${name}: ${text} after ${last}`)
    this.#heard.set(name, Number(text))
  }

  #connectRedis(shardedSubscribers = false): Cluster {
    const nodes = this.#ports.map(port => ({ host: '127.0.0.1', port }))
    const redis = new Cluster(nodes, { shardedSubscribers })
    // These are events of connections. Errors of commands reject their promises.
    redis.on('error', () => {})
    this.#redis.push(redis)
    return redis
  }

  async #guard(who: string, work: () => Promise<unknown>): Promise<void> {
    try {
      await work()
    } catch (error) {
      this.#errors.push(`${who}: ${error}`)
    }
  }
}

/** `numbers` must be 0, 1, … up to `count` - 1. */
function assertCounts(numbers: readonly number[], count: number, what: string): void {
  const wrong = numbers.findIndex((number, i) => number !== i)
  assert.equal(wrong, -1, `${what}: ${numbers[wrong]} in the place of ${wrong}`)
  assert.equal(numbers.length, count, what)
}
