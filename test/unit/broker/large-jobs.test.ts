// Large jobs, and a worker whose call breaks at a frame that is over its limit.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LEVELS } from '../../../src/base/level.ts'
import type { NodeFrame } from '../../../src/broker/jobs/work/frames.ts'
import { isError } from '../../../src/machine/command.ts'
import { QueueRig } from './queue-monitor/rig.ts'

const LARGE = 'x'.repeat(1_100_000)
const DONE = { kind: 'done', result: Buffer.alloc(0) } as const

function queueOf(jobs: readonly string[]): QueueRig {
  const rig = new QueueRig(LEVELS.max)
  for (const data of jobs) rig.reply('XADD q * data', data)
  return rig
}

/** One call, in which the worker finishes what it gets. @returns the sizes of the jobs in each frame that has some */
function call(rig: QueueRig, breaks: boolean, resumes = true): number[][] {
  const frames: NodeFrame[] = []
  const settings = { maxDeliveries: 2, backoffMs: [0, 0] as const }
  const worker = rig.broker.jobs.work(
    { account: rig.asker.session.account, address: 'test:1', database: 0 },
    { queues: ['q'], group: '', worker: 'w', concurrency: 9, settings, held: [], resumes },
    { isFull: false, send: frame => frames.push(frame), end: error => assert.fail(error?.text) },
  )
  assert.ok(!isError(worker))
  worker.receive({})
  rig.pass(1)
  const sent = frames.map(({ jobs }) => jobs.filter(job => 'data' in job))
  const end = sent.findIndex(jobs => breaks && jobs.some(({ data }) => data.length > 1))
  const got = (end < 0 ? sent : sent.slice(0, end)).flat()
  worker.receive({ outcomes: got.map(({ token }) => ({ token, outcome: DONE })) })
  rig.pass(1)
  worker.close()
  return sent.filter(jobs => jobs.length > 0).map(jobs => jobs.map(({ data }) => data.length))
}

function countsOf(rig: QueueRig): number[] {
  const { waiting = -1, running = -1, dead = -1 } = rig.queues('TYPE jobs').queues[0]?.jobs ?? {}
  return [waiting, running, dead]
}

test('a large job has a frame of its own', () => {
  const rig = queueOf(['1', '2', LARGE, '3'])
  assert.deepEqual(call(rig, false, false), [[1, 1], [LARGE.length], [1]])
})

test('a large job that was lost once comes again, and loses no attempt', () => {
  const rig = queueOf([LARGE])
  call(rig, true, false)
  assert.deepEqual(call(rig, true), [[LARGE.length]])
  assert.match(JSON.stringify(rig.ask('XPENDING q workers - + 9')), /"w",\d+,1\]\]$/)
})

test('a job that its worker cannot receive dies with the reason, and the others are done', () => {
  const rig = queueOf(['1', LARGE, '2', '3'])
  for (let i = 0; i < 5; i += 1) call(rig, true, i > 0)
  assert.deepEqual(countsOf(rig), [0, 0, 1])
  const letters = JSON.stringify(rig.ask('XRANGE {q}:dead:workers - +')).replace(LARGE, '')
  assert.match(letters, /its 1100004 bytes did not reach the worker/)
})
