// Finds the jobs of a lost queue that were outside its own stream: delayed ones, dead letters, and those in backlogs.
//
// They may have outlived the queue, and may have entered the new one since.

import { getOrMake } from '../../../base/get-or-make.ts'
import type { DeliveryStep } from '../delivery/step.ts'
import { hasPassed, inspectStreamAt } from '../jobs/queue-keys.ts'
import { JobTable } from '../jobs/table/job-table.ts'
import type { Stream } from '../stream.ts'
import { compareIds, formatId, MIN_ID, type StreamId } from '../stream-id.ts'
import { backlogIn } from '../tenants/backlogs.ts'
import { backlogIdOf, scopedIdOf, tenantOf } from '../tenants/names.ts'
import {
  backlogPlaceOf,
  inQueue,
  type Journals,
  type Place,
  placeOf,
  streamNumberOf,
} from './journals.ts'

/** It serves one join, and is made when the queue has got the old entries and the accounts of the old backlogs. */
export class Survivors {
  readonly #step: DeliveryStep
  readonly #edge: StreamId
  readonly #journals: Journals | null
  /** By their hashes. */
  readonly #tenants = new Map<number | undefined, string>()
  /** The entries of the queue by their former IDs, for each stream that jobs have come from. */
  readonly #entered = new Map<number, Map<string, StreamId>>()
  #hasSearched = false

  /** @param edge the live entries are above this ID */
  constructor(step: DeliveryStep, old: Stream, edge: StreamId) {
    this.#step = step
    this.#edge = edge
    this.#journals = old.queue?.journals ?? null
    for (const tenant of old.queue?.tenants?.ledger.accounts.keys() ?? [])
      this.#tenants.set(backlogPlaceOf(tenant).tenantHash, tenant)
    for (const stream of ['later', 'dead'] as const)
      for (const [from, entryId] of step.stream.trail?.arrivals(stream) ?? [])
        if (compareIds(entryId, edge) > 0) this.#note({ stream, entryId: from }, entryId)
  }

  /** Where the job of `place` is, or will be once its stream has come; null: it is done, or a stranger has its ID. */
  whereIs(place: Place): Place | null {
    const { state, key, stream } = this.#step
    const { stream: location, entryId } = place
    if (location !== 'backlog') {
      const reusedUpTo = inspectStreamAt(state, key, location)?.trail?.reusedUpTo ?? MIN_ID
      if (compareIds(entryId, reusedUpTo) <= 0) return null
      const isGone = location === 'later' && !inspectStreamAt(state, key, location)?.has(entryId)
      if (isGone && stream.trail?.gapAt(location, entryId)) this.#search()
      return this.#follow(place)
    }
    const tenant = this.#tenants.get(place.tenantHash)
    if (tenant === undefined) return place
    const isLost = stream.queue?.tenants?.ledger
      .gapsOf(tenant, true, MIN_ID)
      .some(({ after, last }) => compareIds(after, entryId) < 0 && compareIds(entryId, last) <= 0)
    if (backlogIn(state, key, tenant)?.has(entryId)) return isLost ? null : place
    if (isLost) return place
    this.#search()
    return this.#follow(place)
  }

  #follow(place: Place): Place | null {
    const entryId = this.#entered.get(streamNumberOf(place))?.get(formatId(place.entryId))
    if (entryId === undefined) return place
    return hasPassed(this.#step.stream, entryId) ? null : inQueue(entryId)
  }

  #note(from: Place, entryId: StreamId): void {
    if (!this.#journals?.has(from)) return
    const entered = getOrMake(this.#entered, streamNumberOf(from), () => new Map())
    entered.set(formatId(from.entryId), entryId)
  }

  /**
   * No trail covers backlogs, but a job that has left one names its entry there. A delayed job that the trail has
   * forgotten is found by the record of its `id`. The search has no limit, since a job beyond it would lose its cells.
   */
  #search(): void {
    if (this.#hasSearched) return
    this.#hasSearched = true
    const { state, key, stream } = this.#step
    const table = JobTable.of(state, key)
    stream.after(this.#edge, cursor => {
      const entry = { bytes: cursor.bytes, bounds: cursor.bounds() }
      const [from, id] = [backlogIdOf(entry), { ms: cursor.ms, seq: cursor.seq }]
      if (from !== null) this.#note({ ...backlogPlaceOf(tenantOf(entry)), entryId: from }, id)
      const record = table?.find(scopedIdOf(entry), false, true)
      const isOwn = record?.location === 'queue' && compareIds(record.entryId, id) === 0
      if (isOwn && record.first.location === 'later') this.#note(placeOf(record.first), id)
      return true
    })
  }
}
