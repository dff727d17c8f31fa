// The nodes of `slotcast dev`: their addresses, files and configuration.
//
// The configuration is written to files, so each node can also be started by hand.

import { writeFileSync } from 'node:fs'
import { hostname, networkInterfaces } from 'node:os'
import { join } from 'node:path'
import { stringify } from 'yaml'
import { OperationalError } from '../../base/errors.ts'
import {
  type Environment,
  formatAddress,
  type NodeConfig,
  readConfig,
} from '../../config/config.ts'
import { allocatorFor, flagsFor, machineMemory } from '../../config/memory-plan.ts'
import { environmentName, OPTION_KEYS } from '../../config/table.ts'
import { escaped } from '../../config/written.ts'
import type { Address } from '../../topology/slot-map.ts'
import { type TrialPaths, trialPaths } from './trial-paths.ts'

export type LocalClusterOptions = {
  readonly nodes: number
  readonly dataDir: string
  readonly portBase: number
  readonly host: string
  /** False: no slots and no redirects. One node is then standalone. */
  readonly cluster: boolean
  /** Allows DEBUG, as `node.enable_debug_command` does. Absent: the environment decides; the default is `no`. */
  readonly enableDebugCommand?: string
  /** The nodes serve clients with TLS, by certificates that are made for it. */
  readonly tls?: boolean
}

/** Offsets of a node's ports. The port is base + offset + number of the node. */
const PORT_OFFSETS = { resp: 0, grpc: 100, peer: 200, admin: 300 } as const
export type ListenerName = keyof typeof PORT_OFFSETS
/** Offset of the second port for Redis clients. The node is a replica there, or without slots a Sentinel. */
const SECOND_PORT_OFFSET = 400
/** The nodes are all on this machine, so they need no secret between them. */
const LOOPBACK = '127.0.0.1'
export const LISTENER_NAMES = Object.keys(PORT_OFFSETS) as readonly ListenerName[]
/** Further nodes would have the ports of other listeners. */
export const LOCAL_NODES_MAX = 99
const PORT_MAX = 65_535
/** Lowest value of `node.memory_bytes`. */
const MEMORY_BYTES_MIN = 128 * 1024 * 1024
const SHARDS_MIN = 3
const SHARDS_MAX = 16

/** Common name of the certificate that is made for clients. */
const CLIENT_USER = 'default'

/** Origins of web pages from the browser's own machine, as in development. */
const LOCAL_PAGES = ['http://localhost:*', 'http://127.0.0.1:*', 'http://[::1]:*']

export type LocalNode = {
  /** `n1`. */
  readonly name: string
  readonly number: number
  readonly dataDir: string
  readonly log: string
  readonly listen: Readonly<Record<ListenerName, Address>>
  /** `host:port` for other machines. */
  readonly advertise: Readonly<Record<ListenerName, string>>
}

/** Options that differ between nodes, so they cannot come from the common environment. */
const OF_ONE_NODE =
  /^node\.(id|host_label|data_dir|seeds|join|\w+\.(listen|advertise|\w*listeners))$/
const NAMES_OF_ONE_NODE = OPTION_KEYS.filter(key => OF_ONE_NODE.test(key)).map(environmentName)

/** `own` without the variables that cannot apply to all nodes. */
export function commonEnvironment(own: Environment): Record<string, string | undefined> {
  return Object.fromEntries(
    Object.entries(own).filter(([name]) => !NAMES_OF_ONE_NODE.includes(name)),
  )
}

export class LocalCluster {
  readonly options: LocalClusterOptions
  readonly nodes: readonly LocalNode[]
  readonly #founders: readonly LocalNode[]
  /** Each node's share of the machine's memory, in bytes. */
  readonly #memoryBytes: number

  /**
   * @param numbers of the nodes to run. Absent: the founders
   * @throws OperationalError CONFIG when there are not enough ports above the base
   */
  constructor(options: LocalClusterOptions, numbers?: readonly number[]) {
    this.options = options
    const last = options.portBase + SECOND_PORT_OFFSET + options.nodes
    if (last > PORT_MAX) {
      const base = `--port-base ${options.portBase}`
      throw new OperationalError('CONFIG', `${base} is too high: the last port would be ${last}`)
    }
    const part = Math.floor(machineMemory() / Math.max(options.nodes, numbers?.length ?? 0))
    this.#memoryBytes = Math.max(part, MEMORY_BYTES_MIN)
    this.#founders = Array.from({ length: options.nodes }, (_, i) => makeNode(options, i + 1))
    this.nodes = numbers?.map(number => makeNode(options, number)) ?? this.#founders
  }

  /** The environment for the nodes, and the names of ignored variables, which cannot apply to all nodes. */
  environment(own: Environment): { readonly passed: Environment; readonly ignored: string[] } {
    const ignored = NAMES_OF_ONE_NODE.filter(name => own[name] !== undefined)
    const passed = commonEnvironment(own)
    const { enableDebugCommand } = this.options
    // The command line overrides the environment.
    if (enableDebugCommand !== undefined) {
      passed[environmentName('node.enable_debug_command')] = enableDebugCommand
    }
    return { passed, ignored }
  }

  /** The configuration files of a node. The common one comes first. */
  filesOf(node: LocalNode): readonly { readonly file: string; readonly text: string }[] {
    const { dataDir } = this.options
    return [
      { file: join(dataDir, 'cluster.yaml'), text: this.#clusterText() },
      { file: join(dataDir, `${node.name}.yaml`), text: this.#nodeText(node) },
    ]
  }

  /** The resulting configuration of a node. @throws OperationalError CONFIG when the environment is invalid */
  configOf(node: LocalNode, environment: Environment): NodeConfig {
    return readConfig(this.filesOf(node), environment).config
  }

  /** Node.js' flags and the environment for each node. */
  nodeStart(environment: Environment): { flags: readonly string[]; environment: Environment } {
    const [first] = this.nodes
    const config = first === undefined ? null : this.configOf(first, environment)
    const memory = config?.node.memoryBytes ?? this.#memoryBytes
    const flags = flagsFor(memory, config?.cluster.limits.memoryBytesMax ?? null)
    return { flags, environment: { ...allocatorFor(memory), ...environment } }
  }

  /** Makes the certificates for clients. @returns null: clients connect without TLS */
  async makeCertificates(): Promise<TrialPaths | null> {
    const { tls, host } = this.options
    if (!tls) return null
    const { makeTrialCertificates } = await import('./trial-certificates.ts')
    const hosts = new Set(['localhost', '127.0.0.1', '::1', hostname(), reachable(host)])
    await makeTrialCertificates(this.#tlsDirectory, [...hosts], CLIENT_USER)
    return trialPaths(this.#tlsDirectory)
  }

  get #tlsDirectory(): string {
    return join(this.options.dataDir, 'tls')
  }

  writeFiles(): void {
    for (const node of this.nodes) {
      for (const { file, text } of this.filesOf(node)) writeFileSync(file, text)
    }
  }

  #clusterText(): string {
    const { nodes, cluster } = this.options
    return stringify({
      cluster: {
        name: 'dev',
        enabled: cluster,
        shards: cluster ? Math.min(Math.max(nodes, SHARDS_MIN), SHARDS_MAX) : 1,
        replicas_per_shard: !cluster && nodes >= 5 ? 5 : nodes >= 3 ? 3 : 1,
        replica_port_offset: cluster && nodes >= 3 ? SECOND_PORT_OFFSET : 0,
        ...(cluster || nodes < 3 ? {} : { sentinel_port_offset: SECOND_PORT_OFFSET }),
      },
    })
  }

  #tlsSettings(): object {
    const { ca, certificate, key } = trialPaths(this.#tlsDirectory)
    return {
      certificate: escaped(certificate),
      key: escaped(key),
      ca: escaped(ca),
      client_certificates: 'optional',
    }
  }

  #nodeText(node: LocalNode): string {
    const { enableDebugCommand, tls } = this.options
    const addressesOf = (name: ListenerName): object => ({
      listen: formatAddress(node.listen[name]),
      advertise: node.advertise[name],
    })
    return stringify({
      node: {
        id: node.name,
        data_dir: escaped(node.dataDir),
        memory_bytes: this.#memoryBytes,
        resp: addressesOf('resp'),
        grpc: addressesOf('grpc'),
        peer: addressesOf('peer'),
        admin: { ...addressesOf('admin'), allow_origins: LOCAL_PAGES },
        seeds: this.#founders.map(({ name, advertise }) => `${name}=${advertise.peer}`),
        ...(node.number > this.options.nodes
          ? { join: this.nodes.map(({ advertise }) => advertise.peer).join() }
          : {}),
        ...(tls ? { tls: this.#tlsSettings() } : {}),
        ...(enableDebugCommand === undefined ? {} : { enable_debug_command: enableDebugCommand }),
      },
    })
  }
}

function makeNode({ dataDir, portBase, host }: LocalClusterOptions, number: number): LocalNode {
  const name = `n${number}`
  const at = (listener: ListenerName, on: string): Address => ({
    host: on,
    port: portBase + PORT_OFFSETS[listener] + number,
  })
  const forEachListener = <T>(
    make: (listener: ListenerName) => T,
  ): Readonly<Record<ListenerName, T>> => ({
    resp: make('resp'),
    grpc: make('grpc'),
    peer: make('peer'),
    admin: make('admin'),
  })
  return {
    name,
    number,
    dataDir: join(dataDir, name),
    log: join(dataDir, `${name}.log`),
    listen: forEachListener(listener => at(listener, listener === 'peer' ? LOOPBACK : host)),
    advertise: forEachListener(listener =>
      formatAddress(at(listener, listener === 'peer' ? LOOPBACK : reachable(host))),
    ),
  }
}

/** An address that other machines can connect to, for nodes that listen on all interfaces. */
function reachable(host: string): string {
  if (host !== '0.0.0.0' && host !== '::') return host
  const addresses = Object.values(networkInterfaces()).flatMap(addresses => addresses ?? [])
  return (
    addresses.find(({ internal, family }) => !internal && family === 'IPv4')?.address ?? '127.0.0.1'
  )
}
