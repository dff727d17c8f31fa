// Reads and writes frames of JobService.Work. What they have for each job is done by hand, and all else by the
// generated code, which is slow.

import { ProtobufReader } from '../../base/protobuf-reader.ts'
import { ProtobufWriter } from '../../base/protobuf-writer.ts'
import {
  JobOutcome,
  JobServiceWorkRequest,
  JobServiceWorkResponse,
  type LeasedJob,
} from '../../gen/slotcast/v1/work.ts'
import { durationOf } from '../consume/duration.ts'
import { readField, readMs } from '../consume/frame-reader.ts'

// Tags (number << 3 | wire type) of JobServiceWorkResponse and LeasedJob.
const RESPONSE = { confirmed: 0x0a, job: 0x1a } as const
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
} as const
// Numbers of the fields of JobServiceWorkRequest and JobOutcome.
const REQUEST = { outcomes: 4 } as const
const OUTCOME = { token: 1, done: 2 } as const

/** More than the tags and lengths of an outcome take. */
const TAGS_BYTES = 32
const UTF8_BYTES_MAX = 3
const EMPTY = Buffer.alloc(0)

const writer = new ProtobufWriter()

/** @throws if the frame is malformed */
export function readWorkFrame(bytes: Buffer): JobServiceWorkResponse {
  const reader = new ProtobufReader(bytes)
  const confirmed: string[] = []
  const jobs: LeasedJob[] = []
  const rest: Buffer[] = []
  while (reader.position < reader.end) {
    const from = reader.position
    const tag = reader.tag()
    if (tag === RESPONSE.confirmed) confirmed.push(reader.text())
    else if (tag === RESPONSE.job) jobs.push(readJob(reader, jobs.at(-1)?.queue ?? ''))
    else {
      reader.skip(tag)
      rest.push(bytes.subarray(from, reader.position))
    }
  }
  return { ...JobServiceWorkResponse.decode(Buffer.concat(rest)), confirmed, jobs }
}

/** @param queue that of the job before, which is usually the same */
function readJob(reader: ProtobufReader, queue: string): LeasedJob {
  const job: LeasedJob = {
    token: '',
    queue: '',
    entry: '',
    id: '',
    data: EMPTY,
    delivery: 0,
    keepResult: false,
    fields: [],
    timeout: undefined,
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
    else reader.skip(tag)
  }
  reader.close(outer)
  return job
}

export function writeWorkFrame(frame: JobServiceWorkRequest): Buffer {
  const rest = JobServiceWorkRequest.encode({ ...frame, outcomes: [] }).finish()
  writer.reserve(rest.length)
  writer.raw(rest)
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
