// When a replica has applied its log, and when it falls behind again.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Backlog } from '../../../src/control/backlog.ts'

/** A follower whose log has 100 committed entries. The present term began with entry 10. */
function rig() {
  const raft = { term: 2, lastIndex: 100, holds: (index: number) => index >= 10 }
  const replica = {
    applied: 0,
    isApplying: false,
    applyMs: 0,
    commit: 100,
    durableIndex: 100,
    isLeader: false,
    isDamaged: false,
    raft,
  }
  const backlog = new Backlog(replica, false)
  const lead = { term: 2, applied: 100 }
  let now = 0
  /** @returns the verdicts, without repetitions */
  const pass = (ms: number, step = (): void => {}): boolean[] => {
    const verdicts: boolean[] = []
    for (const end = now + ms; now < end; now += 100) {
      step()
      backlog.sample(now, lead)
      if (verdicts.at(-1) !== backlog.isCaughtUp) verdicts.push(backlog.isCaughtUp)
    }
    return verdicts
  }
  const commit = (count: number): void => {
    raft.lastIndex += count
    replica.commit += count
    replica.durableIndex += count
  }
  return { replica, lead, pass, commit }
}

function caughtUp() {
  const made = rig()
  made.replica.applied = 100
  assert.deepEqual(made.pass(100), [true])
  return made
}

test('a replica that has applied all that it knows of still needs the word of a present leader', () => {
  const { replica, lead, pass } = rig()
  Object.assign(replica, { applied: 50, commit: 50 })
  Object.assign(lead, { term: 1, applied: 50 })
  assert.deepEqual(pass(10_000), [false])
  Object.assign(lead, { term: 2, applied: 100 })
  assert.deepEqual(pass(10_000), [false])
  Object.assign(replica, { applied: 100, commit: 100, isApplying: true })
  assert.deepEqual(pass(10_000), [false])
  replica.isApplying = false
  assert.deepEqual(pass(100), [true])
})

test('keeping up with a leader that replays is not enough', () => {
  const { replica, lead, pass } = rig()
  replica.applied = 9
  lead.applied = 5
  assert.deepEqual(pass(10_000), [false])
})

test('a long script that the leader runs too leaves a replica caught up', () => {
  const { replica, lead, pass, commit } = caughtUp()
  commit(500)
  Object.assign(replica, { applied: 101, isApplying: true })
  lead.applied = 101
  assert.deepEqual(
    pass(30_000, () => (replica.applyMs += 100)),
    [true],
  )
})

test('a replica that trails a busy leader by a second stays caught up', () => {
  const { replica, lead, pass, commit } = caughtUp()
  const step = (): void => {
    commit(300)
    lead.applied += 300
    replica.applied = Math.max(100, lead.applied - 3_000)
    replica.applyMs += replica.applied > 100 ? 100 : 0
  }
  assert.deepEqual(pass(60_000, step), [true])
})

test('a backlog shows by its pace long before two seconds have passed', () => {
  const { replica, lead, pass, commit } = caughtUp()
  commit(300)
  lead.applied = 400
  const step = (): void => {
    replica.applied = Math.min(replica.applied + 2, 400)
    replica.applyMs += 100
  }
  assert.deepEqual(pass(400, step), [true, false])
  assert.deepEqual(pass(14_000, step), [false])
  assert.deepEqual(pass(1_000, step), [false, true])
})

test('a slow disk puts no replica behind, but a log that lacks much does', () => {
  const { replica, lead, pass } = caughtUp()
  replica.raft.lastIndex = replica.commit = lead.applied = 200
  assert.deepEqual(pass(10_000), [true])
  lead.applied = 2_000
  assert.deepEqual(pass(3_000), [true, false])
})
