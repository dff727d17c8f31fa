// Which messages wait for the disk, and what is written for one shard.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { HardState, Message, Ready } from '../../../src/raft/message.ts'
import type { Host, PersistWork } from '../../../src/replica/loop/host.ts'
import { Persistence } from '../../../src/replica/persistence.ts'
import { entry, message } from '../raft/lone.ts'

const START: HardState = { term: 1, vote: 0, commit: 0 }

function rig() {
  const works: PersistWork[] = []
  const released: string[] = []
  const host = {
    persist: (work: PersistWork) => works.push(work),
    snapshotKept: (_shard: number, index: number) => released.push(`snapshot ${index}`),
  }
  const persistence = new Persistence(host as unknown as Host, 7, START, messages => {
    for (const { type } of messages) released.push(type)
  })
  const persist = (part: Partial<Ready>, ...held: readonly Message[]): void =>
    persistence.persist({ entries: [], snapshot: null, ...part } as Ready, held)
  return { persistence, persist, works, released }
}

test('messages wait while the term or the vote is not durable', () => {
  const { persistence, persist, works, released } = rig()
  assert.equal(persistence.holds, false)
  const voted = { term: 2, vote: 3, commit: 0 }
  persistence.note(voted)
  assert.equal(persistence.holds, true)
  persist({}, message('vote-response', 1, { to: 3 }))
  assert.deepEqual(works[0]?.write?.hardState, voted)
  assert.deepEqual(released, [])
  works[0]?.done()
  assert.equal(persistence.holds, false)
  assert.deepEqual(released, ['vote-response'])
})

test('a pre-vote does not wait for entries that are written at the same time', () => {
  const { persist, works, released } = rig()
  const held = [
    message('append-response', 1, { to: 3 }),
    message('pre-vote-response', 1, { to: 2 }),
  ]
  persist({ entries: [entry(1, 1)] }, ...held)
  assert.deepEqual(released, ['pre-vote-response'])
  works[0]?.done()
  assert.deepEqual(released, ['pre-vote-response', 'append-response'])
})

test('a commit index needs no write of its own, and goes with the next one', () => {
  const { persistence, persist, works } = rig()
  const committed = { ...START, commit: 5 }
  persistence.note(committed)
  assert.equal(persistence.holds, false)
  persist({})
  assert.equal(works.length, 0)
  persist({ entries: [entry(1, 6)] })
  assert.deepEqual(works[0]?.write?.hardState, committed)
  persist({ entries: [entry(1, 7)] })
  assert.equal(works[1]?.write?.hardState, null, 'it is written once')
  assert.equal(persistence.unwritten(), null)
  persistence.note({ ...START, commit: 6 })
  assert.equal(persistence.unwritten()?.hardState?.commit, 6)
  assert.equal(persistence.unwritten(), null)
})

test('a snapshot that is durable replaces older files before its messages leave', () => {
  const { persist, works, released } = rig()
  const conf = { voters: [1], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false }
  persist({ snapshot: { index: 9, term: 1, conf } }, message('append-response', 1, { to: 3 }))
  works[0]?.done()
  assert.deepEqual(released, ['snapshot 9', 'append-response'])
})
