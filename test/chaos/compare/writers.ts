// The workload, and the one rule by which the clients of every system retry.
//
// Each writer has one write in flight, and repeats it under the same ID until it is acknowledged. It follows a
// redirect at once. After any other failure it waits a moment, and connects to another server.

import { setTimeout as sleep } from 'node:timers/promises'
import { type Client, type Deployment, Redirect, type Roles } from './system.ts'

export const WRITERS = 10
/** A writer begins at most one write in this time, and does not catch up after an outage. */
export const WRITE_EVERY_MS = 20
const RETRY_MS = 50

export class Writers {
  /** The time of each acknowledgement by the ID of its write, in the order of time. */
  readonly acknowledged = new Map<string, number>()
  /** Including retries. */
  attempts = 0
  readonly #deployment: Pick<Deployment, 'connect'>
  /** The servers that hold the stream. */
  readonly #servers: readonly number[]
  readonly #running: Promise<void>[]
  #isStopped = false

  /** All writers begin at the primary. */
  constructor(deployment: Pick<Deployment, 'connect'>, { primary, replicas }: Roles) {
    this.#deployment = deployment
    this.#servers = [primary, ...replicas]
    this.#running = Array.from({ length: WRITERS }, (_, i) => this.#run(i, primary))
  }

  /** Waits for the attempts in flight. Writes that were never acknowledged may be stored or not. */
  async stop(): Promise<void> {
    this.#isStopped = true
    await Promise.all(this.#running)
  }

  async #run(index: number, first: number): Promise<void> {
    const writer = `w${index}`
    let server = first
    let client: Client | null = null
    let sequence = 1
    let wasRedirected = false
    await sleep((index * WRITE_EVERY_MS) / WRITERS)
    while (!this.#isStopped) {
      const id = `${writer}-${sequence}`
      const began = performance.now()
      try {
        client ??= await this.#deployment.connect(server)
        this.attempts += 1
        await client.append({ writer, id })
        this.acknowledged.set(id, performance.now())
        sequence += 1
        wasRedirected = false
        await sleep(Math.max(0, began + WRITE_EVERY_MS - performance.now()))
      } catch (error) {
        client?.close()
        client = null
        const isRedirect = error instanceof Redirect
        server = isRedirect ? error.server : this.#anyBut(server)
        // Two servers may redirect to each other.
        if (!isRedirect || wasRedirected) await sleep(RETRY_MS)
        wasRedirected = isRedirect
      }
    }
    client?.close()
  }

  /** In a fixed order, a server that redirects to a dead primary could hide the one behind it forever. */
  #anyBut(server: number): number {
    const others = this.#servers.filter(other => other !== server)
    return others[Math.floor(Math.random() * others.length)] ?? server
  }
}
