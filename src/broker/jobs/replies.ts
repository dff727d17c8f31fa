// Takes apart the replies of the commands on jobs.

import type { Ms } from '../../base/types.ts'
import type { Reply } from '../../machine/replies/reply.ts'
import { JOB_FIELDS, type JobState } from '../../machine/stream/jobs/format.ts'
import { formatId } from '../../machine/stream/stream-id.ts'

export const NO_BYTES: Buffer = Buffer.alloc(0)
/** An entry may have half a million fields. */
const OTHER_FIELDS_MAX = 64
const KNOWN: readonly string[] = Object.values(JOB_FIELDS)
const KNOWN_BYTES_MAX = 16

export type EntryField = { readonly name: Buffer; readonly value: Buffer }

/** See `Job` in job.proto. A time that is not known is 0. */
export type JobInfo = Readonly<
  Record<'id' | 'entry' | 'order' | 'worker' | 'error' | 'schedule' | 'rule', string> &
    Record<'addedAt' | 'dueAt' | 'startedAt' | 'endedAt', Ms>
> & {
  readonly state: JobState
  readonly deliveries: number
  readonly data: Buffer | undefined
  readonly progress: Buffer
  readonly result: Buffer
}

export function itemsOf(reply: Reply | undefined): readonly Reply[] {
  return reply !== undefined && 'items' in reply ? reply.items : []
}

export function numberIn(reply: Reply | undefined): number {
  return reply?.kind === 'integer' ? Number(reply.value) : 0
}

export function bytesIn(reply: Reply | undefined): Buffer {
  if (reply === undefined || !('bytes' in reply)) return NO_BYTES
  return Buffer.from(reply.bytes.buffer, reply.bytes.byteOffset, reply.bytes.length)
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

/** The first value of each of JOB_FIELDS, and the other fields with `order`. */
export function fieldsIn(reply: Reply | undefined): {
  known: Map<string, Buffer>
  others: EntryField[]
} {
  const known = new Map<string, Buffer>()
  const others: EntryField[] = []
  const bytes = bytesIn(reply)
  const bounds = reply?.kind === 'bulks' ? reply.bounds : []
  const word = (i: number): Buffer => bytes.subarray(bounds[i], bounds[i + 1])
  for (let i = 0; i < bounds.length; i += 4) {
    const [from, to] = [bounds[i] as number, bounds[i + 1] as number]
    const name = to - from > KNOWN_BYTES_MAX ? '' : bytes.latin1Slice(from, to)
    const isKnown = KNOWN.includes(name)
    if (isKnown && !known.has(name)) known.set(name, word(i + 2))
    if ((!isKnown || name === JOB_FIELDS.order) && others.length < OTHER_FIELDS_MAX)
      others.push({ name: word(i), value: word(i + 2) })
  }
  return { known, others }
}

/** @returns null: its state is unknown */
export function jobIn(reply: Reply): JobInfo | null {
  if (reply.kind !== 'map') return null
  const named = namedIn(reply)
  const text = (name: string): string => textIn(named.get(name))
  const number = (name: string): number => numberIn(named.get(name))
  const { known } = fieldsIn(named.get('fields'))
  return {
    id: text('id'),
    entry: text('entry'),
    state: text('state') as JobState,
    data: known.get(JOB_FIELDS.data),
    order: known.get(JOB_FIELDS.order)?.toString() ?? '',
    deliveries: number('deliveries'),
    worker: text('worker'),
    progress: bytesIn(named.get('progress')),
    result: bytesIn(named.get('result')),
    error: text('error'),
    addedAt: number('added-at'),
    dueAt: number('due-at'),
    startedAt: number('started-at'),
    endedAt: number('ended-at'),
    schedule: text('schedule'),
    rule: text('rule'),
  }
}
