// What small hashes with the same fields, such as the jobs of a queue, have in common is stored once.
//
// They share their text of fields. Now and then the values of one of them become a sample, and the hashes after it
// keep only how their values differ from the sample's:
//
//   differences := u16 length of the text of values, difference x count
//   difference  := 0                                                          (the value equals the sample's)
//                | varint length + 1, varint head, varint tail, bytes         (between its first and last bytes)
//
// What is shared depends on a node's past. So it changes only how much memory is used: snapshots, replies and
// MEMORY USAGE see the whole texts (packed-fields.ts).

import { readVarint, varintEnd, writeVarint } from '../../base/bytes.ts'
import { copyBytes } from '../encoding/member-page.ts'

/** Texts of fields that are remembered. */
const KINDS_MAX = 1024
/** Longer texts are not compared. */
const TEXT_BYTES_MAX = 1024
/** A sample takes memory itself, so the first one waits until hashes with these fields are frequent. */
const FIRST_SAMPLE = 16
/** Values such as times drift away from a sample, so it is replaced after so many hashes. */
const SAMPLE_EVERY = 512
const HEAD_BYTES = 2
/** A difference takes at most this many bytes more than its value. */
const ADDED_BYTES_MAX = 4

/** The two texts of a hash that others refer to. */
export type HashSample = { readonly fields: string; readonly values: string }

/** A hash as it is kept: its two texts, or a sample and its differences. */
type Kept = { readonly fields: string | HashSample; readonly values: string }

type Kind = { readonly fields: string; count: number; sample: HashSample | null }

const kinds = new Map<string, Kind>()

const sampled = Buffer.allocUnsafeSlow(TEXT_BYTES_MAX)
const plain = Buffer.allocUnsafeSlow(TEXT_BYTES_MAX)
const differing = Buffer.allocUnsafeSlow(HEAD_BYTES + TEXT_BYTES_MAX * (1 + ADDED_BYTES_MAX))
/** For comparing four bytes at a time. */
const sampledView = new DataView(sampled.buffer)
const plainView = new DataView(plain.buffer)

function unpack(target: Buffer, text: string): number {
  return target.latin1Write(text, 0, text.length)
}

/** The sample whose values are in `sampled`. */
let unpacked: HashSample | null = null

function unpackSample(sample: HashSample): void {
  if (sample !== unpacked) unpack(sampled, sample.values)
  unpacked = sample
}

/** The hash that was last taken apart or put together. A script uses the same one in many commands. */
const last = { sample: null as HashSample | null, differences: '', values: '' }

function noteLast(sample: HashSample, differences: string, values: string): void {
  last.sample = sample
  last.differences = differences
  last.values = values
}

function differencesOf(sample: HashSample, values: string): string {
  unpackSample(sample)
  const used = unpack(plain, values)
  let end = differing.writeUInt16LE(used, 0)
  for (let at = 0, sampleAt = 0; at < used;) {
    const length = readVarint(plain, at) as number
    const from = varintEnd
    const sampleLength = readVarint(sampled, sampleAt) as number
    const sampleFrom = varintEnd
    at = from + length
    sampleAt = sampleFrom + sampleLength
    const most = Math.min(length, sampleLength)
    let head = 0
    while (
      head + 4 <= most &&
      plainView.getInt32(from + head) === sampledView.getInt32(sampleFrom + head)
    )
      head += 4
    while (head < most && plain[from + head] === sampled[sampleFrom + head]) head += 1
    if (head === length && length === sampleLength) {
      end = writeVarint(differing, end, 0)
      continue
    }
    let tail = 0
    while (head + tail < most && plain[at - tail - 1] === sampled[sampleAt - tail - 1]) tail += 1
    end = writeVarint(differing, end, length - head - tail + 1)
    end = writeVarint(differing, writeVarint(differing, end, head), tail)
    end = copyBytes(differing, end, plain, from + head, at - tail)
  }
  return differing.latin1Slice(0, end)
}

/** The text of values of a hash that is kept as `fields` and `values`. */
export function valuesOf(fields: string | HashSample, values: string): string {
  if (typeof fields === 'string') return values
  if (fields !== last.sample || values !== last.differences)
    noteLast(fields, values, restored(fields, values))
  return last.values
}

function restored(sample: HashSample, differences: string): string {
  unpackSample(sample)
  const used = unpack(differing, differences)
  let end = 0
  for (let at = HEAD_BYTES, sampleAt = 0; at < used;) {
    const begin = sampleAt
    const sampleLength = readVarint(sampled, begin) as number
    const sampleFrom = varintEnd
    sampleAt = sampleFrom + sampleLength
    const length = (readVarint(differing, at) as number) - 1
    at = varintEnd
    if (length < 0) {
      end = copyBytes(plain, end, sampled, begin, sampleAt)
      continue
    }
    const head = readVarint(differing, at) as number
    const tail = readVarint(differing, varintEnd) as number
    const from = varintEnd
    at = from + length
    end = writeVarint(plain, end, head + length + tail)
    end = copyBytes(plain, end, sampled, sampleFrom, sampleFrom + head)
    end = copyBytes(plain, end, differing, from, at)
    end = copyBytes(plain, end, sampled, sampleAt - tail, sampleAt)
  }
  return plain.latin1Slice(0, end)
}

/** The length of `valuesOf`. */
export function valuesLength(fields: string | HashSample, values: string): number {
  return typeof fields === 'string'
    ? values.length
    : values.charCodeAt(0) | (values.charCodeAt(1) << 8)
}

export function fieldsOf(fields: string | HashSample): string {
  return typeof fields === 'string' ? fields : fields.fields
}

/** `fields`, if other hashes probably refer to it too, or null. */
export function sharedFields(fields: string | HashSample): string | HashSample | null {
  if (typeof fields !== 'string') return fields
  const kind = kinds.get(fields)
  return kind !== undefined && kind.count > 1 ? kind.fields : null
}

/** How to keep a hash that has just got these fields. */
export function keep(fields: string, values: string): Kept {
  if (fields.length > TEXT_BYTES_MAX) return { fields, values }
  let kind = kinds.get(fields)
  if (kind === undefined) {
    if (kinds.size >= KINDS_MAX) kinds.clear()
    kind = { fields, count: 0, sample: null }
    kinds.set(fields, kind)
  }
  const whole = { fields: kind.fields, values }
  if (values.length > TEXT_BYTES_MAX) return whole
  kind.count += 1
  if (kind.count % SAMPLE_EVERY === FIRST_SAMPLE) kind.sample = whole
  if (kind.sample === null) return whole
  const differences = differencesOf(kind.sample, values)
  noteLast(kind.sample, differences, values)
  return differences.length < values.length ? { fields: kind.sample, values: differences } : whole
}
