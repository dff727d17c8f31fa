// A fixed set of seeds, which must always pass.
//
// More seeds: `npm run sim -- --seeds 1..500`.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fullTest, IS_FULL } from '../support/full.ts'
import { type RunResult, runSeed } from './run.ts'

const SEEDS = Array.from({ length: IS_FULL ? 40 : 3 }, (_, i) => 1 + i)

/** Things that must have happened in the set, or it proves nothing of them. */
const MUST_HAPPEN = [
  'kill',
  'power-cut',
  'torn files',
  'pause',
  'partition',
  'clock-jump',
  'elections',
  'votes',
  'acks',
  'recoveries',
  'quorum durability',
  'log matching',
  'completeness',
  'digests',
  'states',
  'linear families',
  'between-steps',
  'nodes joined',
  'joint configurations',
  'changes done under faults',
  'moves committed under faults',
  'moves aborted',
  'imports with keys',
  'streams joined',
  'backlogs joined',
  'backlogs trimmed',
  'jobs finished',
  'job waits ended',
  'tables that were swept',
  'tables with copies',
  'late outcomes',
  'jobs delivered again',
  'batches acknowledged',
  'batches with duplicates',
  'answered OUT_OF_ORDER',
  'answered QUOTA',
  'answered OOM',
  'extents closed',
  'extent pieces fetched',
  'extents received',
  'extents repaired',
  'extents recovered',
  'extents moved',
  'traces',
  'slow commands named',
  'messages heard',
  'sick: down',
  'sick: full-disk',
  'sick: hung-disk',
  'sick: slow-disk',
]

function explain(result: RunResult): string {
  return `${result.scenario.slice(-20).join('\n')}\nseed ${result.seed}: ${result.failure}`
}

const totals = new Map<string, number>()

for (const seed of SEEDS)
  test(`seed ${seed} passes`, () => {
    const result = runSeed(seed)
    assert.equal(result.failure, null, explain(result))
    for (const [what, count] of result.counts) totals.set(what, (totals.get(what) ?? 0) + count)
  })

fullTest('a leader that waits for a lost block resumes the paused voter that it needs', () => {
  const result = runSeed(1501495)
  assert.equal(result.failure, null, explain(result))
})

for (const [seed, what] of [
  [970751, 'a follower whose idle write has found the disk full takes entries again'],
  [970650, 'workers leave a node that has lost its data'],
])
  fullTest(what, () => {
    const result = runSeed(seed)
    assert.equal(result.failure, null, explain(result))
  })

fullTest('the seeds have had every kind of event', () => {
  for (const what of MUST_HAPPEN) assert.ok((totals.get(what) ?? 0) > 0, `no ${what} in all seeds`)
})
