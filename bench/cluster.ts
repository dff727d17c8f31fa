// Our own cluster as the benchmarks run it: `slotcast dev` with three nodes, in a directory of its own.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { flagsFor, machineMemory } from '../src/config/memory-plan.ts'
import { shardsAwayIn } from '../test/chaos/cluster.ts'
import { askAt } from '../test/chaos/connection.ts'
import { expectExit } from '../test/support/node-exits.ts'
import { freePortBase } from '../test/support/ports.ts'
import { PROGRAM } from '../test/support/program.ts'
import { until } from '../test/support/until.ts'
import { pause, Service } from './processes.ts'
import { ask } from './redis.ts'

/** For a `LocalCluster` whose nodes run as those of `npm start` do. */
export const AS_STARTED = { flags: flagsFor(machineMemory(), null) }
const READY_SECONDS = 60
const LEADER_ATTEMPTS = 50
export const NODES = 3

export type Leader = { readonly node: number; readonly resp: number; readonly grpc: number }

type Options = {
  /** Flags of the Node.js that runs the nodes. */
  readonly nodeOptions?: string
  /** The program, if it is not this build's compiled one. */
  readonly main?: string
  /** False: one shard with three replicas. */
  readonly hasSlots?: boolean
}

export class Cluster {
  readonly dataDir: string
  readonly portBase: number
  readonly #nodeOptions: string
  readonly #main: string
  readonly #hasSlots: boolean
  #service: Service

  private constructor(dataDir: string, portBase: number, options: Options) {
    this.dataDir = dataDir
    this.portBase = portBase
    this.#nodeOptions = options.nodeOptions ?? ''
    this.#main = options.main ?? PROGRAM
    this.#hasSlots = options.hasSlots ?? true
    this.#service = this.#start()
  }

  static async start(dataDir: string, options: Options = {}): Promise<Cluster> {
    const cluster = new Cluster(dataDir, await freePortBase(NODES), options)
    await cluster.#untilReady()
    await cluster.#untilHome()
    return cluster
  }

  /** A new shard may move to its home after a few seconds, and a load on its first leader would get MOVED. */
  async #untilHome(): Promise<void> {
    const isHome = async (): Promise<boolean> =>
      shardsAwayIn(await askAt(this.respPort(1), ['SLOTCAST', 'SHARDS'])).length === 0
    await until(isHome, 'each shard is led by its home', READY_SECONDS * 1_000, 200)
  }

  /** Seconds from the start of the processes to the line `ready`. */
  async startAgain(): Promise<number> {
    const from = performance.now()
    this.#service = this.#start()
    await this.#untilReady()
    return (performance.now() - from) / 1000
  }

  #start(): Service {
    const place = ['--data-dir', this.dataDir, '--port-base', String(this.portBase)]
    const args = [this.#main, 'dev', '--nodes', String(NODES), ...place, '--no-restart']
    if (!this.#hasSlots) args.push('--no-slots')
    const env =
      this.#nodeOptions === '' ? process.env : { ...process.env, NODE_OPTIONS: this.#nodeOptions }
    return new Service('slotcast', process.execPath, args, { env })
  }

  async #untilReady(): Promise<void> {
    await this.#service.until(() => /^ready/m.test(this.#service.output), READY_SECONDS)
  }

  /** Process ids of the nodes, n1 first. */
  pids(): number[] {
    return Array.from({ length: NODES }, (_, i) =>
      Number.parseInt(readFileSync(join(this.dataDir, `n${i + 1}`, 'node.pid'), 'utf8'), 10),
    )
  }

  grpcAddress(node: number): string {
    return `127.0.0.1:${this.portBase + 100 + node}`
  }

  respPort(node: number): number {
    return this.portBase + node
  }

  /** A node leads the shard of a key if it does not redirect a command for the key. Without slots, ROLE says so. */
  async leaderOf(key: string): Promise<Leader> {
    for (let attempt = 0; attempt < LEADER_ATTEMPTS; attempt += 1) {
      for (let node = 1; node <= NODES; node += 1) {
        const answer = await ask(this.respPort(node), this.#hasSlots ? ['EXISTS', key] : ['ROLE'])
        if (answer.startsWith(this.#hasSlots ? ':' : '*3\r\n$6\r\nmaster')) {
          return { node, resp: this.respPort(node), grpc: this.portBase + 100 + node }
        }
      }
      await pause(200)
    }
    throw new Error(`no leader for ${key}`)
  }

  /** A series of each node's own metrics, n1 first; asking resets the loop's delay. */
  async metric(series: string): Promise<number[]> {
    const found = (await this.metricLines()).map(lines =>
      lines.find(line => line.startsWith(series)),
    )
    return found.map(line => Number(line?.split(' ').at(-1) ?? Number.NaN))
  }

  metricLines(): Promise<string[][]> {
    const read = async (node: number): Promise<string[]> => {
      const response = await fetch(`http://127.0.0.1:${this.portBase + 300 + node}/metrics`)
      return (await response.text()).split('\n')
    }
    return Promise.all(Array.from({ length: NODES }, (_, i) => read(i + 1)))
  }

  /** The nodes hold still while another server has the machine; all at once, so that none misses another. */
  hold(): void {
    for (const pid of this.pids()) process.kill(pid, 'SIGSTOP')
  }

  release(): void {
    for (const pid of this.pids()) process.kill(pid, 'SIGCONT')
  }

  async kill(): Promise<void> {
    // `slotcast dev` fails when no node is left.
    expectExit(this.#service.child, 1)
    for (const pid of this.pids()) process.kill(pid, 'SIGKILL')
    await this.#service.ended
  }

  async stop(): Promise<void> {
    await this.#service.stop()
  }
}
