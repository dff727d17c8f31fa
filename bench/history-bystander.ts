// A paced writer in a process of its own, whose latency shows whether another load holds it up.

import { fork } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import type { LocalCluster } from '../test/chaos/cluster.ts'
import { STALL_MS } from './history-plan.ts'
import type { Task, Writes } from './paced-writers.ts'
import { quantileOf } from './statistics.ts'

const PER_SECOND = 100

export class Bystander {
  readonly #child = fork(join(import.meta.dirname, 'paced-writers.ts'))

  /** @param tag its keys are in the slot of this one */
  async start(cluster: LocalCluster, tag: string): Promise<void> {
    await this.#ask({
      seeds: cluster.nodes.map(({ number }) => cluster.grpcAddress(number)),
      respPorts: cluster.nodes.map(({ number }) => cluster.respPort(number)),
      tags: [tag],
      perSecond: PER_SECOND,
    })
  }

  /** Of the writes since the last call, in ms. */
  async p99(): Promise<number> {
    const { client, ioredis, errors } = await this.#ask('writes')
    if (errors.length > 0) throw new Error(errors[0])
    return quantileOf([...client, ...ioredis], 0.99)
  }

  stop(): void {
    this.#child.kill()
  }

  async #ask(message: Task | 'writes'): Promise<Writes> {
    this.#child.send(message)
    const [writes] = await once(this.#child, 'message', { signal: AbortSignal.timeout(STALL_MS) })
    return writes as Writes
  }
}
