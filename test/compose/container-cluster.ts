// Three nodes in containers, started with testcontainers from the files in cluster/.
//
// Nodes reach each other on an internal network, and clients reach them through ports of 127.0.0.1. So a node that is
// taken off that network still has its clients, and believes for a while that it leads.

import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import {
  type ContainerRuntimeClient,
  GenericContainer,
  getContainerRuntimeClient,
  StartedNetwork,
  Wait,
} from 'testcontainers'
import { slotOf } from '../../src/base/slot.ts'
import type { LocalCluster } from '../chaos/cluster.ts'
import { askAt, Connection, listOf } from '../chaos/connection.ts'
import { LOGIN } from '../support/application-user.ts'
import { freePortBase } from '../support/ports.ts'
import { until } from '../support/until.ts'
import { assertNoExit } from './exits.ts'

export const NODES = [1, 2, 3] as const
const PASSWORD = 'for-this-test-only-0123456789abcdef'
const PEER_SECRET = 'for-this-test-only-'.repeat(3)
/** The files in cluster/ give a node this base + its number + one of the offsets. */
const CONTAINER_BASE = 7000
const RESP = 0
const GRPC = 100
const HTTP = 300
const READY_MS_MAX = 60_000
const ELECTION_MS_MAX = 20_000
const POLL_MS = 50

type EngineContainer = ReturnType<ContainerRuntimeClient['container']['getById']>
type EngineNetwork = ReturnType<ContainerRuntimeClient['network']['getById']>

/** All that the clients and the verdict of test/chaos use of a cluster. */
type UsedByChaos = Pick<LocalCluster, 'directory' | 'isOver' | 'respPort' | 'nodeAt'> & {
  readonly nodes: readonly { readonly number: number }[]
}

export type ContainerNode = {
  readonly number: number
  readonly container: EngineContainer
  /** The network between the nodes, and the node's name there. */
  readonly network: EngineNetwork
  readonly alias: string
}

/** The package publishes ports on all addresses of the host. */
class LoopbackContainer extends GenericContainer {
  protected override async beforeContainerCreated(): Promise<void> {
    for (const bindings of Object.values<{ HostIp?: string }[]>(this.hostConfig.PortBindings))
      for (const binding of bindings) binding.HostIp = '127.0.0.1'
  }
}

export class ContainerCluster {
  /** For the logs and the history of a run that failed. */
  readonly directory = mkdtempSync(join(tmpdir(), 'slotcast-containers-'))
  readonly nodes: ContainerNode[] = []
  readonly #base: number
  isOver = false

  private constructor(base: number) {
    this.#base = base
  }

  /** Starts a cluster, runs `scenario` on it, and removes it. */
  static async run(
    image: string,
    scenario: (cluster: ContainerCluster) => Promise<void>,
  ): Promise<void> {
    const client = await getContainerRuntimeClient()
    const name = `slotcast-peers-${randomUUID()}`
    const created = await client.network.create({ Name: name, Internal: true })
    await using network = new StartedNetwork(client, name, created)
    const cluster = new ContainerCluster(await freePortBase(NODES.length))
    try {
      for (const number of NODES) {
        const alias = `node-${number}`
        const started = await cluster.#define(image, number, network, alias).start()
        const container = client.container.getById(started.getId())
        cluster.nodes.push({ number, container, network: created, alias })
      }
      await cluster.awaitReady()
      await cluster.#setUsers()
      await scenario(cluster)
      assertNoExit(cluster.nodes.map(({ container }) => container.id))
    } catch (error) {
      cluster.#keepLogs()
      throw error
    } finally {
      cluster.isOver = true
      await Promise.all(cluster.nodes.map(node => node.container.remove({ force: true, v: true })))
    }
    rmSync(cluster.directory, { recursive: true })
  }

  #define(image: string, node: number, network: StartedNetwork, alias: string): GenericContainer {
    const ports = [RESP, GRPC, HTTP].map(offset => ({
      container: CONTAINER_BASE + offset + node,
      host: this.#base + offset + node,
    }))
    const httpPort = CONTAINER_BASE + HTTP + node
    const files = ['cluster/cluster.yaml', `cluster/node-${node}.yaml`]
    return (
      new LoopbackContainer(image)
        .withNetwork(network)
        .withNetworkAliases(alias)
        .withCommand(['node', ...files.flatMap(file => ['--config', file])])
        .withEnvironment({
          SLOTCAST_NODE_RESP_ADVERTISE: `127.0.0.1:${this.respPort(node)}`,
          SLOTCAST_NODE_GRPC_ADVERTISE: this.grpcAddress(node),
          SLOTCAST_NODE_SECURITY_OPEN: 'true',
          SLOTCAST_HEALTH_PORT: `${httpPort}`,
        })
        .withCopyContentToContainer([
          { content: PASSWORD, target: '/etc/slotcast/password' },
          { content: PEER_SECRET, target: '/etc/slotcast/peer-secret' },
        ])
        .withExposedPorts(...ports)
        // One node alone is alive, but not ready.
        .withWaitStrategy(Wait.forHttp('/healthz', httpPort))
    )
  }

  /** The example programs log in as a user. The clients of test/chaos cannot, so `default` loses its password. */
  async #setUsers(): Promise<void> {
    const { SLOTCAST_USER: user, SLOTCAST_PASSWORD: password } = LOGIN
    const connections = await Promise.all(NODES.map(node => Connection.open(this.respPort(node))))
    for (const connection of connections)
      assert.equal(await connection.ask(['AUTH', PASSWORD]), 'OK')
    // A node answers once it has the change itself.
    for (const connection of connections) {
      const rules = ['on', `>${password}`, '~*', '&*', '+@all']
      assert.equal(await connection.ask(['ACL', 'SETUSER', user, ...rules]), 'OK')
      assert.equal(await connection.ask(['ACL', 'SETUSER', 'default', 'nopass']), 'OK')
      connection.close()
    }
  }

  /** For the clients and the verdict of test/chaos. */
  get asLocal(): LocalCluster {
    return this as UsedByChaos as LocalCluster
  }

  respPort(node: number): number {
    return this.#base + RESP + node
  }

  grpcAddress(node: number): string {
    return `127.0.0.1:${this.#base + GRPC + node}`
  }

  nodeAt(port: number): number {
    return (port - this.#base) % 100
  }

  /** The node that leads the shard of `key`, as node `asked` knows it. 0: none, or no answer. */
  async #leaderOf(key: string, asked: number): Promise<number> {
    const slot = slotOf(Buffer.from(key))
    const slots = await askAt(this.respPort(asked), ['CLUSTER', 'SLOTS']).catch(() => null)
    const range = listOf(slots)
      .map(listOf)
      .find(([first, last]) => Number(first) <= slot && slot <= Number(last))
    const port = Number(listOf(range?.[2])[1])
    return port > 0 ? this.nodeAt(port) : 0
  }

  /** Whether the node answers a health check with 200. */
  async passes(node: number, check: 'healthz' | 'readyz'): Promise<boolean> {
    const url = `http://127.0.0.1:${this.#base + HTTP + node}/${check}`
    const response = await fetch(url, { signal: AbortSignal.timeout(2_000) }).catch(() => null)
    await response?.body?.cancel()
    return response?.status === 200
  }

  async awaitReady(): Promise<void> {
    for (const node of NODES)
      await until(() => this.passes(node, 'readyz'), `n${node} is ready`, READY_MS_MAX, POLL_MS)
  }

  /** Waits until all of `asked` name the same one of them as the leader of `key`. */
  async awaitLeader(key: string, asked: readonly number[] = NODES): Promise<ContainerNode> {
    let leader = 0
    const isAgreed = async (): Promise<boolean> => {
      const named = await Promise.all(asked.map(node => this.#leaderOf(key, node)))
      leader = named[0] ?? 0
      return asked.includes(leader) && named.every(node => node === leader)
    }
    await until(isAgreed, `one of the nodes ${asked} leads ${key}`, ELECTION_MS_MAX, POLL_MS)
    return this.nodes[leader - 1] ?? assert.fail(`no node ${leader}`)
  }

  #keepLogs(): void {
    for (const { number, container } of this.nodes) {
      const options = { encoding: 'utf8', maxBuffer: Infinity } as const
      const { stdout, stderr } = spawnSync('docker', ['logs', container.id], options)
      writeFileSync(join(this.directory, `n${number}.log`), stdout + stderr)
    }
    console.error(`the logs of the nodes are in ${this.directory}`)
  }
}
