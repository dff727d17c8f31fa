// Changes of users reach the leader from any node, and take effect once, whatever is lost on the way.

import assert from 'node:assert/strict'
import { beforeEach, test } from 'node:test'
import type { Argv } from '../../../src/base/argv.ts'
import { UserChanges } from '../../../src/control/user-changes.ts'
import {
  type ChangeOutcome,
  NO_USERS,
  type UserChange,
  type UserEdits,
  UserTable,
} from '../../../src/topology/user-table.ts'
import { FakeClock } from '../../support/clock.ts'

const EDITS: UserEdits = [['ann', 'on']]

let clock: FakeClock
let users: UserTable
let hasLeader: boolean
let told: UserChange[]
let outcomes: ChangeOutcome[]
let changes: UserChanges

beforeEach(() => {
  clock = new FakeClock()
  users = NO_USERS
  hasLeader = true
  told = []
  outcomes = []
  let drawn = 0
  const bytes = (count: number): Uint8Array => {
    drawn += 1
    return new Uint8Array(count).fill(drawn)
  }
  const tell = (command: Argv): boolean => {
    if (hasLeader) told.push(JSON.parse(command.bytes(1).toString()))
    return hasLeader
  }
  changes = new UserChanges({
    clock,
    random: { bytes } as never,
    users: () => users,
    sendToLeader: tell,
  })
})

/** The leader's log brings a change to this node. */
function apply(change: UserChange | undefined, at = clock.now()): void {
  assert.ok(change)
  const next = users.change(change)
  if (next instanceof UserTable) users = next
  changes.changed(change.id, typeof next === 'string' ? next : null, at)
  changes.settle()
}

test('a change that is lost is told again, and answered once', () => {
  changes.change(0, EDITS, outcome => outcomes.push(outcome))
  clock.advance(300)
  assert.equal(told.length, 2)
  apply(told[0])
  apply(told[1])
  clock.advance(60_000)
  assert.deepEqual(outcomes, [{ kind: 'done' }])
  assert.equal(told.length, 2)
  assert.equal(users.version, 1)
})

test('of two changes of one version, the second one is outdated', () => {
  changes.change(0, EDITS, outcome => outcomes.push(outcome))
  changes.change(0, [['bob', 'on']], outcome => outcomes.push(outcome))
  for (const change of told) apply(change)
  assert.deepEqual(outcomes, [{ kind: 'done' }, { kind: 'outdated' }])
})

test('without a leader a change surely has no effect, without an answer it may have one', () => {
  hasLeader = false
  changes.change(0, EDITS, outcome => outcomes.push(outcome))
  for (let i = 0; i < 20; i += 1) clock.advance(300)
  hasLeader = true
  changes.change(0, EDITS, outcome => outcomes.push(outcome))
  for (let i = 0; i < 20; i += 1) clock.advance(300)
  assert.deepEqual(outcomes, [{ kind: 'no-leader' }, { kind: 'in-doubt' }])
})

test('a snapshot with the wanted rules settles a change, one with others leaves it in doubt', () => {
  changes.change(0, EDITS, outcome => outcomes.push(outcome))
  changes.change(0, [['bob', 'on']], outcome => outcomes.push(outcome))
  changes.change(7, [['bob', null]], outcome => outcomes.push(outcome))
  users = new UserTable(7, [{ name: 'ann', rules: 'on', since: 1 }])
  changes.replaced()
  changes.settle()
  assert.deepEqual(outcomes, [{ kind: 'done' }, { kind: 'in-doubt' }])
})

test('a change that replicas could not read is not proposed', () => {
  // JSON makes six bytes of one.
  const edits: UserEdits = [...Array(200).keys()].map(i => [`${i}`.padEnd(1024, '\x01'), null])
  changes.change(0, edits, outcome => outcomes.push(outcome))
  assert.equal(told.length, 0)
  assert.match(outcomes[0]?.kind === 'refused' ? outcomes[0].reason : '', /change fewer at a time/)
})

test('a change is late if it comes long after it was proposed, or with a snapshot', () => {
  changes.change(0, EDITS, () => {})
  apply(told[0])
  assert.equal(changes.takeLate(), false)
  for (const behind of [-1_001, 1_001]) {
    apply(told[0], clock.now() + behind)
    assert.equal(changes.takeLate(), true)
    assert.equal(changes.takeLate(), false)
  }
  changes.replaced()
  assert.equal(changes.takeLate(), true)
})
