// The calls of one attempt, for a worker that reports the errors of steps. It decides when each gets its answer.
//
// The answer `park` stops the whole handler, so a wait gets it only once no other branch can go on. Until then the wait
// is asked for again from time to time, and may still end in this run.

import type { Ms } from '../../../base/types.ts'
import { CELLS_MAX } from '../../../machine/stream/journal/format.ts'
import type { Cancel } from '../../forwarding/port.ts'
import { CallOrder, type Completion, type OrderedCall, type OrderHost } from './call-order.ts'

/** A branch whose call has ended beside a wait gets this long to make its next one. */
const LINGER_MS: Ms = 250
/** A step may itself depend on the wait, so the wait does not stand for ever. The job runs again when the step ends. */
const STANDS_MS_MAX: Ms = 30_000
const LOOK_MS_MIN: Ms = 25
const LOOK_MS_MAX: Ms = 500

type Host = OrderHost & { proceed(): void }
/** See work/attempt.ts. */
type Attempt = { readonly deadline: Ms; readonly isLeased: boolean }

/** A wait that is not over. */
export type Wait = {
  /** The names of the steps around it, which cannot end before it. */
  readonly within: readonly string[]
  /** Reads its cell again. */
  look(): void
  park(): void
}

/** One request's part in the branches of its attempt. */
export type Turn = {
  readonly branches: Branches
  readonly call: OrderedCall
  /** As in `Wait`. */
  readonly within: readonly string[]
}

export class Branches {
  readonly order: CallOrder
  /** The names of the calls, by their numbers. */
  readonly #names = new Map<number, string>()
  readonly #host: Host
  readonly #attempt: Attempt
  readonly #waits = new Map<OrderedCall, Wait>()
  #hasParked = false
  /** These times are monotonic. */
  #lingersUntil: Ms = 0
  #standsUntil: Ms = 0
  /** After `#standsUntil`, a branch that is between two steps has until then to begin the next one. */
  #parksAt: Ms = 0
  #looksAt: Ms = 0
  #lookMs = LOOK_MS_MIN
  /** How long a branch has taken in an earlier run; 0: none has come too late. */
  #lateMs: Ms = 0
  /** How many calls had ended when the time to linger was last set. */
  #seenCount = 0
  #stopTimer: Cancel | null = null
  #isAdvancing = false

  constructor(host: Host, attempt: Attempt) {
    this.#host = host
    this.#attempt = attempt
    this.order = new CallOrder(host, () => this.#resume())
  }

  get #now(): Ms {
    return this.#host.commands.ports.clock.monotonic()
  }

  /** Takes a request. work.proto explains the arguments. */
  begin(name: string, number: number, within: readonly number[], previous: string): Turn {
    const call = this.order.callOf(name, within.at(-1) ?? 0)
    this.#names.set(number, name)
    this.order.notePrevious(call, previous)
    this.order.enter(call, 'reading')
    const names = within.slice(-CELLS_MAX).flatMap(each => this.#names.get(each) ?? [])
    return { branches: this, call, within: names }
  }

  noteLinger(ms: Ms): void {
    this.#lateMs = Math.max(this.#lateMs, ms)
  }

  noteRunning(call: OrderedCall): void {
    this.order.enter(call, 'running')
    this.#advance()
  }

  /** The cell of a wait is being made, or its children are being added. */
  noteOpening(call: OrderedCall): void {
    this.order.enter(call, 'opening')
    this.#advance()
  }

  complete(call: OrderedCall, completion: Completion): void {
    this.#waits.delete(call)
    this.order.complete(call, completion)
    this.#advance()
  }

  wait(call: OrderedCall, wait: Wait): void {
    if (this.#waits.size === 0) {
      const { deadline } = this.#attempt
      const leftMs = deadline === 0 ? Infinity : deadline - this.#host.commands.ports.clock.now()
      this.#standsUntil = this.#now + Math.min(STANDS_MS_MAX, leftMs / 2)
      this.#parksAt = this.#standsUntil + Math.min(LINGER_MS, leftMs / 4)
      this.#lookMs = LOOK_MS_MIN
      this.#looksAt = this.#now + LOOK_MS_MIN
    }
    const hasCompany = this.#lateMs > 0 || this.order.endedCount > call.began
    if (hasCompany && !this.#waits.has(call)) this.#linger()
    this.#waits.set(call, wait)
    this.order.enter(call, 'waiting')
    this.#advance()
  }

  /** @param parks the answer is `park`, because a shard cannot serve the call now */
  end(call: OrderedCall, send: () => void, parks: boolean): void {
    this.#hasParked ||= parks
    this.#waits.delete(call)
    this.order.end(call, send)
    if (this.#waits.size > 0 && this.order.endedCount > this.#seenCount) this.#linger()
    this.#advance()
  }

  #linger(): void {
    this.#seenCount = this.order.endedCount
    this.#lingersUntil = this.#now + Math.max(LINGER_MS, this.#lateMs)
  }

  #resume(): void {
    this.#advance()
    this.#host.proceed()
  }

  /** A turn may end its call at once, which leads back here. */
  #advance(): void {
    if (this.#isAdvancing) return
    this.#isAdvancing = true
    this.order.advance()
    if (this.#waits.size > 0 && this.#mustPark()) {
      this.#hasParked = true
      for (const [call, wait] of this.#waits) if (call.phase === 'waiting') wait.park()
    }
    this.#isAdvancing = false
    this.#watch()
  }

  #mustPark(): boolean {
    if (this.#hasParked || !this.#attempt.isLeased) return true
    if (this.order.busyCount > 0) return false
    if (this.#now >= this.#parksAt) return true
    if (this.#now < this.#lingersUntil) return this.#now >= this.#standsUntil && this.#hasFreeStep
    return this.#now >= this.#standsUntil || !this.#hasFreeStep
  }

  /** Whether a step runs that has no wait inside it. Its end lets the job run again. */
  get #hasFreeStep(): boolean {
    const around = new Set(this.#waits.values().flatMap(({ within }) => within))
    const blocked = [...around].filter(name => this.order.find(name)?.phase === 'running')
    return blocked.length < this.order.runningCount
  }

  #watch(): void {
    if (this.#waits.size === 0) {
      this.#stopTimer?.()
      this.#stopTimer = null
      return
    }
    const now = this.#now
    const all = [this.#looksAt, this.#lingersUntil, this.#standsUntil, this.#parksAt]
    const times = all.filter(at => at > now)
    this.#stopTimer ??= this.#host.commands.after(
      times.reduce((a, b) => Math.min(a, b), now + LOOK_MS_MAX) - now,
      () => {
        this.#stopTimer = null
        // Slow looks may overlap without end, and would then keep the job from parking.
        const mayLook = this.#now >= this.#looksAt && this.#now < this.#standsUntil
        if (mayLook && !this.#mustPark()) this.#look()
        this.#resume()
      },
    )
  }

  #look(): void {
    this.#lookMs = Math.min(2 * this.#lookMs, LOOK_MS_MAX)
    this.#looksAt = this.#now + this.#lookMs
    for (const [call, wait] of this.#waits) {
      if (call.phase !== 'waiting') continue
      this.order.enter(call, 'opening')
      wait.look()
    }
  }
}
