// Follows a job from an entry that it has left to the one that it has now. It changes nothing, so forecasts use it too.

import type { Keyspace } from '../../keys/keyspace.ts'
import { type ErrorReply, fail } from '../../replies/reply.ts'
import { idOf, readNotes } from '../delivery/notes.ts'
import { finishedTo } from '../groups/finished.ts'
import { isSkipped } from '../lineage.ts'
import type { Stream } from '../stream.ts'
import { compareIds, equalIds, MAX_ID, MIN_ID, previousId, type StreamId } from '../stream-id.ts'
import { anonymousId } from '../tenants/names.ts'
import { tenantAt } from '../tenants/tenant-name.ts'
import { WORKERS } from './format.ts'
import type { JobLocation } from './job-record.ts'
import { locationText } from './location-text.ts'
import { hasPassed, inspectStreamAt } from './queue-keys.ts'
import { JobTable } from './table/job-table.ts'
import type { Origin } from './trail.ts'

/** A job that has died and was retried more often than half of this is not followed. */
const STEPS_MAX = 64
/** Bounds of a search of the dead letters. */
export const LETTERS_MAX = 2_000
export const LETTER_BYTES_MAX = 1024 * 1024

export const lostTrack = fail(
  'ERR the job needs an id: it has left this entry, and the queue cannot tell where it is now. Name it by its id, or by the entry that a list of the jobs shows',
)

/**
 * The table follows a job without an `id` from the time when it passes through a backlog.
 *
 * @returns its name there; null: it has none, so `start` stands for itself
 */
export function followBacklog(
  state: Keyspace,
  key: string,
  start: JobLocation,
): string | ErrorReply | null {
  const isBacklog = tenantAt(start.location) !== null
  const queue = inspectStreamAt(state, key, 'queue')
  // A restore may have moved the job from the queue's stream into its backlog.
  const mayHaveReturned = start.location === 'queue' && queue?.queue?.tenants?.isOn === true
  const mayBeThere = isBacklog || mayHaveReturned || start.location === 'later'
  const table = mayBeThere ? JobTable.of(state, key) : null
  const id = anonymousId(locationText(start))
  if (table === null || inspectStreamAt(state, key, start.location)?.has(start.entryId)) return null
  if (table.find(id) !== null) return id
  if (mayHaveReturned) return null
  const arrived = isBacklog ? null : queue?.trail?.after('later', start.entryId)
  if (arrived) return followBacklog(state, key, { location: 'queue', entryId: arrived })
  return queue?.queue?.tenants?.hasMovedIds ? lostTrack : null
}

/** Returns the last entry that the job of `start` is known to have had. That entry may be gone. */
export function follow(state: Keyspace, key: string, start: JobLocation): JobLocation | ErrorReply {
  let current = start
  for (let steps = 0; steps < STEPS_MAX; steps += 1) {
    const next = stepFrom(state, key, current)
    if (next === null) return current
    if ('kind' in next) return next
    current = next
  }
  return lostTrack
}

/** @returns null: the job has not moved from there */
function stepFrom(
  state: Keyspace,
  key: string,
  { location, entryId }: JobLocation,
): JobLocation | ErrorReply | null {
  if (location !== 'queue' && location !== 'later' && location !== 'dead') return null
  const queue = inspectStreamAt(state, key, 'queue')
  const dead = inspectStreamAt(state, key, 'dead')
  const own = inspectStreamAt(state, key, location)
  // The entry of a dead job may stay in the queue, for other groups or as history.
  const isLeft = location === 'queue' && queue !== null && hasLeft(queue, entryId)
  if (!isLeft && own?.has(entryId)) return null
  const trail = queue?.trail
  const next =
    trail?.after(location, entryId) ??
    (location === 'queue' && dead !== null
      ? searchLetters(dead, key, entryId, trail?.lettersFrom ?? MAX_ID)
      : null)
  if (next === null)
    return queue !== null && mayBeForgotten(queue, dead, location, entryId) ? lostTrack : null
  if ('kind' in next) return next
  return { location: location === 'queue' ? 'dead' : 'queue', entryId: next }
}

/** A replay passes over an entry whose job it gets from another one (replay.ts). */
function hasLeft(queue: Stream, id: StreamId): boolean {
  const hasRetries = (queue.trail?.retries.size ?? 0) > 0
  if (hasPassed(queue, id)) return true
  return (
    hasRetries && isSkipped(queue.lineage, WORKERS, id) && !queue.groups.get(WORKERS)?.refersTo(id)
  )
}

/** Searches the dead letters below `end` for that of `entryId`. A letter is never older than its entry. */
export function searchLetters(
  dead: Stream,
  key: string,
  entryId: StreamId,
  end: StreamId,
  name = WORKERS,
): StreamId | ErrorReply | null {
  const from = { ms: entryId.ms, seq: 0 }
  const to = previousId(end) ?? MIN_ID
  let found: StreamId | ErrorReply | null = null
  let bytesSeen = 0
  let lettersSeen = 0
  if (compareIds(from, to) > 0) return null
  dead.foresee({ from, to, count: LETTERS_MAX + 1, bytesMax: LETTER_BYTES_MAX })
  dead.range(from, to, LETTERS_MAX + 1, false, (id, bytes, bounds) => {
    const notes = readNotes({ bytes, bounds })?.notes
    const isOurs = notes?.get('@key') === key && notes.get('@group') === name
    const origin = isOurs ? idOf(notes, '@id') : null
    if (origin !== null && equalIds(origin, entryId)) found = id
    else if (lettersSeen >= LETTERS_MAX || bytesSeen >= LETTER_BYTES_MAX) found = lostTrack
    lettersSeen += 1
    for (let i = 0; i < bounds.length; i += 2)
      bytesSeen += (bounds[i + 1] as number) - (bounds[i] as number)
    return found === null
  })
  return found
}

/** Whether the trail may have forgotten a step of the entry, and the queue has a job that may be the one. */
function mayBeForgotten(queue: Stream, dead: Stream | null, origin: Origin, id: StreamId): boolean {
  const { trail, groups } = queue
  const gap = trail?.gapAt(origin, id) ?? null
  if (trail === null || gap === null) return false
  const hasLetters = dead !== null && dead.length > 0
  // The dead letters were searched, so a job that has died can only have been retried.
  if (origin === 'queue' && !trail.hasRetries) return false
  if (hasLetters || queue.length === 0) return hasLetters
  const last = trail.hasRetries ? queue.topId() : gap.latest
  const group = groups.get(WORKERS)
  if (compareIds(queue.firstId(), last) > 0) return false
  return group === undefined || compareIds(finishedTo(group), last) < 0
}
