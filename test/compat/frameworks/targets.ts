// The servers that flows run against. Each starts when the first flow needs it, and all frameworks share it.

import {
  type ClusterOptions,
  LocalCluster,
  PATIENT,
  SENTINEL_PORT_OFFSET,
} from '../../chaos/cluster.ts'
import { Connection, listOf } from '../../chaos/connection.ts'
import { until } from '../../support/until.ts'
import { RedisServer } from '../conformance/server-target.ts'
import type { Framework, Mode } from './framework.ts'

/** Slotcast answers for any name. */
const MASTER = 'mymaster'
const LEADER_MS_MAX = 60_000

/** The flows keep all cores busy. An election is no part of them, and most frameworks pass its errors to the caller. */
const CLUSTERS = {
  node: { nodes: 1, settings: PATIENT, noSlots: true },
  // As in `slotcast dev`. Frameworks that ask for the other Sentinels learn of those ports.
  replicas: {
    nodes: 3,
    settings: { ...PATIENT, sentinel_port_offset: SENTINEL_PORT_OFFSET },
    noSlots: true,
  },
  cluster: { nodes: 3, settings: PATIENT },
} satisfies Record<string, ClusterOptions>

export type Target = {
  /** As `TARGETS` names it. */
  readonly name: string
  readonly server: 'redis' | keyof typeof CLUSTERS
  readonly mode: Mode
  readonly database: number
}

/** The real Redis is the control: a flow that fails there is wrong. */
export const TARGETS: readonly Target[] = [
  { name: 'redis', server: 'redis', mode: 'plain', database: 0 },
  { name: 'node', server: 'node', mode: 'plain', database: 0 },
  { name: 'replicas', server: 'replicas', mode: 'sentinel', database: 0 },
  { name: 'replicas-db1', server: 'replicas', mode: 'sentinel', database: 1 },
  { name: 'cluster', server: 'cluster', mode: 'cluster', database: 0 },
]

/** Where a program connects. In the mode `sentinel` the ports are those of the Sentinels. */
export type Address = {
  readonly mode: Mode
  readonly ports: readonly number[]
  readonly database: number
}

/**
 * What a program reads from its environment.
 * @param prefix belongs in the names of its queues and keys, since other programs use the same server
 */
export function environmentOf(address: Address, prefix: string): Record<string, string> {
  return {
    FLOW_MODE: address.mode,
    FLOW_ADDRESSES: address.ports.map(port => `127.0.0.1:${port}`).join(),
    FLOW_MASTER: MASTER,
    FLOW_DATABASE: String(address.database),
    FLOW_PREFIX: prefix,
  }
}

export class Servers {
  readonly #ports = new Map<Target['server'], Promise<readonly number[]>>()
  readonly #stops: (() => Promise<void>)[] = []

  /** Starts the server of `target` unless it runs. */
  async addressOf(target: Target, framework: Framework): Promise<Address> {
    const { server, mode, database } = target
    const starting = this.#ports.get(server) ?? this.#start(server)
    this.#ports.set(server, starting)
    const ports = await starting
    if (framework.modes.includes(mode)) return { mode, ports, database }
    return { mode: 'plain', ports: [await leaderAmong(ports)], database }
  }

  async stop(): Promise<void> {
    await Promise.allSettled(this.#ports.values())
    await Promise.all(this.#stops.map(stop => stop()))
  }

  async #start(server: Target['server']): Promise<readonly number[]> {
    if (server === 'redis') {
      const redis = await RedisServer.start()
      this.#stops.push(() => redis.stop())
      return [redis.port]
    }
    const ready = Promise.withResolvers<LocalCluster>()
    const released = Promise.withResolvers<void>()
    const ended = LocalCluster.run(CLUSTERS[server], async cluster => {
      if (server === 'cluster') await cluster.awaitHome()
      ready.resolve(cluster)
      await released.promise
      checkHealth(cluster)
    })
    ended.catch(ready.reject)
    const cluster = await ready.promise
    this.#stops.push(() => {
      released.resolve()
      return ended
    })
    return cluster.nodes.map(({ number }) => cluster.respPort(number))
  }
}

/** A follower that stopped, for example over a different checksum, fails no flow. */
function checkHealth(cluster: LocalCluster): void {
  const ended = cluster.nodes.find(({ isRunning }) => !isRunning)
  if (ended !== undefined) throw new Error(`n${ended.number} has ended`)
}

async function leaderAmong([port = 0]: readonly number[]): Promise<number> {
  const connection = await Connection.open(port)
  let leader = 0
  const isKnown = async () => {
    const address = await connection.ask(['SENTINEL', 'GET-MASTER-ADDR-BY-NAME', MASTER])
    leader = Number(listOf(address)[1])
    return leader > 0
  }
  await until(isKnown, 'a leader', LEADER_MS_MAX, 50).finally(() => connection.close())
  return leader
}
