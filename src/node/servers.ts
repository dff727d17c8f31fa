// The servers of a node's process: makes them, and opens and closes their ports in order.

import { OperationalError } from '../base/errors.ts'
import type { ListenerName, NamedAddress } from '../base/listener.ts'
import type { Logger } from '../base/log.ts'
import type { Metrics } from '../base/metrics.ts'
import type { Broker } from '../broker/broker.ts'
import type { NodeConfig } from '../config/config.ts'
import { namedAddresses } from '../config/listeners.ts'
import type { Descriptors } from '../server/descriptors.ts'
import { GrpcServer } from '../server/grpc/server.ts'
import { HttpServer } from '../server/http/server.ts'
import { ListenerPort } from '../server/listener-port.ts'
import { RESP_LIMITS, RespServer } from '../server/resp/server.ts'
import { describeListener } from '../system/processes.ts'
import { nodeFor } from '../topology/listeners.ts'
import type { ClientProtocol } from '../topology/route.ts'
import type { Address, SlotMap } from '../topology/slot-map.ts'
import type { PeerTransport } from '../transport/transport.ts'
import type { Node } from './node.ts'
import type { NodeTls } from './tls.ts'

/** How long gRPC clients may take to read their last answers. */
const GRPC_CLOSE_MS = 1_000
/** How long clients still get redirects after the handover, so that their next command does not hit a closed port. */
const DRAIN_MS = 100

type Done = (error: OperationalError | null) => void

/** A server with its address. */
export type NodeServer = {
  readonly listen: Address
  readonly open: (done: Done) => void
  readonly close: (done: () => void) => void
  /** Servers for clients close DRAIN_MS after the others. */
  readonly isForClients?: boolean
}

/** What all servers of a process use. */
type Shared = {
  readonly logger: Logger
  readonly metrics: Metrics
  readonly descriptors: Descriptors
  readonly tls: NodeTls
}

/** @returns the servers in the order in which they open: health checks work from the start, and clients come last */
export function makeServers(
  config: NodeConfig,
  node: Node,
  transport: PeerTransport,
  shared: Shared,
): readonly NodeServer[] {
  const http = makeHttpServer(config, node, shared)
  const resp = makeRespServer(config, node, shared)
  const grpc = makeGrpcServer(config, node.broker, shared)
  const offset = config.cluster.replicaPortOffset || config.cluster.sentinelPortOffset
  const named = (protocol: ClientProtocol, shift = 0): NodeServer[] =>
    boundListeners(config, protocol).map(listen => {
      const server = { resp, grpc, admin: http }[protocol]
      return new ListenerPort(
        protocol,
        { ...listen, port: listen.port + shift },
        server,
        shared.logger,
      )
    })
  return [
    {
      listen: config.node.admin.listen,
      open: done => http.open(done),
      close: done => http.close(done),
    },
    ...named('admin'),
    {
      listen: config.node.peer.listen,
      open: done => transport.open(done),
      close: done => transport.close(done),
    },
    {
      listen: config.node.grpc.listen,
      isForClients: true,
      open: done => grpc.listen(done),
      close: done => {
        const timer = setTimeout(() => grpc.kill(), GRPC_CLOSE_MS)
        grpc.stop(() => {
          clearTimeout(timer)
          done()
        })
      },
    },
    {
      listen: config.node.resp.listen,
      isForClients: true,
      open: done => resp.listen(done),
      close: done => resp.stop(done),
    },
    ...named('grpc'),
    ...named('resp'),
    ...(offset === 0 ? [] : named('resp', offset)),
  ]
}

function boundListeners({ node }: NodeConfig, protocol: ClientProtocol): readonly NamedAddress[] {
  return namedAddresses(node.listeners, protocol, 'listen')
}

/** Opens one server after the other. @param done gets null, or the first error */
export function openServers(servers: readonly NodeServer[], done: Done): void {
  const [first, ...rest] = servers
  if (first === undefined) {
    done(null)
    return
  }
  first.open(error => {
    if (error !== null) done(namingHolder(error, first.listen))
    else openServers(rest, done)
  })
}

export function closeServers(servers: readonly NodeServer[], done: () => void): void {
  let open = servers.length
  for (const server of servers) {
    const close = (): void =>
      server.close(() => {
        open -= 1
        if (open === 0) done()
      })
    if (server.isForClients) setTimeout(close, DRAIN_MS)
    else close()
  }
}

function makeHttpServer(config: NodeConfig, node: Node, shared: Shared): HttpServer {
  const { logger, metrics, descriptors, tls } = shared
  const { resp, grpc, peer, admin, listeners = [] } = config.node
  const { broker } = node
  return new HttpServer({
    listen: admin.listen,
    listeners: boundListeners(config, 'admin'),
    metrics,
    logger,
    ready: () => node.ready(),
    canStop: () => node.canStop(),
    leads: done => node.leads(done),
    warnings: () => [...node.warnings(), ...tls.warnings()],
    topology: listener => topologyOf(broker.map(), broker, listener),
    broker,
    connectionsMax: descriptors.httpMax,
    tls: tls.clients,
    signpost: listener => {
      const own = nodeFor(node.facts, listener)
      return `RESP is ${own.resp.port}, gRPC is ${own.grpc.port}`
    },
    origins: {
      allowed: admin.allowOrigins,
      hosts: [
        ...[admin, resp, grpc, peer, ...listeners].flatMap(port => [
          port.advertise.host,
          port.listen.host,
        ]),
        ...admin.allowHosts,
      ],
    },
    secret: () => node.map().clusterId,
  })
}

function makeRespServer(config: NodeConfig, { broker, facts }: Node, shared: Shared): RespServer {
  const { logger, metrics, descriptors, tls } = shared
  const { resp } = config.node
  const { replicaPortOffset, sentinelPortOffset, limits } = config.cluster
  const { sessionOutputBytesMax } = limits
  return new RespServer(broker, {
    ...resp.listen,
    listeners: boundListeners(config, 'resp'),
    replicaPort: replicaPortOffset === 0 ? null : resp.listen.port + replicaPortOffset,
    sentinelPort: sentinelPortOffset === 0 ? null : resp.listen.port + sentinelPortOffset,
    logger,
    metrics,
    limits: { ...RESP_LIMITS, outputBytesMax: sessionOutputBytesMax || RESP_LIMITS.outputBytesMax },
    grpcPort: listener => nodeFor(facts, listener).grpc.port,
    descriptors,
    tls: tls.clients,
  })
}

function makeGrpcServer(config: NodeConfig, broker: Broker, shared: Shared): GrpcServer {
  const { logger, metrics, descriptors, tls } = shared
  const { grpc, name } = config.node
  return new GrpcServer(broker, {
    ...grpc.listen,
    listeners: boundListeners(config, 'grpc'),
    nodeName: name,
    logger,
    metrics,
    limits: config.cluster.grpc,
    descriptors,
    tls: tls.clients,
  })
}

/** Adds the process that uses the port to an EADDRINUSE error. */
function namingHolder(error: OperationalError, listen: Address): OperationalError {
  const cause = error.cause as (Error & Partial<Address>) | undefined
  if (!/EADDRINUSE/.test(cause?.message ?? '')) return error
  // A server may have a second port.
  const port = cause?.port ?? listen.port
  const what = error.message.replace(/: the port is in use$/, '')
  const text = `${what}: the port is in use by ${describeListener({ ...listen, port })}`
  return new OperationalError(error.code, text, error)
}

function topologyOf(map: SlotMap, broker: Broker, listener: ListenerName): unknown {
  return {
    epoch: map.epoch,
    clusterId: map.clusterId,
    nodes: [...map.nodes.values()].map(node => nodeFor(node, listener)),
    shards: [...map.shards.values()].map(shard => ({
      ...shard,
      leader: broker.leaderOf(shard.id),
    })),
  }
}
