// How callers name an entry. The streams of a queue may have equal IDs, so all but its own have a prefix.

import { Argv } from '../../../base/argv.ts'
import { type Reply, text } from '../../replies/reply.ts'
import { nameReply } from '../commands/group-lookup.ts'
import { parseId } from '../id-text.ts'
import { formatId } from '../stream-id.ts'
import { TENANT_BYTES_MAX, tenantAt } from '../tenants/tenant-name.ts'
import type { JobLocation } from './job-record.ts'

export const LOCATION_BYTES_MAX = 64 + TENANT_BYTES_MAX
const LOCATION = /^(?:(later|dead|tenant:.+):)?(.*)$/s

export function locationText({ location, entryId }: JobLocation): string {
  return `${location === 'queue' || location === 'done' ? '' : `${location}:`}${formatId(entryId)}`
}

/** @param entry as latin1 @returns null: it names no entry */
export function locationOf(entry: string): JobLocation | null {
  const [, location = 'queue', id = ''] = LOCATION.exec(entry) ?? []
  const entryId = parseId(Argv.of(id), 0)
  return entryId && { location: location as JobLocation['location'], entryId }
}

/** The name of a tenant may have any character, so the entry of a backlog is a bulk string. */
export function locationReply(job: JobLocation): Reply {
  return tenantAt(job.location) === null ? text(locationText(job)) : nameReply(locationText(job))
}
