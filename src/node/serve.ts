// One node as a process: its parts made from the configuration, its doors opened, and both ended in order.

import { flushCompileCache } from 'node:module'
import { OperationalError } from '../base/errors.ts'
import type { Faults } from '../base/faults.ts'
import { Metrics } from '../base/metrics.ts'
import type { ProcessPort } from '../base/process.ts'
import type { Broker } from '../broker/broker.ts'
import type { NodeReport } from '../cli/dev/readiness.ts'
import type { LoadedConfig, NodeConfig } from '../config/config.ts'
import { formatAddress, printableSettings } from '../config/config.ts'
import { refuseExposedStart } from '../config/exposure.ts'
import { machineMemory } from '../config/memory-plan.ts'
import { measureShards } from '../control/shard-metrics.ts'
import { setKeySecret } from '../machine/keys/key-settings.ts'
import { Descriptors } from '../server/descriptors.ts'
import { GrpcServer } from '../server/grpc/server.ts'
import { prometheusText } from '../server/http/prometheus.ts'
import { HttpServer } from '../server/http/server.ts'
import { RESP_LIMITS, RespServer } from '../server/resp/server.ts'
import { NodeDisk } from '../storage/node-disk.ts'
import { EXIT_OPERATIONAL, exitWith, handleUncaught } from '../system/exit.ts'
import { makeLog, type SystemLog, silenceGrpc } from '../system/log.ts'
import { measureDisk, measureProcess } from '../system/metrics.ts'
import { systemClock, systemProcesses, systemRandom } from '../system/ports.ts'
import { makeProcessPort, openFilesMax, tuneMemory } from '../system/process.ts'
import { describeListener } from '../system/processes.ts'
import { onceRunnerIsGone } from '../system/runner.ts'
import { openTracer, type SystemTracer } from '../system/tracer.ts'
import type { Address, SlotMap } from '../topology/slot-map.ts'
import { PeerTransport } from '../transport/server.ts'
import { type Node, startNode } from './node.ts'
import { onceJoined } from './serve-join.ts'
import { warnAtStart, warnOfPassword } from './serve-warnings.ts'
import { type NodeTls, openTls } from './tls.ts'

/** Longest time for a stop. Container engines and the supervisor kill a node after five seconds. */
const STOP_MS_MAX = 4_500
/** How long gRPC clients may take to read their last answers. */
const DOOR_CLOSE_MS = 1_000
/** How long clients still get redirects after the handover, so that their next command does not hit a closed port. */
const DRAIN_MS = 100
/** How long a removed node still answers. `redis-cli --cluster del-node` sends it a last command. */
const DISMISSED_MS = 2_000
/** How often a starting node checks whether it is ready. */
const REPORT_MS = 50
/** Time before the log says what a start waits for, and between two such lines. */
const WAIT_LOG_MS = 5_000

/** Part of the node's memory for TLS connections. */
const TLS_SHARE = 1 / 8
/** Of an idle one, as measured. Without TLS it is 4 KiB. */
const TLS_CONNECTION_BYTES = 56 * 1024

type Done = (error: OperationalError | null) => void

/** Stops the node in order. @param code exit code; unless it is 0, `why` is the last line on standard error */
type Stop = (why: string, code?: number) => void

/** What a process has before its node starts. */
type ProcessParts = {
  readonly log: SystemLog
  readonly metrics: Metrics
  readonly descriptors: Descriptors
  readonly tls: NodeTls
  readonly ownProcess: ProcessPort
}

/** A door with its address. */
type Opening = {
  readonly listen: Address
  readonly open: (done: Done) => void
  readonly close: (done: () => void) => void
  /** Doors for clients close DRAIN_MS after the others. */
  readonly isForClients?: true
}

/** Runs a node until a signal. */
export function serveNode({ config, settings, warnings }: LoadedConfig): void {
  tuneMemory()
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
  onceJoined(config, log, tls, (own, ready) => {
    runNode(own, { log, metrics, descriptors, tls, ownProcess }, node => {
      faults = node.broker.faults
      reportUntilReady(node, own, log, ready)
    })
  })
}

/** Starts the node, and opens its doors. */
function runNode(config: NodeConfig, parts: ProcessParts, opened: (node: Node) => void): void {
  const { log, metrics, descriptors, tls, ownProcess } = parts
  let peerDoor: PeerTransport | null = null
  // Until the node has started, there is nothing to stop in order.
  let dismissed = (code: number, reason: string): void => exitWith(log, code, reason)
  let stop: Stop = () => {}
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
      shutdown: () => stop('SHUTDOWN'),
      exit: (code, reason) => exitWith(log, code, reason),
      dismissed: (code, reason) => dismissed(code, reason),
      network: (listener, identity) => {
        peerDoor = new PeerTransport({
          listener,
          identity,
          listen: config.node.peer.listen,
          admit: (request, from, done) => node.admit(request, done, from),
          bufferBytesMax: config.cluster.peers.bufferBytesMax,
          connectionsMax: descriptors.peersMax,
          lock: tls.peers,
          grpcPort: config.node.grpc.advertise.port,
          faults: { survive: (error, where) => node.broker.faults.survive(error, where) },
          logger: log.logger,
          metrics,
        })
        return peerDoor
      },
    },
    config,
  )
  if (peerDoor === null) throw new Error('the node asked for no network')
  measureNode(metrics, node, config)
  const doors = makeDoors(config, node, peerDoor, metrics, log, descriptors, tls)
  openInTurn(doors, error => {
    if (error !== null) exitWith(log, EXIT_OPERATIONAL, error.message)
    log.logger.info({ resp: formatAddress(config.node.resp.listen) }, 'doors open')
    opened(node)
    // Node.js writes the cache at exit, but a node may be killed.
    flushCompileCache()
  })
  stop = stopOnSignal(node, doors, log, tracer)
  dismissed = (code, reason) => setTimeout(() => stop(reason, code), DISMISSED_MS)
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

/** Reports what the start waits for, to the supervisor at each change and to the log after a while. */
function reportUntilReady(
  node: Node,
  config: NodeConfig,
  { logger }: SystemLog,
  ready: () => void,
): void {
  let told: string | null | undefined
  let logged: string | null = null
  let loggedAt = performance.now()
  const timer = setInterval(() => {
    const waitsFor = node.awaited()
    if (waitsFor === null) warnOfPassword(config, node.broker.access, logger)
    if (waitsFor !== told && process.connected) process.send?.({ waitsFor } satisfies NodeReport)
    told = waitsFor
    if (waitsFor !== logged && performance.now() - loggedAt > WAIT_LOG_MS) {
      logger.info(waitsFor === null ? {} : { waitsFor }, waitsFor === null ? 'ready' : 'not ready')
      logged = waitsFor
      loggedAt = performance.now()
    }
    if (waitsFor !== null) return
    clearInterval(timer)
    ready()
  }, REPORT_MS)
  timer.unref()
}

function makeDoors(
  config: NodeConfig,
  node: Node,
  peerDoor: PeerTransport,
  metrics: Metrics,
  log: SystemLog,
  descriptors: Descriptors,
  tls: NodeTls,
): readonly Opening[] {
  const { logger } = log
  const { resp, grpc, peer, admin, name } = config.node
  const broker: Broker = node.broker
  const adminDoor = new HttpServer({
    listen: admin.listen,
    metrics,
    logger,
    ready: () => node.ready(),
    canStop: () => node.canStop(),
    leads: done => node.leads(done),
    warnings: () => [...node.warnings(), ...tls.warnings()],
    topology: () => topologyOf(node.map(), broker),
    broker: broker,
    connectionsMax: descriptors.httpMax,
    tls: tls.clients,
    signpost: `RESP is ${resp.advertise.port}, gRPC is ${grpc.advertise.port}`,
    origins: {
      allowed: admin.allowOrigins,
      hosts: [
        ...[admin, resp, grpc, peer].flatMap(door => [door.advertise.host, door.listen.host]),
        ...admin.allowHosts,
      ],
    },
    secret: () => node.map().clusterId,
  })
  const { replicaPortOffset, sentinelPortOffset, limits } = config.cluster
  const { sessionOutputBytesMax } = limits
  const respDoor = new RespServer(broker, {
    ...resp.listen,
    replicaPort: replicaPortOffset === 0 ? null : resp.listen.port + replicaPortOffset,
    sentinelPort: sentinelPortOffset === 0 ? null : resp.listen.port + sentinelPortOffset,
    logger,
    metrics,
    limits: { ...RESP_LIMITS, outputBytesMax: sessionOutputBytesMax || RESP_LIMITS.outputBytesMax },
    grpcPort: grpc.advertise.port,
    descriptors,
    tls: tls.clients,
  })
  const grpcDoor = new GrpcServer(broker, {
    ...grpc.listen,
    nodeName: name,
    logger,
    metrics,
    limits: config.cluster.grpc,
    descriptors,
    tls: tls.clients,
  })
  return [
    // Health checks work from the start. Doors for clients open last.
    {
      listen: admin.listen,
      open: done => adminDoor.open(done),
      close: done => adminDoor.close(done),
    },
    {
      listen: peer.listen,
      open: done => peerDoor.open(done),
      close: done => peerDoor.close(done),
    },
    {
      listen: grpc.listen,
      isForClients: true,
      open: done => grpcDoor.listen(done),
      close: done => {
        const timer = setTimeout(() => grpcDoor.kill(), DOOR_CLOSE_MS)
        grpcDoor.stop(() => {
          clearTimeout(timer)
          done()
        })
      },
    },
    {
      listen: resp.listen,
      isForClients: true,
      open: done => respDoor.listen(done),
      close: done => respDoor.stop(done),
    },
  ]
}

function openInTurn(doors: readonly Opening[], done: Done): void {
  const [first, ...rest] = doors
  if (first === undefined) {
    done(null)
    return
  }
  first.open(error => {
    if (error !== null) done(namingHolder(error, first.listen))
    else openInTurn(rest, done)
  })
}

/** Adds the process that uses the port to an EADDRINUSE error. */
function namingHolder(error: OperationalError, listen: Address): OperationalError {
  const cause = error.cause as (Error & Partial<Address>) | undefined
  if (!/EADDRINUSE/.test(cause?.message ?? '')) return error
  // A door may have a second port.
  const port = cause?.port ?? listen.port
  const what = error.message.replace(/: the port is in use$/, '')
  const text = `${what}: the port is in use by ${describeListener({ ...listen, port })}`
  return new OperationalError(error.code, text, error)
}

/**
 * Stops the node in order on a signal, or when the supervisor or the package manager that runs this process ends:
 * leaderships are handed over, doors close, exit code 0.
 *
 * @returns the same function, for other reasons
 */
function stopOnSignal(
  node: Node,
  doors: readonly Opening[],
  log: SystemLog,
  tracer: SystemTracer | null,
): Stop {
  let stopping = false
  const stop = (why: string, code = 0): void => {
    if (stopping) return
    stopping = true
    log.logger.info({ why }, 'stopping')
    const leave = (): never => {
      if (code !== 0) exitWith(log, code, why)
      log.logger.info({}, 'stopped')
      log.flush()
      process.exit(0)
    }
    setTimeout(leave, STOP_MS_MAX)
    tracer?.flush()
    node.stop(() => {
      let open = doors.length
      for (const door of doors) {
        const close = (): void =>
          door.close(() => {
            open -= 1
            if (open === 0) leave()
          })
        if (door.isForClients) setTimeout(close, DRAIN_MS)
        else close()
      }
    })
  }
  process.on('SIGTERM', () => stop('SIGTERM'))
  process.on('SIGINT', () => stop('SIGINT'))
  process.on('SIGHUP', () => stop('SIGHUP'))
  onceRunnerIsGone(stop)
  return stop
}

function topologyOf(map: SlotMap, broker: Broker): unknown {
  return {
    epoch: map.epoch,
    clusterId: map.clusterId,
    nodes: [...map.nodes.values()],
    shards: [...map.shards.values()].map(shard => ({
      ...shard,
      leader: broker.leaderOf(shard.id),
    })),
  }
}
