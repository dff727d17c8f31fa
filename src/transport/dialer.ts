// The receiving end of a link: keeps one stream to a peer open, and notices soon when the peer dies.
//
// A refused connection means that no process listens there: the peer is down. The address of a killed container does
// not refuse connections, it just stops answering. So the peer also counts as down when it closed the connection (it
// was heard a moment before) and a new one cannot be made within a short time. A wrong guess costs little: a candidate
// still needs a majority that does not hear the leader either (pre-vote).

import { type Address, isSameAddress } from '../base/roster.ts'
import type { Hello, Opening, Refusal } from '../gen/slotcast/peer/v1/peer.ts'
import { reasonOf } from '../tls/certificate.ts'
import type { PeerAuth, PeerName } from './auth.ts'
import type { PeerRequest } from './exchange.ts'
import { decodeFrame, type PeerFrame } from './frames.ts'
import { InboundStream } from './inbound-stream.ts'
import { resolver } from './resolver.ts'

export type DialerEvents = {
  /** The peer accepted this node. @returns why this node refuses the peer, or null */
  welcome(hello: Hello): string | null
  frame(frame: PeerFrame, bytes: number): void
  /** An accepted stream ended. */
  closed(reason: string): void
  /** No process listens at the peer's address. */
  gone(): void
  /** The peer, or `welcome`, refused an attempt. */
  refused(reason: string): void
  /** What the peer sent with its refusal. */
  refusedByPeer(refusal: Refusal): void
}

/** An address of the peer, and what its certificate must be valid for there. */
export type DialTarget = { readonly address: Address; readonly peer: PeerName }

export type DialerOptions = {
  /** Where the peer may be, as of now: at least one. After a failed attempt, the next one is tried. */
  readonly targets: () => readonly DialTarget[]
  /** What this node says first, as of now. */
  readonly opening: () => Opening
  readonly auth: PeerAuth | null
}

const BACKOFF_MIN_MS = 50
const BACKOFF_MAX_MS = 1000
/** From the connection to the peer's welcome. A paused process accepts connections, but sends nothing. */
const WELCOME_MS = 2000
const CONNECT_MS = 1000
/** Time that a peer that is alive needs for a new connection after it closed one. */
const SILENCE_MS = 150
/** If the peer was heard within this time before a close, the peer closed, not our keepalive. */
const HEARD_MS = 1000
const NO_ANSWER = new Error('no answer')

export class Dialer {
  readonly #options: DialerOptions
  readonly #events: DialerEvents
  #inbound: InboundStream | null = null
  #timer: NodeJS.Timeout | null = null
  #backoffMs = 0
  /** Position among the targets. */
  #target = 0
  /** Address of the current attempt. */
  #address: Address | null = null
  /** Address of the last stream that was accepted. */
  #lastGood: Address | null = null
  #welcomed = false
  /** Authentication is optional, and the peer seems to have none. */
  #isPlain = false
  #heardAt = Number.NEGATIVE_INFINITY
  #stopped = false

  constructor(options: DialerOptions, events: DialerEvents) {
    this.#options = options
    this.#events = events
  }

  start(): void {
    this.#later(0, () => this.#attempt())
  }

  /** The peer has just connected: makes a delayed attempt now. */
  dialNow(): void {
    if (this.#stopped || this.#inbound !== null) return
    this.#backoffMs = 0
    this.start()
  }

  stop(): void {
    this.#stopped = true
    this.#cancel()
  }

  /** Closes what is open, and starts again. */
  #cancel(): void {
    if (this.#timer !== null) clearTimeout(this.#timer)
    this.#timer = null
    const inbound = this.#inbound
    this.#inbound = null
    inbound?.close()
  }

  #later(delayMs: number, callback: () => void): void {
    if (this.#timer !== null) clearTimeout(this.#timer)
    this.#timer = setTimeout(() => {
      this.#timer = null
      callback()
    }, delayMs)
    this.#timer.unref()
  }

  /** `isUsual`: the peer was there last. A failure at any other address does not show that it is gone. */
  #takeTarget(): DialTarget & { readonly isUsual: boolean } {
    const targets = this.#options.targets()
    this.#target %= targets.length
    const target = targets[this.#target] as DialTarget
    this.#address = target.address
    const good = this.#lastGood
    return {
      ...target,
      isUsual: good === null ? this.#target === 0 : isSameAddress(good, target.address),
    }
  }

  #attempt(): void {
    if (this.#stopped) return
    const { address, peer, isUsual } = this.#takeTarget()
    const auth = this.#isPlain ? null : this.#options.auth
    const closedByPeer = isUsual && performance.now() - this.#heardAt < HEARD_MS
    let isConnected = false
    let isWelcomed = false
    const silence = setTimeout(() => {
      if (closedByPeer) this.#events.gone()
    }, SILENCE_MS)
    const giveUp = setTimeout(() => inbound.close(NO_ANSWER), CONNECT_MS)
    const settle = (): void => {
      clearTimeout(silence)
      clearTimeout(giveUp)
    }
    const request = (): PeerRequest => ({ method: 'receive', message: this.#options.opening() })
    const inbound: InboundStream = new InboundStream(
      { address, peer, auth, request },
      {
        connected: () => {
          settle()
          isConnected = true
          if (this.#inbound === inbound) this.#later(WELCOME_MS, () => inbound.close(NO_ANSWER))
        },
        message: bytes => {
          if (this.#inbound !== inbound) return
          this.#receive(bytes)
          isWelcomed = this.#welcomed
        },
        ended: error => {
          settle()
          if (!isWelcomed) resolver.demote(address.host, inbound.reached)
          if (this.#inbound !== inbound) return
          const isRefused = isUsual && error.code === 'ECONNREFUSED'
          if (!isConnected && (isRefused || closedByPeer)) this.#events.gone()
          const reason = reasonOf(error)
          const isRejected = isConnected && !this.#welcomed
          // A peer that is only slow may still require authentication.
          this.#isPlain = isRejected && auth?.isOptional === true && error !== NO_ANSWER
          if (isRejected && !this.#isPlain)
            this.#events.refused(`no ${auth === null ? 'welcome' : 'encrypted link'}: ${reason}`)
          this.#ended(reason)
        },
      },
    )
    this.#inbound = inbound
    this.#welcomed = false
  }

  #receive(bytes: Buffer): void {
    let frame: PeerFrame
    try {
      frame = decodeFrame(bytes)
    } catch (error) {
      this.refuse(`unreadable frame: ${(error as Error).message}`)
      return
    }
    if (frame.kind === 'refusal') {
      this.refuse(frame.reason)
      this.#events.refusedByPeer(frame)
      return
    }
    this.#heardAt = performance.now()
    if (frame.kind !== 'welcome') {
      if (this.#welcomed) this.#events.frame(frame, bytes.length)
      return
    }
    const reason = this.#events.welcome(frame.hello)
    if (reason !== null) {
      this.refuse(reason)
      return
    }
    if (this.#timer !== null) clearTimeout(this.#timer)
    this.#timer = null
    this.#inbound?.accept()
    this.#welcomed = true
    this.#lastGood = this.#address
    resolver.prefer((this.#address as Address).host, this.#inbound?.reached ?? null)
    this.#backoffMs = 0
  }

  /** Ends the stream because this node or the peer refuses the other. The handshake is made again. */
  refuse(reason: string): void {
    if (this.#inbound === null) return
    const welcomed = this.#welcomed
    this.#cancel()
    if (welcomed) this.#events.closed(reason)
    this.#events.refused(reason)
    this.#backoffMs = BACKOFF_MAX_MS
    this.#retry()
  }

  /** Ends the stream if the peer has lost the right to it. */
  review(): void {
    const objection = this.#inbound?.isOpen ? this.#inbound.objection : null
    if (objection === null) return
    // Not the peer closes it, so the next connection may take its time.
    this.#heardAt = Number.NEGATIVE_INFINITY
    this.#inbound?.close(new Error(objection))
  }

  #ended(reason: string): void {
    const welcomed = this.#welcomed
    this.#cancel()
    if (welcomed) this.#events.closed(reason)
    this.#retry()
  }

  /** At once after a stream that worked, then with growing delays. */
  #retry(): void {
    if (this.#stopped) return
    if (!this.#welcomed && !this.#isPlain) this.#target += 1
    const delayMs = this.#backoffMs
    this.#backoffMs = Math.min(Math.max(delayMs * 2, BACKOFF_MIN_MS), BACKOFF_MAX_MS)
    this.#later(delayMs, () => this.#attempt())
  }
}
