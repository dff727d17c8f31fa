// What a stream has once it uses a standing trim, ends of entries, or a redrive. In snapshots:
//
//   head      := 0, MAXLEN + 1, MAXAGE + 1, MAXBYTES + 1, u8 policy, dead-letter key, ID of the sweep, trimmed unread
//   ends      := 1, rows
//   recurring := 2, list of: name, ID
//   redrives  := 3, list of: ID before the first, last ID, group

import type { Reader, Writer } from '../../../base/bytes.ts'
import { limits } from '../../../base/limits.ts'
import type { Ms } from '../../../base/types.ts'
import { type Cut, cutOf, type SnapshotParts } from '../../encoding/part.ts'
import {
  partsOfList,
  partsOfRows,
  readId,
  readList,
  readRows,
  writeId,
} from '../../encoding/tagged-parts.ts'
import type { RefPolicy } from '../groups/references.ts'
import { compareIds, MIN_ID, type StreamId } from '../stream-id.ts'
import { END_WORDS, Ends, type Recurring } from './deadlines.ts'
import { type Redrive, Redrives } from './redrives.ts'

export const NO_LIMIT = -1
/** The largest MAXLEN and MAXBYTES. */
export const RETAINED_MAX = 2 ** 52

/** The settings of XCFGSET. */
export type Retention = {
  readonly maxLength: number
  readonly maxAge: Ms
  readonly maxBytes: number
  readonly policy: RefPolicy
  /** Where expired entries go (latin1); '': they are deleted. */
  readonly deadLetter: string
}

export const NO_RETENTION: Retention = {
  maxLength: NO_LIMIT,
  maxAge: NO_LIMIT,
  maxBytes: NO_LIMIT,
  policy: 'keep',
  deadLetter: '',
}

/** By their numbers in snapshots. */
const POLICIES: readonly RefPolicy[] = ['keep', 'drop', 'acked']
const OVERHEAD_BYTES = 768
const REDRIVE_BYTES = 160

const HEAD = 0
const ENDS = 1
const RECURRING = 2
const REDRIVES = 3

export class StreamDelivery {
  retention = NO_RETENTION
  /** With ACKED: the entries up to this ID are beyond the limits, and stay only while a group references them. */
  sweptTo: StreamId = MIN_ID
  /** Entries that the standing trim removed although a group referenced them. */
  trimmedUnread = 0
  ends = new Ends()
  redrives = new Redrives()

  get hasLimit(): boolean {
    const { maxLength, maxAge, maxBytes } = this.retention
    return maxLength !== NO_LIMIT || maxAge !== NO_LIMIT || maxBytes !== NO_LIMIT
  }

  /** XSETID has set the last ID back to `id`. What is known of higher IDs must not apply to new entries. */
  setBack(id: StreamId): void {
    this.ends.removeAfter(id)
    this.redrives.dropAfter(id)
    this.sweptTo = MIN_ID
  }

  memoryBytes(): number {
    return OVERHEAD_BYTES + this.ends.memoryBytes() + this.redrives.size * REDRIVE_BYTES
  }

  copy(): StreamDelivery {
    const copy = new StreamDelivery()
    copy.retention = this.retention
    copy.sweptTo = this.sweptTo
    copy.trimmedUnread = this.trimmedUnread
    copy.ends = this.ends.copy()
    copy.redrives = new Redrives(this.redrives.all())
    return copy
  }

  cut(): Cut {
    return cutOf(this.#parts())
  }

  *#parts(): SnapshotParts {
    const { retention, sweptTo, trimmedUnread } = this
    const { rows, recurring } = this.ends.cut()
    const redrives = this.redrives.all()
    const { writer } = yield
    writer.u8(HEAD)
    for (const limit of [retention.maxLength, retention.maxAge, retention.maxBytes])
      writer.varint(limit + 1)
    writer.u8(POLICIES.indexOf(retention.policy))
    writer.latin1(retention.deadLetter)
    writeId(writer, sweptTo)
    writer.varint(trimmedUnread)
    yield* partsOfRows(ENDS, rows)
    yield* partsOfList(RECURRING, recurring, writeRecurring)
    yield* partsOfList(REDRIVES, redrives, writeRedrive)
  }
}

function writeRecurring(writer: Writer, { name, id }: Recurring): void {
  writer.latin1(name)
  writeId(writer, id)
}

function writeRedrive(writer: Writer, { after, last, group }: Redrive): void {
  writeId(writer, after)
  writeId(writer, last)
  writer.latin1(group)
}

function readRedrive(reader: Reader, redrives: Redrives): string | null {
  const after = readId(reader)
  const last = readId(reader)
  const isAdded =
    compareIds(after, last) < 0 && redrives.add({ after, last, group: reader.latin1() })
  return isAdded && redrives.size <= limits.redrivesMax ? null : 'redrives have rising IDs'
}

function readHead(reader: Reader): StreamDelivery | string {
  const delivery = new StreamDelivery()
  const maxLength = reader.count() - 1
  const maxAge = reader.count() - 1
  const maxBytes = reader.count() - 1
  const policy = POLICIES[reader.u8()]
  const deadLetter = reader.latin1()
  delivery.sweptTo = readId(reader)
  delivery.trimmedUnread = reader.count()
  const fits =
    Math.max(maxLength, maxBytes, delivery.trimmedUnread) <= RETAINED_MAX &&
    maxAge <= limits.durationMsMax &&
    deadLetter.length <= limits.keyBytesMax
  if (policy === undefined || !fits) return 'the settings of a stream are in their limits'
  delivery.retention = { maxLength, maxAge, maxBytes, policy, deadLetter }
  return delivery
}

/**
 * Reads one part.
 *
 * @param before the result for the part before; null: this is the first one
 * @param takesMarks false: an end with the mark of a tenant is wrong, as it is for the builds of earlier levels
 * @returns what was read so far, or what is wrong
 */
export function readDelivery(
  reader: Reader,
  before: StreamDelivery | null,
  takesMarks = true,
): StreamDelivery | string {
  const tag = reader.u8()
  if (before === null)
    return tag === HEAD ? readHead(reader) : 'the settings of a stream come first'
  const { ends, redrives } = before
  if (tag === ENDS)
    return readRows(reader, END_WORDS, (id, row) => ends.adopt(id, row, takesMarks)) ?? before
  if (tag === REDRIVES) return readList(reader, () => readRedrive(reader, redrives)) ?? before
  if (tag !== RECURRING) return `part ${tag} of a stream's settings is unknown here`
  const readName = (): string | null =>
    ends.name({ name: reader.latin1(), id: readId(reader) })
      ? null
      : 'a recurring entry has one name'
  return readList(reader, readName) ?? before
}
