// The HTTP server: health, metrics and the map for operators and their machines, streams for browsers and curl.
//
//   GET /             the web console: console-assets.ts
//   GET /healthz      200 while the process lives
//   GET /readyz       200 when the node serves, else 503 with the reason
//   GET /can-stop     200 when every shard keeps a majority without this node, else 503 with the reasons
//   GET /leader       200 when this node leads the one shard of a cluster without slots, else 503
//   GET /metrics      Prometheus
//   GET /v1/topology  the map and the leaders, as JSON
//   /v1/...           the JSON API: router.ts finds the operation, streams.ts or api/ answers it
//
// Clients log in with each request. Only the health of the node is told to anybody, and then without reasons.

import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { TLSSocket } from 'node:tls'
import { OperationalError } from '../../base/errors.ts'
import type { ListenerName, NamedAddress } from '../../base/listener.ts'
import type { Logger } from '../../base/log.ts'
import { isLoopback } from '../../base/loopback.ts'
import type { Metrics } from '../../base/metrics.ts'
import { PROMETHEUS_CONTENT_TYPE, prometheusText } from '../../base/prometheus.ts'
import type { Account } from '../../broker/acl/account.ts'
import type { ErrorReply } from '../../machine/replies/reply.ts'
import { Acceptor } from '../../tls/acceptor.ts'
import type { ClientTls } from '../../tls/client-tls.ts'
import { credentialsOf } from '../authorization.ts'
import type { BrokerPort } from '../broker-port.ts'
import { listenerOf } from '../listener-port.ts'
import type { AuthenticatedRequest } from './authenticated-request.ts'
import { BROWSER_HEADERS } from './browser-headers.ts'
import { Connections } from './connections.ts'
import { ConsoleAssets } from './console-assets.ts'
import { guarded } from './guarded.ts'
import { httpErrorOf, refuse } from './http-error.ts'
import { LazyApi } from './lazy-api.ts'
import { Origins, type OriginsOptions } from './origins.ts'
import { RedirectPass } from './redirect-pass.ts'
import { route } from './router.ts'
import { EventStreamCount } from './server-events.ts'
import { isStreamOperation, StreamRoutes } from './streams.ts'

/** An import would also load Node.js' HTTP client, which takes 14 MiB. */
const { createServer, maxHeaderSize } = process.getBuiltinModule('node:http')

export type HttpServerOptions = {
  readonly listen: { readonly host: string; readonly port: number }
  /** Where the named listeners are bound, whose connections come by `accept`. */
  readonly listeners?: readonly NamedAddress[]
  readonly metrics: Metrics
  readonly logger: Logger
  /** Null: the node serves; otherwise why not. */
  readonly ready: () => string | null
  /** Why this node must not stop now. Empty or absent: it can. */
  readonly canStop?: () => readonly string[]
  /** Problems of a node that serves nevertheless, one on each line. */
  readonly warnings?: () => readonly string[]
  /** The slot map and the leaders. The value is encoded as JSON. */
  /** Tells whether this node leads the only shard, once a majority has confirmed it. */
  readonly leads?: (done: (leads: boolean) => void) => void
  readonly topology: (listener: ListenerName) => unknown
  readonly broker: BrokerPort
  /** The ports of other protocols, as in `RESP is 7001, gRPC is 7101`, for clients that use the wrong one. */
  readonly signpost?: (listener: ListenerName) => string
  /** Which web pages may use the server. */
  readonly origins: Omit<OriginsOptions, 'pass'>
  /** Known to the nodes of this cluster and not to web pages; empty: not known yet. */
  readonly secret: () => string
  readonly connectionsMax?: number
  /** Absent or null: connections are not encrypted. */
  readonly tls?: ClientTls | null
}

/** Time for a client to send a whole request. */
const REQUEST_TIMEOUT_MS = 10_000
/** Time for the head of a request. */
const HEADERS_TIMEOUT_MS = 5_000
/** How often slow clients are looked for. */
const TIMEOUTS_CHECK_MS = 1_000
/** Event streams and all other connections. */
const CONNECTIONS_MAX = 1_256

/** Responses by the code of the parser's error, as Node.js sends them. */
const CLIENT_FAULTS: Readonly<Record<string, string>> = {
  HPE_HEADER_OVERFLOW: '431 Request Header Fields Too Large',
  HPE_CHUNK_EXTENSIONS_OVERFLOW: '413 Payload Too Large',
  ERR_HTTP_REQUEST_TIMEOUT: '408 Request Timeout',
}

/** Paths whose status anybody may get. */
const PROBES: ReadonlySet<string> = new Set(['/readyz', '/can-stop', '/leader'])
/** Shows why a node is not ready. */
const HEALTH_COMMAND = ['INFO']

const TEXT = 'text/plain; charset=utf-8'
const JSON_TYPE = 'application/json; charset=utf-8'

type Answer = { readonly status: number; readonly type: string; readonly body: string }

const ONLY_READS: Answer = { status: 405, type: TEXT, body: 'only GET and HEAD\n' }

type Page = {
  /** A command that shows the same as the page. Users that may run it may see the page. */
  readonly command: readonly string[]
  readonly type: string
  body(options: HttpServerOptions, incoming: AuthenticatedRequest): string
}

/** The pages that only clients with a login and a right may see, by path. */
export const PAGES: ReadonlyMap<string, Page> = new Map([
  [
    '/metrics',
    {
      command: ['INFO'],
      type: PROMETHEUS_CONTENT_TYPE,
      body: ({ metrics, broker }, { account }) =>
        prometheusText(metrics, !broker.access.isConfined(account)),
    },
  ],
  [
    '/v1/topology',
    {
      command: ['CLUSTER', 'SHARDS'],
      type: JSON_TYPE,
      body: ({ topology }, { listener }) => `${JSON.stringify(topology(listener))}\n`,
    },
  ],
] satisfies [string, Page][])

export class HttpServer {
  readonly #options: HttpServerOptions
  readonly #server: Server
  readonly #acceptor: Acceptor | null
  readonly #connections: Connections
  readonly #streams: StreamRoutes
  readonly #api: LazyApi
  readonly #origins: Origins
  readonly #console: ConsoleAssets

  constructor(options: HttpServerOptions) {
    this.#options = options
    const eventStreams = new EventStreamCount()
    this.#streams = new StreamRoutes(options.broker, eventStreams)
    this.#api = new LazyApi({ broker: options.broker, topology: options.topology, eventStreams })
    this.#console = new ConsoleAssets(options.broker.faults)
    this.#origins = new Origins({ ...options.origins, pass: new RedirectPass(options.secret) })
    options.metrics.gauge({
      name: 'http_event_streams',
      help: 'Clients that follow a stream or the cluster over HTTP',
      read: () => eventStreams.size,
    })
    this.#connections = new Connections(options.connectionsMax ?? CONNECTIONS_MAX)
    const timeouts = {
      requestTimeout: REQUEST_TIMEOUT_MS,
      headersTimeout: HEADERS_TIMEOUT_MS,
      connectionsCheckingInterval: TIMEOUTS_CHECK_MS,
    }
    const { faults } = options.broker
    this.#server = createServer(timeouts, (request, response) =>
      guarded(faults, response, () => this.#serve(request, response)),
    )
    this.#acceptor = options.tls ? this.#putBefore(options.tls) : null
    this.#server.prependListener('connection', socket => this.#connections.admit(socket))
    this.#server.on('clientError', (error, socket) => this.#onClientError(error, socket))
  }

  /** @param done gets null, or why the node cannot listen */
  open(done: (error: OperationalError | null) => void): void {
    const { host, port } = this.#options.listen
    const failed = (error: NodeJS.ErrnoException): void => {
      const reason = error.code === 'EADDRINUSE' ? 'the port is in use' : error.message
      done(
        new OperationalError('PORT', `cannot listen for HTTP on ${host}:${port}: ${reason}`, error),
      )
    }
    this.#server.once('error', failed)
    this.#server.listen({ host, port }, () => {
      this.#server.removeListener('error', failed)
      this.#server.on('error', error => {
        this.#options.logger.warn({ reason: error.message }, 'HTTP server error')
      })
      done(null)
    })
  }

  /** The port that the server listens on, for tests that ask for any free one. */
  get port(): number {
    const address = this.#server.address()
    return typeof address === 'object' && address !== null ? address.port : 0
  }

  /** Takes a connection of a named listener. */
  accept(socket: Socket): void {
    this.#server.emit('connection', socket)
  }

  close(done: () => void): void {
    this.#streams.end()
    this.#api.end()
    this.#acceptor?.close()
    this.#server.close(() => done())
    this.#server.closeAllConnections()
  }

  /** Lets the server have connections after their handshake, instead of all that come. */
  #putBefore(tls: ClientTls): Acceptor {
    const server = this.#server
    const listeners = server.listeners('connection')
    server.removeAllListeners('connection')
    const serve = (socket: Socket): void => {
      for (const listener of listeners) listener.call(server, socket)
    }
    const acceptor = new Acceptor(tls, {
      protocols: ['http/1.1'],
      secured: (socket, plain) => {
        this.#connections.replace(plain, socket)
        serve(socket)
      },
      plain: serve,
      refusal: null,
      hasOwnLimit: true,
    })
    server.on('connection', socket => acceptor.accept(socket))
    return acceptor
  }

  /** The request is not HTTP/1: a client of Redis or gRPC, or a client that was too slow. */
  #onClientError(error: NodeJS.ErrnoException, socket: Duplex): void {
    // A response may have begun. Nothing may be written into it.
    const isNew = socket instanceof Socket && socket.bytesWritten === 0
    if (error.code === 'ECONNRESET' || !socket.writable || !isNew) {
      socket.destroy()
      return
    }
    const line = CLIENT_FAULTS[error.code ?? ''] ?? '400 Bad Request'
    const signpost = this.#options.signpost?.(listenerOf(socket, this.#options.listeners))
    const body =
      error.code === 'HPE_HEADER_OVERFLOW'
        ? `the address and the headers have more than ${maxHeaderSize} bytes\n`
        : `this port speaks HTTP${signpost === undefined ? '' : `; ${signpost}`}\n`
    const head = [
      ...BROWSER_HEADERS,
      ['content-type', TEXT],
      ['content-length', body.length],
      ['connection', 'close'],
    ]
    const lines = head.map(([name, value]) => `${name}: ${value}\r\n`).join('')
    socket.end(`HTTP/1.1 ${line}\r\n${lines}\r\n${body}`, () => socket.destroy())
  }

  #serve(request: IncomingMessage, response: ServerResponse): void {
    for (const [name, value] of BROWSER_HEADERS) response.setHeader(name, value)
    if (!this.#origins.admit(request, response)) return
    const path = pathOf(request)
    // A container engine kills a node that does not answer here, so no login can be wrong.
    if (path === '/healthz') {
      this.#answer(request, response, { status: 200, type: TEXT, body: 'ok\n' })
      return
    }
    if (this.#lacksTls(request)) {
      // Many tools for health checks have no certificate to show.
      if (PROBES.has(path)) this.#answerProbe(request, response, null)
      else {
        request.resume()
        response.writeHead(403, { 'content-type': TEXT, connection: 'close' })
        response.end('TLS is required: use https://\n')
      }
      return
    }
    if (this.#console.serve(request, response, path)) return
    const { broker, tls } = this.#options
    const { remoteAddress, remotePort } = request.socket
    const address = `${remoteAddress}:${remotePort}`
    const visitor = {
      credentials: credentialsOf(request.headers.authorization),
      certificateUser: tls?.userOf(request.socket) ?? null,
      ...{ object: 'HTTP', client: `addr=${address}`, address, server: 'admin' as const },
    }
    const { access, faults } = broker
    const found = access.identify(visitor, later => {
      // Until now a newcomer could replace the connection.
      if (!response.closed) guarded(faults, response, () => this.#welcome(request, response, later))
    })
    if (found !== null) this.#welcome(request, response, found)
  }

  /** @param found the user of the client, or why it is nobody */
  #welcome(request: IncomingMessage, response: ServerResponse, found: Account | ErrorReply): void {
    const account = 'kind' in found ? null : found
    if (PROBES.has(pathOf(request))) this.#answerProbe(request, response, account)
    else if (account === null) {
      request.resume()
      refuseWith(request, response, found as ErrorReply)
    } else {
      this.#connections.serve(request, response)
      const listener = listenerOf(request.socket, this.#options.listeners)
      this.#route({ request, response, account, listener })
    }
  }

  #route(incoming: AuthenticatedRequest): void {
    const { request, response } = incoming
    const match = route(request.method, request.url)
    if (PAGES.has(pathOf(request)) || match === null) {
      const refusal = match !== null && 'query' in match ? match.query.refusal([]) : null
      if (refusal === null) this.#show(incoming)
      else refuse(response, 400, refusal)
    } else if ('error' in match) {
      request.resume()
      refuse(response, match.status, match.error, match.headers)
    } else if (isStreamOperation(match.id)) this.#streams.serve(incoming, match)
    else this.#api.serve(incoming, match)
  }

  #show(incoming: AuthenticatedRequest): void {
    const { request, response, account } = incoming
    const { socket } = request
    const path = pathOf(request)
    const page = PAGES.get(path)
    const { access } = this.#options.broker
    const client = `addr=${socket.remoteAddress}:${socket.remotePort}`
    const refusal =
      page === undefined
        ? null
        : (access.exceeds(account, page.command) ?? access.refusal(account, page.command, client))
    if (refusal !== null) {
      request.resume()
      refuseWith(request, response, refusal)
    } else if (page === undefined) {
      this.#answer(request, response, { status: 404, type: TEXT, body: `nothing at ${path}\n` })
    } else {
      const { type, body } = page
      this.#answer(request, response, { status: 200, type, body: body(this.#options, incoming) })
    }
  }

  /** Whether TLS is required, and the request came without. */
  #lacksTls(request: IncomingMessage): boolean {
    const { tls } = this.#options
    if (!tls || request.socket instanceof TLSSocket) return false
    // Health checks are no clients that must still be changed over.
    if (!PROBES.has(pathOf(request))) tls.plain.add()
    return !tls.acceptsPlain
  }

  /** @param account null: nobody has logged in */
  #answerProbe(request: IncomingMessage, response: ServerResponse, account: Account | null): void {
    if (pathOf(request) === '/leader') this.#leadership(request, response)
    else this.#answer(request, response, this.#probe(request, account))
  }

  #probe(request: IncomingMessage, account: Account | null): Answer {
    if (pathOf(request) === '/readyz') return this.#readiness(request, account)
    const reasons = this.#options.canStop?.() ?? []
    if (reasons.length === 0) return { status: 200, type: TEXT, body: 'can stop\n' }
    const lines = ['cannot stop', ...(this.#mayKnow(request, account) ? reasons : [])]
    return { status: 503, type: TEXT, body: `${lines.join('\n')}\n` }
  }

  #leadership(request: IncomingMessage, response: ServerResponse): void {
    const { broker, leads = done => done(false) } = this.#options
    const answer = (status: number, body: string): void =>
      guarded(broker.faults, response, () =>
        this.#answer(request, response, { status, type: TEXT, body }),
      )
    if (broker.self.mode === 'cluster') answer(404, 'a cluster with slots has many leaders\n')
    else leads(does => (does ? answer(200, 'leader\n') : answer(503, 'not the leader\n')))
  }

  #readiness(request: IncomingMessage, account: Account | null): Answer {
    const { ready, warnings } = this.#options
    const reason = ready()
    const status = reason === null ? 200 : 503
    const mayKnow = this.#mayKnow(request, account)
    const word = reason === null ? 'ready' : 'not ready'
    const lines = !mayKnow ? [word] : reason === null ? [word, ...(warnings?.() ?? [])] : [reason]
    return { status, type: TEXT, body: `${lines.join('\n')}\n` }
  }

  /** Whether the client may learn why the node is not ready. Reasons name nodes and shards. */
  #mayKnow(request: IncomingMessage, account: Account | null): boolean {
    if (!this.#origins.isNamed(request)) return false
    // The health check of a container has no login.
    if (isLoopback(request.socket.remoteAddress ?? '')) return true
    const { access } = this.#options.broker
    // Nobody can log in to a node that does not know its users, and its operator needs the reason.
    if (access.isLoading) return true
    return account !== null && access.allows(account, HEALTH_COMMAND)
  }

  #answer(request: IncomingMessage, response: ServerResponse, answer: Answer): void {
    // No page takes a body.
    request.resume()
    const isRead = request.method === 'GET' || request.method === 'HEAD'
    const { status, type, body } = isRead ? answer : ONLY_READS
    response.writeHead(status, {
      'content-type': type,
      'content-length': Buffer.byteLength(body),
      'cache-control': 'no-store',
      ...(status === 405 ? { allow: 'GET, HEAD' } : {}),
    })
    response.end(request.method === 'HEAD' ? '' : body)
  }
}

function pathOf({ url = '/' }: IncomingMessage): string {
  return url.split('?')[0] ?? '/'
}

function refuseWith(request: IncomingMessage, response: ServerResponse, reply: ErrorReply): void {
  const { status, headers, error } = httpErrorOf(reply, request)
  refuse(response, status, error, headers)
}
