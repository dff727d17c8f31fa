// Acknowledges series of entries (base/id-series.ts).
//
// Entries that were delivered together, and of which nothing else is kept, leave their group and their block in one
// step. That gives the state of `acknowledge` for each, which test/fuzz/series.test.ts checks.

import { type IdSeries, idIn, SERIES_MIN } from '../../../base/id-series.ts'
import type { BlockSlice } from '../block.ts'
import { EntryPass } from '../entry-pass.ts'
import type { Group } from '../groups/group.ts'
import { JOB_FIELDS } from '../jobs/format.ts'
import { unfinishedReplaysOf } from '../jobs/group-replays.ts'
import { hasJobs, moveJob } from '../jobs/transitions.ts'
import type { StreamId } from '../stream-id.ts'
import { type Fence, isFencedOff, workerOf } from './fence.ts'
import { PENDING_BYTES } from './growth.ts'
import { countNamed } from './notes.ts'
import { acknowledge } from './settle.ts'
import { removeIfSettled } from './standing-trim.ts'
import type { DeliveryStep } from './step.ts'

/** The acks of one command. Nothing else may use the stream until `end`. */
export class SeriesAcks {
  readonly #step: DeliveryStep
  readonly #group: Group
  readonly #fence: Fence | null
  readonly #pass: EntryPass
  #count = 0

  constructor(step: DeliveryStep, group: Group, fence: Fence | null) {
    this.#step = step
    this.#group = group
    this.#fence = fence
    this.#pass = new EntryPass(step.stream)
  }

  /** @returns how many entries were acknowledged */
  end(): number {
    this.#pass.end()
    return this.#count
  }

  addOne(id: StreamId): void {
    if (acknowledge(this.#step, this.#group, id, null, this.#pass, this.#fence)) this.#count += 1
  }

  add(series: IdSeries): void {
    const group = this.#group
    const { pending } = group
    const { ms } = series
    const end = series.seq + series.count
    // It skips what is not pending, so its time depends on what reads have paid for.
    for (let from = series.seq; from < end;) {
      pending.seek({ ms, seq: from })
      const next = pending.valid ? pending.id() : null
      if (next?.ms !== ms || next.seq >= end) return
      const seq = next.seq as number
      const count = group.ownerHere() === null ? 1 : pending.countAlike(end - seq)
      const alike = { ms, seq, count }
      from = seq + count
      // Rows that are alike have one owner and one delivery count.
      if (isFencedOff(group, this.#fence)) continue
      if (count < SERIES_MIN || this.#keepsMoreOf(alike)) this.#addEach(alike)
      else if (hasJobs(this.#step, group)) this.#addJobs(alike)
      else {
        this.#settle(alike)
        this.#remove(alike, [])
      }
    }
  }

  #addEach(series: IdSeries): void {
    for (let i = 0; i < series.count; i += 1) this.addOne(idIn(series, i))
  }

  /** Whether one of the entries has, or would leave, more than its pending row. */
  #keepsMoreOf(series: IdSeries): boolean {
    const { queue, delivery } = this.#step.stream
    const { management } = this.#group
    if (queue?.renewals.hasAnyOf(series) || delivery?.ends.hasAnyOf(series)) return true
    if (queue?.journals?.hasAnyOf(series)) return true
    if (management === null) return false
    if (unfinishedReplaysOf(this.#step.stream, this.#group)?.unfinished.hasAnyOf(series))
      return true
    const { settings, lanes, renewals, attempts } = management
    if (this.#group.turns !== null) return true
    if (settings.history > 0 || lanes?.hasAnyOf(series) || renewals?.hasAnyOf(series)) return true
    return attempts.failing.hasAnyOf(series)
  }

  /** A job with an `id` has a record to update, which a listener must hear of in its turn. A child has a letter. */
  #addJobs(series: IdSeries): void {
    const step = this.#step
    const slices = this.#slicesOf(series)
    const withIds = slices.filter(slice => countNamed(slice, JOB_FIELDS.id) > 0)
    const isHeard = withIds.length > 0 && step.state.shared.listener !== null
    const hasChildren = withIds.some(slice => countNamed(slice, JOB_FIELDS.parent) > 0)
    if (slices.length === 0 || isHeard || hasChildren) {
      this.#addEach(series)
      return
    }
    moveJob(step, {
      kind: 'acks',
      group: this.#group,
      entryId: idIn(series, 0),
      count: series.count,
      withIds,
      worker: workerOf(this.#group, this.#fence),
    })
    this.#settle(series)
    this.#remove(series, slices)
  }

  /** The cursor of the group must be on the first entry. */
  #settle(series: IdSeries): void {
    const { state, key, at } = this.#step
    this.#group.settleSeries(series, at.now)
    state.shared.growth.take(-series.count * PENDING_BYTES)
    if (this.#group.management?.limitsLeases === true) state.wake(key)
    this.#count += series.count
  }

  /** @param known the slices of `series`, if they were needed before */
  #remove(series: IdSeries, known: readonly BlockSlice[]): void {
    const { state, key, stream } = this.#step
    const retention = stream.delivery?.retention
    if (retention?.policy !== 'acked') return
    // A listener gets an event for each entry.
    const areFree =
      retention.maxLength === 0 &&
      state.shared.listener === null &&
      stream.groups.references.hasNoneOf(series)
    const slices = !areFree ? [] : known.length > 0 ? known : this.#slicesOf(series)
    for (const slice of slices) stream.deleteSlice(slice)
    if (slices.length > 0) state.noteChange(key)
    else
      for (let i = 0; i < series.count; i += 1)
        removeIfSettled(this.#step, idIn(series, i), this.#pass)
  }

  /** One slice for each block of `series`. There are none if an entry is gone, or has names of its own. */
  #slicesOf(series: IdSeries): BlockSlice[] {
    const slices: BlockSlice[] = []
    this.#pass.end()
    for (let done = 0; done < series.count;) {
      const slice = this.#step.stream.cursorOn(idIn(series, done))?.slice(series.count - done, 1)
      if (!slice) return []
      slices.push(slice)
      done += slice.count
    }
    return slices
  }
}
