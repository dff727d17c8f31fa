// Commands that wait while their slot changes its shard (slot-moves.md). They are dispatched again in their order.
//
// An ordered session pauses with its command, because later replies would have to wait anyway. An unordered session
// goes on with other slots: its command is set aside.

import type { Clock, Timer } from '../../base/clock.ts'
import { getOrMake } from '../../base/get-or-make.ts'
import type { Ms } from '../../base/types.ts'
import type { ErrorReply } from '../../machine/replies/reply.ts'
import { closedBefore, slotIsMoving } from '../refusals.ts'
import type { Session } from '../sessions/session.ts'
import type { Request } from './request.ts'

/** How long a command waits before TRYAGAIN. */
const HOLD_MS: Ms = 1_000
/** Its session is then refused at once for so long. Otherwise the rest of a pipeline would wait, and overtake it. */
const REFUSE_MS: Ms = 50
/** How often the time is checked if no turn runs. */
const CHECK_MS: Ms = 50
/** Bytes of the commands whose sessions go on. Beyond them unordered sessions pause too. */
export const SET_ASIDE_BYTES_MAX = 16 * 1024 * 1024

type Ports = {
  readonly clock: Clock
  readonly isMoving: (slot: number) => boolean
  /** Lets a session try its held command again. */
  readonly wake: (session: Session) => void
}

export class HeldCommands {
  readonly #ports: Ports
  /** The commands of each slot in order, with the monotonic time until which each waits. */
  readonly #bySlot = new Map<number, Map<Request, Ms>>()
  readonly #refusedUntil = new WeakMap<Session, Ms>()
  #setAsideBytes = 0
  #timer: Timer | null = null

  constructor(ports: Ports) {
    this.#ports = ports
  }

  /** Whether commands of `slot` wait. A later one must not pass them. */
  has(slot: number): boolean {
    return this.#bySlot.size > 0 && this.#bySlot.has(slot)
  }

  /**
   * @param slot NO_KEYS: the command concerns all slots
   * @returns null: it is held; TRYAGAIN: its session has waited long enough
   */
  hold(request: Request, slot: number): ErrorReply | null {
    const { session } = request
    const now = this.#ports.clock.monotonic()
    if (this.#isRefused(session, now)) return slotIsMoving
    const bytes = this.#setAsideBytes + bytesOf(request)
    if (request.isSetAside || (!session.ordered && bytes <= SET_ASIDE_BYTES_MAX)) {
      request.setAside()
      this.#setAsideBytes = bytes
    } else request.hold()
    const held = getOrMake(this.#bySlot, slot, () => new Map<Request, Ms>())
    if (!held.has(request)) held.set(request, now + HOLD_MS)
    this.#checkLater()
    return null
  }

  /** Dispatches the commands whose slot has a shard again, and refuses those that have waited too long. */
  release(): void {
    if (this.#bySlot.size === 0) return
    const now = this.#ports.clock.monotonic()
    for (const [slot, held] of [...this.#bySlot]) {
      const isOver = !this.#ports.isMoving(slot)
      if (!isOver) this.#expire(held, now)
      if (isOver || held.size === 0) this.#bySlot.delete(slot)
      if (isOver) for (const request of held.keys()) this.#end(request, null)
    }
    this.#checkLater()
  }

  #isRefused(session: Session, now: Ms): boolean {
    return now < (this.#refusedUntil.get(session) ?? 0)
  }

  /** Refuses the commands that have waited too long, and the later ones of their sessions. */
  #expire(held: Map<Request, Ms>, now: Ms): void {
    const [earliest = now] = held.values()
    if (earliest > now) return
    for (const [request, until] of held) {
      if (until <= now) this.#refusedUntil.set(request.session, now + REFUSE_MS)
      if (!this.#isRefused(request.session, now)) continue
      held.delete(request)
      this.#end(request, slotIsMoving)
    }
  }

  /** @param refusal null: the command is dispatched again. That of a paused session always is */
  #end(request: Request, refusal: ErrorReply | null): void {
    const { session, isSetAside } = request
    if (isSetAside) this.#setAsideBytes -= bytesOf(request)
    if (session.closed) return
    if (!isSetAside) {
      if (session.held === request) this.#ports.wake(session)
    } else if (refusal === null && session.closing === null) request.retry()
    else request.refuse(refusal ?? closedBefore)
  }

  #checkLater(): void {
    if (this.#bySlot.size === 0) return
    this.#timer ??= this.#ports.clock.after(CHECK_MS, () => {
      this.#timer = null
      this.release()
    })
  }
}

function bytesOf({ argv }: Request): number {
  return argv.end - argv.start
}
