// Decides whether the jobs of a slice can go to a worker in one piece.

import { isTextAt } from '../../../base/ascii.ts'
import { readVarint, varintEnd } from '../../../base/bytes.ts'
import { FURTHER_FIELDS_MAX } from '../../../base/job-options.ts'
import { limits } from '../../../base/limits.ts'
import type { Ms } from '../../../base/types.ts'
import type { BlockSlice } from '../../../machine/stream/block.ts'
import { countNamed, type EntryFields, findValue } from '../../../machine/stream/delivery/notes.ts'
import { JOB_FIELDS } from '../../../machine/stream/jobs/format.ts'

const { data, id, timeout, unique, replace, request } = JOB_FIELDS
/** The fields that a worker knows from `takes_full_series` on. */
const FULL_FIELDS: readonly string[] = [id, timeout, unique, replace, request]
/** The node acts on these for each job. */
const SINGLE_FIELDS = Object.values(JOB_FIELDS).filter(
  name => name !== data && !FULL_FIELDS.includes(name),
)
const ASCII_END = 0x80

/** A job's own time limit. Any client can write the field. */
export function timeoutIn(field: Buffer | undefined): Ms | null {
  if (field === undefined) return null
  const text = field.toString('latin1', 0, 32)
  return /^[1-9]\d*$/.test(text) ? Math.min(Number(text), limits.durationMsMax) : null
}

/** Whether the job can be in no series, whatever its worker and its neighbours are. */
export function needsAttempt(fields: EntryFields): boolean {
  return SINGLE_FIELDS.some(name => findValue(fields, name) >= 0)
}

/**
 * @param timeoutMs the time limit of a job without its own
 * @param isFull the worker has set `takes_full_series`
 * @returns the time limit that all the jobs have, or 0 for none; null: they have to go singly
 */
export function sharedLimitOf(slice: BlockSlice, timeoutMs: Ms, isFull: boolean): Ms | null {
  if (slice.names.length / 2 > FURTHER_FIELDS_MAX) return null
  if (countNamed(slice, data) !== 1 || (timeoutMs > 0 && !isFull)) return null
  if (SINGLE_FIELDS.some(name => countNamed(slice, name) > 0)) return null
  if (FULL_FIELDS.some(name => countNamed(slice, name) > Number(isFull))) return null
  if (!everyValue(slice, id, isText)) return null
  let first: Buffer | undefined
  const isLikeFirst = (bytes: Buffer, from: number, to: number): boolean => {
    first ??= bytes.subarray(from, to)
    if (to - from !== first.length) return false
    for (let i = from; i < to; i += 1) if (bytes[i] !== first[i - from]) return false
    return true
  }
  return everyValue(slice, timeout, isLikeFirst) ? (timeoutIn(first) ?? timeoutMs) : null
}

/** A single job repeats any other id among its fields. */
function isText(bytes: Buffer, from: number, to: number): boolean {
  for (let i = from; i < to; i += 1)
    if ((bytes[i] as number) >= ASCII_END) return !bytes.utf8Slice(from, to).includes('\ufffd')
  return true
}

/** Whether `holds` is true of the field `name` in each entry. It is if they have no such field. */
function everyValue(
  { bytes, names, from, to }: BlockSlice,
  name: string,
  holds: (bytes: Buffer, from: number, to: number) => boolean,
): boolean {
  const field = names.findIndex(
    (begin, i) => i % 2 === 0 && isTextAt(name, bytes, begin, names[i + 1] as number),
  )
  for (let at = from; field >= 0 && at < to;) {
    // The two halves of the ID and a byte for the shape come before the values.
    readVarint(bytes, at)
    readVarint(bytes, varintEnd)
    at = varintEnd + 1
    for (let i = 0; i < names.length; i += 2) {
      const length = readVarint(bytes, at) as number
      at = varintEnd + length
      if (i === field && !holds(bytes, at - length, at)) return false
    }
  }
  return true
}
