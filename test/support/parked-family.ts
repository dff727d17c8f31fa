// A parked parent with a step, three children and a wait for a signal, for the tests of what operators see.

import { credentials } from '@grpc/grpc-js'
import { JobServiceClient } from '../../src/gen/slotcast/v1/job_service.ts'
import {
  type CellRequest,
  JobServiceWorkRequest,
  type JobServiceWorkResponse,
} from '../../src/gen/slotcast/v1/work.ts'

/** It is markup, and has an escape for terminals. */
export const HOSTILE = '<img src=x>\u001b[2J'

type Frame = Parameters<typeof JobServiceWorkRequest.fromPartial>[0]

/**
 * Works on the one job in `imports`, until it has parked. Of its children in `parts`, the first is done, the second is
 * dead, and the third is delayed.
 */
export async function parkFamily(address: string): Promise<void> {
  const client = new JobServiceClient(address, credentials.createInsecure())
  const call = client.work()
  const send = (frame: Frame) => call.write(JobServiceWorkRequest.fromPartial(frame))
  const jobs = [
    { data: Buffer.from('0') },
    { data: Buffer.from('1') },
    { data: Buffer.from('2'), when: { $case: 'delay', value: { seconds: 3_600n } } },
  ]
  const cells: [string, object][] = [
    [HOSTILE, { $case: 'result', value: Buffer.from('"<b>3 parts</b>"') }],
    ['approval', { $case: 'signal', value: {} }],
    ['split', { $case: 'children', value: { queue: 'parts', jobs } }],
  ]
  const ask = (token: string, i: number): void => {
    const [name, kind] = cells[i] as [string, CellRequest['kind']]
    send({ cells: [{ token, call: i + 1, name, kind }] })
  }
  send({ open: { queues: ['imports', 'parts'], worker: 'w', concurrency: 4, takesCells: true } })
  let confirmed = 0
  try {
    for await (const frame of call as AsyncIterable<JobServiceWorkResponse>) {
      for (const { token, queue, data } of frame.jobs)
        if (queue === 'imports') ask(token, 0)
        else if (String(data) === '0')
          send({ outcomes: [{ token, outcome: { $case: 'done', value: Buffer.alloc(0) } }] })
        else send({ outcomes: [{ token, outcome: { $case: 'rejected', value: 'bad row' } }] })
      for (const { token, call: answered, answer } of frame.cells) {
        if (answer?.$case === 'error') throw new Error(answer.value.text)
        const outcome = { $case: 'parked' as const, value: { cells: ['approval', 'split'] } }
        if (answered < cells.length) ask(token, answered)
        else send({ outcomes: [{ token, outcome }] })
      }
      confirmed += frame.confirmed.length
      if (confirmed >= 3) return
    }
  } finally {
    call.on('error', () => {})
    call.cancel()
    client.close()
  }
}
