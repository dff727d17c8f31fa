// Lets a group that is set back run each job once, from FENCE_LEVEL on.
//
// The retry of a dead job is a new entry, and a queue that keeps finished jobs keeps the old one too. Of such entries a
// replay runs one, and the others become skips of the group (lineage.ts):
//
//   A retry is unfinished   That one runs, because the job's record names it. So no skip ever hides unfinished work.
//   All have ended          The first one runs, so the job has its place in the order of the adds again.
//
// This reads no entry, since it may be on disk.

import { getOrMake } from '../../../base/get-or-make.ts'
import { type DeliveryStep, ROW_WORK } from '../delivery/step.ts'
import type { Group } from '../groups/group.ts'
import { type IdRange, isSkipped } from '../lineage.ts'
import type { Stream } from '../stream.ts'
import { compareIds, formatId, MIN_ID, previousId, type StreamId } from '../stream-id.ts'
import { Retries } from './retries.ts'
import { Trail } from './trail.ts'

type Replay = Pick<DeliveryStep, 'state' | 'stream'>
/** The entries of one job, oldest first. `retries` lacks the first, if that is among them. */
type Entries = { readonly all: StreamId[]; readonly retries: StreamId[] }

/** The jobs of which the group `name` would get several entries after `from`. */
function repeatedJobs({ state, stream }: Replay, name: string, from: StreamId): Entries[] {
  const isOwn = (id: StreamId): boolean => stream.delivery?.redrives.isForOther(id, name) !== true
  const jobs: Entries[] = []
  const byEntry = new Map<string, Entries>()
  for (const { entryId, earlier } of stream.trail?.retries.after(from) ?? []) {
    state.shared.strain += 2 * ROW_WORK
    if (!isOwn(entryId)) continue
    const job = getOrMake(byEntry, formatId(earlier), () => {
      const all = compareIds(earlier, from) > 0 && isOwn(earlier) ? [earlier] : []
      jobs.push({ all, retries: [] })
      return jobs.at(-1) as Entries
    })
    job.all.push(entryId)
    job.retries.push(entryId)
    byEntry.set(formatId(entryId), job)
  }
  return jobs.filter(({ all }) => all.length > 1)
}

/** The entries of `job` other than its unfinished retries. @returns null: it has none */
function besideUnfinished(
  { lineage }: Stream,
  name: string,
  group: Group,
  { all, retries }: Entries,
): StreamId[] | null {
  const unfinished = new Set(
    retries.filter(
      id =>
        group.refersTo(id) || (compareIds(id, group.lastId) > 0 && !isSkipped(lineage, name, id)),
    ),
  )
  return unfinished.size === 0 ? null : all.filter(id => !unfinished.has(id))
}

/** The entries of `job` other than its first. Where a deletion may have taken that, a later one stands for it. */
function besideFirst(stream: Stream, { all }: Entries): StreamId[] {
  const first = all.find(id => stream.certainlyHas(id)) ?? all.at(-1)
  return all.filter(id => id !== first)
}

function rangesOf(ids: readonly StreamId[]): IdRange[] {
  return ids.map(id => ({ after: previousId(id) ?? MIN_ID, last: id }))
}

/** What `group` must pass over once it is moved to `from`. To be called before that. */
export function skipsOfSeek(replay: Replay, name: string, group: Group, from: StreamId): IdRange[] {
  const { stream } = replay
  const jobs = repeatedJobs(replay, name, from)
  return rangesOf(
    jobs.flatMap(job => besideUnfinished(stream, name, group, job) ?? besideFirst(stream, job)),
  )
}

/** What a new group at `from` must pass over. An earlier namesake may have left the last retry unfinished. */
export function skipsOfNewGroup(replay: Replay, name: string, from: StreamId): IdRange[] {
  return rangesOf(repeatedJobs(replay, name, from).flatMap(({ all }) => all.slice(0, -1)))
}

/** What `group` must pass over in addition, after dead jobs were retried that its replay has not reached yet. */
export function skipsOfRetries(replay: Replay, name: string, group: Group): IdRange[] {
  const jobs = repeatedJobs(replay, name, group.lastId)
  return rangesOf(jobs.flatMap(job => besideUnfinished(replay.stream, name, group, job) ?? []))
}

/**
 * A restore has put entries of `old` into `live`, which must know the retries among them.
 *
 * @param newIdOf the ID that an old entry has in `live`; null: that has no such entry
 */
export function takeRetries(
  live: Stream,
  old: Stream,
  newIdOf: (id: StreamId) => StreamId | null,
): void {
  const former = [...(old.trail?.retries.after(MIN_ID) ?? [])]
  if (live.trail !== null && live.trail === old.trail) live.trail.retries = new Retries()
  for (const retry of former) {
    const [entryId, earlier] = [newIdOf(retry.entryId), newIdOf(retry.earlier)]
    if (entryId === null || earlier === null) continue
    live.trail ??= new Trail()
    live.trail.retries.add({ entryId, earlier })
  }
}
