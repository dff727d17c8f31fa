// Tells which streams are queues of jobs, and counts their jobs and workers for SLOTCAST QUEUES TYPE jobs.

import { qualifiedKey } from '../../base/database.ts'
import type { Ms } from '../../base/types.ts'
import { isError } from '../../machine/command.ts'
import { addIds, idsOf } from '../../machine/queue-monitor/job-ids.ts'
import { readerOf } from '../../machine/stream/commands/xreadgroup.ts'
import { companionOf, targetKeysOf } from '../../machine/stream/delivery/companions.ts'
import { type Noted, readNotes } from '../../machine/stream/delivery/notes.ts'
import { WORKERS } from '../../machine/stream/jobs/format.ts'
import { JobQueue } from '../../machine/stream/jobs/job-queue.ts'
import { WALKED_MAX } from '../../machine/stream/jobs/legacy/string-figures.ts'
import { countsOf } from '../../machine/stream/jobs/listing.ts'
import type { Stream } from '../../machine/stream/stream.ts'
import type { QueueRecord } from './census.ts'
import { sumOf } from './report.ts'
import type { JobFigures } from './reports.ts'
import { rounded } from './shape.ts'
import type { ShardTracker } from './shard-tracker.ts'
import type { TrackedGroup } from './tracked-group.ts'
import { isSetUpQueue } from './tracked-stream.ts'
import { likenessOf } from './unworked-queues.ts'

/** A worker that has no job and does not wait for one still counts for so long, since it may be between two reads. */
const WORKER_SILENCE_MS: Ms = 10_000

/** The work of `idsOf`, in the units of slices.ts. */
export const IDS_UNITS = 5 * WALKED_MAX

export const NO_JOBS: JobFigures = {
  ...{ waiting: 0, running: 0, delayed: 0, dead: 0, furtherDead: 0 },
  ...{ rate: 0, workers: 0, paused: false },
}

/** Whether `key` is where another stream puts its dead letters by default. */
function isDeadLetterKey(key: string, { keyspace }: ShardTracker): boolean {
  const at = `${key}:`.indexOf(':dead:', key.indexOf('}'))
  if (at < 0) return false
  const tagged = key.slice(0, at)
  return [tagged.slice(1, -1), tagged].some(
    owner =>
      companionOf(owner, key.slice(at + 1)) === key && keyspace.inspect(owner)?.type === 'stream',
  )
}

function lastNotesOf(stream: Stream): Noted | null {
  const last = stream.length === 0 ? null : stream.orElse(() => stream.get(stream.topId()), null)
  return last && readNotes(last)
}

/**
 * A queue that has only delayed jobs has no stream yet, so the stream where they wait stands for it.
 *
 * @returns the name of the queue that the record stands for; null: none
 */
export function jobQueueOf({ key, value }: QueueRecord, tracker: ShardTracker): string | null {
  if (value.type !== 'stream' || isDeadLetterKey(key, tracker)) return null
  if (tracker.unworked.isListed(key)) return key
  // A restore can leave the state of a queue in a stream of dead or delayed jobs, which their notes give away.
  if (isSetUpQueue(value) && (value.groups.has(WORKERS) || lastNotesOf(value) === null)) return key
  const absent = targetKeysOf(key).filter(target => tracker.keyspace.inspect(target) === null)
  const noted = absent.length === 0 ? null : lastNotesOf(value)
  if (noted === null || likenessOf(noted.own) === 'other') return null
  return absent.find(target => target === noted.notes.get('@key')) ?? null
}

function workersOf({ key, group }: TrackedGroup, tracker: ShardTracker, now: Ms): number {
  const { requests } = tracker.shard.replica
  const names = new Set<string>()
  // A node peeks once for all its idle workers, under a name that is no worker's. So it stands for at least one.
  let peeks = 0
  for (const argv of requests.blockedOn?.(qualifiedKey(tracker.keyspace.number, key)) ?? []) {
    const reader = readerOf(argv)
    if (reader?.group !== WORKERS) continue
    if (reader.peeks) peeks += 1
    else names.add(reader.consumer)
  }
  for (const { name, pendingCount, seenTime } of group.consumers())
    if (pendingCount > 0 || seenTime + WORKER_SILENCE_MS > now) names.add(name)
  return Math.max(names.size, peeks)
}

export function jobFiguresOf(key: string, tracker: ShardTracker, now: Ms): JobFigures {
  const queue = JobQueue.open(tracker.keyspace, key, now)
  if (isError(queue)) return NO_JOBS
  const tracked = tracker.streams.get(key)
  const row = tracked?.find(WORKERS)
  // The tracker's lag needs no block from the disk.
  const { waiting, running, delayed, dead } = countsOf(queue, row?.streamLag ?? 0)
  return {
    ...{ waiting, running, delayed, dead },
    furtherDead: sumOf(tracked?.groups ?? [], each => (each === row ? 0 : each.dead)),
    rate: rounded(row?.rate(now) ?? 0),
    workers: row === undefined ? 0 : workersOf(row, tracker, now),
    paused: (row?.group.management?.pausedUntil ?? 0) > now,
  }
}

/** The ids take longer to count, so only the rows of a page get them. */
export function withIds(jobs: JobFigures, key: string, tracker: ShardTracker): JobFigures {
  return { ...jobs, ids: idsOf(tracker.keyspace, key) }
}

/** The figures of two partitions together. A worker is a consumer in every partition that it reads. */
export function addJobFigures(a: JobFigures, b: JobFigures): JobFigures {
  return {
    waiting: a.waiting + b.waiting,
    running: a.running + b.running,
    delayed: a.delayed + b.delayed,
    dead: a.dead + b.dead,
    furtherDead: a.furtherDead + b.furtherDead,
    rate: rounded(a.rate + b.rate),
    workers: Math.max(a.workers, b.workers),
    paused: a.paused || b.paused,
    ...(a.ids && b.ids && { ids: addIds(a.ids, b.ids) }),
  }
}
