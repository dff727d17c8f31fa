import assert from 'node:assert/strict'
import { test } from 'node:test'
import { JOBS_LEVEL, PARTITIONS_LEVEL } from '../../../../src/base/level.ts'
import type { NodeFrame } from '../../../../src/broker/jobs/work/frames.ts'
import { isError } from '../../../../src/machine/command.ts'
import { QueueRig } from './rig.ts'

/** The worker `w` of the queue `q`, whose handler runs until `finish`. */
function working(
  queues = ['q'],
  concurrency = 1,
): { rig: QueueRig; causesAfter(seconds: number): string[]; finish(): void } {
  const rig = new QueueRig(queues.length > 1 ? PARTITIONS_LEVEL : JOBS_LEVEL)
  const running: string[] = []
  const send = ({ jobs }: NodeFrame): void => void running.push(...jobs.map(({ token }) => token))
  const worker = rig.broker.jobs.work(
    { account: rig.asker.session.account, address: 'test:1', database: 0 },
    {
      queues,
      group: 'workers',
      worker: 'w',
      concurrency,
      settings: {},
      held: [],
      resumes: false,
    },
    { isFull: false, send, end: error => assert.fail(error?.text) },
  )
  assert.ok(!isError(worker))
  worker.receive({})
  rig.pass(1)
  const outcome = { kind: 'done', result: Buffer.alloc(0) } as const
  return {
    rig,
    causesAfter(seconds) {
      rig.pass(seconds, () => worker.receive({ running }))
      return rig.causes()
    },
    finish: () => worker.receive({ outcomes: [{ token: running.pop() as string, outcome }] }),
  }
}

test('a job is long by the measure of those before it', () => {
  const { rig, causesAfter, finish } = working()
  rig.run('XADD q * data 1')
  assert.deepEqual(causesAfter(400), [])
  rig.run('XADD q * data 2')
  assert.deepEqual(causesAfter(1), ['long-job 1 w'])
  assert.match(`${rig.findings().findings[0]?.text}`, /has been running for \d min at w/)
  finish()
  assert.deepEqual(causesAfter(1_150), [])
  assert.deepEqual(causesAfter(100), ['long-job 1 w'])
})

test('a job within its time limit is not long, and a handler that outlasts the limit is reported', () => {
  const { rig, causesAfter, finish } = working()
  rig.run(
    'XADD q * data 1',
    'XADD q * data 2 timeout-ms 100000',
    'XGROUP CFGSET q workers BACKOFF 900000 900000',
  )
  causesAfter(1)
  finish()
  assert.deepEqual(
    [causesAfter(90), causesAfter(30), causesAfter(20)],
    [[], [], ['hung-handler 1 w']],
  )
  assert.equal(rig.findings().warnings, 1)
  rig.become('other', '+@all ~other')
  assert.deepEqual([rig.causes(), rig.findings().warnings], [[], 0])
  rig.become('owner', '+@all ~q')
  finish()
  assert.deepEqual(causesAfter(1), [])
})

test('a last attempt that waits for the other jobs of a worker is reported', () => {
  const { rig, causesAfter, finish } = working(['bulk', 'q'], 2)
  rig.run('XADD q * data 1')
  causesAfter(1)
  rig.run(
    'XGROUP CFGSET bulk workers LEASE 2000 MAXDELIVERIES 2 BACKOFF 0 0',
    'MULTI',
    'XADD bulk 1-0 data 2',
    'XREADGROUP GROUP workers crashed STREAMS bulk >',
    'XNACK bulk workers FAIL IDS 1 1-0 REASON lease',
    'EXEC',
  )
  assert.deepEqual([causesAfter(20), causesAfter(20)], [[], ['last-attempt 1 w']])
  assert.match(`${rig.findings().findings[0]?.text}`, /must run alone, and has waited \d+ s/)
  assert.equal(rig.findings().warnings, 1)
  finish()
  assert.deepEqual(causesAfter(1), [])
})

for (const isNewLeader of [false, true])
  test(`only a queue lacks a worker, and no other stream${isNewLeader ? ', after a walk' : ''}`, () => {
    const rig = new QueueRig(JOBS_LEVEL)
    rig.findings()
    rig.run(
      'XADD q * data {}',
      'XADD q JOB 900000 * data {} id a',
      'XADD later DELAY 900000 * data {}',
    )
    rig.run('XADD log * line 1', 'XADD text * data hello', 'XADD event * data {} type sale')
    rig.run('XADD read * data {}', 'XREAD STREAMS read 0', 'XADD numbered 1-0 data {}')
    rig.run('XADD capped * data {}', 'XADD capped MAXLEN 1 * data {}')
    if (isNewLeader) for (const tracker of rig.broker.queues.trackers()) tracker.reset()
    rig.pass(29)
    assert.deepEqual(rig.causes(), [])
    rig.pass(2)
    assert.deepEqual([rig.causes(), rig.findings().warnings], [['no-worker 2'], 1])
    assert.deepEqual(
      rig.queues('JOB a').queues.map(({ key }) => key),
      ['q'],
    )
    rig.run('XGROUP CREATE q workers $')
    assert.deepEqual(rig.causes(), [])
    rig.run('XGROUP DESTROY q workers')
    assert.deepEqual(rig.causes(), ['no-worker 2'])
    rig.become('other', '+@all ~other')
    assert.deepEqual([rig.causes(), rig.findings().warnings, rig.queues('JOB a').total], [[], 0, 0])
  })
