// The gRPC server for clients: the client API, health and reflection.
//
// Typed calls and Execute are unary (unary.ts). A Session (session-stream.ts) is the fast way. All of them become the
// same commands that a RESP client sends, so both servers behave alike.

import type { Socket } from 'node:net'
import { status as codes, type ServiceDefinition } from '@grpc/grpc-js'
import { OperationalError } from '../../base/errors.ts'
import { limits } from '../../base/limits.ts'
import { addressFor, type ListenerName, type NamedAddress } from '../../base/listener.ts'
import type { Logger } from '../../base/log.ts'
import { type Counter, Metrics } from '../../base/metrics.ts'
import { noLogin } from '../../broker/refusals.ts'
import { FILE_DESCRIPTORS } from '../../gen/descriptors.ts'
import { HealthService } from '../../gen/grpc/health/v1/health.ts'
import { AdminServiceService } from '../../gen/slotcast/v1/admin_service.ts'
import { ClusterServiceService } from '../../gen/slotcast/v1/cluster_service.ts'
import { CommandServiceService } from '../../gen/slotcast/v1/command_service.ts'
import type { ConsumeRequest } from '../../gen/slotcast/v1/consume.ts'
import { GroupServiceService } from '../../gen/slotcast/v1/group_service.ts'
import { HashServiceService } from '../../gen/slotcast/v1/hash_service.ts'
import { JobServiceService } from '../../gen/slotcast/v1/job_service.ts'
import { KeyServiceService } from '../../gen/slotcast/v1/key_service.ts'
import { ListServiceService } from '../../gen/slotcast/v1/list_service.ts'
import type { SubscribeRequest } from '../../gen/slotcast/v1/pubsub.ts'
import { PubSubServiceService } from '../../gen/slotcast/v1/pubsub_service.ts'
import { SetServiceService } from '../../gen/slotcast/v1/set_service.ts'
import { SortedSetServiceService } from '../../gen/slotcast/v1/sorted_set_service.ts'
import { StreamServiceService } from '../../gen/slotcast/v1/stream_service.ts'
import { StringServiceService } from '../../gen/slotcast/v1/string_service.ts'
import type { JobServiceWorkRequest } from '../../gen/slotcast/v1/work.ts'
import { internalError } from '../../machine/replies/reply.ts'
import type { ClientTls } from '../../tls/client-tls.ts'
import type { BrokerPort } from '../broker-port.ts'
import { Descriptors } from '../descriptors.ts'
import { ArgvBuilder } from './argv-builder.ts'
import type { Handler, ServerCall } from './call.ts'
import type { ClientStream, StreamTools } from './client-stream.ts'
import { Clients, type GrpcLimits } from './clients.ts'
import { ClusterHandlers } from './cluster.ts'
import { ConsumeCall } from './consume/consume-call.ts'
import { executeMapping } from './execute.ts'
import { bounded, brief } from './field-limit.ts'
import { HealthHandlers } from './health.ts'
import { jobHandlers } from './jobs/unary-calls.ts'
import { WorkCall } from './jobs/work-call.ts'
import { adminMappings } from './mapping/admin.ts'
import { groupMappings } from './mapping/group.ts'
import { hashMappings } from './mapping/hash.ts'
import { keyMappings } from './mapping/key.ts'
import { listMappings } from './mapping/list.ts'
import { pubsubMappings } from './mapping/pubsub.ts'
import { SCRIPT_SERVICE, scriptMappings } from './mapping/script.ts'
import { setMappings } from './mapping/set.ts'
import { sortedSetMappings } from './mapping/sorted-set.ts'
import { streamMappings } from './mapping/stream.ts'
import { stringMappings } from './mapping/string.ts'
import { publishBatch } from './pubsub/publish-batch.ts'
import { SubscribeCall } from './pubsub/subscribe-call.ts'
import { addReflection } from './reflection.ts'
import { SessionStream } from './session-stream.ts'
import { statusOf } from './status.ts'
import { type Mapping, Unary } from './unary.ts'

/** Bytes of a request in addition to its arguments: tags, lengths and the producer. */
const MESSAGE_SLACK_BYTES = 1024 * 1024
/** How often the health service checks the node, besides each change of the map or of a leader. */
const HEALTH_MS = 1_000
/** Default for the number of connections. */
const OPEN_FILES_MAX = 65_536
/** How long a closing server waits for calls in flight. */
const STOP_MS = 2000

/** PubSubService, whose frames to subscribers are written by hand. */
const RAW_PUBSUB_SERVICE = {
  ...PubSubServiceService,
  subscribe: {
    ...PubSubServiceService.subscribe,
    responseSerialize: (frame: Buffer): Buffer => frame,
  },
}

/** GroupService, whose frames to consumers are written by hand. */
const RAW_GROUP_SERVICE = {
  ...GroupServiceService,
  consume: { ...GroupServiceService.consume, responseSerialize: (frame: Buffer): Buffer => frame },
}

/** The services whose calls are single commands. */
const TYPED_SERVICES: readonly (readonly [object, Record<string, Mapping<never, unknown>>])[] = [
  [StreamServiceService, streamMappings],
  [RAW_GROUP_SERVICE, groupMappings],
  [ListServiceService, listMappings],
  [StringServiceService, stringMappings],
  [HashServiceService, hashMappings],
  [SetServiceService, setMappings],
  [SortedSetServiceService, sortedSetMappings],
  [KeyServiceService, keyMappings],
  [SCRIPT_SERVICE, scriptMappings],
  [AdminServiceService, adminMappings],
  [RAW_PUBSUB_SERVICE, pubsubMappings],
]

/** The name of a service, from the path of its calls. */
function serviceName(definition: object): string {
  const [first] = Object.values(definition as ServiceDefinition)
  return first?.path.split('/')[1] ?? ''
}

/** Names that the health service knows: the node (empty) and each service. */
const SERVICES = [
  '',
  ...TYPED_SERVICES.map(([definition]) => serviceName(definition)),
  serviceName(ClusterServiceService),
  serviceName(JobServiceService),
  serviceName(CommandServiceService),
  // Tools ask for each service that reflection lists.
  serviceName(HealthService),
]

const LIMITS_DEFAULT: GrpcLimits = {
  keepaliveMs: 20_000,
  keepaliveTimeoutMs: 10_000,
  streamsMax: 10_000,
  messageBytesMax: limits.commandBytesMax + MESSAGE_SLACK_BYTES,
}

export type GrpcServerOptions = {
  /** Where to listen; port 0 takes a free one. */
  readonly host: string
  readonly port: number
  /** Where the named listeners are bound, whose connections come by `accept`. */
  readonly listeners?: readonly NamedAddress[]
  /** The node's name, as the map has it. */
  readonly nodeName: string
  readonly logger: Logger
  readonly metrics?: Metrics
  readonly limits?: GrpcLimits
  /** Connections that the node may have, shared with other servers. Absent: no limit. */
  readonly descriptors?: Descriptors
  /** Absent or null: connections are not encrypted. */
  readonly tls?: ClientTls | null
  /** How long `stop` waits for calls in flight. */
  readonly stopMs?: number
}

export class GrpcServer {
  readonly #broker: BrokerPort
  readonly #options: GrpcServerOptions
  readonly #clients: Clients
  readonly #cluster: ClusterHandlers
  readonly #streams = new Set<ClientStream>()
  readonly #slow: Counter
  /** Streams with something to send. */
  #gathered: ClientStream[] = []
  readonly #health = new HealthHandlers(SERVICES)
  #healthTimer: NodeJS.Timeout | null = null
  #stopping = false

  constructor(broker: BrokerPort, options: GrpcServerOptions) {
    this.#broker = broker
    this.#options = options
    this.#cluster = new ClusterHandlers(broker, options.nodeName)
    const metrics = options.metrics ?? new Metrics()
    this.#slow = metrics.counter(
      'grpc_output_limit_total',
      'Subscribers disconnected because their output buffer was full (client-output-buffer-limit)',
    )
    this.#clients = new Clients(broker, {
      host: options.host,
      port: options.port,
      listeners: options.listeners ?? [],
      limits: options.limits ?? LIMITS_DEFAULT,
      descriptors: options.descriptors ?? new Descriptors(OPEN_FILES_MAX),
      tls: options.tls ?? null,
      logger: options.logger,
      metrics,
    })
    metrics.gauge({
      name: 'grpc_subscribers',
      help: 'Open PubSubService.Subscribe streams',
      read: () => [...this.#streams].filter(stream => stream instanceof SubscribeCall).length,
    })
    this.#addServices()
    this.#clients.serve(brief(HealthService), this.#health.handlers, true)
    this.#addReflection()
    broker.onFlush(() => this.#flush())
    broker.watchTopology(() => this.#updateHealth())
  }

  /** Starts to listen. @param done gets the bound port, or the error */
  listen(done: (error: OperationalError | null, port: number) => void): void {
    const { host, port, logger } = this.#options
    this.#clients.listen((error, bound) => {
      if (error !== null) {
        const authority = host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`
        done(new OperationalError('PORT', `gRPC cannot listen on ${authority}`, error), 0)
        return
      }
      logger.info({ host, port: bound }, 'listening for gRPC')
      this.#updateHealth()
      this.#healthTimer = setInterval(() => this.#updateHealth(), HEALTH_MS)
      this.#healthTimer.unref()
      done(null, bound)
    })
  }

  /**
   * Reports NOT_SERVING to health watchers, refuses new calls, answers calls in flight, and ends sessions and watches,
   * which would not end by themselves. Calls that are not answered within `stopMs` are cut off.
   */
  stop(done: () => void): void {
    this.#stopping = true
    this.#updateHealth()
    if (this.#healthTimer !== null) clearInterval(this.#healthTimer)
    for (const stream of this.#streams) stream.finish('the node stops')
    this.#cluster.endWatches()
    const force = setTimeout(() => this.kill(), this.#options.stopMs ?? STOP_MS)
    this.#clients.stop(() => {
      clearTimeout(force)
      done()
    })
  }

  /** Takes a connection of a named listener. */
  accept(socket: Socket): void {
    this.#clients.accept(socket)
  }

  /** Closes everything now. */
  kill(): void {
    if (this.#healthTimer !== null) clearInterval(this.#healthTimer)
    for (const stream of this.#streams) stream.fail(codes.UNAVAILABLE, 'the node stopped')
    // Leaves time to send the statuses of the sessions.
    setImmediate(() => this.#clients.kill())
  }

  #addReflection(): void {
    addReflection(
      FILE_DESCRIPTORS,
      (service, handlers) => this.#clients.serve(service, handlers),
      call => {
        const unwatch = this.#broker.watchUsers(() => {
          if (call.account.isGone) call.end(statusOf(noLogin, null))
        })
        call.on('close', unwatch)
      },
    )
  }

  #addServices(): void {
    const local = (listener: ListenerName): string => {
      const { host, port } = addressFor(this.#options, listener)
      return `${host}:${port}`
    }
    const unary = new Unary(this.#broker, local)
    const tools: StreamTools = {
      broker: this.#broker,
      args: new ArgvBuilder(),
      nodeName: this.#options.nodeName,
      gathered: stream => this.#gathered.push(stream),
      slow: (address, reason) => {
        this.#slow.add()
        this.#options.logger.warn({ address, reason }, 'slow client cut off')
      },
      now: () => performance.now(),
    }
    const consume = this.#handler<ConsumeRequest, Buffer>(
      call => new ConsumeCall(call, tools, local(call.listener)),
    )
    const subscribe = this.#handler<SubscribeRequest, Buffer>(
      call => new SubscribeCall(call, tools, local(call.listener)),
    )
    const session = this.#handler<Buffer, Buffer>(
      call => new SessionStream(call, tools, local(call.listener)),
    )
    for (const [definition, mappings] of TYPED_SERVICES) {
      const handlers = Object.entries(mappings).map(([name, mapping]) => [
        name,
        unary.handler(mapping as Mapping<object, unknown>),
      ])
      this.#clients.serve(bounded(definition), {
        ...Object.fromEntries(handlers),
        ...(definition === RAW_GROUP_SERVICE && { consume }),
        ...(definition === RAW_PUBSUB_SERVICE && {
          publishBatch: publishBatch(this.#broker, local),
          subscribe,
        }),
      })
    }
    this.#clients.serve(bounded(JobServiceService), {
      ...jobHandlers(this.#broker),
      work: this.#handler<JobServiceWorkRequest, unknown>(
        call => new WorkCall(call, this.#broker, local(call.listener)),
      ),
    })
    this.#clients.serve(bounded(ClusterServiceService), {
      getTopology: this.#cluster.getTopology,
      watchTopology: this.#cluster.watchTopology,
    })
    this.#clients.serve(RAW_COMMAND_SERVICE, {
      execute: unary.handler(executeMapping()),
      session,
    })
  }

  /** The handler of a streaming call, for which `open` makes a stream. */
  #handler<Q, A>(open: (call: ServerCall<Q, A>) => ClientStream): Handler<Q, A> {
    return call => {
      const stream = open(call)
      this.#streams.add(stream)
      call.on('close', () => this.#streams.delete(stream))
    }
  }

  #flush(): void {
    if (this.#gathered.length === 0) return
    const gathered = this.#gathered
    this.#gathered = []
    for (const session of gathered) {
      try {
        session.flush()
      } catch (error) {
        this.#broker.faults.survive(error, 'a gRPC stream')
        session.fail(codes.INTERNAL, internalError.text)
      }
    }
  }

  #updateHealth(): void {
    this.#health.setServing(!this.#stopping && this.#broker.health() === null)
  }
}

const same = (bytes: Buffer): Buffer => bytes

/** CommandService with messages as bytes. The generated code would be slow. */
const RAW_COMMAND_SERVICE = {
  execute: {
    ...CommandServiceService.execute,
    // While the command waits, a view would keep alive all that was read with it.
    requestDeserialize: (bytes: Buffer): Buffer => Buffer.from(bytes),
    responseSerialize: same,
  },
  session: {
    ...CommandServiceService.session,
    requestDeserialize: same,
    responseSerialize: same,
  },
}
