// A worker's requests for cells, at nodes that break, are old or stay away.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { JobServiceService } from '../../../src/gen/slotcast/v1/job_service.ts'
import { JobServiceWorkResponse } from '../../../src/gen/slotcast/v1/work.ts'
import { eventually } from '../../support/until.ts'
import { PlayedCluster } from './played-nodes.ts'

const { work } = JobServiceService
const fieldOf = (name, value) => ({ name: Buffer.from(name), value: Buffer.from(value) })
const TRACE = [fieldOf('tracestate', 'b=c'), fieldOf('traceparent', '00-a')]
const JOB = { token: 't', queue: 'q', data: Buffer.from('1'), keepResult: true, fields: TRACE }

/** The first call gets one job. @param onCell gets each request, with the number of its call of Work */
function play(node, onCell, firstOf = _number => ({ servesCells: true })) {
  const seen = { frames: [], outcomes: [] }
  let calls = 0
  const serve = call => {
    const number = ++calls
    const say = values => call.write(JobServiceWorkResponse.fromPartial(values))
    call.on('data', frame => {
      const jobs = number === 1 ? [JOB] : []
      if (frame.open) say({ ready: true, jobs, ping: { seconds: 60n }, ...firstOf(number) })
      seen.frames.push(frame)
      for (const request of frame.cells) {
        const answer = ($case, value) => say({ cells: [{ ...request, answer: { $case, value } }] })
        onCell({ request, number, answer, say, end: () => call.end() })
      }
      for (const { token, outcome } of frame.outcomes) {
        seen.outcomes.push(outcome)
        say({ confirmed: [token] })
      }
      if (frame.drain && seen.outcomes.length > 0) call.end()
    })
  }
  node.serve({ work }, { work: serve })
  return seen
}

async function outcomeOf(cluster, seen, handler, options = {}) {
  const worker = (await cluster.client()).queue('q').work(handler, options)
  await eventually(() => seen.outcomes.length > 0)
  await worker.close()
  return seen.outcomes[0]
}

test('a new call repeats an open request, whose parts begin again', () =>
  PlayedCluster.run(1, async cluster => {
    const part = (first, more) => ({ first, more, outcomes: [{ result: Buffer.from(`${first}`) }] })
    const seen = play(cluster.node(1), ({ number, answer, end }) => {
      answer('children', part(0, true))
      if (number === 1) end()
      else answer('children', part(1, false))
    })
    const { value } = await outcomeOf(cluster, seen, job => job.children('c', 'kids', ['a', 'b']))
    assert.equal(String(value), '[0,1]')
    const [first, ...rest] = seen.frames.flatMap(frame => frame.cells)
    assert.deepEqual(rest, [first])
  }))

test("children continue a trace that their parent's worker does not record", () =>
  PlayedCluster.run(1, async cluster => {
    const seen = play(cluster.node(1), ({ answer }) => answer('park', true))
    await outcomeOf(cluster, seen, job => job.children('c', 'kids', ['a']))
    const [request] = seen.frames.flatMap(frame => frame.cells)
    assert.deepEqual(request.kind.value.jobs[0].fields, TRACE)
  }))

test('an open request fails if the next node serves no cells', () =>
  PlayedCluster.run(1, async cluster => {
    const firstOf = number => ({ servesCells: number === 1 })
    const seen = play(cluster.node(1), ({ number, end }) => number === 1 && end(), firstOf)
    const reasons = []
    const onFailure = error => reasons.push(error.reason)
    const { $case } = await outcomeOf(cluster, seen, job => job.sleep('a', 1), { onFailure })
    assert.deepEqual([$case, reasons], ['failed', ['NOT_UPGRADED']])
  }))

test('large results have frames of their own, and the outcome names all cells that park', () =>
  PlayedCluster.run(1, async cluster => {
    const seen = play(cluster.node(1), ({ request: { kind }, answer }) => {
      if (kind.$case === 'result') answer('value', kind.value)
      else answer(kind.$case === 'step' ? 'empty' : 'park', true)
    })
    const outcome = await outcomeOf(cluster, seen, job => {
      for (const name of ['a', 'b']) void job.step(name, () => 'x'.repeat(600_000))
      void job.sleep('nap', 1)
      void job.waitFor('go')
    })
    assert.deepEqual(outcome, {
      $case: 'parked',
      value: { cells: ['nap', 'go'], caught: [], runsAgain: true },
    })
    const results = seen.frames.map(({ cells }) =>
      cells.filter(each => each.kind.$case === 'result'),
    )
    assert.deepEqual(results.map(each => each.length).filter(Boolean), [1, 1])
  }))

test('a step parks with a call inside it even if its function catches that, unlike a step beside it', () =>
  PlayedCluster.run(1, async cluster => {
    const stored = []
    const seen = play(cluster.node(1), ({ request: { name, kind }, answer }) => {
      if (kind.$case !== 'result') return answer(kind.$case === 'step' ? 'empty' : 'park', true)
      stored.push(name)
      answer('value', kind.value)
    })
    const outcome = await outcomeOf(cluster, seen, job => {
      const orFallback = call => call.catch(() => 'fallback')
      const inner = () => orFallback(job.children('kids', 'q', [1]))
      const outer = job.step('outer', () => orFallback(job.step('inner', inner)))
      void job.step('beside', () => orFallback(outer))
      void job.step('late', () => orFallback(outer.catch(() => job.sleep('never asked for', 1))))
    })
    assert.deepEqual(outcome, {
      $case: 'parked',
      value: { cells: ['kids'], caught: [], runsAgain: true },
    })
    assert.deepEqual(stored, ['beside'])
  }))

test('a cancellation ends an open request, and later ones', () =>
  PlayedCluster.run(1, async cluster => {
    const cancelled = [{ token: JOB.token, reason: 'removed' }]
    const seen = play(cluster.node(1), ({ say }) => say({ cancelled }))
    const codes = []
    const { $case } = await outcomeOf(cluster, seen, async job => {
      for (const name of ['a', 'b'])
        await job.step(name, assert.fail).catch(e => codes.push(e.code))
    })
    assert.deepEqual([$case, codes], ['released', ['ABORTED', 'ABORTED']])
  }))

test(
  'close does not wait for ever for the answer of a cluster that is gone',
  { timeout: 30_000 },
  () =>
    PlayedCluster.run(1, async cluster => {
      const seen = play(cluster.node(1), () => {})
      let code = null
      const queue = (await cluster.client({ deadlineMs: 500 })).queue('q')
      const worker = queue.work(async job => {
        code = await job.sleep('a', 1).catch(error => error.code)
      })
      await eventually(() => seen.frames.some(frame => frame.cells.length > 0))
      cluster.node(1).kill()
      await worker.close()
      assert.equal(code, 'ABORTED')
    }),
)
