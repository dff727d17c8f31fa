// The pops that a follower keeps, and the order of windows. test/sim/unanswered-pops.test.ts has the failovers.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../src/base/argv.ts'
import type { Pop } from '../../../../src/base/pop.ts'
import { PopWindows } from '../../../../src/replica/redelivery/pop-windows.ts'
import { UnansweredPops } from '../../../../src/replica/redelivery/unanswered-pops.ts'
import { FakeClock } from '../../../support/clock.ts'

const reader = { read: () => null }

function popOf(command: Argv, isScript = false): Pop {
  return { commands: [command], isRelayed: isScript, isScript, isRepeatedBy: () => true }
}

function makeWindows(): PopWindows {
  return new PopWindows({ clock: new FakeClock(), schedule() {} }, reader, 100)
}

/** A follower hears one mark, applies `applied`, and is elected. @returns what it puts back */
function putBack(applied: readonly Pop[], coversScripts: boolean): Argv[] {
  const leadership = { isOurs: false, isKnown: true, term: 1 }
  const back: Argv[] = []
  const putBacks = { isOpen: false, add: (commands: readonly Argv[]) => back.push(...commands) }
  const pops = new UnansweredPops({ leadership, putBacks, windows: makeWindows(), reader }, false)
  pops.onMark({ index: 1, ended: 1, term: 1, coversScripts })
  for (const [i, pop] of applied.entries()) {
    pops.begin(i + 2, 1)
    pops.popped(0, pop)
  }
  Object.assign(leadership, { isOurs: true, term: 2 })
  pops.begin(100, 2)
  return back
}

test('a replica that has too many pops keeps the newest', () => {
  const pushes = Array.from({ length: 70 }, () => Argv.of('RPUSH', 'jobs', 'x'.repeat(1 << 20)))
  const back = putBack(
    pushes.map(push => popOf(push)),
    true,
  )
  assert.ok(back.length > 50 && back.length < 64, `${back.length} are kept`)
  assert.ok(back.at(-1) === pushes.at(-1))
})

test('repeated-by-an-upgrade: pops by scripts are kept only if their leader sends marks for them', () => {
  const applied = [popOf(Argv.of('ZADD'), true), popOf(Argv.of('RPUSH'))]
  const names = (coversScripts: boolean) => putBack(applied, coversScripts).map(argv => argv.key(0))
  assert.deepEqual([names(true), names(false)], [['ZADD', 'RPUSH'], ['RPUSH']])
})

test('late-without-a-window: the window of a late pop holds the mark back behind younger ones', () => {
  const windows = makeWindows()
  const clients = [5, 7, 4].map(index => ({ index }))
  for (const client of clients) windows.open(client.index, client, popOf(Argv.of('RPUSH')))
  const oldest = clients.map(client => {
    windows.onWrite(client, Argv.of('BRPOP'))
    return windows.oldest
  })
  assert.deepEqual(oldest, [4, 4, Number.POSITIVE_INFINITY])
})
