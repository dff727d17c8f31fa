// Writes `JobServiceWorkResponse`. What it has for each job is written by hand, since the generated code is slow.

import type { ProtobufWriter } from '../../../base/protobuf-writer.ts'
import type { LeasedJob, NodeFrame } from '../../../broker/jobs/work/frames.ts'
import { JobServiceWorkResponse } from '../../../gen/slotcast/v1/work.ts'
import { durationOrNone } from './messages.ts'

/** More than the tags, lengths and numbers of one message take. */
const TAGS_BYTES = 64

export function writeFrame(writer: ProtobufWriter, frame: NodeFrame): Buffer {
  const { cancelled, warnings, ready, pingMs, partitions } = frame
  for (const token of frame.confirmed) {
    writer.reserve(TAGS_BYTES + token.length)
    writer.text(1, token)
  }
  for (const job of frame.jobs) writeJob(writer, job)
  if (ready || cancelled.length + warnings.length + partitions.length + pingMs > 0) {
    const rest = { ...frame, confirmed: [], jobs: [], ping: durationOrNone(pingMs) }
    const bytes = JobServiceWorkResponse.encode(rest).finish()
    writer.reserve(bytes.length)
    writer.raw(bytes)
  }
  return writer.take()
}

function writeJob(writer: ProtobufWriter, job: LeasedJob): void {
  const { token, queue, entry, id, data } = job
  const texts = token.length + queue.length + entry.length + id.length
  writer.reserve(TAGS_BYTES + 3 * texts + data.length)
  const at = writer.open(3, texts + data.length)
  writer.text(1, token)
  writer.text(2, queue)
  writer.text(3, entry)
  if (id !== '') writer.text(4, id)
  writer.bytes(5, data)
  writer.uint(6, job.delivery)
  writer.flag(7, job.keepResult)
  for (const { name, value } of job.fields) {
    writer.reserve(TAGS_BYTES + name.length + value.length)
    const fieldAt = writer.open(8, name.length + value.length)
    writer.bytes(1, name)
    writer.bytes(2, value)
    writer.close(fieldAt)
  }
  if (job.timeoutMs > 0) {
    writer.reserve(TAGS_BYTES)
    const timeoutAt = writer.open(9, 0)
    writer.uint(1, Math.floor(job.timeoutMs / 1_000))
    writer.uint(2, (job.timeoutMs % 1_000) * 1_000_000)
    writer.close(timeoutAt)
  }
  writer.close(at)
}
