// The HTTP/2 windows that a gRPC client may fill before it hears from the node.
//
// A client uploads at most one window in each round trip, so a distant one needs a wide window. But a call that is not
// read keeps a whole window in memory, and on a slow link a wide window only makes a long queue. So a connection begins
// with HTTP/2's 64 KiB, and gets more only while a client that has logged in uploads over a fast link.
//
// Node.js has no window for a single call, and returns the connection's window whether calls are read or not. So all
// calls of a connection get the same window, and what unread calls hold is found by polling.

import type { Http2Session, Http2Stream } from 'node:http2'
import type { BudgetShare, ByteBudget } from '../broker/sessions/byte-budget.ts'

/** The window of a new connection. */
export const WINDOW_BYTES = 64 * 1024
const WINDOW_BYTES_MAX = 4 * 1024 * 1024
/** A window for each millisecond of a round trip. Updates come for half a window, so half of this rate is certain. */
const BYTES_PER_MS = 64 * 1024
/** However near a client is, an update of its window may wait this long for the turns of both event loops. */
const BUSY_MS = 16
/** A window holds at most what the link carries in this time. */
const QUEUE_MS = 500
/** A slow link may let one burst pass quickly, so a window grows at most so many times in a round trip. */
const GROWTH_MAX = 4
/** All windows together take at most this part of what is free of the clients' budget. */
const BUDGET_SHARE = 1 / 4
const POLL_MS = 20
/** A window shrinks to what has come in this time. */
const PERIOD_MS = 1_000
/** Clients take any bytes for signs of life (grpc/arrivals.ts). A narrow window gives one for so many bytes. */
const SIGN_BYTES = WINDOW_BYTES / 2
const SIGN_MS = 50

/** What the windows of all connections share. */
export type WindowPool = {
  readonly budget: Pick<ByteBudget, 'free'>
  /** Bytes by which all windows are wider than at first. */
  bytes: number
}

export class UploadWindow {
  readonly #session: Http2Session
  readonly #share: Pick<BudgetShare, 'take'>
  readonly #pool: WindowPool
  #bytes = WINDOW_BYTES
  /** The shortest round trip of the current upload. It is 0 until the client has acknowledged the settings. */
  #roundTripMs = 0
  #pingedAt = performance.now()
  #unpingedBytes = 0
  /** A burst is bytes that come without a wait for the node, so it shows the speed of the link. */
  #burstBytes = 0
  #burstAt = 0
  #arrivedAt = 0
  /** Bytes that the link carries in `QUEUE_MS`, by the last burst. */
  #linkBytes = 0
  #periodBytes = 0
  #periodAt = 0
  /** The open calls that have ever been paused. */
  readonly #paused = new Set<Http2Stream>()
  /** Bytes that paused calls hold beyond the narrow window, which each call counts itself. */
  #backlogBytes = 0
  #poll: NodeJS.Timeout | null = null

  constructor(session: Http2Session, share: Pick<BudgetShare, 'take'>, pool: WindowPool) {
    this.#session = session
    this.#share = share
    this.#pool = pool
    const openedAt = performance.now()
    session.once('localSettings', () => {
      this.#roundTripMs = performance.now() - openedAt
      this.#grow()
    })
  }

  /** A call whose client has logged in has read `bytes`. */
  arrived(bytes: number): void {
    const now = performance.now()
    if (this.#burstBytes === 0 || now - this.#arrivedAt > this.#roundTripMs / 2 + 1) {
      this.#burstBytes = 0
      this.#burstAt = now
    }
    this.#arrivedAt = now
    this.#burstBytes += bytes
    this.#periodBytes += bytes
    this.#unpingedBytes += bytes
    if (this.#unpingedBytes >= SIGN_BYTES) this.#ping(now)
    if (this.#burstBytes < this.#bytes / 3) return
    this.#linkBytes = (this.#burstBytes * QUEUE_MS) / (now - this.#burstAt)
    this.#burstBytes = 0
    this.#grow()
  }

  /** Counts what a call that was paused holds beyond the narrow window, until it closes. */
  watch(stream: Http2Stream): void {
    if (stream.destroyed || this.#paused.has(stream)) return
    this.#paused.add(stream)
    stream.once('close', () => this.#paused.delete(stream))
  }

  /** Gives back at once what a call holds that was cut off. */
  forget(stream: Http2Stream): void {
    if (this.#paused.delete(stream) && this.#backlogBytes > 0) this.#countBacklog()
  }

  #countBacklog(): number {
    let backlog = 0
    for (const stream of this.#paused) backlog += Math.max(0, stream.readableLength - WINDOW_BYTES)
    const more = backlog - this.#backlogBytes
    // The budget may cut a call off, which counts again.
    this.#backlogBytes = backlog
    this.#share.take(more)
    return this.#backlogBytes
  }

  /** Measures the round trip, and stands in for the updates that a wide window leaves out. */
  #ping(now: number): void {
    const sinceMs = now - this.#pingedAt
    if (sinceMs < (this.#poll === null ? PERIOD_MS : SIGN_MS) || this.#session.destroyed) return
    this.#pingedAt = now
    this.#unpingedBytes = 0
    this.#session.ping((error, ms) => {
      if (error !== null) return
      // Later pings of an upload wait behind its bytes.
      this.#roundTripMs = sinceMs > 2 * PERIOD_MS ? ms : Math.min(ms, this.#roundTripMs)
    })
  }

  #grow(): void {
    if (this.#roundTripMs === 0) return
    const answerMs = Math.max(this.#roundTripMs, BUSY_MS)
    const wanted = Math.min(this.#linkBytes, answerMs * BYTES_PER_MS, WINDOW_BYTES_MAX)
    if (wanted < 2 * this.#bytes || this.#backlogBytes > 0) return
    if (this.#session.destroyed || this.#session.pendingSettingsAck) return
    const room = this.#pool.budget.free * BUDGET_SHARE - this.#pool.bytes + this.#bytes
    const bytes = windowWithin(Math.min(wanted, room, this.#bytes * GROWTH_MAX))
    if (bytes <= this.#bytes) return
    this.#resize(bytes)
    this.#periodBytes = 0
    this.#periodAt = performance.now()
    this.#poll ??= setInterval(() => this.#check(), POLL_MS).unref()
  }

  /** Counts the backlog, and shrinks a window that has too much of it or is not used. */
  #check(): void {
    const backlog = this.#countBacklog()
    const { destroyed, pendingSettingsAck } = this.#session
    let wanted = destroyed || backlog > this.#bytes ? 0 : this.#bytes
    const now = performance.now()
    if (now - this.#periodAt >= PERIOD_MS) {
      wanted = Math.min(wanted, this.#periodBytes)
      this.#periodBytes = 0
      this.#periodAt = now
    }
    if (windowWithin(wanted) < this.#bytes) this.#resize(windowWithin(wanted))
    // The former window holds until the client has acknowledged the new one.
    else if (destroyed || (this.#bytes === WINDOW_BYTES && backlog === 0 && !pendingSettingsAck)) {
      clearInterval(this.#poll ?? undefined)
      this.#poll = null
    }
  }

  #resize(bytes: number): void {
    this.#pool.bytes += bytes - this.#bytes
    this.#bytes = bytes
    if (this.#session.destroyed) return
    this.#session.setLocalWindowSize(bytes)
    this.#session.settings({ initialWindowSize: bytes })
  }
}

/** Windows are powers of two, so they change seldom. */
function windowWithin(bytes: number): number {
  return 2 ** Math.floor(Math.log2(Math.max(bytes, WINDOW_BYTES)))
}
