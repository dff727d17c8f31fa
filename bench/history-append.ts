// Fills one stream as fast as its leader takes it, and counts the errors.

import { randomBytes } from 'node:crypto'
import type { LocalCluster } from '../test/chaos/cluster.ts'
import { batchOf, STALL_MS, WINDOW } from './history-plan.ts'
import { command, Pipe } from './pipe.ts'
import { pause } from './processes.ts'

const ERRORS_MAX = 100
const RETRY_MS = 100

export class Appender {
  /** The first error of each batch that had one. A redirect is none. */
  readonly errors: string[] = []
  /** Of the stream, after the last `growTo`. */
  length = 0
  readonly #cluster: LocalCluster
  readonly #key: string
  readonly #batch: number
  readonly #commands: Buffer

  constructor(cluster: LocalCluster, key: string, valueBytes: number) {
    this.#cluster = cluster
    this.#key = key
    this.#batch = batchOf(valueBytes)
    const value = (): string => randomBytes(valueBytes).toString('base64').slice(0, valueBytes)
    this.#commands = Buffer.concat(
      Array.from({ length: this.#batch }, () => command('XADD', key, '*', 'v', value())),
    )
  }

  /** @returns entries a second */
  async growTo(length: number): Promise<number> {
    const from = performance.now()
    const before = this.length
    for (let attempt = 0; this.length < length; attempt += 1) {
      if (attempt > ERRORS_MAX || this.errors.length > ERRORS_MAX)
        throw new Error(`the stream stays at ${this.length} entries: ${this.errors.at(-1)}`)
      try {
        await this.#attempt(length)
      } catch (error) {
        const { message } = error as Error
        if (!message.startsWith('MOVED')) this.errors.push(message)
        await pause(RETRY_MS)
      }
    }
    return ((this.length - before) * 1000) / (performance.now() - from)
  }

  async #attempt(length: number): Promise<void> {
    const port = this.#cluster.respPort(await this.#cluster.leaderOf(this.#key))
    const pipes = await Promise.all(Array.from({ length: WINDOW }, () => Pipe.open(port, STALL_MS)))
    try {
      // Only the stream knows how much of a failed batch it took.
      this.length = Number((await (pipes[0] as Pipe).ask('XLEN', this.#key)).latin1Slice(1))
      let left = length - this.length
      const write = async (pipe: Pipe): Promise<void> => {
        while (left > 0) {
          const count = Math.min(left, this.#batch)
          left -= count
          const bytes = (this.#commands.length / this.#batch) * count
          await pipe.exchange(this.#commands.subarray(0, bytes), count)
          this.length += count
        }
      }
      await Promise.all(pipes.map(write))
    } finally {
      for (const pipe of pipes) pipe.close()
    }
  }
}
