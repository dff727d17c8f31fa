// A FLUSHALL on all shards while pipelines write, and what a restore of the state before it must have.

import assert from 'node:assert/strict'
import type { Ask } from '../../compat/migrate/every-type.ts'
import { asking, WITHIN_MS } from '../../support/backup/asking.ts'
import { until } from '../../support/until.ts'
import type { LocalCluster } from '../cluster.ts'
import { Connection, listOf, Refused } from '../connection.ts'

const PIPELINE = 40

/** Stages of the story. */
const [BEFORE, DURING, AFTER, OVER] = [0, 1, 2, 3]

/** The stages in which it was sent and acknowledged. Its number is its value. */
type Write = { readonly sent: number; acknowledged: number }

export class Flush {
  readonly #cluster: LocalCluster
  readonly #writes: ReadonlyMap<string, Write[]>
  #stage = BEFORE

  /** @param tags one for each shard */
  constructor(cluster: LocalCluster, tags: readonly string[]) {
    this.#cluster = cluster
    this.#writes = new Map(tags.map(tag => [`${tag}flushed`, []]))
  }

  async run(): Promise<void> {
    const ask = asking(this.#cluster)
    const keys = [...this.#writes.keys()]
    for (const key of keys) await ask('SET', `${key}:mark`, 1)
    const writers = keys.map(key => this.#write(key))
    await this.#awaitWrites()
    this.#stage = DURING
    // A node flushes the shards that it leads, and a leader may change meanwhile.
    for (let left = keys; left.length > 0;) {
      const leaders = new Set(await Promise.all(left.map(key => this.#cluster.leaderOf(key))))
      await Promise.all([...leaders].map(node => this.#flush(node)))
      const marks = await Promise.all(left.map(key => ask('EXISTS', `${key}:mark`)))
      left = left.filter((_, i) => marks[i] === 1)
    }
    this.#stage = AFTER
    await this.#awaitWrites()
    this.#stage = OVER
    await Promise.all(writers)
  }

  /** @returns one line about it */
  async judge(ask: Ask): Promise<string> {
    const counts = { early: 0, late: 0, found: 0 }
    for (const [key, writes] of this.#writes) {
      const found = listOf(await ask('LRANGE', key, 0, -1)).map(Number)
      const present = new Set(found)
      const early = writes.flatMap(({ acknowledged }, n) => (acknowledged === BEFORE ? n : []))
      const late = writes.flatMap(({ sent }, n) => (sent === AFTER ? n : []))
      assert.deepEqual(
        early.filter(n => !present.has(n)),
        [],
        `lost in ${key}`,
      )
      assert.deepEqual(
        late.filter(n => present.has(n)),
        [],
        `from after the FLUSHALL in ${key}`,
      )
      assert.equal(present.size, found.length, `twice in ${key}`)
      counts.early += early.length
      counts.late += late.length
      counts.found += found.length
    }
    return `${counts.found} writes are there: all ${counts.early} from before the FLUSHALL, and none of ${counts.late} after it`
  }

  async #flush(node: number): Promise<void> {
    const connection = await Connection.open(this.#cluster.respPort(node))
    await connection.ask(['FLUSHALL'], WITHIN_MS)
    connection.close()
  }

  #awaitWrites(): Promise<void> {
    const isWithin = ({ sent, acknowledged }: Write) =>
      sent === this.#stage && acknowledged === sent
    const holds = () =>
      [...this.#writes.values()].every(all => all.filter(isWithin).length >= 3 * PIPELINE)
    return until(holds, 'writes on all shards', WITHIN_MS)
  }

  async #write(key: string): Promise<void> {
    const writes = this.#writes.get(key) as Write[]
    while (this.#stage !== OVER && !this.#cluster.isOver) {
      const connection = await Connection.open(
        this.#cluster.respPort(await this.#cluster.leaderOf(key)),
      )
      const keepOneOpen = async (): Promise<void> => {
        while (this.#stage !== OVER) {
          const write = { sent: this.#stage, acknowledged: OVER }
          const reply = await connection.ask(['RPUSH', key, writes.push(write) - 1], WITHIN_MS)
          if (reply instanceof Refused) return connection.close()
          write.acknowledged = this.#stage
        }
      }
      await Promise.allSettled(Array.from({ length: PIPELINE }, keepOneOpen))
      connection.close()
    }
  }
}
