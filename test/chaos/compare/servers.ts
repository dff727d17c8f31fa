// The processes of one cluster, with their ports, their data and the network between them. Nothing outlives a round.

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Service } from '../../../bench/processes.ts'
import { reservePorts } from '../../../src/cli/dev/free-ports.ts'
import { onUnexpectedExit } from '../../support/node-exits.ts'
import { Network } from './network.ts'

const WAIT_MS_MAX = 60_000
const POLL_MS = 50

/** How to start a server. It runs in a directory of its own, which has `files`. */
export type Launch = {
  readonly program: string
  readonly args: readonly string[]
  readonly files: Readonly<Record<string, string>>
  /** The ports at which other servers connect, each with the port at which the server listens. */
  readonly relays: readonly (readonly [port: number, ownPort: number])[]
}

export class Servers {
  /** From 1 up. */
  readonly numbers: readonly number[]
  readonly network = new Network(() => new Map([...this.#running].map(([n, { pid }]) => [n, pid])))
  readonly #base: number
  readonly #directory = mkdtempSync(join(tmpdir(), 'slotcast-compare-'))
  readonly #launches = new Map<number, Launch>()
  readonly #running = new Map<number, Service>()
  #crash: Error | null = null

  private constructor(count: number, base: number) {
    this.numbers = Array.from({ length: count }, (_, i) => i + 1)
    this.#base = base
  }

  /** Cleans up when `use` ends, or when this process exits before. */
  static async run<T>(count: number, use: (servers: Servers) => Promise<T>): Promise<T> {
    const ports = await reservePorts(count)
    const servers = new Servers(count, ports.base)
    const destroy = (): void => servers.#destroy()
    process.once('exit', destroy)
    try {
      const result = await use(servers)
      if (servers.#crash !== null) throw servers.#crash
      return result
    } finally {
      await Promise.all(servers.numbers.map(server => servers.kill(server)))
      process.off('exit', destroy)
      destroy()
      ports.release()
    }
  }

  /** Each server has five ports. Clients connect to the first. */
  port(server: number, index: 0 | 1 | 2 | 3 | 4 = 0): number {
    return this.#base + index * 100 + server
  }

  serverAt(port: number): number {
    return (port - this.#base) % 100
  }

  async launch(launchOf: (server: number) => Launch): Promise<void> {
    for (const server of this.numbers) {
      const launch = launchOf(server)
      this.#launches.set(server, launch)
      mkdirSync(this.#home(server))
      for (const [name, text] of Object.entries(launch.files))
        writeFileSync(join(this.#home(server), name), text)
      for (const [port, ownPort] of launch.relays) this.network.relay(server, port, ownPort)
      await this.start(server)
    }
  }

  async start(server: number): Promise<void> {
    const launch = this.#launches.get(server)
    if (launch === undefined) throw new Error(`there is no server ${server}`)
    const options = { cwd: this.#home(server) }
    const service = new Service(`server ${server}`, launch.program, launch.args, options)
    onUnexpectedExit(service.child, error => {
      this.#crash ??= error
    })
    this.#running.set(server, service)
    await this.network.admit(server)
  }

  async kill(server: number): Promise<void> {
    this.network.refuse(server)
    await this.#running.get(server)?.stop('SIGKILL')
    this.#running.delete(server)
  }

  signal(server: number, name: 'SIGSTOP' | 'SIGCONT'): void {
    this.#running.get(server)?.child.kill(name)
  }

  /** Repeats `attempt` until it does not throw. Gives up at once if a server has ended by itself. */
  async retry<T>(what: string, attempt: () => Promise<T>): Promise<T> {
    const end = performance.now() + WAIT_MS_MAX
    for (;;) {
      try {
        return await attempt()
      } catch (error) {
        for (const { name, child, args: output } of this.#running.values()) {
          const cause = child.exitCode ?? child.signalCode
          if (cause !== null) throw new Error(`${name} has ended (${cause}):\n${output}`)
        }
        if (performance.now() > end)
          throw new Error(`waited ${WAIT_MS_MAX / 1000} s for ${what}: ${(error as Error).message}`)
      }
      await sleep(POLL_MS)
    }
  }

  #home(server: number): string {
    return join(this.#directory, String(server))
  }

  #destroy(): void {
    for (const { child } of this.#running.values()) child.kill('SIGKILL')
    this.network.close()
    // A server may create a file until the signal reaches it.
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 5 })
  }
}
