// Where a list of jobs goes on, unless it has the newest first. The text is ASCII, whatever a tenant's name.
//
//   cursor := place [_ tenant in hex _ ID] [~ ID ~ ID]
//   place  := ID, later:ID, dead:ID, done:ID, or a cursor of SCAN

import { Argv } from '../../../base/argv.ts'
import { parseId } from '../id-text.ts'
import { formatId, type StreamId } from '../stream-id.ts'
import type { JobLocation } from './job-record.ts'

/** The last job of the backlogs that was looked at. They are listed in the order of their tenants. */
export type BacklogPlace = { readonly tenant: string; readonly entryId: StreamId }

/**
 * Where a list with SOFAR ends. `first` is the last ID of the queue, of the dead letters or of the table. `second` is
 * that of the delayed jobs or of the backlogs, or for done jobs the time.
 */
export type Ends = { readonly first: StreamId; readonly second: StreamId }

export type ListCursor = {
  /** The last entry that was looked at. For done jobs, it is in the table or a cursor of SCAN. */
  readonly after: JobLocation
  readonly backlog: BacklogPlace | null
  readonly ends: Ends | null
}

const CURSOR =
  /^(?:(later|dead|done):)?([^_~]*)(?:_((?:[\da-f]{2})+)_([^~]*))?(?:~([^~]*)~([^~]*))?$/

/** @returns null: `text` is no cursor */
export function parseListCursor(text: string): ListCursor | null {
  const [, location = 'queue', place = '', hex, ...rest] = CURSOR.exec(text) ?? []
  const ids = [place, ...rest].map(id => (id === undefined ? id : parseId(Argv.of(id), 0)))
  const [entryId, inBacklog, first, second] = ids
  if (!entryId || ids.includes(null)) return null
  const tenant = Buffer.from(hex ?? '', 'hex').latin1Slice()
  return {
    after: { location: location as JobLocation['location'], entryId },
    backlog: inBacklog ? { tenant, entryId: inBacklog } : null,
    ends: first && second ? { first, second } : null,
  }
}

export function backlogText({ tenant, entryId }: BacklogPlace): string {
  return `_${Buffer.from(tenant, 'latin1').toString('hex')}_${formatId(entryId)}`
}

export function endsText({ first, second }: Ends): string {
  return `~${formatId(first)}~${formatId(second)}`
}

/** The cursor of XJOB TENANTS for the tenants after this one, whose name is latin1. */
export function cursorAfter(tenant: string): string {
  return `t${Buffer.from(tenant, 'latin1').toString('hex')}`
}
