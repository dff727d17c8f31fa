// The queues of one shard that no worker has set up. They have no group, so only their entries and their use tell them
// from other streams.

import type { Ms } from '../../base/types.ts'
import type { Keyspace } from '../../machine/keys/keyspace.ts'
import { type EntryFields, wordAt } from '../../machine/stream/delivery/notes.ts'
import { JOB_FIELDS } from '../../machine/stream/jobs/format.ts'
import type { Stream } from '../../machine/stream/stream.ts'
import { equalIds, MIN_ID } from '../../machine/stream/stream-id.ts'
import { queueAt } from './census.ts'
import type { ReportSlicer, Sliced } from './slices.ts'
import { timeOfId } from './tracked-group.ts'

/** In each of the two sets. */
const KEYS_MAX = 10_000
export const LOOK_UNITS = 10
const FIELDS: readonly string[] = [
  ...Object.values(JOB_FIELDS),
  ...['traceparent', 'tracestate', 'baggage'],
]
/** Longer words are not read. */
const WORD_BYTES_MAX = 1024
/** A stream has lost its readers once entries were added for so many thresholds after the last XREAD. */
const READER_FACTOR = 10

/** Whether it is as the libraries write it. */
export function isJob(entry: EntryFields): boolean {
  const { bounds } = entry
  const word = (i: number): string | null =>
    (bounds[i + 1] as number) - (bounds[i] as number) > WORD_BYTES_MAX ? null : wordAt(entry, i)
  if (bounds.length > 4 * FIELDS.length || word(0) !== JOB_FIELDS.data) return false
  for (let i = 4; i < bounds.length; i += 4) if (!FIELDS.includes(word(i) ?? '')) return false
  const data = word(2)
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
    else if (this.keys.size < KEYS_MAX && isJob(last)) this.keys.add(key)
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
