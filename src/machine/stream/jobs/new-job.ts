// A job that XADD JOB is about to add: its options, its periods, and what a duplicate is told.

import { Argv } from '../../../base/argv.ts'
import { SHARED_QUEUES_LEVEL } from '../../../base/level.ts'
import type { Ms } from '../../../base/types.ts'
import type { ApplyContext } from '../../command.ts'
import type { Value } from '../../keys/value.ts'
import { bulk, type ErrorReply, fail, type Reply, text } from '../../replies/reply.ts'
import { Text } from '../../string/text.ts'
import { type EntryFields, findValue, wordAt } from '../delivery/notes.ts'
import { parseId } from '../id-text.ts'
import { scopedIdOf } from '../tenants/names.ts'
import { JOB_FIELDS, REMEMBER_DEFAULT, REMEMBER_DEFAULT_MS } from './format.ts'
import type { JobLocation } from './job-record.ts'

const REQUEST_BYTES_MAX = 256

const badUnique = fail('ERR the only value of the option unique is unfinished')
const badRequest = fail(`ERR the field ${JOB_FIELDS.request} has 1 to ${REQUEST_BYTES_MAX} bytes`)

/** The fields of an entry that decide what becomes of its id. */
export type IdOptions = {
  readonly isUnique: boolean
  readonly replaces: boolean
  /** The name of its request in the table; null: it has none. */
  readonly request: string | null
}

/** @returns null: the entry has none */
export function idOptionsOf(fields: EntryFields): IdOptions | ErrorReply | null {
  const unique = findValue(fields, JOB_FIELDS.unique)
  const replaces = findValue(fields, JOB_FIELDS.replace) >= 0
  const request = findValue(fields, JOB_FIELDS.request)
  if (unique < 0 && !replaces && request < 0) return null
  if (unique >= 0 && wordAt(fields, unique) !== 'unfinished') return badUnique
  if (request < 0) return { isUnique: unique >= 0, replaces, request: null }
  const name = wordAt(fields, request)
  if (name === '' || name.length > REQUEST_BYTES_MAX) return badRequest
  return { isUnique: unique >= 0, replaces, request: `${name.length} ${name}${scopedIdOf(fields)}` }
}

/** @param request as in `IdOptions` */
export function jobIdOfRequest(request: string): string {
  return request.slice(request.indexOf(' ') + 1 + Number.parseInt(request, 10))
}

export type NewJob = {
  readonly key: string
  readonly id: string
  readonly rememberMs: Ms
  /** Null: it is not delayed. */
  readonly dueAt: Ms | null
  /** The stream that gets its entry. */
  readonly location: JobLocation['location']
  readonly usesTable: boolean
  /** They imply the table. */
  readonly options: IdOptions | null
}

/** `readyAt` is when the job is due, and `takenUntil` when its id is free again. */
export function periodsOf(
  job: NewJob,
  { now, level }: ApplyContext,
): Readonly<Record<'rememberMs' | 'readyAt' | 'takenUntil', Ms>> {
  const isDefault = job.rememberMs === REMEMBER_DEFAULT && level >= SHARED_QUEUES_LEVEL
  const rememberMs = isDefault ? REMEMBER_DEFAULT_MS : job.rememberMs
  const readyAt = Math.max(now, job.dueAt ?? now)
  return { rememberMs, readyAt, takenUntil: (isDefault ? readyAt : now) + rememberMs }
}

const LOCATION = /^(later:)?(\d+-\d+)$/
const LOCATION_BYTES_MAX = 64

export function holdsLocation(value: Value | null): boolean {
  if (!(value instanceof Text)) return false
  return value.length <= LOCATION_BYTES_MAX && LOCATION.test(value.view().latin1Slice())
}

/** Where the job of an id key was added. Null: the key holds something else. */
export function firstLocationIn(value: Value | null): JobLocation | null {
  if (!holdsLocation(value)) return null
  const [, later, id = ''] = LOCATION.exec((value as Text).view().latin1Slice()) ?? []
  const entryId = parseId(Argv.of(id), 0)
  return entryId && { location: later === undefined ? 'queue' : 'later', entryId }
}

/** The caller may have no right to read this key, so it gets nothing but a location. */
export function locationIn(value: Text): Reply {
  return holdsLocation(value) ? bulk(value.bytes()) : text('')
}
