// The bound on the pops that a replica keeps. test/sim/unanswered-pops.test.ts has the failovers.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../src/base/argv.ts'
import { UnansweredPops } from '../../../src/replica/unanswered-pops.ts'

test('a replica that has too many pops keeps the newest', () => {
  const leadership = { isOurs: false, isKnown: true, term: 1 }
  const back: Argv[] = []
  const putBacks = { isOpen: false, add: (commands: readonly Argv[]) => back.push(...commands) }
  const pops = new UnansweredPops(leadership, putBacks, { open() {}, abandon() {} })
  pops.hear({ index: 1, term: 1 })
  const pushes = Array.from({ length: 70 }, () => Argv.of('RPUSH', 'jobs', 'x'.repeat(1 << 20)))
  for (const [i, push] of pushes.entries()) {
    pops.begin(i + 2, 1)
    pops.popped(0, [push])
  }
  Object.assign(leadership, { isOurs: true, term: 2 })
  pops.begin(100, 2)
  assert.ok(back.length > 50 && back.length < 64, `${back.length} are kept`)
  assert.ok(back.at(-1) === pushes.at(-1))
})
