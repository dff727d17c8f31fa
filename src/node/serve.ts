// One node as a process: its parts made from the configuration, its servers opened, and both ended in order.

import { flushCompileCache } from 'node:module'
import type { Faults } from '../base/faults.ts'
import type { Logger } from '../base/log.ts'
import { Metrics } from '../base/metrics.ts'
import type { ProcessPort } from '../base/process.ts'
import { prometheusText } from '../base/prometheus.ts'
import type { LoadedConfig, NodeConfig } from '../config/config.ts'
import { formatAddress, printableSettings } from '../config/config.ts'
import { refuseExposedStart } from '../config/exposure.ts'
import { machineMemory } from '../config/memory-plan.ts'
import { measureShards } from '../control/shard-metrics.ts'
import { setKeySecret } from '../machine/keys/key-settings.ts'
import { Descriptors } from '../server/descriptors.ts'
import { NodeDisk } from '../storage/node-disk.ts'
import { EXIT_OPERATIONAL, exitWith, handleUncaught } from '../system/exit.ts'
import { makeLog, type SystemLog, silenceGrpc } from '../system/log.ts'
import { measureDisk, measureProcess } from '../system/metrics.ts'
import { systemClock, systemProcesses, systemRandom } from '../system/ports.ts'
import { makeProcessPort, openFilesMax, setMissingFlags } from '../system/process.ts'
import { openTracer } from '../system/tracer.ts'
import { PeerTransport } from '../transport/transport.ts'
import { type Node, startNode } from './node.ts'
import { onceJoined } from './serve-join.ts'
import { reportUntilReady, warnAtStart } from './serve-report.ts'
import { type BeforeStop, ProcessStop } from './serve-stop.ts'
import { makeServers, openServers } from './servers.ts'
import { type NodeTls, openTls } from './tls.ts'

/** Part of the node's memory for TLS connections. */
const TLS_SHARE = 1 / 8
/** Memory of an idle TLS connection, as measured. Without TLS it is 4 KiB. */
const TLS_CONNECTION_BYTES = 56 * 1024

/** What the surroundings of a node add to its process. */
export type ServeHooks = { readonly beforeStop?: BeforeStop }

/** What a process has before its node starts. */
type ProcessParts = {
  readonly log: SystemLog
  readonly metrics: Metrics
  readonly descriptors: Descriptors
  readonly tls: NodeTls
  readonly ownProcess: ProcessPort
  readonly hooks: ServeHooks
}

/** Runs a node until a signal. */
export function serveNode(
  { config, settings, warnings }: LoadedConfig,
  makeHooks: (logger: Logger) => ServeHooks = () => ({}),
): void {
  setMissingFlags()
  setKeySecret(systemRandom.bytes(8))
  const memoryBytes = config.node.memoryBytes ?? machineMemory()
  const log = makeLog(config.node.log.level, config.node.name)
  let faults: Faults | null = null
  handleUncaught(log, () => faults)
  silenceGrpc()
  const metrics = new Metrics()
  const reports = {
    log: log.recent,
    config: () => `${JSON.stringify(printableSettings(settings), null, 2)}\n`,
    metrics: () => prometheusText(metrics),
  }
  const ownProcess: ProcessPort = {
    ...makeProcessPort(memoryBytes),
    report: part => reports[part](),
  }
  log.logger.info(
    {
      pid: process.pid,
      nodejs: process.version,
      memoryBytes,
      heapBytesMax: ownProcess.heapBytesMax,
      dataBytesMax: config.cluster.limits.memoryBytesMax ?? ownProcess.dataBytesMax,
    },
    'starting',
  )
  log.logger.info(printableSettings(settings), 'effective configuration')
  warnAtStart(warnings, log.logger)
  const openFiles = openFilesMax()
  measureProcess(metrics, openFiles)
  const withTls = Math.floor((memoryBytes * TLS_SHARE) / TLS_CONNECTION_BYTES)
  const descriptors = new Descriptors(openFiles, config.node.tls === null ? undefined : withTls)
  const tls = openTls(config, log.logger, metrics, descriptors)
  const { connectionsMax } = config.cluster.limits
  if (descriptors.clientsMax < connectionsMax)
    log.logger.warn(
      { openFiles, memoryBytes, clients: descriptors.clientsMax, wanted: connectionsMax },
      'the limit of open files (ulimit -n), or with TLS the memory, leaves room for fewer clients than cluster.limits.connections_max',
    )
  refuseExposedStart(config)
  const hooks = makeHooks(log.logger)
  onceJoined(config, log, tls, (own, ready) => {
    runNode(own, { log, metrics, descriptors, tls, ownProcess, hooks }, node => {
      faults = node.broker.faults
      reportUntilReady(node, own, log, ready)
    })
  })
}

/** Starts the node, and opens its servers. */
function runNode(config: NodeConfig, parts: ProcessParts, opened: (node: Node) => void): void {
  const { log, metrics, descriptors, tls, ownProcess, hooks } = parts
  let transport: PeerTransport | null = null
  // Until the node has started, there is nothing to stop in order.
  let ending: ProcessStop | null = null
  const tracer = openTracer(config, log.logger)
  const node: Node = startNode(
    {
      clock: systemClock,
      random: systemRandom,
      disk: new NodeDisk(),
      logger: log.logger,
      metrics,
      processes: systemProcesses,
      process: ownProcess,
      tracer,
      setLogLevel: log.setLevel,
      shutdown: () => ending?.stop('SHUTDOWN'),
      exit: (code, reason) => exitWith(log, code, reason),
      dismissed: (code, reason) =>
        ending === null ? exitWith(log, code, reason) : ending.dismiss(code, reason),
      network: (listener, identity) => {
        transport = new PeerTransport({
          listener,
          identity,
          listen: config.node.peer.listen,
          admit: (request, from, done) => node.admit(request, done, from),
          bufferBytesMax: config.cluster.peers.bufferBytesMax,
          connectionsMax: descriptors.peersMax,
          auth: tls.peers,
          grpcPort: config.node.grpc.advertise.port,
          faults: { survive: (error, where) => node.broker.faults.survive(error, where) },
          logger: log.logger,
          metrics,
        })
        return transport
      },
    },
    config,
  )
  if (transport === null) throw new Error('the node asked for no network')
  measureNode(metrics, node, config)
  const servers = makeServers(config, node, transport, { ...parts, logger: log.logger })
  openServers(servers, error => {
    if (error !== null) exitWith(log, EXIT_OPERATIONAL, error.message)
    log.logger.info({ resp: formatAddress(config.node.resp.listen) }, 'doors open')
    opened(node)
    // Node.js writes the cache at exit, but a node may be killed.
    flushCompileCache()
  })
  const waitMs = config.node.stopWaitMs
  ending = new ProcessStop({ node, servers, log, tracer, waitMs, beforeStop: hooks.beforeStop })
}

function measureNode(metrics: Metrics, node: Node, config: NodeConfig): void {
  metrics.series({
    name: 'node_info',
    help: 'Name of this node, as logs and the label peer have it.',
    read: () => [[{ name: `n${node.facts.id}` }, 1]],
  })
  measureShards(metrics, node)
  measureDisk(metrics, config.node.dataDir, config.cluster.storage.diskReserveBytes)
}
