// Streams whose reader stays so far behind that it reads from disk. It must find every entry once, in order and
// unchanged, and trims what it has read.

import assert from 'node:assert/strict'
import { hash } from 'node:crypto'
import type { Client } from '../../../../src/client/index.ts'
import { entriesOf, type Plain } from '../../connection.ts'
import { awaitExtents } from '../../long-stream.ts'
import { KiB, PATIENCE_MS, type Stage, WRITE_MS } from '../stage.ts'
import type { Workload } from '../workload.ts'

const PAGE = 20

export type Flow = {
  readonly entryBytes: number
  readonly restMs: number
  /** Entries that the reader stays behind. */
  readonly backlog: number
}

export class CheckedStream {
  added = 0
  readonly #client: Client
  readonly #key: string
  readonly #flow: Flow
  #read = 0
  #cursor = '0-0'

  constructor(client: Client, key: string, flow: Flow) {
    this.#client = client
    this.#key = key
    this.#flow = flow
  }

  async fill(): Promise<void> {
    while (this.added < this.#flow.backlog) await this.#append()
  }

  async awaitStored({ cluster }: Stage): Promise<void> {
    await awaitExtents(cluster, this.#key, 1)
  }

  async start(stage: Stage): Promise<void> {
    const { restMs, backlog } = this.#flow
    const key = this.#key
    await this.fill()
    await this.awaitStored(stage)
    stage.repeat(`XADD ${key}`, { restMs, limitMs: WRITE_MS }, () => this.#append())
    stage.repeat(`reading ${key}`, { restMs, limitMs: PATIENCE_MS }, async () => {
      if (this.added - this.#read < backlog + PAGE) return
      assert.equal(await this.#readPage(), PAGE)
      await this.#client.command('XTRIM', key, 'MINID', this.#cursor)
    })
  }

  /** Reads the backlog, and leaves it in the stream. */
  async check(): Promise<string> {
    while ((await this.#readPage()) > 0);
    assert.equal(this.#read, this.added, `${this.#key} had ${this.#read} of ${this.added} entries`)
    return `${this.added} entries in ${this.#key}`
  }

  #valueOf(number: number): string {
    return `${number} `.padEnd(this.#flow.entryBytes, hash('sha1', `${this.#key}${number}`))
  }

  async #append(): Promise<void> {
    await this.#client.command('XADD', this.#key, '*', 'v', this.#valueOf(this.added + 1))
    this.added += 1
  }

  async #readPage(): Promise<number> {
    const range = [this.#key, `(${this.#cursor}`, '+', 'COUNT', PAGE]
    const entries = entriesOf((await this.#client.command('XRANGE', ...range)) as Plain)
    for (const { id, value } of entries) {
      this.#read += 1
      this.#cursor = id
      const isRight = value === this.#valueOf(this.#read)
      assert.ok(isRight, `${id} is not entry ${this.#read} as written: ${value.slice(0, 20)}…`)
    }
    return entries.length
  }
}

export const extents: Workload = async (stage, { fixed, moving }, random) => {
  const client = await stage.connect()
  const flow = { entryBytes: 12 * KiB, restMs: 200, backlog: 80 }
  const streams = [random.pick(fixed), moving].map(
    tag => new CheckedStream(client, `${tag}long`, flow),
  )
  await Promise.all(streams.map(stream => stream.start(stage)))
  return async () => (await Promise.all(streams.map(stream => stream.check()))).join('; ')
}
