// Counts the memory of one replica's keys by kind, when somebody asks. Commands keep no counters for it.
//
// A replica with few keys is counted at once. A large one is counted in slices, and until that has ended the figures
// are those of its last count, or else extrapolated. A replica that has applied nothing is not counted again.

import type { Clock } from '../../base/clock.ts'
import type { Index, Ms } from '../../base/types.ts'
import { type KeyRecord, NOWHERE } from '../../machine/keys/key-record.ts'
import type { Keyspace } from '../../machine/keys/keyspace.ts'
import { Stream } from '../../machine/stream/stream.ts'

export const DATA_KINDS = ['entries', 'pending', 'delayed', 'keys'] as const
export type DataBytes = Record<(typeof DATA_KINDS)[number], number>

/** Those bytes, and the number of streams with entries. */
export const CENSUS_FIGURES = [...DATA_KINDS, 'streams'] as const
export type Census = Record<(typeof CENSUS_FIGURES)[number], number>

/** A unit of work is an open key, a group or a consumer. A page of packed keys takes as long as so many. */
const PAGE_UNITS = 32
const SLICE_UNITS = 2048
const SLICE_EVERY_MS: Ms = 2
/** A count is used for so long for each of its units, which keeps counting below 1% of a core. */
const VALID_MS_PER_UNIT = 0.1
/** So many take no longer than the rest of INFO. */
const FREE_UNITS = 256
/** An older count stands in for a new one only up to this age, and this change in the number of keys. */
const STAND_IN_MS_MAX: Ms = 90_000
const STAND_IN_CHANGE_MAX = 1 / 8
/** Memory of a key in the index, and of the record of an open one. */
const INDEX_BYTES = 12
const RECORD_BYTES = 128
/** The objects of a stream, beyond what MEMORY USAGE counts. */
const STREAM_BYTES = 512

type Count = {
  readonly applied: Index
  readonly begunAt: Ms
  readonly figures: Census
  keys: number
  units: number
}

export function noData(): Census {
  return { entries: 0, pending: 0, delayed: 0, keys: 0, streams: 0 }
}

export class DataCensus {
  readonly #clock: Clock
  readonly #keyspace: Keyspace
  #last: Count | null = null
  #running: Count | null = null

  constructor(clock: Clock, keyspace: Keyspace) {
    this.#clock = clock
    this.#keyspace = keyspace
  }

  /** @param unitsMax the work that may be done before this call returns */
  read(applied: Index, unitsMax: number): Census {
    const now = this.#clock.monotonic()
    const last = this.#last
    const age = now - (last?.begunAt ?? 0)
    if (
      last !== null &&
      (last.applied === applied || age < (last.units - FREE_UNITS) * VALID_MS_PER_UNIT)
    )
      return last.figures
    const count = this.#running ?? { applied, begunAt: now, figures: noData(), keys: 0, units: 0 }
    if (this.#running === null) this.#run(count, countPages(this.#keyspace, count), unitsMax)
    if (count === this.#last) return count.figures
    const keys = this.#keyspace.databases.reduce((sum, { stored }) => sum + stored, 0)
    if (
      last !== null &&
      age < STAND_IN_MS_MAX &&
      Math.abs(keys - last.keys) <= keys * STAND_IN_CHANGE_MAX
    )
      return last.figures
    const figures = noData()
    for (const kind of CENSUS_FIGURES)
      figures[kind] = Math.round((count.figures[kind] * keys) / count.keys)
    return figures
  }

  #run(count: Count, pages: Generator<void>, units: number): void {
    this.#running = null
    for (const end = count.units + units; count.units < end;)
      if (pages.next().done) {
        this.#last = count
        return
      }
    this.#running = count
    this.#clock.after(SLICE_EVERY_MS, () => this.#run(count, pages, SLICE_UNITS))
  }
}

/** Yields after each page. Keys may change meanwhile, so it goes on by their numbers. */
function* countPages({ databases }: Keyspace, count: Count): Generator<void> {
  for (const keyspace of [...databases]) {
    for (let next = 0, end = keyspace.nextNumber; next < end; yield) {
      const { order } = keyspace.store
      const location = order.from(next)
      if (location === NOWHERE) break
      const page = order.pageOf(location)
      count.keys += page.living
      count.units += PAGE_UNITS
      count.figures.keys += page.memoryBytes + page.living * INDEX_BYTES
      for (let place = 0; place < page.length; place += 1) {
        const record = page.record(place)
        if (record !== null && record.number >= next) countKey(record, count)
      }
      next = page.number(page.length - 1) + 1
    }
  }
}

function countKey({ key, value }: KeyRecord, count: Count): void {
  const { figures } = count
  count.units += 1
  if (!(value instanceof Stream)) {
    figures.keys += RECORD_BYTES + key.length + value.memoryBytes(0)
    return
  }
  const kind = value.delivery?.ends.first()?.kind === 'arrives' ? 'delayed' : 'entries'
  if (value.length > 0) figures.streams += 1
  figures[kind] += RECORD_BYTES + STREAM_BYTES + key.length + value.memoryWithoutGroups()
  if (value.groups.size === 0) return
  for (const group of value.groups.values()) {
    figures.pending += group.memoryBytes()
    count.units += 1 + group.consumerCount
  }
}
