// The job checker accepts a right history, and names the rule that each wrong one breaks.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { checkJobs, JobHistory } from '../../../support/checkers/job-checker.ts'
import type { Entry } from '../../../support/delivery/answers.ts'

function entry(id: string, fields: Record<string, string>, before = 0): Entry {
  return { id, field: name => fields[name] ?? '', before }
}

function job(n: number, before = 0): Entry {
  return entry(`${n}-0`, { v: `job${n}`, k: 'A' }, before)
}

function result(n: number): Entry {
  return entry(`9-${n}`, { v: `job${n}`, k: 'A', id: `${n}-0`, by: `token${n}` })
}

function at(t0: number): { t0: number; t1: number } {
  return { t0, t1: t0 + 1 }
}

/** Job 1 is finished at its second delivery, job 2 at its first, and job 3 is rejected. */
function sample() {
  const history = new JobHistory()
  for (const n of [1, 2, 3]) history.adds.push({ value: `job${n}`, outcome: 'ok' })
  history.deliveries.push({ ...at(0), job: job(1) }, { ...at(100), job: job(1, 1) })
  history.deliveries.push({ ...at(120), job: job(2) }, { ...at(140), job: job(3) })
  history.finishes.push({ ...at(110), job: job(1), token: 'token1', outcome: 'ok' })
  history.finishes.push({ ...at(150), job: job(1), token: 'late', outcome: 'fail' })
  history.nacks.push({ id: '3-0', mode: 'FATAL', t0: 145 })
  const dead = [entry('9-0', { v: 'job3', '@id': '3-0', '@deliveries': '1' })]
  return {
    history,
    results: [result(1), result(2)],
    dead,
    left: [],
    audited: [1, 2, 3].map(n => job(n)),
  }
}

function broken(s: ReturnType<typeof sample>): string[] {
  const faults = checkJobs(s.history, s, { leaseMs: 100, maxDeliveries: 3, isOrdered: true })
  return [...new Set(faults.map(fault => fault.split(':')[0] ?? ''))]
}

const MISTAKES: Readonly<Record<string, (s: ReturnType<typeof sample>) => unknown>> = {
  lost: s => s.results.pop(),
  twice: s => s.results.push(result(2)),
  invented: s => s.results.push(result(4)),
  'not-audited': s => s.audited.pop(),
  'early-arrival': s => s.history.deliveries.push({ ...at(0), job: entry('5-0', { at: '6' }) }),
  'lost-result': s =>
    s.history.finishes.push({ ...at(130), job: job(2), token: 'x', outcome: 'ok' }),
  'refused-result': s =>
    s.history.finishes.push({ ...at(130), job: job(2), token: 'token2', outcome: 'fail' }),
  'dead-too-soon': s => s.history.nacks.pop(),
  'over-limit': s => s.history.deliveries.push({ ...at(300), job: job(3, 3) }),
  'same-delivery': s => s.history.deliveries.push({ ...at(121), job: job(2) }),
  'lease-broken': s => s.history.renewals.push({ ...at(50), id: '1-0' }),
  overtaken: s => s.history.deliveries.push({ ...at(220), job: job(2, 1) }),
  'results-out-of-order': s => s.results.reverse(),
}

test('a right history is accepted', () => assert.deepEqual(broken(sample()), []))

for (const [rule, mistake] of Object.entries(MISTAKES))
  test(`${rule} is found`, () => {
    const s = sample()
    mistake(s)
    assert.deepEqual(broken(s), [rule])
  })
