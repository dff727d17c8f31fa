// `slotcast/testing`: a real cluster for the tests of an application.
/// <reference lib="esnext.disposable" preserve="true" />

import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { slotOf } from '../base/slot.ts'
import { type Client, connect } from '../client/client.ts'
import { UsageError } from '../client/errors.ts'
import type { ClientOptions } from '../client/options.ts'
import { type ClusterReport, DevProcess } from './dev-process.ts'
import { type PortReservation, reservePorts } from './ports.ts'

export type ClusterOptions = {
  /** Default: 3. */
  readonly nodes?: 1 | 3
  /** True: a Redis Cluster to Redis clients. False: a plain Redis, with Sentinels. Default: true for three nodes. */
  readonly slots?: boolean
  /** The password of the user `default`. Default: none. */
  readonly password?: string
  /** Settings, such as `{ SLOTCAST_NODE_LOG_LEVEL: 'debug' }`. Those of this process are not passed on. */
  readonly env?: Readonly<Record<string, string>>
  /** How long the start, and each `killLeader`, may take. Default: 30,000. */
  readonly timeoutMs?: number
}

export type TestNode = {
  /** `n1`. */
  readonly name: string
  /** With `port`, the address for Redis clients. */
  readonly host: string
  readonly port: number
  /** `host:port`. */
  readonly grpcAddress: string
  /** The console, the JSON API and the metrics, without a slash at the end. */
  readonly httpUrl: string
  readonly logFile: string
}

type Topology = {
  readonly shards: readonly {
    readonly leader: number
    readonly ranges: readonly { readonly first: number; readonly last: number }[]
  }[]
}

const OPTION_NAMES: readonly string[] = ['nodes', 'slots', 'password', 'env', 'timeoutMs']
const PASSWORD_VARIABLE = 'SLOTCAST_NODE_SECURITY_PASSWORD'
const TIMEOUT_MS = 30_000
/** The longest delay of a timer. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1
const POLL_MS = 25
const REQUEST_MS = 2000

/** Starts a cluster on free ports of 127.0.0.1, with its data in a temporary folder, and waits until it is ready. */
export async function startCluster(options: ClusterOptions = {}): Promise<TestCluster> {
  checkOptions(options)
  const { nodes = 3, slots = nodes > 1, password, env, timeoutMs = TIMEOUT_MS } = options
  const mode = slots ? ['--cluster'] : nodes > 1 ? ['--no-slots'] : []
  const ports = await reservePorts(nodes)
  const dev = new DevProcess(['--nodes', `${nodes}`, '--port-base', `${ports.base}`, ...mode], {
    ...env,
    ...(password === undefined ? {} : { [PASSWORD_VARIABLE]: password }),
  })
  try {
    return new TestCluster(dev, ports, await dev.ready(timeoutMs), options)
  } catch (error) {
    await dev.stop()
    ports.release()
    throw error
  }
}

function checkOptions(options: ClusterOptions): void {
  const refuse = (why: string): never => {
    throw new UsageError(`startCluster: ${why}`)
  }
  if (typeof options !== 'object' || options === null)
    refuse('options must be an object, such as { nodes: 1 }')
  const unknown = Object.keys(options).find(name => !OPTION_NAMES.includes(name))
  if (unknown !== undefined) refuse(`${unknown} is not an option; use ${OPTION_NAMES.join(', ')}`)
  const { nodes = 3, slots = true, password = '-', env = {}, timeoutMs = TIMEOUT_MS } = options
  if (nodes !== 1 && nodes !== 3) refuse('nodes must be the number 1 or 3')
  if (typeof slots !== 'boolean') refuse('slots must be true or false')
  if (typeof password !== 'string' || password === '') refuse('password must be a non-empty string')
  if (password !== password.trim()) refuse('password must not begin or end with whitespace')
  if (typeof env !== 'object') refuse('env must be an object of variables')
  if (Object.keys(env ?? {}).some(name => name.startsWith(PASSWORD_VARIABLE)))
    refuse('give the password in the option password, not in env')
  if (typeof timeoutMs !== 'number' || !(timeoutMs > 0 && timeoutMs <= TIMEOUT_MS_MAX))
    refuse(`timeoutMs must be a number from 1 to ${TIMEOUT_MS_MAX}`)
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
  readonly #ports: PortReservation
  readonly #options: ClusterOptions
  readonly #clients: Client[] = []
  #stopped: Promise<void> | null = null
  #lastKill: Promise<unknown> = Promise.resolve()

  /** Made by `startCluster`. */
  constructor(
    dev: DevProcess,
    ports: PortReservation,
    { dataDir, nodes }: ClusterReport,
    options: ClusterOptions,
  ) {
    this.#dev = dev
    this.#ports = ports
    this.#options = options
    this.dataDir = dataDir
    this.nodes = nodes.map(({ name, advertise }) => {
      const { hostname: host, port } = new URL(`redis://${advertise.resp}`)
      return {
        name,
        host,
        port: Number(port),
        grpcAddress: advertise.grpc,
        httpUrl: `http://${advertise.admin}`,
        logFile: join(dataDir, `${name}.log`),
      }
    })
    this.seeds = this.nodes.map(node => node.grpcAddress)
    const { password } = options
    const login = password === undefined ? '' : `default:${encodeURIComponent(password)}@`
    this.redisUrl = `redis://${login}${nodes[0]?.advertise.resp}`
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
  killLeader(key: string | Uint8Array): Promise<TestNode> {
    if (typeof key !== 'string' && !ArrayBuffer.isView(key))
      return Promise.reject(new UsageError('killLeader needs a key, as a string or bytes'))
    const slot = slotOf(typeof key === 'string' ? Buffer.from(key) : key)
    const kill = this.#lastKill.then(() => this.#kill(slot))
    this.#lastKill = kill.catch(() => {})
    return kill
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
    await Promise.allSettled(this.#clients.map(client => client.close()))
    await this.#dev.stop()
    // It is left if `slotcast dev` itself was killed.
    rmSync(this.dataDir, { recursive: true, force: true, maxRetries: 5 })
    this.#ports.release()
  }

  async #kill(slot: number): Promise<TestNode> {
    const deadline = performance.now() + (this.#options.timeoutMs ?? TIMEOUT_MS)
    // Killing a second node while one is down would leave no majority.
    const leader = await this.#poll(deadline, 'the nodes are not all ready', async () => {
      const answers = await Promise.all(this.nodes.map(node => this.#get(node, '/readyz')))
      return answers.includes(null) ? undefined : this.#leaderOf(slot)
    })
    const pidFile = join(this.dataDir, leader.name, 'node.pid')
    const pid = Number(readFileSync(pidFile, 'latin1'))
    // 0 would name this process and its whole group.
    if (!(pid > 0)) throw new Error(`killLeader: ${pidFile} does not name a process`)
    process.kill(pid, 'SIGKILL')
    await this.#poll(deadline, 'no new leader was elected', () => this.#leaderOf(slot))
    return leader
  }

  /** The node that itself says that it leads the shard of `slot`. */
  async #leaderOf(slot: number): Promise<TestNode | undefined> {
    const answers = await Promise.all(this.nodes.map(node => this.#get(node, '/v1/topology')))
    return this.nodes.find(({ name }, i) => {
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
      headers: password === undefined ? {} : { authorization: `Basic ${login}` },
      signal: AbortSignal.timeout(REQUEST_MS),
    }).catch(() => null)
    const text = (await response?.text().catch(() => null)) ?? null
    if (response?.status === 401 || response?.status === 403)
      throw new Error(`killLeader needs the user default, with startCluster's password: ${text}`)
    return response?.ok ? text : null
  }

  async #poll<T>(deadline: number, why: string, find: () => Promise<T | undefined>): Promise<T> {
    while (performance.now() < deadline) {
      this.#checkRunning()
      const found = await find()
      this.#checkRunning()
      if (found !== undefined) return found
      await sleep(POLL_MS)
    }
    throw new Error(`killLeader: ${why}:\n${this.#dev.output}`)
  }

  #checkRunning(): void {
    if (this.#stopped !== null) throw new UsageError('the cluster is stopped')
  }
}
