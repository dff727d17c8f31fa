// Finds a job as a further group sees it. Records and the trail tell only of `workers`, so this searches within
// bounds. It changes nothing, so forecasts use it too.

import { isError } from '../../command.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { type ErrorReply, fail } from '../../replies/reply.ts'
import { bytesOfWords, type EntryFields, readNotes } from '../delivery/notes.ts'
import { finishedTo } from '../groups/finished.ts'
import type { Stream } from '../stream.ts'
import { compareIds, MAX_ID, MIN_ID, nextId, type StreamId } from '../stream-id.ts'
import { tenantAt } from '../tenants/tenant-name.ts'
import {
  followBacklog,
  LETTER_BYTES_MAX,
  LETTERS_MAX,
  lostTrack,
  searchLetters,
} from './following.ts'
import type { JobSelector } from './job-queue.ts'
import type { JobLocation } from './job-record.ts'
import { hasPassed, inspectStreamAt } from './queue-keys.ts'
import { inspectRecord, recordIdOf } from './records.ts'

/** The latest redrives of a group in which a job is searched. */
const REDRIVES_MAX = 16
const NO_ENTRY: JobLocation = { location: 'queue', entryId: MIN_ID }

const tooManyLetters = fail(
  'ERR the job is not among the latest dead jobs of this group, and a search by id goes no further. Name it by the entry that a list of the dead jobs shows',
)

/** Returns the entry that the job has for the group `name`. That entry may be gone. */
export function locateInGroup(
  state: Keyspace,
  key: string,
  name: string,
  job: JobSelector,
): JobLocation | ErrorReply {
  const queue = inspectStreamAt(state, key, 'queue')
  const dead = inspectStreamAt(state, key, 'dead', name)
  if (queue === null) return NO_ENTRY
  if (typeof job !== 'string') {
    const followed = followBacklog(state, key, job)
    if (followed !== null)
      return isError(followed) ? followed : locateInGroup(state, key, name, followed)
    const arrived = job.location === 'later' ? queue.trail?.after('later', job.entryId) : null
    const own: JobLocation = arrived ? { location: 'queue', entryId: arrived } : job
    if (own.location === 'dead' && dead?.has(own.entryId) !== true)
      return mayBeRetried(queue, dead, name) ? lostTrack : own
    if (own.location !== 'queue' || dead === null || !hasPassed(queue, own.entryId, name))
      return own
    const letter = searchLetters(dead, key, own.entryId, MAX_ID, name)
    if (letter === null) return mayBeRetried(queue, dead, name) ? lostTrack : own
    return 'kind' in letter ? letter : { location: 'dead', entryId: letter }
  }
  const hasId = (entry: EntryFields): boolean => recordIdOf(state, key, entry) === job
  const unfinished = recorded(state, key, queue, name, job) ?? redriven(queue, name, hasId)
  if (unfinished !== null || dead === null) return unfinished ?? NO_ENTRY
  const search = new BackwardSearch()
  const letter = search.find(dead, MIN_ID, MAX_ID, entry => {
    const noted = readNotes(entry)
    const isOurs = noted?.notes.get('@key') === key && noted.notes.get('@group') === name
    return isOurs && hasId(noted.own)
  })
  if (letter !== null) return { location: 'dead', entryId: letter }
  return search.isCut ? tooManyLetters : NO_ENTRY
}

/** Whether the group has retried jobs, and one of them may still be unfinished or dead. No trail tells which. */
function mayBeRetried(queue: Stream, dead: Stream | null, name: string): boolean {
  const last = queue.delivery?.redrives.all().findLast(({ group }) => group === name)?.last
  const group = queue.groups.get(name)
  if (last === undefined || group === undefined) return false
  return (dead?.length ?? 0) > 0 || compareIds(finishedTo(group), last) < 0
}

/** The entry that the record of `id` names, unless the group has passed it. */
function recorded(
  state: Keyspace,
  key: string,
  queue: Stream,
  name: string,
  id: string,
): JobLocation | null {
  const record = inspectRecord(state, key, id)
  if (record === null || record.location === 'dead') return null
  const { location, entryId } = record
  if (location === 'later' || tenantAt(location) !== null)
    return inspectStreamAt(state, key, location)?.has(entryId) ? { location, entryId } : null
  const isOpen =
    !hasPassed(queue, entryId, name) && !queue.delivery?.redrives.isForOther(entryId, name)
  const entry = isOpen ? queue.get(entryId) : null
  return entry !== null && recordIdOf(state, key, entry) === id
    ? { location: 'queue', entryId }
    : null
}

/** The entry that a retry has given the job, unless the group has passed it. */
function redriven(
  queue: Stream,
  name: string,
  hasId: (entry: EntryFields) => boolean,
): JobLocation | null {
  const own = (queue.delivery?.redrives.all() ?? []).filter(({ group }) => group === name)
  const search = new BackwardSearch()
  for (const { after, last } of own.slice(-REDRIVES_MAX).reverse()) {
    const entryId = search.find(queue, nextId(after) ?? last, last, hasId)
    if (entryId !== null)
      return hasPassed(queue, entryId, name) ? null : { location: 'queue', entryId }
  }
  return null
}

/** Several searches that share their bounds. */
class BackwardSearch {
  /** Some entries were left out. */
  isCut = false
  #entriesLeft = LETTERS_MAX
  #bytesLeft = LETTER_BYTES_MAX

  find(
    stream: Stream,
    from: StreamId,
    to: StreamId,
    fits: (entry: EntryFields) => boolean,
  ): StreamId | null {
    if (this.isCut) return null
    const count = this.#entriesLeft + 1
    let found: StreamId | null = null
    stream.foresee({ from, to, count, bytesMax: Math.max(1, this.#bytesLeft), isReverse: true })
    stream.range(from, to, count, true, (id, bytes, bounds) => {
      this.isCut = this.#entriesLeft <= 0 || this.#bytesLeft <= 0
      if (!this.isCut && fits({ bytes, bounds })) found = id
      this.#entriesLeft -= 1
      this.#bytesLeft -= bytesOfWords({ bytes, bounds })
      return found === null && !this.isCut
    })
    return found
  }
}
