// One alarm for each stream with settings or idempotent IDs: a lower bound of the time at which the stream has work.
//
// Alarms are derived from the state, so snapshots leave them out, and replicas may differ in them. An alarm that is too
// early costs the leader one look (alarm-clock.ts). No entry and no lease has a timer of its own.
//
// A second set of alarms has the hashes whose fields expire (keys/key-store.ts).

import { slotOfKey } from '../../../base/slot.ts'
import type { Ms, Slot } from '../../../base/types.ts'
import { NO_PLACE } from '../../heap.ts'
import { Expiries, type Expiring } from '../../keys/expiries.ts'

const NEVER = Number.POSITIVE_INFINITY

type Alarm = {
  readonly key: string
  readonly number: number
  readonly slot: Slot
  /** Unix ms at which it fires. */
  expiry: Ms
  place: number
}

const ALARMS: Expiring<Alarm> = {
  expiryOf: alarm => alarm.expiry,
  numberOf: alarm => alarm.number,
  slotOf: alarm => alarm.slot,
  placeOf: alarm => alarm.place,
  setPlace(alarm, place) {
    alarm.place = place
  },
}

export class Alarms {
  readonly #byKey = new Map<string, Alarm>()
  readonly #heap = new Expiries(ALARMS)
  #numbers = 0
  #added = 0

  /** Unix ms of the earliest alarm; Infinity: none is set. */
  get next(): Ms {
    return this.#heap.first?.expiry ?? NEVER
  }

  /** The stream with the earliest alarm, or null. */
  get first(): Alarm | null {
    return this.#heap.first
  }

  /** At most `count` keys whose alarms have fired at `now`, except in slots that it `spares`. */
  due(now: Ms, count: number, spares: (slot: Slot) => boolean): string[] {
    return this.#heap.due(now, count, spares).map(({ key }) => key)
  }

  /** A stream with settings has appeared under `key`: it needs a look at once. */
  adopt(key: string): void {
    this.set(key, 0)
  }

  /** A client has added an entry with an end, which will be `tasks` tasks. */
  noteAdded(tasks: number): void {
    this.#added += tasks
  }

  /** The tasks that were added since the last call. */
  takeAdded(): number {
    const added = this.#added
    this.#added = 0
    return added
  }

  /** Sets the alarm of `key` (latin1) unless it is earlier already. */
  advance(key: string, at: Ms): void {
    if (at < (this.#byKey.get(key)?.expiry ?? NEVER)) this.set(key, at)
  }

  /** @param at Unix ms; Infinity: off */
  set(key: string, at: Ms): void {
    let alarm = this.#byKey.get(key)
    if (alarm === undefined) {
      this.#numbers += 1
      alarm = { key, number: this.#numbers, slot: slotOfKey(key), expiry: at, place: NO_PLACE }
      this.#byKey.set(key, alarm)
    }
    alarm.expiry = at
    if (at === NEVER) this.#heap.remove(alarm)
    else this.#heap.put(alarm)
  }

  remove(key: string): void {
    const alarm = this.#byKey.size === 0 ? undefined : this.#byKey.get(key)
    if (alarm === undefined) return
    this.#heap.remove(alarm)
    this.#byKey.delete(key)
  }
}
