// The judge of a campaign, with planted losses and repetitions.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Fault, planFaults } from './faults.ts'
import { parseJournal } from './journal.ts'
import { violationsOf } from './report.ts'
import { DELAY_MS, DELAYED_EVERY, type Habits, judge, violations } from './verdict.ts'

const CAREFUL: Habits = { repeatsAfterMs: 30_000 }
const REPEATING: Habits = { repeatsAfterMs: 0 }
const KILL: Fault = { kind: 'kill', from: 10_050, to: 11_000 }

type Planted = { readonly notRun?: readonly number[]; readonly more?: readonly string[] }

/** 200 jobs. Job n is added at n × 100 ms, and runs 20 ms after it is due. */
function judged(habits: Habits, { notRun = [], more = [] }: Planted = {}) {
  const lines = Array.from({ length: 200 }, (_, job) => {
    const at = job * 100
    const ran = at + 20 + (job % DELAYED_EVERY === 0 ? DELAY_MS : 0)
    const added = [`add ${job} ${at}`, `added ${job} ${at + 10}`]
    return notRun.includes(job) ? added : [...added, `ran ${job} ${ran}`]
  })
  return judge(parseJournal([...lines.flat(), ...more, ''].join('\n')), [KILL], habits)
}

test('jobs that each ran once pass, and the pause ends with the first job added after the kill', () => {
  const verdict = judged(CAREFUL)
  assert.deepEqual(violations(verdict), [])
  assert.equal(verdict.acknowledged, 200)
  assert.deepEqual(verdict.pausesMs, [70])
})

test('an acknowledged job that neither ran nor is stored is lost, also during a fault', () => {
  assert.deepEqual(violations(judged(REPEATING, { notRun: [101] })), [
    'acknowledged jobs were lost: 1 (101)',
  ])
})

test('a stored job waits, and a job that was never acknowledged is not missed', () => {
  const verdict = judged(CAREFUL, { notRun: [101], more: ['stored 101 30000', 'add 200 20000'] })
  assert.deepEqual([verdict.lost, verdict.waiting], [[], [101]])
})

test('a second run passes only if a fault met the job that makes its framework repeat', () => {
  const more = ['ran 99 12000', 'ran 31 12000']
  assert.deepEqual(violations(judged(CAREFUL, { more })), ['jobs ran again: 2 (31, 99)'])
  assert.deepEqual(violations(judged(REPEATING, { more })), ['jobs ran again: 1 (31)'])
  const briefLease = { ...CAREFUL, repeatsAfterMs: KILL.to - KILL.from }
  assert.deepEqual(violations(judged(briefLease, { more })), ['jobs ran again: 1 (31)'])
  const often = ['ran 99 12000', 'ran 99 13000', 'ran 99 14000']
  assert.deepEqual(violations(judged(REPEATING, { more: often })), ['jobs ran again: 1 (99)'])
})

test('late-report: a second run passes if the worker had not sent its report before the fault', () => {
  const again = (...more: string[]) =>
    violations(judged(REPEATING, { more: ['report 1 150', ...more] }))
  assert.deepEqual(again('ran 71 12000'), [])
  assert.deepEqual(again('report 71 10100', 'ran 71 12000'), [])
  assert.deepEqual(again('ran 71 12000', 'report 71 12030'), [])
  const violation = ['jobs ran again: 1 (71)']
  assert.deepEqual(again('report 71 7150', 'ran 71 12000'), violation, 'it was sent in time')
  assert.deepEqual(again('ran 71 10000'), violation, 'no fault was between the runs')
})

test('a lock that is taken during any earlier hold has two owners', () => {
  const holding = (text: string) => violations(judge(parseJournal(text), [], null))
  assert.deepEqual(holding('held 100 200\nheld 200 300\n'), [])
  assert.deepEqual(holding('held 110 120\nheld 130 140\nheld 100 200\n'), [
    'the lock had two owners: 2',
  ])
})

test('an empty journal fails, and so does work that ends with a kill', () => {
  const idle = ['no work was done after the last fault']
  assert.deepEqual(violations(judge(parseJournal(''), [], CAREFUL)), idle)
  assert.deepEqual(violations(judge(parseJournal('held 1 2\n'), [KILL], null)), idle)
})

test('a journal with a foreign line or an invented job is refused', () => {
  assert.throws(() => parseJournal('ran 1\n'), /not a line of a journal/)
  assert.throws(() => parseJournal('ran 1 100\n'), /nobody has added this job/)
})

test('checksums that differ are a violation', () => {
  const outcome = (...checksums: string[]) => violationsOf({ faults: [], rows: [], checksums })
  assert.deepEqual(outcome('a', 'a', 'a'), [])
  assert.deepEqual(outcome('a', 'a', 'b'), ['the checksums of the servers differ'])
})

test('the shortest campaign has each fault, and a long one restarts all servers once', () => {
  assert.deepEqual(planFaults(1_000), ['kill', 'cut', 'pause', 'restart'])
  const long = planFaults(300_000)
  assert.deepEqual([long.length, long.filter(kind => kind === 'restart').length], [19, 1])
})
