// Writes `JobServiceWorkResponse`. What it has for each job is written by hand, since the generated code is slow.

import type { ProtobufWriter } from '../../../base/protobuf-writer.ts'
import type { Ms } from '../../../base/types.ts'
import type { LeasedJob, LeasedSeries, NodeFrame } from '../../../broker/jobs/work/frames.ts'
import { JobServiceWorkResponse } from '../../../gen/slotcast/v1/work.ts'
import { packedBytesMax, writePackedFields } from '../packed-fields.ts'
import { writeAnswer } from './answer-writer.ts'
import { durationOrNone } from './messages.ts'

/** More than the tags, lengths and numbers of one message take. */
const TAGS_BYTES = 64

export function writeFrame(writer: ProtobufWriter, frame: NodeFrame): Buffer {
  const { cancelled, warnings, ready, pingMs, partitions, cells, servesCells } = frame
  for (const token of frame.confirmed) {
    writer.reserve(TAGS_BYTES + token.length)
    writer.text(1, token)
  }
  for (const { pattern, first, count } of frame.confirmedSeries) {
    writer.reserve(TAGS_BYTES + pattern.length)
    const at = writer.open(8)
    writer.text(1, pattern)
    writer.uint(2, first)
    writer.uint(3, count)
    writer.close(at)
  }
  // Growing step by step would copy the earlier series again.
  writer.reserve(
    frame.jobs.reduce((sum, job) => sum + ('slice' in job ? packedBytesMax(job.slice) : 0), 0),
  )
  for (const job of frame.jobs) {
    if ('slice' in job) writeSeries(writer, job)
    else writeJob(writer, job)
  }
  for (const each of cells) writeAnswer(writer, each)
  if (ready || servesCells || cancelled.length + warnings.length + partitions.length + pingMs > 0) {
    const rest = {
      ...frame,
      confirmed: [],
      confirmedSeries: [],
      jobs: [],
      cells: [],
      ping: durationOrNone(pingMs),
    }
    const bytes = JobServiceWorkResponse.encode(rest).finish()
    writer.reserve(bytes.length)
    writer.raw(bytes)
  }
  return writer.take()
}

function writeSeries(writer: ProtobufWriter, series: LeasedSeries): void {
  const { token, queue, entry, idempotencyKey, slice } = series
  const texts = token.length + queue.length + entry.length + idempotencyKey.length
  writer.reserve(TAGS_BYTES + 3 * texts + packedBytesMax(slice))
  const at = writer.open(3, slice.to - slice.from)
  writer.text(1, token)
  writer.text(2, queue)
  writer.text(3, entry)
  writer.uint(6, 1)
  writePackedFields(writer, 10, slice)
  writer.uint(11, slice.seq)
  writer.text(13, idempotencyKey)
  writeTimeout(writer, series.timeoutMs)
  writer.close(at)
}

function writeJob(writer: ProtobufWriter, job: LeasedJob): void {
  const { token, queue, entry, id, tenant, idempotencyKey: key, data } = job
  const texts = token.length + queue.length + entry.length + id.length + tenant.length + key.length
  writer.reserve(TAGS_BYTES + 3 * texts + data.length)
  const at = writer.open(3, texts + data.length)
  writer.text(1, token)
  writer.text(2, queue)
  writer.text(3, entry)
  if (id !== '') writer.text(4, id)
  if (tenant !== '') writer.text(12, tenant)
  writer.text(13, key)
  writer.bytes(5, data)
  writer.uint(6, job.delivery)
  writer.flag(7, job.keepResult)
  writer.flag(14, job.hasRecap)
  for (const { name, value } of job.fields) {
    writer.reserve(TAGS_BYTES + name.length + value.length)
    const fieldAt = writer.open(8, name.length + value.length)
    writer.bytes(1, name)
    writer.bytes(2, value)
    writer.close(fieldAt)
  }
  writeTimeout(writer, job.timeoutMs)
  writer.close(at)
}

function writeTimeout(writer: ProtobufWriter, ms: Ms): void {
  if (ms === 0) return
  writer.reserve(TAGS_BYTES)
  const at = writer.open(9, 0)
  writer.uint(1, Math.floor(ms / 1_000))
  writer.uint(2, (ms % 1_000) * 1_000_000)
  writer.close(at)
}
