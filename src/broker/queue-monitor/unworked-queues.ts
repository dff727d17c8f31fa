// The queues of one shard that no worker has set up. They have no group, so only their entries and their use tell them
// from other streams.

import { FURTHER_FIELDS_MAX, OWN_FIELDS } from '../../base/job-options.ts'
import type { Ms } from '../../base/types.ts'
import type { Keyspace } from '../../machine/keys/keyspace.ts'
import { type EntryFields, readNotes, wordAt } from '../../machine/stream/delivery/notes.ts'
import { JOB_FIELDS } from '../../machine/stream/jobs/format.ts'
import type { Stream } from '../../machine/stream/stream.ts'
import { equalIds, MIN_ID } from '../../machine/stream/stream-id.ts'
import { queueAt } from './census.ts'
import type { ReportSlicer, Sliced } from './slices.ts'
import { timeOfId } from './tracked-group.ts'

/** In each of the three sets. */
const KEYS_MAX = 10_000
export const LOOK_UNITS = 10
const TRACE_FIELDS = ['traceparent', 'tracestate', 'baggage']
/** Longer words are not read. */
const WORD_BYTES_MAX = 1024
/** A stream has lost its readers once entries were added for so many thresholds after the last XREAD. */
const READER_FACTOR = 10

/**
 * How far an entry is as the libraries write a job: `data` with JSON, the job's own fields, and then further ones.
 *
 * @returns `maybe`: all that follows its data are fields that middleware may have added, but an event may have too
 */
export function likenessOf(entry: EntryFields): 'job' | 'maybe' | 'other' {
  const count = entry.bounds.length / 4
  if (count > OWN_FIELDS.length + FURTHER_FIELDS_MAX) return 'other'
  if (shortWordAt(entry, 0) !== JOB_FIELDS.data || !hasJson(entry)) return 'other'
  const names = Array.from({ length: count - 1 }, (_, i) => shortWordAt(entry, 4 * (i + 1)) ?? '')
  if (names.every(name => isOwn(name) || TRACE_FIELDS.includes(name))) return 'job'
  const first = names.findIndex(name => !isOwn(name))
  if (names.length - first > FURTHER_FIELDS_MAX || names.slice(first).some(isOwn)) return 'other'
  return first > 0 ? 'job' : 'maybe'
}

function isOwn(name: string): boolean {
  return OWN_FIELDS.includes(name)
}

function shortWordAt(entry: EntryFields, at: number): string | null {
  const { bounds } = entry
  const isLong = (bounds[at + 1] as number) - (bounds[at] as number) > WORD_BYTES_MAX
  return isLong ? null : wordAt(entry, at)
}

function hasJson(entry: EntryFields): boolean {
  const { bounds } = entry
  const data = shortWordAt(entry, 2)
  if (data === null) return '{["'.includes(String.fromCharCode(entry.bytes[bounds[2] ?? 0] ?? 0))
  try {
    JSON.parse(data)
    return true
  } catch {
    return false
  }
}

export class UnworkedQueues {
  /** The keys of streams whose last entry was a job when they were looked at. */
  readonly keys = new Set<string>()
  /** The keys of streams whose last entry may have been a job. They are listed, but nobody is warned of them. */
  readonly #doubtful = new Set<string>()
  readonly #unseen = new Set<string>()
  readonly #keyspace: Keyspace

  constructor(keyspace: Keyspace) {
    this.#keyspace = keyspace
  }

  /** The stream at `key` needs a look. */
  note(key: string): void {
    if (this.#unseen.size < KEYS_MAX) this.#unseen.add(key)
  }

  forget(key: string): void {
    this.#unseen.delete(key)
    this.keys.delete(key)
    this.#doubtful.delete(key)
  }

  clear(): void {
    this.keys.clear()
    this.#doubtful.clear()
  }

  isListed(key: string): boolean {
    return this.keys.has(key) || this.#doubtful.has(key)
  }

  *settle(slicer: ReportSlicer): Sliced {
    for (const key of [...this.#unseen]) {
      this.look(key)
      if (slicer.spend(LOOK_UNITS)) yield
    }
  }

  look(key: string): void {
    this.forget(key)
    const stream = this.#candidateAt(key)
    if (stream === null) return
    const last = stream.orElse(() => stream.get(stream.topId()), null)
    if (last === null) this.note(key)
    // Delayed jobs and dead letters have notes, and their streams are no queues.
    const likeness = last === null || readNotes(last) !== null ? 'other' : likenessOf(last)
    const keys = likeness === 'job' ? this.keys : this.#doubtful
    if (likeness !== 'other' && keys.size < KEYS_MAX) keys.add(key)
  }

  /** @returns null: no job at `key` has waited for the threshold */
  waitingAt(key: string, now: Ms, stuckAfter: Ms): { count: number; since: Ms } | null {
    const stream = this.#candidateAt(key)
    if (stream === null) this.forget(key)
    const since = stream && timeOfId(stream.firstId())
    if (stream === null || since === null || now < since + stuckAfter) return null
    const isRead = stream.readAt + READER_FACTOR * stuckAfter > stream.lastId.ms
    return isRead ? null : { count: stream.length, since }
  }

  /** Nobody trims jobs that have not run, or gives them IDs that are no times. */
  #candidateAt(key: string): Stream | null {
    const stream = queueAt(this.#keyspace, key)
    if (stream?.type !== 'stream' || stream.groups.size > 0) return null
    const isTrimmed = stream.entriesAdded > stream.length && equalIds(stream.maxDeletedId, MIN_ID)
    return isTrimmed || (stream.length > 0 && timeOfId(stream.lastId) === null) ? null : stream
  }
}
