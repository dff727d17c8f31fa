// The link to one peer: a stream in each direction, and one state for both.
//
// This node receives on the stream that it opened at the peer, and sends on the one that the peer opened here. The link
// is up when both are open.

import type { Logger } from '../base/log.ts'
import { type Address, isSameAddress } from '../base/roster.ts'
import type { NodeId } from '../base/types.ts'
import type { Hello, Refusal } from '../gen/slotcast/peer/v1/peer.ts'
import { EMPTY_ENVELOPE, hasOnly, PART } from '../replica/loop/envelope.ts'
import type { Envelope, NetworkListener } from '../replica/ports.ts'
import type { PeerAuth } from './auth.ts'
import { Dialer, type DialTarget } from './dialer.ts'
import type { OutboundStream } from './outbound-stream.ts'

export type PeerLinkOptions = {
  readonly peer: NodeId
  /** Where the peer may be: at least one address. */
  readonly addresses: readonly Address[]
  readonly auth: PeerAuth | null
  /** The handshake of this node, as of now. */
  readonly hello: () => Hello
  readonly listener: NetworkListener
  readonly logger: Logger
  /** Why this node refuses the sender of a hello; null if it does not. */
  readonly refusal: (hello: Hello) => string | null
  /** The peer refuses this node. */
  readonly refusedByPeer: (refusal: Refusal) => void
  readonly received: (bytes: number) => void
}

type LinkState = 'unknown' | 'up' | 'unreachable' | 'down'

export class PeerLink {
  readonly #options: PeerLinkOptions
  readonly #dialer: Dialer
  readonly #bulkDialer: Dialer
  #outbound: OutboundStream | null = null
  #bulkOutbound: OutboundStream | null = null
  #isReceiving = false
  #bulkStarted = false
  #state: LinkState = 'unknown'
  #lastRefusal = ''
  /** The run of the peer that was accepted last. */
  #run = ''
  #listed: readonly DialTarget[] = []
  /** Where the peer says that it is. The map has a new address only after the peer has had a link. */
  #claimed: DialTarget | null = null

  constructor(options: PeerLinkOptions) {
    this.#options = options
    const { auth, hello, refusedByPeer, peer: to } = options
    this.follow(options.addresses)
    const dialing = { auth, targets: () => this.#targets }
    const welcome = (said: Hello): string | null => {
      if (said.node !== options.peer)
        return `n${said.node} answers at the address of n${options.peer}`
      return options.refusal(said)
    }
    const refused = (reason: string): void => this.refused(reason)
    this.#dialer = new Dialer(
      { ...dialing, opening: () => ({ hello: hello(), bulk: false, to }) },
      {
        welcome: said => {
          const reason = welcome(said)
          if (reason === null) this.#onWelcome()
          return reason
        },
        frame: (frame, bytes) => {
          if (frame.kind === 'envelope') this.#receive(frame.envelope, bytes)
          else if (frame.kind === 'goodbye') this.#gone('it said goodbye')
        },
        closed: reason => this.#onInboundClosed(reason),
        gone: () => this.#gone('its connection closed and a new one is refused'),
        refused,
        refusedByPeer,
      },
    )
    this.#bulkDialer = new Dialer(
      { ...dialing, opening: () => ({ hello: hello(), bulk: true, to }) },
      {
        welcome,
        frame: (frame, bytes) => {
          if (frame.kind === 'envelope') this.#receive(frame.envelope, bytes)
        },
        closed: () => undefined,
        gone: () => undefined,
        refused,
        refusedByPeer: () => undefined,
      },
    )
  }

  get peer(): NodeId {
    return this.#options.peer
  }

  /** Where the map and the seeds have the peer. */
  get listed(): readonly DialTarget[] {
    return this.#listed
  }

  get #targets(): readonly DialTarget[] {
    const claimed = this.#claimed
    if (claimed === null) return this.#listed
    const isListed = this.#listed.some(({ address }) => isSameAddress(address, claimed.address))
    return isListed ? this.#listed : [...this.#listed, claimed]
  }

  /** Sets the addresses for the next connections: at least one. Open connections stay. */
  follow(addresses: readonly Address[]): void {
    const name = `n${this.#options.peer}`
    this.#listed = addresses.map(address => ({ address, peer: { name, host: address.host } }))
  }

  /** The peer was accepted, and has said where it is. */
  claim(target: DialTarget): void {
    this.#claimed = target
  }

  /** Where the peer is, as `host:port`. */
  get address(): string {
    const { host, port } = (this.#claimed ?? (this.#listed[0] as DialTarget)).address
    return `${host}:${port}`
  }

  get isUp(): boolean {
    return this.#state === 'up'
  }

  /** Whether only one of the two streams is open. */
  get isHalfUp(): boolean {
    return this.#isReceiving !== (this.#outbound !== null)
  }

  /** Whether another process than the sender of `hello` is connected as this peer now. */
  isTaken({ run }: Hello): boolean {
    return this.#isReceiving && run !== '' && this.#run !== '' && run !== this.#run
  }

  /** The peer was accepted. */
  admit({ run }: Hello): void {
    this.#run = run
  }

  start(): void {
    this.#dialer.start()
  }

  /** The peer opened its stream. If there is an older one, the link broke: what was sent there may be lost. */
  attach(outbound: OutboundStream): void {
    const older = this.#outbound
    older?.end()
    if (older !== null) this.detach(older)
    this.#outbound = outbound
    this.#lastRefusal = ''
    this.#dialer.dialNow()
    this.#updateState()
  }

  attachBulk(outbound: OutboundStream): void {
    this.#bulkOutbound?.end()
    this.#bulkOutbound = outbound
  }

  /** The peer's stream ended. */
  detach(outbound: OutboundStream): void {
    if (this.#bulkOutbound === outbound) this.#bulkOutbound = null
    if (this.#outbound !== outbound) return
    this.#outbound = null
    this.#updateState()
  }

  /** @returns bytes taken; 0 when the envelope, or a part of it, is lost */
  send(envelope: Envelope): number {
    if (envelope.extents) return this.#bulkOutbound?.send(envelope) ?? 0
    if (envelope.chunks.length === 0) return this.#outbound?.send(envelope) ?? 0
    const chunks = this.#bulkOutbound?.send({ ...EMPTY_ENVELOPE, chunks: envelope.chunks }) ?? 0
    if (hasOnly(envelope, PART.chunks)) return chunks
    const rest = this.#outbound?.send({ ...envelope, chunks: [] }) ?? 0
    return chunks === 0 || rest === 0 ? 0 : chunks + rest
  }

  flush(): void {
    this.#outbound?.flush()
  }

  /** Bytes that the link still takes for messages that may be lost (pub/sub). */
  get room(): number {
    return this.#outbound?.room ?? 0
  }

  /** Closes both directions. The peer may connect again if the handshake accepts it. */
  part(reason: string): void {
    this.#endOutbound()
    this.#bulkDialer.refuse(reason)
    this.#dialer.refuse(reason)
    this.#updateState()
  }

  /** Closes the inbound streams whose other end is no longer trusted. They are dialled again. */
  review(): void {
    this.#dialer.review()
    this.#bulkDialer.review()
  }

  /** Says goodbye to the peer and closes the link. */
  stop(): void {
    this.#dialer.stop()
    this.#bulkDialer.stop()
    this.#outbound?.goodbye()
    this.#endOutbound()
  }

  /** Closes the link to a node that is no peer any more. */
  drop(): void {
    this.#dialer.stop()
    this.#bulkDialer.stop()
    this.#gone('it is not a member')
  }

  /** Logs each new reason once, since a refused peer tries again every second. */
  refused(reason: string): void {
    if (reason === this.#lastRefusal) return
    this.#lastRefusal = reason
    this.#options.logger.warn({ peer: this.#options.peer, reason }, 'peer refused')
  }

  #receive(envelope: Envelope, bytes: number): void {
    this.#options.received(bytes)
    this.#options.listener.receive(this.#options.peer, envelope)
  }

  #onWelcome(): void {
    this.#isReceiving = true
    this.#lastRefusal = ''
    if (!this.#bulkStarted) {
      this.#bulkStarted = true
      this.#bulkDialer.start()
    }
    this.#updateState()
  }

  #onInboundClosed(reason: string): void {
    this.#isReceiving = false
    this.#options.logger.debug({ peer: this.#options.peer, reason }, 'peer stream closed')
    this.#updateState()
  }

  #gone(why: string): void {
    this.#isReceiving = false
    // If the peer is alive after all, it sees its streams end and opens new ones.
    this.#endOutbound()
    if (this.#state === 'down') return
    const known = this.#state !== 'unknown'
    this.#state = 'down'
    const { peer, listener, logger } = this.#options
    if (known) logger.warn({ peer, why }, 'peer is gone')
    listener.down(peer)
  }

  #endOutbound(): void {
    this.#outbound?.end()
    this.#bulkOutbound?.end()
    this.#outbound = null
    this.#bulkOutbound = null
  }

  #updateState(): void {
    const { peer, listener, logger } = this.#options
    const works = this.#isReceiving && this.#outbound !== null
    if (works && this.#state !== 'up') {
      this.#state = 'up'
      logger.info({ peer }, 'peer link is up')
      listener.up(peer)
    } else if (!works && this.#state === 'up') {
      this.#state = 'unreachable'
      logger.warn({ peer }, 'peer link broke')
      listener.unreachable(peer)
    }
  }
}
