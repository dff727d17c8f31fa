// Takes apart the replies of the commands on jobs.

import { isTextAt } from '../../base/ascii.ts'
import { FURTHER_FIELDS_MAX } from '../../base/job-options.ts'
import { partitionOfKey } from '../../base/partitions.ts'
import type { Ms } from '../../base/types.ts'
import type { Reply } from '../../machine/replies/reply.ts'
import { decodeFailure, type Failure } from '../../machine/stream/delivery/failure.ts'
import { JOB_FIELDS, type JobState, WORKERS } from '../../machine/stream/jobs/format.ts'
import { utf8Of } from '../../machine/stream/jobs/queue-settings.ts'
import type { CellState } from '../../machine/stream/journal/cell.ts'
import type { CellKind } from '../../machine/stream/journal/format.ts'
import { parseLink } from '../../machine/stream/journal/parent-link.ts'
import { formatId } from '../../machine/stream/stream-id.ts'
import { BACKLOG_FIELDS } from '../../machine/stream/tenants/names.ts'
import { tenantFault } from '../../machine/stream/tenants/tenant-name.ts'

export const NO_BYTES: Buffer = Buffer.alloc(0)
const KNOWN = Object.entries({ ...JOB_FIELDS, ...BACKLOG_FIELDS }).map(([key, name]) => ({
  key: key as KnownField,
  name,
}))

export type EntryField = { readonly name: Buffer; readonly value: Buffer }

type KnownField = keyof typeof JOB_FIELDS | keyof typeof BACKLOG_FIELDS

/** The first value of each known field, and the other fields with `order`. */
type JobFields = Record<KnownField, Buffer | undefined> & {
  readonly others: EntryField[]
}

/** See `JobAttempt` in job.proto. */
export type AttemptInfo = Readonly<
  Record<'worker' | 'reason', string> & Record<'startedAt' | 'endedAt', Ms>
>

/** See `JobCell` in job.proto. */
export type CellInfo = Readonly<Record<'startedAt' | 'dueAt' | 'endedAt', Ms>> & {
  readonly name: string
  readonly kind: CellKind
  readonly state: CellState
  readonly value: Buffer | undefined
  readonly valueBytes: number
  readonly children:
    | Readonly<Record<'queue' | 'idPrefix', string> & Record<'count' | 'done' | 'failed', number>>
    | undefined
}

/** See `Job` in job.proto. A time that is not known is 0. */
export type JobInfo = Readonly<
  Record<
    'id' | 'tenant' | 'entry' | 'order' | 'worker' | 'error' | 'schedule' | 'rule' | 'group',
    string
  > &
    Record<'addedAt' | 'dueAt' | 'startedAt' | 'endedAt', Ms>
> & {
  readonly state: JobState
  readonly deliveries: number
  readonly data: Buffer | undefined
  readonly progress: Buffer
  readonly result: Buffer
  readonly discardsResult: boolean
  readonly failure: Failure | null
  readonly attempts: readonly AttemptInfo[]
  readonly waitsFor: string
  readonly cells: readonly CellInfo[]
  readonly parent: Readonly<Record<'queue' | 'id', string>> | undefined
}

export function itemsOf(reply: Reply | undefined): readonly Reply[] {
  return reply !== undefined && 'items' in reply ? reply.items : []
}

export function numberIn(reply: Reply | undefined): number {
  return reply?.kind === 'integer' ? Number(reply.value) : 0
}

export function bytesIn(reply: Reply | undefined): Buffer {
  if (reply === undefined || !('bytes' in reply)) return NO_BYTES
  const { bytes } = reply
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
}

export function textIn(reply: Reply | undefined): string {
  if (reply?.kind === 'id') return formatId(reply.id)
  return reply !== undefined && 'text' in reply ? reply.text : bytesIn(reply).toString()
}

export function namedIn(reply: Reply): ReadonlyMap<string, Reply> {
  const items = itemsOf(reply)
  const named = new Map<string, Reply>()
  for (let i = 0; i + 1 < items.length; i += 2) named.set(textIn(items[i]), items[i + 1] as Reply)
  return named
}

export function fieldsIn(reply: Reply | undefined): JobFields {
  const found: JobFields = {
    data: undefined,
    id: undefined,
    order: undefined,
    timeout: undefined,
    keepResult: undefined,
    unique: undefined,
    replace: undefined,
    request: undefined,
    tenant: undefined,
    parent: undefined,
    origin: undefined,
    from: undefined,
    first: undefined,
    others: [],
  }
  if (reply?.kind !== 'bulks') return found
  const bytes = bytesIn(reply)
  const { bounds } = reply
  for (let i = 0; i < bounds.length; i += 4) {
    const key = knownAt(bytes, bounds[i] as number, bounds[i + 1] as number)
    const further = found.others.length - (found.order === undefined ? 0 : 1)
    const isOther = (key === null || key === 'order') && further < FURTHER_FIELDS_MAX
    if (key === null && !isOther) continue
    const value = bytes.subarray(bounds[i + 2], bounds[i + 3])
    if (key !== null) found[key] ??= value
    if (isOther) found.others.push({ name: bytes.subarray(bounds[i], bounds[i + 1]), value })
  }
  return found
}

/** Any client can write the field, so a bad name counts as none, as it does for the shard. */
export function tenantIn(field: Buffer | undefined): string {
  return field === undefined || tenantFault(field.latin1Slice()) !== null ? '' : field.toString()
}

/** Which known field has the name from `from` to `to`. It makes no string, since it runs for each job. */
function knownAt(bytes: Buffer, from: number, to: number): KnownField | null {
  for (const { key, name } of KNOWN) if (isTextAt(name, bytes, from, to)) return key
  return null
}

/** @returns null: its state is unknown */
export function jobIn(reply: Reply): JobInfo | null {
  if (reply.kind !== 'map') return null
  const named = namedIn(reply)
  const text = (name: string): string => textIn(named.get(name))
  const number = (name: string): number => numberIn(named.get(name))
  const { data, order, parent, keepResult } = fieldsIn(named.get('fields'))
  const failure = bytesIn(named.get('failure'))
  return {
    id: text('id'),
    tenant: text('tenant'),
    entry: text('entry'),
    state: text('state') as JobState,
    data,
    order: order?.toString() ?? '',
    deliveries: number('deliveries'),
    worker: text('worker'),
    progress: bytesIn(named.get('progress')),
    result: bytesIn(named.get('result')),
    discardsResult:
      named.has('discards-result') || (data !== undefined && keepResult === undefined),
    error: text('error'),
    addedAt: number('added-at'),
    dueAt: number('due-at'),
    startedAt: number('started-at'),
    endedAt: number('ended-at'),
    schedule: text('schedule'),
    rule: text('rule'),
    group: named.has('group') ? text('group') : WORKERS,
    failure: failure.length === 0 ? null : decodeFailure(failure),
    attempts: itemsOf(named.get('attempts')).map(attemptIn),
    waitsFor: text('waits-for'),
    cells: [],
    parent: parent && parentIn(parent),
  }
}

function parentIn(field: Buffer): JobInfo['parent'] {
  const link = parseLink(field.latin1Slice())
  if (link === null) return undefined
  const partition = partitionOfKey(link.key)
  return { queue: utf8Of(partition?.queue ?? link.key), id: utf8Of(link.id) }
}

function attemptIn(reply: Reply): AttemptInfo {
  const named = namedIn(reply)
  return {
    worker: textIn(named.get('worker')),
    startedAt: numberIn(named.get('started-at')),
    endedAt: numberIn(named.get('ended-at')),
    reason: textIn(named.get('reason')),
  }
}
