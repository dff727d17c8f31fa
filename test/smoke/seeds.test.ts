// A few runs of the simulator. test/sim/sim.test.ts has more seeds.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runSeed } from '../sim/run.ts'

test('a few seeds pass, and a seed is the same run each time', () => {
  const [once, again] = [runSeed(381), runSeed(381)]
  const other = runSeed(196)
  for (const { seed, failure, scenario } of [once, other])
    assert.equal(failure, null, `${scenario.slice(-20).join('\n')}\nseed ${seed}: ${failure}`)
  assert.equal(once.digest, again.digest)
  assert.equal(once.events, again.events)
  assert.notEqual(once.digest, other.digest)
})
