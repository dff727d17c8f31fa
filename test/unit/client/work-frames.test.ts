// The reader and the writer of a worker's frames, against the generated code.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readWorkFrame, writeWorkFrame } from '../../../src/client/jobs/work-frames.ts'
import { JobServiceWorkRequest, JobServiceWorkResponse } from '../../../src/gen/slotcast/v1/work.ts'

const [name, value] = [Buffer.from('order'), Buffer.from('v'.repeat(300))]
const duration = { seconds: 2n, nanos: 5_000_000 }
const response = JobServiceWorkResponse.fromPartial({
  confirmed: ['a', '', 'b'],
  cancelled: [{ token: 'c', reason: 'lost' }],
  jobs: [
    { token: 't1', queue: 'q1', entry: '1-0', data: value, delivery: 1 },
    { token: 't2', queue: 'q1', id: 'größe', keepResult: true, delivery: 0xffff_ffff },
    { token: 't3', queue: 'q2', fields: [{ name, value }, { name }], timeout: duration },
    // In Latin-1 the first name has the bytes that the second has in UTF-8.
    { queue: 'Ã©' },
    { queue: 'é' },
    {},
  ],
  ping: duration,
  ready: true,
  warnings: ['w'],
  partitions: [0, 4],
})
const encoded = (): Buffer => Buffer.from(JobServiceWorkResponse.encode(response).finish())

test('a frame is read whole, and keeps no view of its bytes', () => {
  const bytes = encoded()
  const frame = readWorkFrame(bytes)
  bytes.fill(0)
  assert.deepEqual(frame, response)
})

test('a frame that ends within a job is refused', () => {
  assert.throws(() => readWorkFrame(encoded().subarray(0, 100)), /passes the end/)
})

test('a frame is written whole, and later frames leave its bytes alone', () => {
  const outcomes = [
    { $case: 'done', value: Buffer.alloc(0) },
    { $case: 'failed', value: 'größe' },
    { $case: 'done', value: Buffer.alloc(100_000, 1) },
    { $case: 'released', value: duration },
    { $case: 'doneWithoutResult', value: '' },
    { $case: 'done', value: Buffer.alloc(90, 2) },
  ] as const
  const frames = [outcomes, outcomes.slice(3), []].map(some =>
    JobServiceWorkRequest.fromPartial({
      running: ['r'],
      drain: true,
      outcomes: some.map((outcome, i) => ({ token: `${i}`.repeat(i * 7 + 1), outcome })),
    }),
  )
  const written = frames.map(writeWorkFrame)
  assert.deepEqual(
    written.map(bytes => JobServiceWorkRequest.decode(bytes)),
    frames,
  )
})
