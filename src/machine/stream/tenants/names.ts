// The names that tenants bring: of their backlogs, and of their jobs in the table of ids.
//
// All are latin1 text, and change only with a level.

import { companionOf } from '../delivery/companions.ts'
import { asArgv, type EntryFields, findValue, wordAt } from '../delivery/notes.ts'
import { parseId } from '../id-text.ts'
import { JOB_FIELDS, jobIdOf } from '../jobs/format.ts'
import { queuesWithPrefix } from '../jobs/table/table-key.ts'
import type { StreamId } from '../stream-id.ts'
import { backlogLocationOf, TENANT_BYTES_MAX, tenantFault } from './tenant-name.ts'

/** The broker adds these fields to a job that passes through a backlog. */
export const BACKLOG_FIELDS = {
  /** The job's ID in the backlog. */
  from: '@from',
  /** The entry that its add has returned, if the job was delayed and has no `id`. */
  first: '@first',
} as const

/** No text in UTF-8 has this byte, so it cannot be a part of a tenant's name. */
const SEPARATOR = '\xff'
const SCOPED = `${SEPARATOR}@t:`
const SUFFIX = /:@tenant2?:/

/** Any client can write the field, so a bad name counts as none. */
export function tenantOf(entry: EntryFields): string {
  const at = findValue(entry, JOB_FIELDS.tenant)
  if (at < 0 || (entry.bounds[at + 1] as number) - (entry.bounds[at] as number) > TENANT_BYTES_MAX)
    return ''
  const name = wordAt(entry, at)
  return tenantFault(name) === null ? name : ''
}

/** The name under which the table has the `id` of a tenant. */
export function scopedId(tenant: string, id: string): string {
  return tenant === '' || id === '' ? id : SCOPED + tenant + SEPARATOR + id
}

/** The name under which the table follows a job without an `id`. @param entry what its add has returned */
export function anonymousId(entry: string): string {
  return SCOPED + SEPARATOR + entry
}

export function isAnonymous(id: string): boolean {
  return id.startsWith(SCOPED + SEPARATOR)
}

/** The reverse of `scopedId`. An anonymous job has an empty `id`. */
export function splitId(scoped: string): { readonly tenant: string; readonly id: string } {
  const end = scoped.startsWith(SCOPED) ? scoped.indexOf(SEPARATOR, SCOPED.length) : -1
  if (end < 0) return { tenant: '', id: scoped }
  const tenant = scoped.slice(SCOPED.length, end)
  return { tenant, id: tenant === '' ? '' : scoped.slice(end + 1) }
}

/** The name under which the table has the job `entry`; '': it has no record there. */
export function scopedIdOf(entry: EntryFields): string {
  const [tenant, id] = [tenantOf(entry), jobIdOf(entry)]
  if (tenant === '' || id !== '') return scopedId(tenant, id)
  const first = findValue(entry, BACKLOG_FIELDS.first)
  if (first >= 0) return anonymousId(wordAt(entry, first))
  const from = findValue(entry, BACKLOG_FIELDS.from)
  return from < 0 ? '' : anonymousId(`${backlogLocationOf(tenant)}:${wordAt(entry, from)}`)
}

/** The ID that the job `entry` had in its backlog; null: it was in none. */
export function backlogIdOf(entry: EntryFields): StreamId | null {
  const at = findValue(entry, BACKLOG_FIELDS.from)
  return at < 0 ? null : parseId(asArgv(entry), at / 2)
}

/** `q` and `{q}` share their other companions, but not their backlogs. @returns null: it can have none */
export function backlogKeyOf(queue: string, tenant: string): string | null {
  const isTag = queue.startsWith('{') && queue.indexOf('}') === queue.length - 1
  return SUFFIX.test(`${queue}:`)
    ? null
    : companionOf(queue, `@tenant${isTag ? '2' : ''}:${tenant}`)
}

export type BacklogName = { readonly queue: string; readonly tenant: string }

/** @returns null: no backlog has this key */
export function backlogNameOf(key: string): BacklogName | null {
  const suffix = SUFFIX.exec(key)
  if (suffix === null) return null
  const tenant = key.slice(suffix.index + suffix[0].length)
  if (tenant === '' || tenantFault(tenant) !== null) return null
  const queue = queuesWithPrefix(key.slice(0, suffix.index)).find(
    each => backlogKeyOf(each, tenant) === key,
  )
  return queue === undefined ? null : { queue, tenant }
}
