// A connection that appends to one stream at its leader, with values that compress about 2:1.

import { randomBytes } from 'node:crypto'
import type { Cluster } from './cluster.ts'
import { command, Pipe } from './pipe.ts'

export const HEX_BYTES = 200
const ATTEMPTS = 3

export class StreamWriter {
  readonly #cluster: Cluster
  readonly #key: string
  /** The command up to its value. */
  readonly #head: string
  #pipe: Pipe | null = null

  /** @param trim the words of XADD between the key and the ID */
  constructor(cluster: Cluster, key: string, trim: readonly string[]) {
    this.#cluster = cluster
    this.#key = key
    const whole = command('XADD', key, ...trim, '*', 'v', 'x'.repeat(HEX_BYTES))
    this.#head = whole.latin1Slice(0, whole.length - HEX_BYTES - 2)
  }

  /** Sends them in one pipeline. */
  async add(count: number): Promise<void> {
    const digits = randomBytes((count * HEX_BYTES) / 2).toString('hex')
    let text = ''
    for (let at = 0; at < digits.length; at += HEX_BYTES)
      text += `${this.#head}${digits.slice(at, at + HEX_BYTES)}\r\n`
    await this.#exchange(Buffer.from(text, 'latin1'), count)
  }

  async length(): Promise<number> {
    return Number((await this.#exchange(command('XLEN', this.#key), 1)).latin1Slice(1))
  }

  close(): void {
    this.#pipe?.close()
    this.#pipe = null
  }

  async #exchange(bytes: Buffer, count: number): Promise<Buffer> {
    for (let attempt = 1; ; attempt += 1) {
      this.#pipe ??= await Pipe.open((await this.#cluster.leaderOf(this.#key)).resp)
      try {
        return await this.#pipe.exchange(bytes, count)
      } catch (error) {
        this.close()
        if (attempt === ATTEMPTS || !(error as Error).message.startsWith('MOVED')) throw error
      }
    }
  }
}
