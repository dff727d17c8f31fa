// Deadlines of many calls, at the cost of a few pointers each. Calls with the same time to live expire in the order in
// which they were made, so one list for each time to live and one timer are enough.

const TICK_MS = 20
/** The longest delay of a timer. */
export const TIMER_MS_MAX = 2 ** 31 - 1

export interface Timed<Call> {
  /** The time until the deadline, in milliseconds; Infinity: it has none. */
  readonly lifetime: number
  deadlineAt: number
  // These link the calls with the same lifetime, oldest first.
  earlier: Call | null
  later: Call | null
}

type List<Call> = { first: Call | null; last: Call | null }

export class Deadlines<Call extends Timed<Call>> {
  readonly #lists = new Map<number, List<Call>>()
  readonly #expired: (call: Call) => void
  #timer: NodeJS.Timeout | null = null
  #size = 0

  constructor(expired: (call: Call) => void) {
    this.#expired = expired
  }

  /** The lifetime of `call` begins. */
  add(call: Call, now: number): void {
    const ms = call.lifetime
    if (ms === Number.POSITIVE_INFINITY) return
    call.deadlineAt = now + ms
    let list = this.#lists.get(ms)
    if (list === undefined) {
      list = { first: null, last: null }
      this.#lists.set(ms, list)
    }
    call.earlier = list.last
    if (list.last === null) list.first = call
    else list.last.later = call
    list.last = call
    this.#size += 1
    this.#timer ??= setInterval(() => this.#tick(), TICK_MS)
  }

  remove(call: Call): void {
    const list = this.#lists.get(call.lifetime)
    if (list === undefined || call.deadlineAt === Number.POSITIVE_INFINITY) return
    if (call.earlier === null) list.first = call.later
    else call.earlier.later = call.later
    if (call.later === null) list.last = call.earlier
    else call.later.earlier = call.earlier
    call.earlier = null
    call.later = null
    call.deadlineAt = Number.POSITIVE_INFINITY
    this.#size -= 1
  }

  #tick(): void {
    const now = performance.now()
    for (const [ms, list] of this.#lists) {
      for (let call = list.first; call !== null && call.deadlineAt <= now; call = list.first)
        this.#expired(call)
      if (list.first === null) this.#lists.delete(ms)
    }
    if (this.#size > 0 || this.#timer === null) return
    clearInterval(this.#timer)
    this.#timer = null
  }
}
