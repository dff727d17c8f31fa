// Serves PeerService and its reflection on the connections of the peer port, with the server that clients have too.

import { constants, type IncomingHttpHeaders, type ServerHttp2Stream } from 'node:http2'
import type { Socket } from 'node:net'
import { type ServiceDefinition, status } from '@grpc/grpc-js'
import type { Faults } from '../base/faults.ts'
import { PEER_DESCRIPTORS } from '../gen/descriptors.ts'
import {
  type Frame,
  type JoinRequest,
  type JoinResponse,
  type Opening,
  PeerServiceService,
} from '../gen/slotcast/peer/v1/peer.ts'
import type { GrpcFailure } from '../grpc/grpc-message.ts'
import {
  type CallClient,
  type Handler,
  oneRequest,
  ServerCall,
  type ServerMethod,
} from '../server/grpc/call.ts'
import { addReflection } from '../server/grpc/reflection.ts'
import { GrpcConnections, refuse } from '../server/grpc-connections.ts'
import type { PeerCaller } from './caller.ts'
import { type FrameStream, GREETING_BYTES_MAX } from './frames.ts'
import { objectionTo, type PeerAuth } from './lock.ts'

/** The methods of PeerService. `socket` is that of TLS, if the caller has passed a lock. */
export type PeerHandlers = {
  receive(opening: Opening, stream: FrameStream, socket: Socket, caller: PeerCaller): void
  join(
    request: JoinRequest,
    respond: (response: JoinResponse | string) => void,
    socket: Socket,
    caller: PeerCaller,
  ): void
}

export type PeerServerOptions = {
  readonly handlers: PeerHandlers
  readonly lock: PeerAuth | null
  readonly faults: Pick<Faults, 'survive'>
  /** Named to clients that connect here by mistake. */
  readonly grpcPort: number | undefined
}

type Client = CallClient & {
  readonly socket: Socket
  readonly caller: PeerCaller
  /** Its last call of `Standby`. */
  standby: ServerHttp2Stream | null
}

type Served = {
  readonly method: ServerMethod<unknown, unknown>
  handler(client: Client): Handler<never, never>
}

/** Calls of one connection at a time. A node makes two. With the small requests, this bounds a connection's memory. */
const STREAMS_MAX = 8
/** A node pings every three seconds at least, so only other clients are pinged. */
const PING_MS = 4_000
const SILENCE_MS = 10_000
const UNCOUNTED = { take: (): boolean => true }

export class PeerServer {
  readonly #options: PeerServerOptions
  readonly #connections: GrpcConnections<Client>
  /** By the path of their calls. */
  readonly #methods = new Map<string, Served>()

  constructor(options: PeerServerOptions) {
    this.#options = options
    const { handlers } = options
    this.#connections = new GrpcConnections<Client>({
      streamsMax: STREAMS_MAX,
      pingMs: PING_MS,
      silenceMs: SILENCE_MS,
      call: (stream, headers, client) => this.#answer(stream, headers, client),
    })
    this.#add(PeerServiceService.receive, client =>
      oneRequest<Opening, Frame>((call, opening) =>
        handlers.receive(opening, frameStreamOf(call, client), client.socket, client.caller),
      ),
    )
    this.#add(PeerServiceService.join, ({ socket, caller }) =>
      oneRequest<JoinRequest, JoinResponse>((call, request) =>
        handlers.join(
          request,
          response =>
            typeof response === 'string' ? call.end(invalid(response)) : call.answer(response),
          socket,
          caller,
        ),
      ),
    )
    addReflection(PEER_DESCRIPTORS, (service, reflect) => this.#addOpen(service, reflect))
  }

  /** Answers the calls on `socket` until it closes. */
  serve(socket: Socket, caller: PeerCaller): void {
    this.#connections.add(socket, caller.socket, (_, end) => ({
      socket,
      caller,
      address: caller.address,
      certificateUser: null,
      share: UNCOUNTED,
      messageBytesMax: GREETING_BYTES_MAX,
      faults: this.#options.faults,
      // The receiver sends pings of its own.
      pulse: null,
      end,
      standby: null,
    }))
  }

  #add<Q, A>(method: ServerMethod<Q, A>, handler: (client: Client) => Handler<Q, A>): void {
    this.#methods.set(method.path, { method, handler } as unknown as Served)
  }

  /** Adds a service for callers that belong to the cluster, but need not be nodes. */
  #addOpen(service: ServiceDefinition, handlers: Record<string, Handler<never, never>>): void {
    for (const [name, method] of Object.entries(service)) {
      this.#add<unknown, unknown>(method, ({ socket, caller }) => call => {
        const objection = objectionTo(this.#options.lock, socket, undefined)
        if (objection === null) handlers[name]?.(call as ServerCall<never, never>)
        else caller.reject(objection)
      })
    }
  }

  #answer(stream: ServerHttp2Stream, headers: IncomingHttpHeaders, client: Client): void {
    const { ':path': path = '' } = headers
    if (path === PeerServiceService.standby.path) {
      client.standby = stream.resume()
      return
    }
    const served = this.#methods.get(path)
    if (served !== undefined) {
      const call = new ServerCall(stream, headers, served.method, client)
      if (!call.isOver) served.handler(client)(call as ServerCall<never, never>)
      return
    }
    if (!client.caller.isAccepted) client.caller.fault = 'it calls another service'
    const { grpcPort } = this.#options
    // Clients ask for the slot map first, or send commands. They tell their user what a failed precondition is.
    refuse(stream, {
      code: path.startsWith('/slotcast.v1.') ? status.FAILED_PRECONDITION : status.UNIMPLEMENTED,
      details: `this port is for other nodes${grpcPort === undefined ? '' : `; gRPC is ${grpcPort}`}`,
    })
  }
}

function invalid(details: string): GrpcFailure {
  return { code: status.INVALID_ARGUMENT, details }
}

function frameStreamOf(call: ServerCall<Opening, Frame>, client: Client): FrameStream {
  return {
    write: frame => call.write(frame),
    writePrefixed: (bytes, written) => call.writePrefixed(bytes, written),
    // Before it resets a stream, node:http2 writes all that waits on the connection. Nothing else makes it do so.
    flush: () => client.standby?.close(constants.NGHTTP2_CANCEL),
    end: details => call.end(details === undefined ? undefined : invalid(details)),
    cut: () => call.closeConnection(),
    once: (event, listener) => call.once(event, listener),
  }
}
