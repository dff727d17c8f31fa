// A queue with its companion streams: finds a job, and tells how it stands. It changes nothing.

import type { Ms } from '../../../base/types.ts'
import { isError } from '../../command.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { type ErrorReply, wrongType } from '../../replies/reply.ts'
import { laterKeyOf, noCompanion } from '../delivery/companions.ts'
import { UNPLANNED } from '../delivery/deadlines.ts'
import { startOf } from '../delivery/leases.ts'
import { type EntryFields, type Notes, numberOf, readNotes } from '../delivery/notes.ts'
import { TIME_MAX } from '../delivery/recurrence.ts'
import { NO_STORY, type Story, storyIn } from '../delivery/story.ts'
import type { Group } from '../groups/group.ts'
import { PENDING_COUNT } from '../groups/pending.ts'
import { isSkipped } from '../lineage.ts'
import type { Stream, StreamEntry } from '../stream.ts'
import { compareIds, equalIds, type StreamId } from '../stream-id.ts'
import { isSoughtPast } from '../tenants/lining.ts'
import { backlogIdOf, tenantOf } from '../tenants/names.ts'
import { tenantAt } from '../tenants/tenant-name.ts'
import { type JobState, WORKERS } from './format.ts'
import type { JobLocation, JobRecord } from './job-record.ts'
import { keyAt } from './queue-keys.ts'
import { newRecord } from './record.ts'
import { readRecord, recordIdOf } from './records.ts'

/** An `id` as latin1 text with its tenant (`scopedId`), or the location of an entry. */
export type JobSelector = string | JobLocation

export type FoundJob = Omit<JobRecord, 'rememberMs'> & {
  readonly id: string
  readonly state: JobState
  readonly hasRecord: boolean
  /** Null: its entry is gone. */
  readonly fields: EntryFields | null
  readonly dueAt: Ms
  readonly story: Story
  /** The group whose view this is. */
  readonly group: string
  /** The notes of an entry in a companion stream. */
  readonly notes?: Notes
  /** It is delayed because it waits for a sleep, a signal or children. */
  readonly isParked?: boolean
}

type Standing = Partial<FoundJob> & { readonly state: JobState }

/** @returns null: the record has no outcome */
export function endedJobOf(id: string, record: JobRecord): FoundJob | null {
  const { location } = record
  if (location !== 'done' && location !== 'dead') return null
  return {
    ...record,
    id,
    state: location,
    hasRecord: true,
    fields: null,
    dueAt: 0,
    story: NO_STORY,
    group: WORKERS,
  }
}

export class JobQueue {
  readonly state: Keyspace
  readonly key: string
  readonly now: Ms
  /** The group whose view this is. Only `workers` has records, so no other finds a job by its `id` here. */
  readonly groupName: string
  readonly group: Group | null

  static open(state: Keyspace, key: string, now: Ms, groupName = WORKERS): JobQueue | ErrorReply {
    if (isError(state.stream(key))) return wrongType
    return laterKeyOf(key) === null ? noCompanion : new JobQueue(state, key, now, groupName)
  }

  private constructor(state: Keyspace, key: string, now: Ms, groupName: string) {
    this.state = state
    this.key = key
    this.now = now
    this.groupName = groupName
    this.group = this.streamAt('queue')?.groups.get(groupName) ?? null
  }

  streamAt(location: JobLocation['location']): Stream | null {
    const key = keyAt(this.key, this.group, location, this.groupName)
    const value = key === null ? null : this.state.peek(key)
    return value?.type === 'stream' ? value : null
  }

  /** @returns null: the queue does not know what became of it */
  find(selector: JobSelector): FoundJob | null {
    if (typeof selector !== 'string') return this.#at(selector)
    const record = readRecord(this.state, this.key, selector)
    if (record === null) return null
    const found = record.location === 'done' ? null : this.#at(record)
    return found?.id === selector ? found : endedJobOf(selector, record)
  }

  #at({ location, entryId }: JobLocation): FoundJob | null {
    const stream = this.streamAt(location)
    const entry = stream?.get(entryId) ?? null
    if (stream === null || entry === null) return null
    const standing = this.#standingOf(stream, entry, location)
    const fields = standing?.fields ?? entry
    const id = recordIdOf(this.state, this.key, fields)
    const named = this.groupName === WORKERS ? readRecord(this.state, this.key, id) : null
    const wanted = standing === null && location === 'queue' ? 'done' : location
    const record = named?.location === wanted && equalIds(named.entryId, entryId) ? named : null
    if (standing === null && record?.location !== 'done') return null
    const { ms } =
      (stream.queue?.tenants && tenantOf(fields) !== '' && backlogIdOf(fields)) || entryId
    const addedAt = location === 'dead' || ms > TIME_MAX ? 0 : Number(ms)
    const known = record ?? newRecord({ location, entryId }, 0, addedAt)
    return {
      ...known,
      id,
      state: 'done',
      hasRecord: record !== null,
      fields,
      dueAt: 0,
      story: NO_STORY,
      group: this.groupName,
      ...standing,
    }
  }

  #standingOf(
    stream: Stream,
    entry: StreamEntry,
    location: JobLocation['location'],
  ): Standing | null {
    if (location === 'queue') return this.#inQueue(stream, entry)
    if (tenantAt(location) === null) return this.#inCompanion(stream, entry, location === 'dead')
    const isPassed = this.group?.turns?.skips(entry.id) === true
    return isPassed ? null : { state: 'waiting' }
  }

  /** @returns null: the group is past the entry, in whichever way it ended */
  #inQueue(stream: Stream, entry: StreamEntry): Standing | null {
    const [{ group }, { id }] = [this, entry]
    if (group === null) return { state: 'waiting' }
    if (group.pending.seek(id)) return this.#pendingHere(stream, group, id)
    const isNew =
      compareIds(id, group.lastId) > 0 &&
      !isSkipped(stream.lineage, this.groupName, id) &&
      !isSoughtPast(stream, group, id, entry) &&
      stream.delivery?.redrives.isForOther(id, this.groupName) !== true
    return isNew || group.refersTo(id) ? { state: 'waiting' } : null
  }

  #pendingHere(stream: Stream, group: Group, id: StreamId): Standing {
    const deliveries = Math.min(Number(group.pending.wide(PENDING_COUNT)), Number.MAX_SAFE_INTEGER)
    const story = group.management?.attempts.failing.get(id) ?? NO_STORY
    const last = story.attempts.at(-1)
    const past = { deliveries, story, error: last?.reason ?? '', worker: last?.consumer ?? '' }
    const owner = group.ownerHere()
    if (owner !== null) {
      const startedAt = startOf(stream, group, id)
      return { ...past, state: 'running', worker: owner.name, startedAt }
    }
    const dueAt = group.retryAtHere()
    if (dueAt <= this.now) return { ...past, state: 'waiting' }
    const isParked = this.groupName === WORKERS && stream.queue?.journals?.hasParked(id) === true
    return { ...past, state: 'delayed', dueAt, isParked }
  }

  /** @returns null: the entry belongs to another stream or group */
  #inCompanion(
    { delivery }: Stream,
    entry: EntryFields & { readonly id: StreamId },
    isDead: boolean,
  ): Standing | null {
    const noted = readNotes(entry)
    if (noted?.notes.get('@key') !== this.key) return null
    const { own: fields, notes } = noted
    if (!isDead) {
      const end = delivery?.ends.of(entry.id)
      if (end?.kind !== 'arrives') return null
      return { state: 'delayed', fields, notes, dueAt: end.at === UNPLANNED ? 0 : end.at }
    }
    if (notes.get('@group') !== this.groupName) return null
    return {
      ...{ state: 'dead', fields, notes },
      deliveries: numberOf(notes, '@deliveries', Number.MAX_SAFE_INTEGER) ?? 0,
      endedAt: numberOf(notes, '@at', TIME_MAX) ?? 0,
      worker: notes.get('@consumer') ?? '',
      error: notes.get('@reason') ?? '',
      story: storyIn(notes),
    }
  }
}
