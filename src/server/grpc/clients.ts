// The connections of gRPC clients: how much of their data the server keeps, and who handles their calls.

import type { IncomingHttpHeaders, ServerHttp2Session, ServerHttp2Stream } from 'node:http2'
import type { Socket } from 'node:net'
import { status as codes, type ServiceDefinition } from '@grpc/grpc-js'
import { DATABASE_COUNT, DATABASE_METADATA, databaseOfText } from '../../base/database.ts'
import type { NamedAddress } from '../../base/listener.ts'
import type { Logger } from '../../base/log.ts'
import type { Metrics } from '../../base/metrics.ts'
import type { Account } from '../../broker/acl/account.ts'
import type { BudgetShare } from '../../broker/sessions/byte-budget.ts'
import { type ErrorReply, fail } from '../../machine/replies/reply.ts'
import type { ClientTls } from '../../tls/client-tls.ts'
import { credentialsOf } from '../authorization.ts'
import type { BrokerPort } from '../broker-port.ts'
import { type ClientLiveness, isBackedUp } from '../client-liveness.ts'
import type { Descriptors } from '../descriptors.ts'
import { refuse } from '../grpc-connections.ts'
import { GrpcListener } from '../grpc-listener.ts'
import { listenerOf } from '../listener-port.ts'
import { UploadWindow } from '../upload-window.ts'
import {
  type CallClient,
  type CountedCall,
  type Handler,
  ServerCall,
  type ServerMethod,
} from './call.ts'
import { invalid, statusOf } from './status.ts'

/** Memory of a connection without calls, as measured. */
const CONNECTION_BYTES = 6 * 1024
/** A connection may lose thousands of calls, so its cuts are logged at most this often. */
const CUT_LOG_MS = 1_000
/** Wrong logins of one connection that wait for their refusal. Further ones do not wait. */
const LATE_LOGINS_MAX = 256

/** The login may be right and only too new for this node, so the client may try again. */
const tooManyLogins = fail('TRYAGAIN Too many wrong logins wait on this connection, try again')

/** Options that an operator may set (config/table.ts). */
export type GrpcLimits = {
  /** A connection that is silent for so long is pinged; 0: never. */
  readonly keepaliveMs: number
  /** How long the answer to a ping may take, if no other bytes arrive. */
  readonly keepaliveTimeoutMs: number
  /** Calls of one connection at a time. */
  readonly streamsMax: number
  /** Largest message from a client. */
  readonly messageBytesMax: number
}

export type ClientsOptions = {
  readonly host: string
  readonly port: number
  readonly listeners: readonly NamedAddress[]
  readonly limits: GrpcLimits
  readonly descriptors: Descriptors
  readonly tls: ClientTls | null
  readonly logger: Logger
  readonly metrics: Metrics
}

/** A method and its handler. */
export type ServedMethod = {
  readonly method: ServerMethod<unknown, unknown>
  readonly handle: Handler<unknown, unknown>
  /** The method needs no login. */
  readonly isOpen: boolean
}

type AnyCall = ServerCall<unknown, unknown>

type Client = CallClient & {
  readonly share: BudgetShare
  session?: ServerHttp2Session
  window?: UploadWindow
  /** Wrong logins that were not refused yet. */
  lateLogins: number
}

export class Clients {
  readonly #broker: BrokerPort
  readonly #options: ClientsOptions
  readonly #port: GrpcListener<Client>
  /** The methods that are served, by the path of their calls. */
  readonly #methods = new Map<string, ServedMethod>()
  #isStopping = false

  constructor(broker: BrokerPort, options: ClientsOptions) {
    this.#broker = broker
    this.#options = options
    const { host, port, descriptors, logger, metrics, tls } = options
    const { keepaliveMs, keepaliveTimeoutMs, streamsMax } = options.limits
    const rejected = metrics.counter('grpc_rejected_total', 'Connections over the limit')
    const windows = { budget: broker.received, bytes: 0 }
    this.#port = new GrpcListener({
      ...{ host, port, streamsMax },
      ...(keepaliveMs > 0 && { pingMs: keepaliveMs, silenceMs: keepaliveMs + keepaliveTimeoutMs }),
      tls,
      admit: (socket, end, liveness) => {
        const hasRoom = descriptors.take()
        if (!hasRoom) rejected.add()
        return hasRoom ? this.#enter(socket, end, liveness) : null
      },
      opened: (client, session) => {
        client.session = session
        client.window = new UploadWindow(session, client.share, windows)
      },
      left: client => this.#leave(client),
      call: (stream, headers, client) => this.#answer(stream, headers, client),
      failed: error => logger.error({ error: error.message }, 'gRPC server error'),
    })
    metrics.gauge({
      name: 'grpc_connections',
      help: 'Open connections of gRPC clients',
      read: () => this.#port.connections.size,
    })
  }

  /**
   * Serves the methods of a service that have a handler.
   *
   * @param isOpen clients need no login for it
   */
  serve(service: object, handlers: Record<string, Handler<never, never>>, isOpen = false): void {
    for (const [name, method] of Object.entries(service as ServiceDefinition)) {
      const handle = handlers[name] as Handler<unknown, unknown> | undefined
      if (handle !== undefined) this.#methods.set(method.path, { method, handle, isOpen })
    }
  }

  /** Starts to listen. @param done gets null and the bound port, or the error */
  listen(done: (error: Error | null, port: number) => void): void {
    this.#port.listen(done)
  }

  /** Takes a connection of a named listener. */
  accept(socket: Socket): void {
    this.#port.accept(socket)
  }

  /** Takes no more calls. @param done runs when the last one has ended */
  stop(done: () => void): void {
    this.#isStopping = true
    this.#port.close()
    this.#port.connections.whenEmpty(done)
    this.#port.connections.goAway()
  }

  /** Closes everything now. */
  kill(): void {
    this.#port.close()
    this.#port.connections.endAll()
  }

  /** @returns null: there is no room for the client */
  #enter(socket: Socket, end: () => void, liveness: ClientLiveness | null): Client | null {
    const { logger, limits, tls } = this.#options
    const address = `${socket.remoteAddress}:${socket.remotePort}`
    const { received, intake, faults } = this.#broker
    let quietUntil = 0
    const cut = (reason: string, victim: () => void): void => {
      if (performance.now() >= quietUntil) {
        quietUntil = performance.now() + CUT_LOG_MS
        logger.warn({ address, door: 'grpc', reason }, 'client cut off')
      }
      victim()
    }
    const calls = new Set<CountedCall>()
    const share = received.open(reason => cut(reason, end))
    share.shed = reason => {
      const call = largestOf(calls)
      if (call !== null) cut(reason, () => call.cut())
      return call !== null
    }
    const { messageBytesMax } = limits
    const certificateUser = tls?.userOf(socket) ?? null
    const client: Client = {
      ...{ address, certificateUser, share, intake, messageBytesMax, faults, end, liveness },
      listener: listenerOf(socket, this.#options.listeners),
      lateLogins: 0,
      calls,
      dropped: bytes => isBackedUp(socket) && countUntilRead(client, bytes),
    }
    if (share.take(CONNECTION_BYTES)) return client
    this.#leave(client)
    return null
  }

  #leave({ share }: Client): void {
    share.close()
    this.#options.descriptors.release()
  }

  #answer(stream: ServerHttp2Stream, headers: IncomingHttpHeaders, client: Client): void {
    const path = headers[':path'] ?? ''
    const served = this.#methods.get(path)
    const named = headers[DATABASE_METADATA]
    const database = named === undefined ? 0 : databaseOfText(String(named))
    if (this.#isStopping) {
      refuse(stream, { code: codes.UNAVAILABLE, details: 'the node is stopping' })
    } else if (served === undefined) {
      refuse(stream, { code: codes.UNIMPLEMENTED, details: `unknown method ${path}` })
    } else if (database === null || (database !== 0 && this.#broker.self.mode === 'cluster')) {
      const details = `${DATABASE_METADATA} must be 0 to ${DATABASE_COUNT - 1}, and 0 in a cluster with slots`
      refuse(stream, invalid(details))
    } else {
      const call = new ServerCall(stream, headers, served.method, client)
      call.database = database
      if (served.isOpen) handle(call, served)
      else this.#identify(call, served, client, headers.authorization)
    }
  }

  /** Handles the call once its client has logged in. */
  #identify(call: AnyCall, served: ServedMethod, client: Client, authorization?: string): void {
    const { address, certificateUser } = client
    const credentials = credentialsOf(authorization)
    const source = { object: 'GRPC', client: `addr=${address}`, address, server: 'grpc' } as const
    const visitor = { credentials, certificateUser, ...source }
    const mayWait = client.lateLogins < LATE_LOGINS_MAX
    const found = this.#broker.access.identify(visitor, later => {
      if (!mayWait) return
      client.lateLogins -= 1
      welcome(call, served, later)
      call.resume()
    })
    if (found !== null || !mayWait) {
      welcome(call, served, found ?? tooManyLogins)
      return
    }
    // HTTP/2 holds the client back meanwhile, and the call counts its memory.
    call.pause()
    client.lateLogins += 1
  }
}

/** Returns the call that holds the most. The newest wins a tie, so that a flood does not end earlier calls. */
function largestOf(calls: ReadonlySet<CountedCall>): CountedCall | null {
  let largest: CountedCall | null = null
  let most = 0
  for (const call of calls) {
    const bytes = call.heldBytes
    if (bytes < most) continue
    largest = call
    most = bytes
  }
  return largest
}

/** No reset frees what waits in the socket, so the connection pays for it until it answers a ping. */
function countUntilRead({ session, share, end }: Client, bytes: number): void {
  if (session === undefined || session.destroyed || !share.take(bytes)) return
  session.ping(error => (error === null ? share.take(-bytes) : end()))
}

function welcome(call: AnyCall, served: ServedMethod, found: Account | ErrorReply): void {
  if ('kind' in found) {
    call.end(statusOf(found, null))
    return
  }
  call.account = found
  handle(call, served)
}

function handle(call: AnyCall, served: ServedMethod): void {
  try {
    // Some clients, such as tonic, send their first message only after the headers of the answer.
    if (served.method.requestStream) call.respond()
    if (!call.isOver) served.handle(call)
  } catch (error) {
    call.failOnBug(error)
  }
}
