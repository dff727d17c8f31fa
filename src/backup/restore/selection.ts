// Decides which units of a backup (forecast.ts) a restore loads. One that cannot come never holds up the others.

import { spellBytes } from '../../base/readable.ts'
import type { Fit } from '../../load/room.ts'
import { ALL_SLOTS } from '../../machine/slot-states.ts'
import { sha256Of } from '../store/format.ts'
import {
  addOmission,
  addTo,
  bytesIn,
  type Forecast,
  type forecastsOf,
  keysIn,
  spelled,
  totalOf,
  type Unit,
  unitsOf,
} from './forecast.ts'
import type { Placed } from './placed.ts'
import type { Reshaper } from './reshaper.ts'

/** The name of a load has room for so many tags. A target that is still too small is the wrong one. */
const OVERSIZED_MAX = 8
const TAG_DIGITS = 8
const WAS_DELETING =
  'the queue was being deleted at that time, so it is not restored. `slotcast backup find` with --command DEL and an early enough --since prints a restore from before that'
const NO_LIST =
  "partitions come without their list, so no worker gets their jobs. Give --keys the queue's name, and a time at which it existed"
const WAS_UNLISTED =
  "its list was deleted at that time, and the name has another queue now. Restore from a time at which it existed, or copy its partitions with --keys 'NAME:*'"

function tagOf({ id }: Unit): string {
  return `+${sha256Of(Buffer.from(id, 'latin1')).slice(0, TAG_DIGITS)}`
}

export class Selection {
  /**
   * Ends the name of the load. It names the units that the target has no room for, since a later attempt cannot tell
   * the room that the first one had.
   */
  suffix = ''
  readonly #units = new Map<string, Unit>()
  readonly #omitted = new Set<string>()
  readonly #deleted = new Set<string>()
  /** What is said of the units that are left out. */
  readonly #notes = totalOf([])

  /** The units that the restore loads. */
  get units(): Unit[] {
    return [...this.#units.values()]
  }

  omits(id: string): boolean {
    return this.#omitted.has(id)
  }

  get omitsAny(): boolean {
    return this.#omitted.size > 0
  }

  /** Whether the backup has the queue only in the midst of its deletion. */
  wasDeleted(id: string): boolean {
    return this.#deleted.has(id)
  }

  total(): Forecast {
    return totalOf([this.#notes, ...this.units])
  }

  /** @param wantsAll a queue that was being deleted is not missed */
  take(units: readonly Unit[], wantsAll: boolean): void {
    for (const unit of units) {
      const name = spelled(unit.form.name)
      this.#units.set(unit.id, unit)
      if (unit.isDeleting) {
        this.#deleted.add(unit.id)
        this.#omit(unit, wantsAll ? null : WAS_DELETING)
        if (wantsAll) this.#notes.warnings.push(`${name}: ${WAS_DELETING}`)
      } else if (unit.isListed) continue
      // A unit without partitions has only the settings, which a later queue of that name may have left.
      else if (unit.reshapedBytes > 0) this.#omit(unit, unit.form.count > 0 ? WAS_UNLISTED : null)
      else if (unit.lostStreams > 0) this.#notes.warnings.push(`${name}: ${NO_LIST}`)
    }
  }

  /** Counts the keys that the reshaped queues have in their new forms. */
  async reshape(
    reshaper: Reshaper,
    forecast: (keys: AsyncIterable<Placed>) => ReturnType<typeof forecastsOf>,
  ): Promise<void> {
    const units = new Map(
      this.units.filter(unit => unit.reshapedBytes > 0).map(unit => [unit.form, unit]),
    )
    const queues = Array.from(units, ([form, unit]) => ({ form, bytes: unit.reshapedBytes }))
    for await (const queue of reshaper.each(queues)) {
      const unit = units.get(queue.from) as Unit
      if ('why' in queue) this.#omit(unit, queue.why)
      else {
        const found = await forecast(queue.keys)
        for (const each of unitsOf([{ found, ranges: ALL_SLOTS }])) addTo(unit, each)
        if (keysIn(unit) > 0) unit.warnings.push(queue.warning)
      }
    }
  }

  /** Leaves out a few of the largest units, if the others then fit. */
  fit(fitOf: (sizes: Forecast['sizes']) => Fit): Fit {
    const largest = this.units
      .filter(({ id }) => id !== '')
      .map(unit => ({ unit, bytes: bytesIn(unit) }))
      .sort((a, b) => b.bytes - a.bytes)
      .slice(0, OVERSIZED_MAX)
      .map(({ unit }) => unit)
    const taken = [totalOf(this.units.filter(unit => !largest.includes(unit)))]
    const fitWith = (more: readonly Forecast[] = []): Fit =>
      fitOf(totalOf([...taken, ...more]).sizes)
    if (fitWith().shortages.length > 0) return fitWith(largest)
    for (const unit of largest.reverse()) {
      const [shortage] = fitWith([unit]).shortages
      if (shortage === undefined) taken.push(unit)
      else {
        this.#omitOversized(unit, ` (with it, ${shortage})`)
        this.suffix += tagOf(unit)
      }
    }
    return fitWith()
  }

  /** Leaves out what the first attempt of the load `name` had no room for. */
  omitAsIn(name: string): void {
    for (const unit of this.units) if (name.includes(tagOf(unit))) this.#omitOversized(unit, '')
  }

  #omitOversized(unit: Unit, detail: string): void {
    const why = `the target has no room for its ${spellBytes(bytesIn(unit))}${detail}. Make room or add nodes, and restore it with --keys`
    this.#omit(unit, why)
  }

  /** @param why null: nobody misses it */
  #omit(unit: Unit, why: string | null): void {
    const { database, name } = unit.form
    this.#units.delete(unit.id)
    this.#omitted.add(unit.id)
    if (why === null) return
    this.#notes.counts.omitted += Math.max(1, keysIn(unit) + unit.counts.omitted)
    addOmission(this.#notes, { database, name, why })
  }
}
