// The transport between nodes: the port at which peers open their streams, and a link for each peer.
//
// Envelopes that arrive are handed to the turn at once. An envelope to send is dropped when the link is down or its
// buffer is full: Raft sends again what is still needed.

import type { Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import { OperationalError } from '../base/errors.ts'
import { type Faults, fatalOnError } from '../base/faults.ts'
import type { Logger } from '../base/log.ts'
import type { Counter, Metrics } from '../base/metrics.ts'
import { type Address, isDialable } from '../base/roster.ts'
import type { NodeId } from '../base/types.ts'
import type { Hello, Opening, Refusal } from '../gen/slotcast/peer/v1/peer.ts'
import type { Envelope, Network, NetworkListener } from '../replica/ports.ts'
import { objectionTo, type PeerAuth, type PeerName } from './auth.ts'
import type { PeerCaller } from './caller.ts'
import type { FrameStream } from './frames.ts'
import {
  clusterDifference,
  helloOf,
  levelsOf,
  listen,
  type PeerIdentity,
  refusalOf,
} from './hello.ts'
import { type Admit, answerJoin } from './join-call.ts'
import { LEGACY_FIRST_BYTE, serveLegacy } from './legacy-frames.ts'
import { PeerLink } from './link.ts'
import { PeerListener } from './listener.ts'
import { OutboundStream } from './outbound-stream.ts'
import { Rejections } from './rejections.ts'
import { resolver } from './resolver.ts'
import { type PeerHandlers, PeerServer } from './service.ts'
import { SlowLookups } from './slow-lookups.ts'

export type PeerTransportOptions = {
  readonly listener: NetworkListener
  readonly identity: PeerIdentity
  readonly listen: Address
  readonly admit: Admit
  /** Bytes that may wait for one peer. */
  readonly bufferBytesMax: number
  /** Most connections at the port of this node, including those of clients that connect by mistake. */
  readonly connectionsMax?: number
  /** How peers prove that they belong to the cluster. Absent or null: they need not. */
  readonly auth?: PeerAuth | null
  /** Named to clients that connect here by mistake. */
  readonly grpcPort?: number
  readonly faults: Pick<Faults, 'survive'>
  readonly logger: Logger
  readonly metrics: Metrics
}

/** Few chunks are in flight, since each is acknowledged. */
const BULK_BUFFER_BYTES_MAX = 16 * 1024 * 1024
/** Default for `connectionsMax`. */
const CONNECTIONS_MAX = 512
/** How long a stopping node waits until its goodbyes are sent. */
const GOODBYE_MS = 200

export class PeerTransport implements Network {
  readonly #options: PeerTransportOptions
  readonly #links = new Map<NodeId, PeerLink>()
  readonly #callers: PeerListener
  readonly #sentBytes: Counter
  readonly #receivedBytes: Counter
  readonly #dropped: Counter
  readonly #rejections: Rejections
  readonly #slowLookups: SlowLookups
  /** The streams on which this node sends: their connections, and the names that the other ends have proved. */
  readonly #accepted = new Set<{ readonly socket: Socket; readonly name: PeerName }>()
  #isOpen = false

  constructor(options: PeerTransportOptions) {
    this.#options = options
    const { metrics, logger } = options
    this.#sentBytes = metrics.counter(
      'peer_sent_bytes_total',
      'Bytes of envelopes handed to peer links.',
    )
    this.#dropped = metrics.counter(
      'peer_dropped_envelopes_total',
      'Envelopes dropped because a link was down or its buffer full.',
    )
    this.#rejections = new Rejections(logger, metrics)
    const hosts = (): string[] =>
      [...this.#links.values()].flatMap(link => link.listed.map(({ address }) => address.host))
    this.#slowLookups = new SlowLookups(hosts, logger, metrics)
    metrics.gauge({
      name: 'peer_plain_connections',
      help: 'Connections from peers that are not encrypted.',
      read: () => [...this.#accepted].filter(({ socket }) => !(socket instanceof TLSSocket)).length,
    })
    this.#receivedBytes = metrics.counter(
      'peer_received_bytes_total',
      'Bytes of envelopes received from peers.',
    )
    this.follow()
    metrics.gauge({
      name: 'peer_up',
      help: 'Whether the link to a peer works in both directions.',
      label: 'peer',
      read: () => new Map([...this.#links].map(([id, link]) => [`n${id}`, link.isUp ? 1 : 0])),
    })
    options.auth?.onChange(() => this.#review())
    const { auth = null, admit, faults, grpcPort } = options
    const handlers: PeerHandlers = {
      receive: (opening, stream, socket, caller) => this.#answer(opening, stream, socket, caller),
      join: (request, respond, socket, caller) =>
        answerJoin(auth, admit, request, socket, caller, respond),
    }
    const server = new PeerServer({ handlers, auth, faults, grpcPort })
    this.#callers = new PeerListener({
      ...options.listen,
      connectionsMax: options.connectionsMax ?? CONNECTIONS_MAX,
      auth,
      rejected: (address, reason) => this.#rejections.add(address, reason),
      entered: (socket, caller, first) => {
        if (first === LEGACY_FIRST_BYTE) serveLegacy(socket, caller, handlers)
        else server.serve(socket, caller)
      },
      failed: error => logger.error({ error: error.message }, 'peer server error'),
    })
  }

  /** Listens, and starts to connect to the peers. @param done gets null, or why this node cannot listen there */
  open(done: (error: OperationalError | null) => void): void {
    const { host, port } = this.#options.listen
    const address = host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`
    this.#callers.listen(error => {
      if (error !== null) {
        const reason = /EADDRINUSE/.test(error.message) ? 'the port is in use' : error.message
        done(
          new OperationalError('PORT', `cannot listen for peers on ${address}: ${reason}`, error),
        )
        return
      }
      this.#isOpen = true
      for (const link of this.#links.values()) link.start()
      done(null)
    })
  }

  get warnings(): readonly string[] {
    return this.#slowLookups.warnings
  }

  send(to: NodeId, envelope: Envelope): boolean {
    const bytes = this.#links.get(to)?.send(envelope) ?? 0
    if (bytes === 0) this.#dropped.add()
    else this.#sentBytes.add(bytes)
    return bytes > 0
  }

  flush(): void {
    for (const link of this.#links.values()) link.flush()
  }

  afterSend(callback: () => void): void {
    // node:http2 writes to its sockets just before the next immediates.
    setImmediate(callback)
  }

  room(to: NodeId): number {
    return this.#links.get(to)?.room ?? 0
  }

  isHalfUp(peer: NodeId): boolean {
    return this.#links.get(peer)?.isHalfUp === true
  }

  part(peer: NodeId, reason: string): void {
    this.#links.get(peer)?.part(reason)
  }

  follow(): void {
    const { peers } = this.#options.identity.roster
    for (const [peer, link] of this.#links) {
      if (peers.has(peer)) continue
      this.#links.delete(peer)
      link.drop()
    }
    for (const [peer, addresses] of peers) {
      const link = this.#links.get(peer)
      if (link === undefined) this.#addLink(peer, addresses)
      else link.follow(addresses)
    }
  }

  #addLink(peer: NodeId, addresses: readonly Address[]): void {
    const { identity, listener, logger, auth = null } = this.#options
    const link = new PeerLink({
      peer,
      addresses,
      auth,
      hello: () => helloOf(identity, peer),
      listener: fatalListener(listener),
      logger,
      refusal: hello => this.#refusal(hello)?.reason ?? null,
      refusedByPeer: ({ reason, hello, duplicate }) => {
        if (hello?.node === peer) listen(identity, hello)
        identity.refusedBy(peer, reason, duplicate)
      },
      received: bytes => this.#receivedBytes.add(bytes),
    })
    this.#links.set(peer, link)
    if (this.#isOpen) link.start()
  }

  /** Says goodbye, so that peers know at once that this node is gone, and closes. */
  close(done: () => void): void {
    this.#isOpen = false
    this.#slowLookups.stop()
    for (const link of this.#links.values()) link.stop()
    this.#callers.close(GOODBYE_MS, done)
  }

  #answer(
    { hello, bulk, to }: Opening,
    stream: FrameStream,
    socket: Socket,
    caller: PeerCaller,
  ): void {
    const { identity, auth = null } = this.#options
    const names = this.#namesOf(hello)
    const name = names.find(each => objectionTo(auth, socket, each) === null)
    if (name === undefined || hello === undefined) {
      const objection = objectionTo(auth, socket, names[0])
      caller.fault = objection ?? 'it begins with no hello'
      if (objection === null) stream.end(caller.fault)
      else caller.reject(objection)
      return
    }
    // What the hello says is about another node.
    const misdirected = {
      reason: `n${identity.id} answers at the address of n${to}`,
      duplicate: false,
    }
    const refusal = to === identity.id ? this.#refusal(hello) : misdirected
    const link = this.#links.get(hello.node)
    if (refusal !== null || link === undefined) {
      const reason = refusal?.reason ?? 'unknown node'
      link?.refused(reason)
      caller.fault = link === undefined ? reason : null
      const isKnown = link !== undefined || identity.roster.isRemoved(hello.node)
      // A second process must not learn of a later start: it would count on, and outrun the first one.
      const tells = isKnown && !refusal?.duplicate && clusterDifference(identity, hello) === null
      const own = tells ? helloOf(identity, hello.node) : undefined
      const value = { reason, hello: own, duplicate: refusal?.duplicate ?? false }
      stream.write({ content: { $case: 'refusal', value } })
      stream.end()
      return
    }
    if (isDialable(hello.address)) link.claim({ address: hello.address, peer: name })
    for (const { address } of link.listed) resolver.noteSource(address.host, socket.remoteAddress)
    const accepted = { socket, name }
    this.#accepted.add(accepted)
    caller.accept()
    stream.once('close', () => {
      this.#accepted.delete(accepted)
      caller.release()
    })
    this.#attach(link, stream, bulk)
  }

  #attach(link: PeerLink, stream: FrameStream, bulk: boolean): void {
    const bufferBytesMax = bulk ? BULK_BUFFER_BYTES_MAX : this.#options.bufferBytesMax
    const own = helloOf(this.#options.identity, link.peer)
    const outbound: OutboundStream = new OutboundStream(stream, own, bufferBytesMax, () =>
      link.detach(outbound),
    )
    if (bulk) link.attachBulk(outbound)
    else link.attach(outbound)
  }

  /** The sender's certificate must be valid for one of these. The host that a known node claims does not count. */
  #namesOf(hello: Hello | undefined): readonly PeerName[] {
    if (hello === undefined) return []
    const listed = this.#links.get(hello.node)?.listed.map(({ peer }) => peer)
    const name = `n${hello.node}`
    return listed ?? [{ name, host: isDialable(hello.address) ? hello.address.host : name }]
  }

  /** The accepted secrets or certificates have changed: closes the connections that are no longer trusted. */
  #review(): void {
    this.#callers.endStrangers()
    for (const { socket, name } of this.#accepted)
      if (objectionTo(this.#options.auth ?? null, socket, name) !== null) socket.destroy()
    for (const link of this.#links.values()) link.review()
  }

  #refusal(hello: Hello): Omit<Refusal, 'hello'> | null {
    const { identity } = this.#options
    listen(identity, hello)
    const link = this.#links.get(hello.node)
    const reason = refusalOf(identity, hello)
    const isSameDirectory = identity.knownOf(hello.node)?.incarnation === hello.incarnation
    if (link?.isTaken(hello) && (reason === null || isSameDirectory))
      return { reason: `n${hello.node} is already running at ${link.address}`, duplicate: true }
    if (reason !== null) return { reason, duplicate: false }
    link?.admit(hello)
    identity.met(hello.node, hello, levelsOf(hello))
    return null
  }
}

/** Messages of peers change replicated state, so exceptions here are fatal (base/faults.ts). */
function fatalListener(listener: NetworkListener): NetworkListener {
  return {
    receive: fatalOnError((from, envelope) => listener.receive(from, envelope)),
    up: fatalOnError(peer => listener.up(peer)),
    down: fatalOnError(peer => listener.down(peer)),
    unreachable: fatalOnError(peer => listener.unreachable(peer)),
  }
}
