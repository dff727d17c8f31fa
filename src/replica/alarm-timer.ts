// Rings the machine's alarms on the leader, and proposes the commands that they bring.
//
// The commands of one ring are in flight at a time. A backlog is worked off in steps with pauses, so that a million
// entries that are due at once leave most of the time to clients. Lost commands are found again by the next leader.

import type { Argv } from '../base/argv.ts'
import type { Clock, Timer } from '../base/clock.ts'
import type { Ms, Term } from '../base/types.ts'
import type { MachineAlarms, Requester } from './ports.ts'

/** The longest sleep: the cluster's time may jump meanwhile. */
const SLEEP_MAX: Ms = 1_000
/** The least time between the end of one ring and the next. */
const PAUSE_MS: Ms = 2

/** What the timer needs of its replica. */
export interface AlarmHost<R> {
  /** The term in which this replica leads; 0: it does not. */
  leadsIn(): Term
  /** Whether an entry is applied in part, or memory has no room for the garbage of moving entries. */
  mustWait(): boolean
  /** Proposes `commands`, which may be none, and tries the waiters that the ring has woken. */
  onFired(requester: Requester<R>, commands: readonly Argv[]): void
}

export class AlarmTimer<R> implements Requester<R> {
  readonly closed = false
  readonly #clock: Clock
  readonly #alarms: MachineAlarms
  readonly #host: AlarmHost<R>
  #timer: Timer | null = null
  /** The alarm for which `#timer` runs, Unix ms. */
  #setFor = Number.POSITIVE_INFINITY
  /** Commands without an answer. */
  #open = 0

  constructor(clock: Clock, alarms: MachineAlarms, host: AlarmHost<R>) {
    this.#clock = clock
    this.#alarms = alarms
    this.#host = host
  }

  /** The alarms or the leadership may have changed. */
  reschedule(): void {
    const { next } = this.#alarms
    if (next === Number.POSITIVE_INFINITY || this.#open > 0) return
    const term = this.#host.leadsIn()
    const at = this.#alarms.awaitsEntryOf(term) ? 0 : next
    const now = this.#clock.now()
    if (term === 0 || at >= this.#setFor || this.#setFor <= now) return
    this.stop()
    this.#setFor = at
    const delay = Math.min(Math.max(PAUSE_MS, Math.ceil(at - now)), SLEEP_MAX)
    this.#timer = this.#clock.after(delay, () => this.#fire())
  }

  #fire(): void {
    this.#timer = null
    this.#setFor = Number.POSITIVE_INFINITY
    const term = this.#host.leadsIn()
    if (term !== 0 && !this.#host.mustWait()) {
      const commands = this.#alarms.fireDue(this.#clock.now(), term)
      this.#open = commands.length
      this.#host.onFired(this, commands)
    }
    this.reschedule()
  }

  answer(): void {
    this.#open -= 1
    this.reschedule()
  }

  fail(): void {
    this.answer()
  }

  stop(): void {
    this.#timer?.cancel()
    this.#timer = null
    this.#setFor = Number.POSITIVE_INFINITY
  }
}
