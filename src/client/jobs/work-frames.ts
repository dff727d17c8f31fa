// Reads and writes frames of JobService.Work. What they have for each job is done by hand, and all else by the
// generated code, which is slow.

import { ProtobufReader } from '../../base/protobuf-reader.ts'
import { ProtobufWriter } from '../../base/protobuf-writer.ts'
import {
  JobOutcome,
  JobServiceWorkRequest,
  JobServiceWorkResponse,
  type LeasedJob,
  type TokenSeries,
} from '../../gen/slotcast/v1/work.ts'
import { durationOf } from '../consume/duration.ts'
import { readField, readMs } from '../consume/frame-reader.ts'
import { PackedEntries } from '../consume/packed-reader.ts'
import { type Leased, LeasedSeries } from './leased-job.ts'

// Tags (number << 3 | wire type) of JobServiceWorkResponse, TokenSeries and LeasedJob.
const RESPONSE = { confirmed: 0x0a, job: 0x1a, confirmedSeries: 0x42 } as const
const TOKENS = { pattern: 0x0a, first: 0x10, count: 0x18 } as const
const JOB = {
  token: 0x0a,
  queue: 0x12,
  entry: 0x1a,
  id: 0x22,
  data: 0x2a,
  delivery: 0x30,
  keepResult: 0x38,
  field: 0x42,
  timeout: 0x4a,
  series: 0x52,
  first: 0x58,
  tenant: 0x62,
  idempotencyKey: 0x6a,
  hasRecap: 0x70,
} as const
// Numbers of the fields of JobServiceWorkRequest, TokenSeries and JobOutcome.
const REQUEST = { outcomes: 4, done: 7 } as const
const DONE = { pattern: 1, first: 2, count: 3 } as const
const OUTCOME = { token: 1, done: 2 } as const

/** More than the tags and lengths of an outcome take. */
const TAGS_BYTES = 32
const UTF8_BYTES_MAX = 3
const EMPTY = Buffer.alloc(0)

const writer = new ProtobufWriter()

export type WorkFrame = Omit<JobServiceWorkResponse, 'jobs'> & {
  readonly jobs: readonly (Leased | LeasedSeries)[]
}

/** @throws if the frame is malformed */
export function readWorkFrame(bytes: Buffer): WorkFrame {
  const reader = new ProtobufReader(bytes)
  const confirmed: string[] = []
  const confirmedSeries: TokenSeries[] = []
  const jobs: (Leased | LeasedSeries)[] = []
  const rest: Buffer[] = []
  while (reader.position < reader.end) {
    const from = reader.position
    const tag = reader.tag()
    if (tag === RESPONSE.confirmed) confirmed.push(reader.text())
    else if (tag === RESPONSE.job) jobs.push(readJob(reader, jobs.at(-1)))
    else if (tag === RESPONSE.confirmedSeries) confirmedSeries.push(readTokens(reader))
    else {
      reader.skip(tag)
      rest.push(bytes.subarray(from, reader.position))
    }
  }
  return { ...JobServiceWorkResponse.decode(Buffer.concat(rest)), confirmed, confirmedSeries, jobs }
}

function readTokens(reader: ProtobufReader): TokenSeries {
  const tokens = { pattern: '', first: 0, count: 0 }
  const outer = reader.open()
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === TOKENS.pattern) tokens.pattern = reader.text()
    else if (tag === TOKENS.first) tokens.first = reader.varint()
    else if (tag === TOKENS.count) tokens.count = reader.varint()
    else reader.skip(tag)
  }
  reader.close(outer)
  return tokens
}

/** @param before usually has the same queue */
function readJob(
  reader: ProtobufReader,
  before: Leased | LeasedSeries | undefined,
): Leased | LeasedSeries {
  const queue = (before instanceof LeasedSeries ? before.common : before)?.queue
  let packed: PackedEntries | null = null
  const job: LeasedJob = {
    token: '',
    queue: '',
    entry: '',
    id: '',
    data: EMPTY,
    delivery: 0,
    keepResult: false,
    idempotencyKey: '',
    fields: [],
    timeout: undefined,
    series: undefined,
    first: 0,
    tenant: '',
    hasRecap: false,
  }
  const outer = reader.open()
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === JOB.token) job.token = reader.text()
    else if (tag === JOB.queue) job.queue = reader.text(queue)
    else if (tag === JOB.entry) job.entry = reader.text()
    else if (tag === JOB.id) job.id = reader.text()
    else if (tag === JOB.data) job.data = reader.copy()
    else if (tag === JOB.delivery) job.delivery = reader.varint()
    else if (tag === JOB.keepResult) job.keepResult = reader.flag()
    else if (tag === JOB.field) job.fields.push(readField(reader))
    else if (tag === JOB.timeout) job.timeout = durationOf(readMs(reader))
    else if (tag === JOB.series) packed = new PackedEntries(reader)
    else if (tag === JOB.first) job.first = reader.varint()
    else if (tag === JOB.tenant) job.tenant = reader.text()
    else if (tag === JOB.idempotencyKey) job.idempotencyKey = reader.text()
    else if (tag === JOB.hasRecap) job.hasRecap = reader.flag()
    else reader.skip(tag)
  }
  reader.close(outer)
  return packed === null ? job : new LeasedSeries(job, job.first, packed)
}

export function writeWorkFrame(frame: JobServiceWorkRequest): Buffer {
  const rest = JobServiceWorkRequest.encode({ ...frame, outcomes: [], done: [] }).finish()
  writer.reserve(rest.length)
  writer.raw(rest)
  for (const { pattern, first, count } of frame.done) {
    writer.reserve(TAGS_BYTES + UTF8_BYTES_MAX * pattern.length)
    const at = writer.open(REQUEST.done)
    writer.text(DONE.pattern, pattern)
    writer.uint(DONE.first, first)
    writer.uint(DONE.count, count)
    writer.close(at)
  }
  for (const each of frame.outcomes) {
    const { token, outcome } = each
    if (outcome?.$case !== 'done') {
      const bytes = JobOutcome.encode(each).finish()
      writer.reserve(TAGS_BYTES + bytes.length)
      writer.bytes(REQUEST.outcomes, bytes, true)
      continue
    }
    writer.reserve(TAGS_BYTES + UTF8_BYTES_MAX * token.length + outcome.value.length)
    const at = writer.open(REQUEST.outcomes, token.length + outcome.value.length)
    writer.text(OUTCOME.token, token)
    writer.bytes(OUTCOME.done, outcome.value, true)
    writer.close(at)
  }
  return writer.take()
}
