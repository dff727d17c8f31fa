// A cluster, a client and a browser that the tests of one file share.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { after, before } from 'node:test'
import type { Browser, BrowserContextOptions, Page } from 'playwright-core'
import { type Client, connect } from '../../src/client/index.ts'
import { type ClusterOptions, LocalCluster } from '../chaos/cluster.ts'
import { Connection, type Plain, Refused } from '../chaos/connection.ts'
import { until } from '../support/until.ts'
import { launch, needsChromium, PATIENCE_MS, visit } from './browser.ts'

const ROOT = join(import.meta.dirname, '../..')

export class Stage {
  readonly cluster: LocalCluster
  readonly client: Client
  readonly browser: Browser

  private constructor(cluster: LocalCluster, client: Client, browser: Browser) {
    this.cluster = cluster
    this.client = client
    this.browser = browser
  }

  static run(story: (stage: Stage) => Promise<void>, options: ClusterOptions = {}): Promise<void> {
    return LocalCluster.run(options, async cluster => {
      await using browser = await launch()
      const seeds = cluster.nodes.map(({ number }) => cluster.grpcAddress(number))
      const client = await connect({ seeds, connectMs: PATIENCE_MS, deadlineMs: PATIENCE_MS })
      try {
        await story(new Stage(cluster, client, browser))
      } finally {
        await client.close()
      }
    })
  }

  /** Runs a stage from before the first test of the file until after the last, unless all of them are skipped. */
  static shared(
    prepare: (stage: Stage) => Promise<void> = async () => {},
    skip: string | false = false,
  ): () => Stage {
    const ready = Promise.withResolvers<void>()
    const over = Promise.withResolvers<void>()
    let shared: Stage
    let ended: Promise<void> | undefined
    before(async () => {
      if (skip || needsChromium.skip) return
      ended = Stage.run(async stage => {
        shared = stage
        await prepare(stage)
        ready.resolve()
        await over.promise
      })
      await Promise.race([ready.promise, ended])
    })
    after(() => {
      over.resolve()
      return ended
    })
    return () => shared
  }

  url(path = '', node = 1): string {
    return `http://127.0.0.1:${this.cluster.httpPort(node)}/#/${path}`
  }

  /** Shows a page of n1. */
  visit(
    path: string,
    story: (page: Page) => Promise<void>,
    options?: BrowserContextOptions,
  ): Promise<void> {
    return visit(this.browser, this.url(path), story, options)
  }

  /** Sends a command to one node. */
  async ask(node: number, ...args: (string | number)[]): Promise<Plain> {
    const connection = await Connection.open(this.cluster.respPort(node))
    try {
      return await connection.ask(args, PATIENCE_MS)
    } finally {
      connection.close()
    }
  }

  /** Sends a command to the leader of `key`, and again if the leader has changed meanwhile. Arguments and replies are latin1. */
  async askFor(key: string, ...args: (string | number)[]): Promise<Plain> {
    let reply: Plain = null
    const hasReachedLeader = async (): Promise<boolean> => {
      reply = await this.ask(await this.cluster.leaderOf(key), ...args)
      return !(reply instanceof Refused && ['MOVED', 'CLUSTERDOWN'].includes(reply.word))
    }
    await until(hasReachedLeader, `the leader of ${key}`, PATIENCE_MS, 50)
    return reply
  }

  async configure(name: string, value: number): Promise<void> {
    for (const { number } of this.cluster.nodes)
      await this.ask(number, 'CONFIG', 'SET', name, value)
  }

  /** Sets or removes the password of `default`. Only one node has the change at first, so this waits for all. */
  async setPassword(password: string | null): Promise<void> {
    const rules = password === null ? ['nopass'] : ['resetpass', `>${password}`]
    await this.client.command('ACL', 'SETUSER', 'default', ...rules)
    for (const { number } of this.cluster.nodes) {
      const hasChanged = async (): Promise<boolean> => {
        const isRefused = (await this.ask(number, 'PING')) instanceof Refused
        return password === null ? !isRefused : isRefused
      }
      await until(hasChanged, `the password on n${number}`, PATIENCE_MS, 50)
    }
  }

  /** Starts examples/typescript/shop.ts, and waits until its workers run. The caller ends it. */
  async openShop(): Promise<ChildProcess> {
    const args = [
      '--conditions=slotcast-source',
      join(ROOT, 'examples/typescript/shop.ts'),
      this.cluster.grpcAddress(1),
    ]
    const shop = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] })
    await Promise.race([once(shop.stdout, 'data'), once(shop, 'exit')])
    if (shop.exitCode !== null) throw new Error('the shop has ended')
    return shop
  }
}
