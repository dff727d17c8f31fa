// The origin of a job, of which its idempotency key is made (docs/internals/decisions/0065-idempotency-keys.md).
//
//   origin := source . ID of its first entry [.r replay]
//   key    := job. origin [.g digest of an additional group] [.d number of another database than 0]
//
// A job that stays in its first entry stores nothing. From JOB_KEYS_LEVEL on, one that moves takes a field along.

import type { Database } from '../../../base/database.ts'
import { JOB_KEYS_LEVEL, type Level } from '../../../base/level.ts'
import { birthOf, digestOf, withArrival } from '../births.ts'
import { laterKeyOf } from '../delivery/companions.ts'
import {
  type EntryFields,
  findValue,
  idOf,
  type Notes,
  withFields,
  wordAt,
} from '../delivery/notes.ts'
import type { DeliveryStep } from '../delivery/step.ts'
import type { Stream } from '../stream.ts'
import { equalIds, formatId, MIN_ID, type StreamId } from '../stream-id.ts'
import { JOB_FIELDS, WORKERS } from './format.ts'
import { tableKeyOf } from './table/table-key.ts'

const ORIGIN = /^[\da-f]{16}\.\d{1,20}-\d{1,20}(?:\.r[\da-f]{1,8})?$/
const REPLAY = '.r'

type Located = Pick<DeliveryStep, 'key' | 'stream'>

/** Other streams may have entries with the field `data` too, and those must stay as they were added. */
export function isQueue({ queue, groups }: Stream): boolean {
  return queue !== null || groups.has(WORKERS)
}

function isStamped(entry: EntryFields, level: Level): boolean {
  return level >= JOB_KEYS_LEVEL && findValue(entry, JOB_FIELDS.data) >= 0
}

/** The origin of the entry `id` unless it has the field. A `*` stands for `id`. @param group null: its first run */
export function patternAt({ key, stream }: Located, id: StreamId, group: string | null): string {
  const replay = group === null ? 0 : (stream.trail?.replays.groups.get(group)?.replayOf(id) ?? 0)
  const birth = birthOf(stream.lineage.births, key, id)
  return replay === 0 ? birth : birth + REPLAY + replay.toString(16)
}

/** What `patternAt` gives in a stream that has been neither replayed nor made from JOB_KEYS_LEVEL on. */
export function firstPatternOf(key: string): string {
  return `${digestOf(key)}.*`
}

/** @param field the entry's, which any client can write */
export function originOf(pattern: string, entry: string, field?: string): string {
  if (field === undefined || !ORIGIN.test(field)) return pattern.replace('*', entry)
  const at = pattern.indexOf(REPLAY)
  return at < 0 ? field : field.split(REPLAY, 1)[0] + pattern.slice(at)
}

/** Returns what makes an origin into the key that the group `name` gets. Two databases may have equal origins. */
export function keyMakerOf(name: string, database: Database = 0): (origin: string) => string {
  const suffix =
    (name === WORKERS ? '' : `.g${digestOf(name)}`) + (database === 0 ? '' : `.d${database}`)
  return origin => `job.${origin}${suffix}`
}

function fieldIn(entry: EntryFields): string | undefined {
  const at = findValue(entry, JOB_FIELDS.origin)
  return at < 0 ? undefined : wordAt(entry, at)
}

function originAt(from: Located, id: StreamId, entry: EntryFields, group: string | null): string {
  return originOf(patternAt(from, id, group), formatId(id), fieldIn(entry))
}

/** Valid until the next call of `withFields`, which may take the result. */
function withOrigin(entry: EntryFields, origin: string): EntryFields {
  const { bytes, bounds } = entry
  const at = findValue(entry, JOB_FIELDS.origin)
  if (at >= 0 && wordAt(entry, at) === origin) return entry
  const others = at < 0 ? entry : { bytes, bounds: bounds.toSpliced(at - 2, 4) }
  return withFields(others, [JOB_FIELDS.origin, origin])
}

/** The fields with which the job `entry` leaves the entry `id` of a queue or of one of its companions. */
export function leaving(
  from: Located,
  id: StreamId,
  entry: EntryFields,
  level: Level,
): EntryFields {
  return isStamped(entry, level) ? withOrigin(entry, originAt(from, id, entry, null)) : entry
}

/** The origin that the delayed entry `id` brings to `target`; null: it brings none. */
function delayedOrigin(
  { state, key, at }: DeliveryStep,
  id: StreamId,
  entry: EntryFields,
): string | null {
  const laterKey = isStamped(entry, at.level) ? laterKeyOf(key) : null
  const stream = laterKey === null ? null : state.inspect(laterKey)
  return laterKey !== null && stream?.type === 'stream'
    ? originAt({ key: laterKey, stream }, id, entry, null)
    : null
}

function takesJobs({ state, key, stream }: DeliveryStep): boolean {
  return isQueue(stream) || state.inspect(tableKeyOf(key) ?? '')?.type === 'stream'
}

/** The fields with which the delayed entry `id` arrives in `target`. */
export function arriving(target: DeliveryStep, id: StreamId, entry: EntryFields): EntryFields {
  const origin = takesJobs(target) ? delayedOrigin(target, id, entry) : null
  return origin === null ? entry : withOrigin(entry, origin)
}

/** The delayed entry `from` has arrived as `id`. A stream without groups may yet become a queue, so it notes that. */
export function noteEarlyArrival(
  target: DeliveryStep,
  from: StreamId,
  id: StreamId,
  entry: EntryFields,
): void {
  const { stream } = target
  const isEarly = stream.groups.size === 0 && fieldIn(entry) === undefined
  const text = isEarly ? delayedOrigin(target, from, entry) : null
  if (text === null) return
  const births = withArrival(stream.lineage.births, { id, text }, stream.firstId())
  stream.lineage = { ...stream.lineage, births }
}

/** Adds the origin of the entry `id` to the notes of the dead letter that it becomes in `group`. */
export function noteOriginOfLetter(
  step: DeliveryStep,
  group: string,
  entry: EntryFields & { readonly id: StreamId },
  notes: Map<string, string>,
): void {
  if (isQueue(step.stream) && isStamped(entry, step.at.level))
    notes.set(JOB_FIELDS.origin, originAt(step, entry.id, entry, group))
}

/** Null: the letter does not tell. One of an earlier level names only its entry, whose stream had no nonce. */
function originOfLetter(own: EntryFields, notes: Notes): string | null {
  const noted = notes.get(JOB_FIELDS.origin)
  if (noted !== undefined) return ORIGIN.test(noted) ? noted : null
  const [key, id] = [notes.get('@key'), idOf(notes, '@id')]
  if (key === undefined || id === null || equalIds(id, MIN_ID)) return null
  return originOf(firstPatternOf(key), formatId(id), fieldIn(own))
}

/** The own fields with which a restore puts an entry of a queue or a companion into another partition. */
export function reshaping(
  from: Located,
  id: StreamId,
  { own, notes }: { readonly own: EntryFields; readonly notes: Notes | undefined },
  level: Level,
): EntryFields {
  if (!notes?.has('@id')) return notes?.has('@rule') ? own : leaving(from, id, own, level)
  const origin = isStamped(own, level) ? originOfLetter(own, notes) : null
  return origin === null ? own : withOrigin(own, origin)
}

/** The fields with which a dead letter returns to the stream of `step`. */
export function retrying(step: DeliveryStep, own: EntryFields, notes?: Notes): EntryFields {
  const isJob = isQueue(step.stream) && isStamped(own, step.at.level)
  const origin = isJob && notes !== undefined ? originOfLetter(own, notes) : null
  return origin === null ? own : withOrigin(own, origin)
}
