// `slotcast/testing`: a real cluster for the tests of an application.
/// <reference lib="esnext.disposable" preserve="true" />

import { rmSync } from 'node:fs'
import { type Client, connect } from '../client/client.ts'
import { UsageError } from '../client/errors.ts'
import type { ClientOptions } from '../client/options.ts'
import { DevProcess } from './dev-process.ts'
import {
  type ClusterOptions,
  type Killed,
  type Started,
  type TestNode,
  TIMEOUT_MS,
} from './protocol.ts'

export type { ClusterOptions, TestNode }

/** Starts a cluster on free ports of 127.0.0.1, with its data in a temporary folder, and waits until it is ready. */
export async function startCluster(options: ClusterOptions = {}): Promise<TestCluster> {
  const dev = new DevProcess()
  try {
    return new TestCluster(dev, await dev.ask<Started>('startCluster', options), options)
  } catch (error) {
    await dev.stop()
    throw error
  }
}

export class TestCluster {
  /** The nodes. They also serve as the startup nodes of a Redis Cluster client, and without slots as the Sentinels. */
  readonly nodes: TestNode[]
  /** The gRPC addresses, for `connect({ seeds })`. */
  readonly seeds: string[]
  /** `redis://…` of the first node, with the password. */
  readonly redisUrl: string
  /** The directory with the nodes' data. It is deleted when the cluster stops. */
  readonly dataDir: string
  readonly #dev: DevProcess
  readonly #options: ClusterOptions
  readonly #clients: Client[] = []
  #stopped: Promise<void> | null = null

  /** Made by `startCluster`. */
  constructor(dev: DevProcess, started: Started, options: ClusterOptions) {
    this.#dev = dev
    this.#options = options
    this.nodes = started.nodes
    this.seeds = started.seeds
    this.redisUrl = started.redisUrl
    this.dataDir = started.dataDir
  }

  /** A client of this cluster. `stop` closes it. */
  async connect(options: Partial<ClientOptions> = {}): Promise<Client> {
    this.#checkRunning()
    const { password, timeoutMs: connectMs = TIMEOUT_MS } = this.#options
    const login = password === undefined ? {} : { password }
    const client = await connect({ seeds: this.seeds, connectMs, ...login, ...options })
    this.#clients.push(client)
    return client
  }

  /**
   * Kills the node that leads the shard of `key` with SIGKILL. It is started again a second later.
   *
   * @returns that node, once the shard has a leader again
   */
  async killLeader(key: string | Uint8Array): Promise<TestNode> {
    if (typeof key !== 'string' && !ArrayBuffer.isView(key))
      throw new UsageError('killLeader needs a key, as a string or bytes')
    this.#checkRunning()
    const request = { command: 'killLeader', keyBase64: Buffer.from(key).toString('base64') }
    const { node } = await this.#dev.ask<Killed>('killLeader', request)
    return this.nodes.find(({ name }) => name === node.name) ?? node
  }

  /** Closes the clients of `connect`, ends the nodes, and deletes their data. */
  stop(): Promise<void> {
    this.#stopped ??= this.#stop()
    return this.#stopped
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop()
  }

  async #stop(): Promise<void> {
    await Promise.allSettled(this.#clients.map(client => client.close({ flushMs: 0 })))
    await this.#dev.stop()
    // It is left if `slotcast dev` itself was killed.
    rmSync(this.dataDir, { recursive: true, force: true, maxRetries: 5 })
  }

  #checkRunning(): void {
    if (this.#stopped !== null) throw new UsageError('the cluster is stopped')
  }
}
