// What writes will read of the extents of a table (extents/forecasts.ts).
//
// The id of a job is in its entry, and an attempt ends at the first entry that is not loaded. So a forecast asks for
// all entries first, and calls these functions last.

import type { Argv } from '../../../../base/argv.ts'
import { type IdSeries, idIn } from '../../../../base/id-series.ts'
import type { Ms } from '../../../../base/types.ts'
import type { Keyspace } from '../../../keys/keyspace.ts'
import { findValue, readNotes } from '../../delivery/notes.ts'
import { foreseeAlone } from '../../extents/removals.ts'
import { StoredRun } from '../../extents/stored-run.ts'
import type { Stream } from '../../stream.ts'
import { compareIds, type StreamId } from '../../stream-id.ts'
import { anonymousId, scopedIdOf } from '../../tenants/names.ts'
import { tenantAt } from '../../tenants/tenant-name.ts'
import { JOB_FIELDS, WORKERS } from '../format.ts'
import type { Generation } from './generation.ts'
import { JobTable } from './job-table.ts'
import { tableKeyOf } from './table-key.ts'

/** The table of `queue`, if it has extents. */
export function storedTableOf(
  state: Keyspace,
  queue: string,
  key = tableKeyOf(queue),
): JobTable | null {
  const { longStreams } = state.table
  if (longStreams.stored.size === 0 || !longStreams.hasExtents(key ?? '')) return null
  const table = JobTable.of(state, queue, key)
  return table !== null && table.stream.storedBytes > 0 ? table : null
}

/** Asks for the blocks that `JobTable.find` reads. A new id almost never needs one. */
export function foreseeRecord({ index, stream }: JobTable, id: string, skipsLost = false): void {
  for (const generation of index.generations)
    for (const seq of generation.candidatesOf(id))
      if (!skipsLost || !index.isLost(generation.ms, seq))
        foreseeAlone(stream.runs, { ms: generation.ms, seq })
}

/** Asks for the records that jobs need to move. Those of a backlog are neighbours, so later ones are loaded ahead. */
class RecordsAhead {
  readonly #table: JobTable
  /** The block that was asked for last. */
  #block: readonly [StreamId, StreamId] | null = null
  #isFirst = true

  constructor(table: JobTable) {
    this.#table = table
  }

  add(id: string): void {
    const { index } = this.#table
    if (id === '') return
    for (const generation of index.generations)
      for (const seq of generation.candidatesOf(id))
        if (!index.isLost(generation.ms, seq)) this.#foresee({ ms: generation.ms, seq })
  }

  /**
   * Asks for the records of `count` jobs that were added in one batch, from the job `first` to the job `last`.
   *
   * @returns false: those two are not as far apart as such records would be
   */
  addBetween(first: string, last: string, count: number): boolean {
    const { index, stream } = this.#table
    const generation = index.generations.at(-1) as Generation
    const [[from], [to]] = [generation.candidatesOf(first), generation.candidatesOf(last)]
    if (from === undefined || to !== from + count - 1) return false
    const { ms } = generation
    stream.foresee({ from: { ms, seq: from }, to: { ms, seq: to }, count })
    return true
  }

  #foresee(place: StreamId): void {
    const { stream, index } = this.#table
    const block = this.#block
    if (block !== null && compareIds(block[0], place) <= 0 && compareIds(place, block[1]) <= 0)
      return
    const run = stream.runs.at(stream.runs.find(place))
    if (!(run instanceof StoredRun)) {
      this.#block = [run.first, run.limit]
      return
    }
    // Such a read may cover the next block too, which must not be a lost one.
    if (this.#isFirst && index.lost.length === 0) stream.foresee({ from: place, count: 1 })
    this.#isFirst = false
    const i = foreseeAlone(stream.runs, place)
    if (i >= 0) this.#block = run.boundsAt(i)
  }
}

function streamAt(state: Keyspace, key: string | null): Stream | null {
  const value = key === null ? null : state.inspect(key)
  return value?.type === 'stream' ? value : null
}

/**
 * For entries of `queue` that move or end if they are pending in the group `name`. A count makes one a series.
 *
 * @param areDone they are acknowledged, which changes no record of a job without an `id`
 */
export function foreseePendingJobs(
  state: Keyspace,
  queue: string,
  named: () => Iterable<StreamId & { readonly count?: number }>,
  areDone = false,
  name = WORKERS,
): void {
  const table = storedTableOf(state, queue)
  const stream = table && streamAt(state, queue)
  const pending = stream?.groups.get(name)?.pending
  if (!table || !stream || pending === undefined) return
  const ahead = new RecordsAhead(table)
  const idAt = (entryId: StreamId): string => {
    const entry = pending.seek(entryId) ? stream.get(entryId) : null
    return entry === null || (areDone && findValue(entry, JOB_FIELDS.id) < 0)
      ? ''
      : scopedIdOf(entry)
  }
  // A record that has moved since its batch is then read unforeseen, which must not meet a lost block.
  const mayGuess = state.shared.extents.damaged.size === 0 && table.index.lost.length === 0
  for (const ids of named()) {
    const { count = 1 } = ids
    const first = idAt(ids)
    const isGuessed =
      mayGuess &&
      count > 2 &&
      ahead.addBetween(first, idAt(idIn(ids as IdSeries, count - 1)), count)
    if (isGuessed) continue
    ahead.add(first)
    for (let i = 1; i < count; i += 1) ahead.add(idAt(idIn(ids as IdSeries, i)))
  }
}

/** For the jobs of `queue` whose leases have ended. @param only absent: in all groups */
export function foreseeEndedLeases(
  state: Keyspace,
  queue: string,
  now: Ms,
  most: number,
  only?: string,
): void {
  if (storedTableOf(state, queue) === null) return
  for (const [name, group] of streamAt(state, queue)?.groups.managed ?? []) {
    const lease = group.management?.settings.lease ?? 0
    if (lease === 0 || name !== (only ?? name)) continue
    const ended = (): StreamId[] =>
      Array.from(group.order.leases(0, now - lease, most), ({ id }) => id)
    foreseePendingJobs(state, queue, ended, false, name)
  }
}

/** For entries of the companion stream `key` that return to `queue`. */
export function foreseeReturningJobs(
  state: Keyspace,
  queue: string,
  key: string | null,
  entryIds: (stream: Stream) => Iterable<StreamId>,
): void {
  const table = storedTableOf(state, queue)
  const stream = table && streamAt(state, key)
  if (!table || !stream) return
  const ahead = new RecordsAhead(table)
  for (const entryId of entryIds(stream)) {
    const entry = stream.get(entryId)
    const noted = entry && readNotes(entry)
    if (noted?.notes.get('@key') !== queue) continue
    ahead.add(scopedIdOf(noted.own))
    // A schedule with SKIP follows its last job out of a backlog.
    const last = noted.notes.get('@last') ?? ''
    if (tenantAt(last) !== null) ahead.add(anonymousId(last))
  }
}

/** For the jobs of `queue` that have these names in its table. */
export function foreseeMovingJobs(
  state: Keyspace,
  queue: string,
  ids: () => Iterable<string>,
): void {
  const table = storedTableOf(state, queue)
  if (table === null) return
  const ahead = new RecordsAhead(table)
  for (const id of ids()) ahead.add(id)
}

/** Whether word 2 names the group whose entries are jobs. */
export function isOnWorkers(argv: Argv): boolean {
  return argv.count > 2 && argv.length(2) === WORKERS.length && argv.latin1(2) === WORKERS
}
