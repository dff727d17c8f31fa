// From SHARED_QUEUES_LEVEL on, the record of a job that is not done outlives its expiry for as long as the job exists.
//
// Trims and deletions of entries touch no record. So a record keeps an expiry, and the command that removes expired
// keys looks for the job: it renews the record, or removes it. That command never reads the disk, where a lost block
// would stop the expiry of all keys. Instead the leader looks there beforehand (`DiskCheck`).

import type { Database } from '../../../base/database.ts'
import type { Ms } from '../../../base/types.ts'
import type { KeyRecord } from '../../keys/key-record.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { type EntryFields, readNotes } from '../delivery/notes.ts'
import { StoredRun } from '../extents/stored-run.ts'
import type { Stream } from '../stream.ts'
import { compareIds, type StreamId } from '../stream-id.ts'
import { scopedIdOf } from '../tenants/names.ts'
import { jobIdOf } from './format.ts'
import type { JobLocation } from './job-record.ts'
import { hasPassed, inspectStreamAt } from './queue-keys.ts'
import { isUnfinishedRecord, type OwnedRecord, ownedRecordOf, RENEWAL_MS_MIN } from './record.ts'

/**
 * A renewal lasts twice the job's age, from RENEWAL_MS_MIN up to this, or its time to remember if that is longer. So a
 * job costs eight renewals in its first hour. The bounds decide the state, so they change only with a level.
 */
const RENEWAL_MS_MAX: Ms = 3_600_000

/** The most blocks that one check asks the disk for. */
const MISSES_MAX = 64
/** After waiting so long for the disk, records are renewed unchecked, and are checked again at their next expiry. */
const WAIT_MS_MAX: Ms = 60_000
const BACKLOG_WAIT_MS_MAX: Ms = 5_000

type Key = Pick<KeyRecord, 'key' | 'value'>
/** Only an extent tells whether the entry exists. */
type OnDisk = { readonly stream: Stream; readonly run: StoredRun; readonly entryId: StreamId }

/** The expiry of a key that a load brings. Its job may come much later, and must still find its record. */
export function expiryInLoad(key: Key, expiry: Ms, now: Ms): Ms {
  const isShort = expiry !== 0 && expiry < now + RENEWAL_MS_MAX
  return isShort && isUnfinishedRecord(key) ? now + RENEWAL_MS_MAX : expiry
}

/** Whether the job of a record exists, as far as memory tells. */
export function presenceOf(state: Keyspace, { queue, id, record }: OwnedRecord): boolean | OnDisk {
  const hasId = (fields: EntryFields): boolean =>
    jobIdOf(fields) === id || scopedIdOf(fields) === id
  return entryPresenceOf(state, queue, record, hasId)
}

/** Whether an unfinished job that `fits` has this entry, as far as memory tells. */
export function entryPresenceOf(
  state: Keyspace,
  queue: string,
  { location, entryId }: JobLocation,
  fits: (fields: EntryFields) => boolean,
): boolean | OnDisk {
  const stream = inspectStreamAt(state, queue, location)
  if (stream === null || stream.length === 0 || compareIds(entryId, stream.firstId()) < 0)
    return false
  if (location === 'queue' && hasPassed(stream, entryId)) return false
  const run = stream.runs.at(stream.runs.find(entryId))
  if (!(run instanceof StoredRun)) {
    const entry = stream.get(entryId)
    const fields =
      entry !== null && (location === 'later' || location === 'dead')
        ? readNotes(entry)?.own
        : entry
    return fields !== null && fields !== undefined && fits(fields)
  }
  if (location === 'later') return stream.delivery?.ends.of(entryId)?.kind === 'arrives'
  return compareIds(entryId, stream.maxDeletedId) > 0 || { stream, run, entryId }
}

/**
 * The next expiry of an unfinished record whose expiry has come.
 *
 * @param isGoneFromDisk the leader has not found its entry in the extent
 * @returns null: its job is gone
 */
export function renewalOf(state: Keyspace, key: Key, isGoneFromDisk: boolean): Ms | null {
  const owned = ownedRecordOf(key.key, key.value) as OwnedRecord
  const presence = presenceOf(state, owned)
  if (presence === false || (presence !== true && isGoneFromDisk)) return null
  const { now } = state.shared
  const { addedAt, rememberMs } = owned.record
  const byAge = Math.min(Math.max(2 * (now - addedAt), RENEWAL_MS_MIN), RENEWAL_MS_MAX)
  return now + Math.max(byAge, rememberMs)
}

/** Looks, on the leader, for the jobs of expired records in extents. It changes no state, and never blocks. */
export class DiskCheck {
  /** Since when records of a database have been waiting for the disk. */
  readonly #waitingSince = new Map<Database, Ms>()

  /**
   * Returns the words of the command for `keys`. A key is named twice if its entry is gone, and is left out while its
   * block is loaded.
   *
   * @param hasBacklog more keys have expired, and wait behind these
   */
  wordsFor(
    state: Keyspace,
    keys: readonly string[],
    hasBacklog: boolean,
    now: Ms,
  ): readonly string[] {
    const since = this.#waitingSince.get(state.number) ?? now
    this.#waitingSince.delete(state.number)
    if (keys.length === 0 || state.table.longStreams.stored.size === 0) return keys
    const mayWait = now - since < (hasBacklog ? BACKLOG_WAIT_MS_MAX : WAIT_MS_MAX)
    let misses = 0
    const words = keys.flatMap(key => {
      const stored = onDisk(state, key)
      if (stored === null) return [key]
      const { stream, entryId } = stored
      const exists =
        misses < MISSES_MAX ? stream.orElse<boolean | null>(() => stream.has(entryId), null) : null
      if (exists !== null) return exists ? [key] : [key, key]
      misses += 1
      return mayWait ? [] : [key]
    })
    if (hasBacklog || (misses > 0 && mayWait)) this.#waitingSince.set(state.number, since)
    return words
  }
}

/** @returns null: the key is no record that needs the disk, or its extent is damaged and cannot tell */
function onDisk(state: Keyspace, key: string): OnDisk | null {
  const stored = state.recordOf(key)
  if (stored === null || !isUnfinishedRecord(stored)) return null
  const presence = presenceOf(state, ownedRecordOf(key, stored.value) as OwnedRecord)
  return typeof presence === 'boolean' || presence.run.extent.flaws !== null ? null : presence
}
