// The RESP server: listens, counts its connections, and lets each write once a turn.

import { createServer, type Server, type Socket } from 'node:net'
import { OperationalError } from '../../base/errors.ts'
import type { ListenerName, NamedAddress } from '../../base/listener.ts'
import type { Logger } from '../../base/log.ts'
import type { Counter, Metrics } from '../../base/metrics.ts'
import type { Broker } from '../../broker/broker.ts'
import { unlimitedBytes } from '../../broker/sessions/output-limits.ts'
import { Acceptor } from '../../tls/acceptor.ts'
import type { ClientTls } from '../../tls/client-tls.ts'
import type { Descriptors } from '../descriptors.ts'
import { listenerOf } from '../listener-port.ts'
import {
  type ConnectionHost,
  type ConnectionLimits,
  RespConnection,
  type RespPort,
} from './connection.ts'

const KiB = 1024
const MiB = 1024 * KiB

export const RESP_LIMITS: ConnectionLimits = {
  outputPauseBytes: 1 * MiB,
  outputBytesMax: Number.POSITIVE_INFINITY,
  inputPauseBytes: 256 * KiB,
  inputWaitBytesMax: 32 * MiB,
  writeStallMs: 60_000,
}

export type RespServerOptions = {
  readonly host: string
  /** 0: any free port. */
  readonly port: number
  /** A second port, for clients that see this node as a replica. Absent or null: there is none. */
  readonly replicaPort?: number | null
  /** The second port is for Sentinel clients instead. Absent or null: there is none. */
  readonly sentinelPort?: number | null
  /** Where the named listeners are bound, whose connections come by `accept`. */
  readonly listeners?: readonly NamedAddress[]
  readonly logger: Logger
  readonly metrics: Metrics
  readonly limits?: ConnectionLimits
  /** Room for connections, shared with other protocols. Absent: there is no limit. */
  readonly descriptors?: Descriptors
  /** The error for clients that speak gRPC. */
  readonly grpcPort?: (listener: ListenerName) => number
  /** Absent or null: connections are not encrypted. */
  readonly tls?: ClientTls | null
}

/** Part of `maxmemory` that the connections share for each of their three buffers, and the least for one. */
const KEPT_SHARE = 1 / 64
const KEPT_BYTES_MIN = 4 * KiB
const BACKLOG = 1024
const STALL_CHECK_MS = 5_000
const KEEP_ALIVE_MS = 60_000
/** A message to ten thousand clients is written in slices, so that Raft can run in between. */
const FLUSHED_AT_ONCE_MAX = 1024
/** How long `stop` waits for clients to read their replies. */
const CLOSE_GRACE_MS = 1_000

export class RespServer implements ConnectionHost {
  readonly broker: Broker
  readonly limits: ConnectionLimits
  quietBytes: number
  readonly #options: RespServerOptions
  readonly #logger: Logger
  readonly #server: Server
  readonly #secondServer: Server | null
  readonly #acceptor: Acceptor | null
  readonly #connections = new Set<RespConnection>()
  readonly #rejected: Counter
  readonly #slow: Counter
  #dirty: RespConnection[] = []
  #flushAsked = false
  readonly #onImmediate = () => {
    this.#flushAsked = false
    this.#flush()
  }
  #stallTimer: NodeJS.Timeout | null = null

  constructor(broker: Broker, options: RespServerOptions) {
    this.broker = broker
    this.limits = options.limits ?? RESP_LIMITS
    this.quietBytes = this.#quietBytes()
    broker.settings.onChange(() => {
      this.quietBytes = this.#quietBytes()
    })
    this.#options = options
    this.#logger = options.logger
    const { metrics } = options
    this.#acceptor = options.tls ? this.#makeAcceptor(options.tls) : null
    const accept = (socket: Socket): void =>
      this.#acceptor === null ? this.#accept(socket) : this.#acceptor.accept(socket)
    // Half-open: a client that closes its side after its commands still gets the replies.
    const make = (): Server => createServer({ allowHalfOpen: true, noDelay: true }, accept)
    this.#server = make()
    this.#secondServer =
      (options.replicaPort ?? options.sentinelPort ?? null) === null ? null : make()
    this.#rejected = metrics.counter('resp_rejected_total', 'Connections over the limit')
    this.#slow = metrics.counter(
      'resp_output_limit_total',
      'Connections closed because their output buffer was full (client-output-buffer-limit)',
    )
    metrics.gauge({
      name: 'resp_connections',
      help: 'Open RESP connections',
      read: () => this.#connections.size,
    })
    broker.onFlush(() => this.#flush())
  }

  /** The port that the server listens on. */
  get port(): number {
    const address = this.#server.address()
    return typeof address === 'object' && address !== null ? address.port : 0
  }

  get keptBytes(): number {
    const limit = this.broker.settings.memoryBytesMax || Number.POSITIVE_INFINITY
    return Math.max(KEPT_BYTES_MIN, (limit * KEPT_SHARE) / this.#connections.size)
  }

  /** Takes a connection of a named listener. */
  accept(socket: Socket): void {
    this.#server.emit('connection', socket)
  }

  /** Starts listening. `done` gets null, or why that failed. */
  listen(done: (error: OperationalError | null) => void): void {
    const { port, replicaPort, sentinelPort } = this.#options
    const opened = (error: OperationalError | null): void => {
      if (error === null) {
        this.#stallTimer = setInterval(() => this.#checkStalls(), STALL_CHECK_MS)
        this.#stallTimer.unref()
      }
      done(error)
    }
    const other = this.#secondServer
    this.#listenOn(this.#server, port, error => {
      if (error !== null || other === null) opened(error)
      else this.#listenOn(other, replicaPort ?? sentinelPort ?? 0, opened)
    })
  }

  #listenOn(server: Server, port: number, done: (error: OperationalError | null) => void): void {
    const { host } = this.#options
    const onError = (error: Error) =>
      done(
        new OperationalError(
          'PORT',
          `cannot listen for RESP on ${host}:${port}: ${reasonOf(error)}`,
          error,
        ),
      )
    server.once('error', onError)
    server.listen({ host, port, backlog: BACKLOG }, () => {
      server.off('error', onError)
      server.on('error', error => this.#logger.error({ error: error.message }, 'RESP server error'))
      done(null)
    })
  }

  /** Stops listening, reads no more commands, writes all replies, and ends the connections. */
  stop(done: () => void): void {
    if (this.#stallTimer !== null) clearInterval(this.#stallTimer)
    // It also ends the connections of the other ports, which may outlast those of the first.
    setTimeout(() => {
      for (const connection of [...this.#connections]) connection.cut('the node stops')
    }, CLOSE_GRACE_MS).unref()
    this.#acceptor?.close()
    this.#secondServer?.close()
    this.#server.close(() => done())
    for (const connection of this.#connections) connection.close('the node stops')
    while (this.#dirty.length > 0) this.#flush()
  }

  userOf(socket: Socket): string | null {
    return this.#options.tls?.userOf(socket) ?? null
  }

  portOf(socket: Socket): RespPort {
    const { port, listeners, replicaPort = null, sentinelPort = null } = this.#options
    const second = replicaPort ?? sentinelPort
    const ofSecond = second === null ? undefined : listenerOf(socket, listeners, second - port)
    const isSecond = ofSecond !== undefined || socket.localPort === second
    return {
      listener: ofSecond ?? listenerOf(socket, listeners),
      isReplicaPort: isSecond && replicaPort !== null,
      isSentinel: isSecond && sentinelPort !== null,
    }
  }

  signpost(listener: ListenerName): string {
    const port = this.#options.grpcPort?.(listener)
    return `this port speaks RESP${port === undefined ? '' : `; gRPC is ${port}`}`
  }

  dirty(connection: RespConnection): void {
    this.#dirty.push(connection)
    // Usually the broker's flush comes first. This one is for replies outside of turns.
    this.#askFlush()
  }

  #askFlush(): void {
    if (this.#flushAsked) return
    this.#flushAsked = true
    setImmediate(this.#onImmediate)
  }

  closed(connection: RespConnection, reason: string): void {
    if (this.#connections.delete(connection)) this.#options.descriptors?.release()
    this.#logger.debug({ reason }, 'RESP connection closed')
  }

  slow(connection: RespConnection, reason: string): void {
    this.#slow.add()
    this.#logger.warn({ address: connection.address, reason }, 'slow client cut off')
    connection.cut(reason)
  }

  #makeAcceptor(tls: ClientTls): Acceptor {
    return new Acceptor(tls, {
      protocols: [],
      secured: socket => this.#accept(socket),
      plain: socket => this.#accept(socket),
      refusal: `-ERR TLS is required, as with redis-cli --tls or rediss://; ${this.signpost(undefined)}\r\n`,
    })
  }

  #quietBytes(): number {
    return Math.min(this.limits.outputBytesMax, unlimitedBytes(this.broker.settings.outputLimits))
  }

  #accept(socket: Socket): void {
    const isFull = this.#connections.size >= this.broker.settings.clientsMax
    if (isFull || this.#options.descriptors?.take() === false) {
      this.#rejected.add()
      socket.on('error', () => {})
      // Not `end`, which would wait for the client to close its side. TLS writes a little later.
      socket.write('-ERR max number of clients reached\r\n', () => socket.destroy())
      return
    }
    socket.setKeepAlive(true, KEEP_ALIVE_MS)
    this.#connections.add(new RespConnection(socket, this))
  }

  #flush(): void {
    if (this.#dirty.length === 0) return
    const dirty = this.#dirty
    if (dirty.length <= FLUSHED_AT_ONCE_MAX) {
      this.#dirty = []
      for (const connection of dirty) connection.flush()
      return
    }
    this.#dirty = dirty.slice(FLUSHED_AT_ONCE_MAX)
    for (let i = 0; i < FLUSHED_AT_ONCE_MAX; i += 1) dirty[i]?.flush()
    this.#askFlush()
  }

  #checkStalls(): void {
    const now = performance.now()
    for (const connection of [...this.#connections]) connection.checkStall(now)
  }
}

function reasonOf(error: Error & { readonly code?: string }): string {
  return error.code === 'EADDRINUSE' ? 'the port is in use' : error.message
}
