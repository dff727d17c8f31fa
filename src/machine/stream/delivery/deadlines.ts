// The ends of a stream's entries: when an entry expires, or when a delayed one arrives in its stream.
//
// XDEL removes the end of its entry. Trimming does not, because it removes whole blocks at once. Those ends are dropped
// later, in steps (machine/stream/delivery/due-entries.ts).

import type { IdSeries } from '../../../base/id-series.ts'
import type { Ms } from '../../../base/types.ts'
import {
  type FixedRows,
  highWord,
  ID_WORDS,
  lowWord,
  Rows,
  rowsBytes,
  TIMED_WORDS,
} from '../rows.ts'
import { compareIds, formatId, MIN_ID, type StreamId } from '../stream-id.ts'
import { ArrivalTurns, MARK, NAMELESS_MARK, NO_MARK } from './arrival-turns.ts'

/** By their numbers in snapshots. `overdue`: it has expired, but its dead-letter stream has refused it so far. */
const KINDS = ['expires', 'overdue', 'arrives'] as const
export type EndKind = (typeof KINDS)[number]

/** `mark` tells the tenant of a delayed entry (arrival-turns.ts). */
export type End = {
  readonly id: StreamId
  readonly at: Ms
  readonly kind: EndKind
  readonly mark?: number
}
/** A recurring entry, by the name that XADD EVERY gave it. */
export type Recurring = { readonly name: string; readonly id: StreamId }

/** The time of a cron entry whose next occurrence the leader has yet to compute. It sorts after all others. */
export const UNPLANNED: Ms = 2 ** 52

const TIME = ID_WORDS
/** This word has the kind in its lowest bits, and the mark above them. */
const KIND = ID_WORDS + 2
const KIND_BITS = 2
const KIND_MASK = 3
export const END_WORDS = ID_WORDS + 3
const TWO_32 = 0x1_0000_0000
const RECURRING_BYTES = 256

export class Ends {
  /** ID, time, kind and mark. */
  #byId = new Rows(END_WORDS)
  /** Time, ID, mark. */
  #byTime = new Rows(TIMED_WORDS + 1, true)
  /** The ends whose marks are those of named tenants. */
  #ofTenants = 0
  #turns: ArrivalTurns | null = null
  readonly #byName = new Map<string, Recurring>()
  /** The recurring entries by their ID as text. */
  readonly #recurring = new Map<string, Recurring>()

  get size(): number {
    return this.#byId.size
  }

  get recurringCount(): number {
    return this.#byName.size
  }

  of(id: StreamId): End | null {
    const rows = this.#byId
    if (!rows.seek(id)) return null
    const word = rows.word(KIND)
    const kind = KINDS[word & KIND_MASK] as EndKind
    return { id, at: Number(rows.wide(TIME)), kind, mark: word >>> KIND_BITS }
  }

  /** The earliest end, or null. */
  first(): End | null {
    this.#byTime.first()
    return this.#byTime.valid ? this.of(this.#byTime.id()) : null
  }

  /** The lowest ID with an end, or null. */
  firstId(): StreamId | null {
    this.#byId.first()
    return this.#byId.valid ? this.#byId.id() : null
  }

  /** Whether an ID from `from` to `to` has an end. */
  hasBetween(from: StreamId, to: StreamId): boolean {
    const rows = this.#byId
    rows.seek(from)
    return rows.valid && compareIds(rows.id(), to) <= 0
  }

  hasAnyOf(series: IdSeries): boolean {
    return this.#byId.hasAnyOf(series)
  }

  /** The times of the first `count` ends of IDs from `from` to `to`. */
  timesBetween(from: StreamId, to: StreamId, count: number): Ms[] {
    const rows = this.#byId
    const times: Ms[] = []
    for (rows.seek(from); rows.valid && times.length < count; rows.next()) {
      if (compareIds(rows.id(), to) > 0) break
      times.push(Number(rows.wide(TIME)))
    }
    return times
  }

  /** Number of ends up to `time`. */
  countUntil(time: Ms, kind: EndKind): number {
    let count = 0
    for (this.#byTime.first(); this.#byTime.valid; this.#byTime.next()) {
      const end = this.of(this.#byTime.id()) as End
      if (end.at > time) break
      if (end.kind === kind) count += 1
    }
    return count
  }

  /** At most `count` entries whose ends are at `time` or before, the earliest first. */
  until(time: Ms, count: number): StreamId[] {
    const rows = this.#byTime
    const ids: StreamId[] = []
    for (rows.first(); rows.valid && ids.length < count; rows.next()) {
      if (rows.word(0) * TWO_32 + rows.word(1) > time) break
      ids.push(rows.id())
    }
    return ids
  }

  /** Up to `count` entries that a leader ends next, if more are due and tenants take turns. Otherwise null. */
  inTurn(time: Ms, count: number): StreamId[] | null {
    const earliest = this.#ofTenants === 0 ? [] : this.until(time, count + 1)
    this.#turns = earliest.length > count ? (this.#turns ?? new ArrivalTurns()) : null
    return this.#turns?.choose(this.#byTime, time, earliest.slice(0, count)) ?? null
  }

  /** At most `count` entries with the time UNPLANNED. */
  unplanned(count: number): StreamId[] {
    const rows = this.#byTime
    const ids: StreamId[] = []
    rows.seekTimed(highWord(UNPLANNED), 0, MIN_ID)
    for (; rows.valid && ids.length < count; rows.next()) ids.push(rows.id())
    return ids
  }

  /** Sets or replaces the end of an entry. @param newMark absent: it keeps its mark */
  set(id: StreamId, at: Ms, kind: EndKind, newMark?: number): void {
    const rows = this.#byId
    const oldMark = rows.place(id) ? NO_MARK : this.#leaveTimeHere(id)
    const mark = newMark ?? oldMark
    rows.setWide(TIME, at)
    rows.setWord(KIND, (mark << KIND_BITS) | KINDS.indexOf(kind))
    this.#byTime.placeTimed(highWord(at), lowWord(at), id)
    this.#byTime.setWord(MARK, mark)
    if (mark > NAMELESS_MARK) this.#ofTenants += 1
    this.#turns?.noteSet(at, mark)
  }

  /** @returns the mark of the end */
  #leaveTimeHere(id: StreamId): number {
    const rows = this.#byId
    if (this.#byTime.seekTimed(rows.word(TIME), rows.word(TIME + 1), id)) this.#byTime.remove()
    const mark = rows.word(KIND) >>> KIND_BITS
    if (mark > NAMELESS_MARK) this.#ofTenants -= 1
    return mark
  }

  remove(id: StreamId): void {
    if (!this.#byId.seek(id)) return
    this.#leaveTimeHere(id)
    this.#byId.remove()
    if (this.#ofTenants === 0) this.#turns = null
    const recurring = this.#recurring.size === 0 ? undefined : this.#recurring.get(formatId(id))
    if (recurring === undefined) return
    this.#recurring.delete(formatId(id))
    this.#byName.delete(recurring.name)
  }

  /** Removes the ends of all IDs above `id`. */
  removeAfter(id: StreamId): void {
    const rows = this.#byId
    for (rows.last(); rows.valid && compareIds(rows.id(), id) > 0; rows.last())
      this.remove(rows.id())
  }

  named(name: string): StreamId | null {
    return this.#byName.get(name)?.id ?? null
  }

  /** How many recurring entries have a name that begins with `prefix`. */
  countNamed(prefix: string): number {
    return this.#byName.keys().reduce((sum, name) => sum + Number(name.startsWith(prefix)), 0)
  }

  nameOf(id: StreamId): string | null {
    return this.#recurring.get(formatId(id))?.name ?? null
  }

  /** Adds all of `newer`. @returns the recurring entries that have lost their names to those, and so their ends */
  takeIn(newer: Ends): StreamId[] {
    const rows = newer.#byId
    for (rows.first(); rows.valid; rows.next()) {
      const { id, at, kind, mark } = newer.of(rows.id()) as End
      this.remove(id)
      this.set(id, at, kind, mark)
    }
    const outdated = [...newer.#byName.keys()].flatMap(name => this.named(name) ?? [])
    for (const id of outdated) this.remove(id)
    for (const recurring of newer.#byName.values()) this.name(recurring)
    return outdated
  }

  /** Rising. */
  recurringIds(): StreamId[] {
    return Array.from(this.#byName.values(), ({ id }) => id).sort(compareIds)
  }

  isRecurring(id: StreamId): boolean {
    return this.#recurring.size > 0 && this.#recurring.has(formatId(id))
  }

  /** Names an entry that has an end. @returns false: it has none or a name, or the name is taken */
  name(recurring: Recurring): boolean {
    const { name, id } = recurring
    if (!this.#byId.seek(id) || this.#byName.has(name) || this.isRecurring(id)) return false
    this.#byName.set(name, recurring)
    this.#recurring.set(formatId(id), recurring)
    return true
  }

  /** Prepares the ends from a backup for a cluster below OWN_KEYS_LEVEL, which refuses marks. */
  forgetMarks(): void {
    for (const id of this.until(UNPLANNED, this.size)) {
      const { at, kind, mark } = this.of(id) as End
      if (mark !== NO_MARK) this.set(id, at, kind, NO_MARK)
    }
  }

  /** Adds a row of `cut`. @returns what is wrong with it, or null */
  adopt(
    id: StreamId,
    [high = 0, low = 0, word = 0]: readonly number[],
    takesMarks: boolean,
  ): string | null {
    const at = high * TWO_32 + low
    const kind = KINDS[takesMarks ? word & KIND_MASK : word]
    if (kind === undefined || at > UNPLANNED) return 'an end has a kind and a time'
    this.set(id, at, kind, word >>> KIND_BITS)
    return null
  }

  cut(): { readonly rows: FixedRows; readonly recurring: readonly Recurring[] } {
    return { rows: this.#byId.cut(), recurring: [...this.#byName.values()] }
  }

  copy(): Ends {
    const ends = new Ends()
    ends.#byId = this.#byId.copy()
    ends.#byTime = this.#byTime.copy()
    ends.#ofTenants = this.#ofTenants
    for (const recurring of this.#byName.values()) ends.name(recurring)
    return ends
  }

  memoryBytes(): number {
    return rowsBytes(this.size, END_WORDS + TIMED_WORDS) + this.#byName.size * RECURRING_BYTES
  }
}
