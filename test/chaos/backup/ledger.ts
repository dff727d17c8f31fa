// A load that notes when each write was acknowledged, and judges a restored cluster by that.

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Ask } from '../../compat/migrate/every-type.ts'
import { runLines, WITHIN_MS } from '../../support/backup/asking.ts'
import { DAY_MS } from '../../support/backup/samples.ts'
import { until } from '../../support/until.ts'
import { Client } from '../client.ts'
import type { LocalCluster } from '../cluster.ts'
import { entriesOf, fieldOf, listOf, type Plain, pendingOf, readEntriesOf } from '../connection.ts'

const PAUSE_MS = 25

type Words = readonly (string | number)[]
type Kind = {
  readonly write: (tag: string, n: number) => Words
  readonly read: (tag: string) => Words
}

const KINDS: readonly Kind[] = [
  {
    write: (tag, n) => ['XADD', `${tag}jobs`, '*', 'n', n],
    read: tag => ['XRANGE', `${tag}jobs`, '-', '+'],
  },
  {
    write: (tag, n) => ['XADD', `${tag}jobs`, 'DELAY', DAY_MS, '*', 'n', n],
    read: tag => ['XRANGE', `${tag}jobs:later`, '-', '+'],
  },
  { write: (tag, n) => ['RPUSH', `${tag}list`, n], read: tag => ['LRANGE', `${tag}list`, 0, -1] },
  { write: (tag, n) => ['HSET', `${tag}hash`, n, n], read: tag => ['HVALS', `${tag}hash`] },
  { write: (tag, n) => ['ZADD', `${tag}zset`, n, n], read: tag => ['ZRANGE', `${tag}zset`, 0, -1] },
]

/** When each thing that was sent was acknowledged, as a Unix time. Infinity: never. */
type Times = Map<string, number>

const before = (times: Times, time: number): string[] =>
  [...times].flatMap(([name, at]) => (at < time ? name : []))

/** One writer and consumer of the keys with one hash tag. */
class Account {
  readonly tag: string
  /** In which all writes were acknowledged. */
  rounds = 0
  readonly #client: Client
  readonly #written = KINDS.map((): Times => new Map())
  readonly #delivered: Times = new Map()
  readonly #settled: Times = new Map()

  constructor(cluster: LocalCluster, tag: string) {
    this.#client = new Client(cluster)
    this.tag = tag
  }

  async round(n: number): Promise<void> {
    const { tag } = this
    const jobs = `${tag}jobs`
    const times = []
    for (const [i, { write }] of KINDS.entries())
      times.push(await this.#note(this.#written[i] as Times, `${n}`, write(tag, n)))
    const reply = await this.#perform(['XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', jobs, '>'])
    for (const { id } of readEntriesOf(reply)) {
      this.#delivered.set(id, Date.now())
      if (this.#delivered.size % 2 === 0)
        await this.#note(this.#settled, id, ['XACK', jobs, 'g', id])
    }
    if (times.every(Number.isFinite)) this.rounds += 1
  }

  /** @returns the writes and the pending entries that had to be there */
  async judge(ask: Ask, time: number): Promise<readonly [number, number]> {
    const { tag } = this
    let writes = 0
    for (const [i, { read }] of KINDS.entries()) {
      const [words, times] = [read(tag), this.#written[i] as Times]
      const reply = await ask(...words)
      const found =
        words[0] === 'XRANGE'
          ? entriesOf(reply).map(({ value }) => value)
          : (listOf(reply) as string[])
      const due = before(times, time)
      assert.ok(due.length > 0)
      assert.deepEqual([...new Set(due).difference(new Set(found))], [], `lost in ${words[1]}`)
      assert.deepEqual(
        found.filter(n => !times.has(n)),
        [],
        `invented in ${words[1]}`,
      )
      assert.equal(new Set(found).size, found.length, `twice in ${words[1]}`)
      writes += due.length
    }
    const rows = pendingOf(await ask('XPENDING', `${tag}jobs`, 'g', '-', '+', 1_000_000))
    const pending = new Set(rows.map(({ id }) => id))
    const held = before(this.#delivered, time).filter(id => !this.#settled.has(id))
    assert.ok(held.length > 0)
    assert.deepEqual(
      held.filter(id => !pending.has(id)),
      [],
      `no longer pending in ${tag}`,
    )
    assert.deepEqual(
      before(this.#settled, time).filter(id => pending.has(id)),
      [],
      `pending again in ${tag}`,
    )
    assert.equal(fieldOf(await ask('XINFO', 'SETTINGS', `${tag}jobs`, 'g'), 'lease'), DAY_MS)
    const later = `${tag}jobs:later`
    assert.equal(fieldOf(await ask('XINFO', 'SETTINGS', later), 'ends'), await ask('XLEN', later))
    return [writes, held.length]
  }

  async #note(times: Times, name: string, args: Words): Promise<number> {
    times.set(name, Infinity)
    const at = (await this.#perform(args)) === null ? Infinity : Date.now()
    times.set(name, at)
    return at
  }

  /** Null: it may not have been done. */
  async #perform(args: Words): Promise<Plain> {
    const { outcome, reply } = await this.#client.perform({ args, key: this.tag })
    return outcome === 'ok' ? reply : null
  }
}

export class Ledger {
  readonly #cluster: LocalCluster
  readonly #accounts: readonly Account[]

  /** @param tags such as `{a}` */
  constructor(cluster: LocalCluster, tags: readonly string[]) {
    this.#cluster = cluster
    this.#accounts = tags.map(tag => new Account(cluster, tag))
  }

  /** It runs until the cluster is over. */
  async start(ask: Ask): Promise<void> {
    for (const account of this.#accounts) {
      const group = `${account.tag}jobs g`
      await runLines(
        ask,
        `XGROUP CREATE ${group} 0 MKSTREAM`,
        `XGROUP CFGSET ${group} LEASE ${DAY_MS}`,
      )
      void this.#run(account)
    }
  }

  /** Waits until all keys have got some more writes. */
  goesOn(): Promise<void> {
    const wanted = this.#accounts.map(({ rounds }) => rounds + 4)
    const holds = () => this.#accounts.every(({ rounds }, i) => rounds >= (wanted[i] as number))
    return until(holds, 'the load goes on', WITHIN_MS)
  }

  /** All that was acknowledged before `time` must be there, once. @returns one line about it */
  async judge(ask: Ask, time: number): Promise<string> {
    let [writes, pending] = [0, 0]
    for (const account of this.#accounts) {
      const counts = await account.judge(ask, time)
      writes += counts[0]
      pending += counts[1]
    }
    return `${writes} acknowledged writes and ${pending} pending entries are there`
  }

  async #run(account: Account): Promise<void> {
    for (let n = 0; !this.#cluster.isOver; n += 1) {
      await account.round(n)
      await sleep(PAUSE_MS)
    }
  }
}
