// Elections, by the rules of Raft §5.2, §5.4.1 and Thesis §9.6.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { encodeConfChange } from '../../../src/raft/conf-change.ts'
import { entry, Lone, message, ofType, THREE } from './lone.ts'

const vote = (from: number, term: number, index = 0, logTerm = 0) =>
  message('vote', from, { term, index, logTerm })

test('a node votes once in a term, also over a restart', () => {
  const lone = new Lone()
  lone.step(vote(2, 5))
  assert.deepEqual(
    lone.settle().map(m => [m.type, m.to, m.reject]),
    [['vote-response', 2, false]],
  )
  lone.restart()
  lone.step(vote(3, 5), vote(2, 5))
  assert.deepEqual(
    lone.settle().map(m => [m.type, m.to, m.reject]),
    [
      ['vote-response', 3, true],
      ['vote-response', 2, false],
    ],
  )
})

test('a vote is synced, also if the term did not change', () => {
  const lone = new Lone({ hardState: { term: 5, vote: 0, commit: 0 } })
  lone.step(vote(2, 5))
  const ready = lone.turn()
  assert.equal(ready.mustSync, true)
  assert.deepEqual(ready.hardState, { term: 5, vote: 2, commit: 0 })
})

test('vote-survives-stepdown: a leader that steps down does not vote again in the same term', () => {
  const lone = new Lone({ options: { checkQuorum: true } })
  lone.lead(2)
  for (let tick = 0; tick < 10; tick += 1) lone.raft.tick()
  assert.equal(lone.raft.role, 'follower')
  const { term } = lone.raft
  lone.settle()
  lone.step(vote(3, term, 99, 99))
  assert.deepEqual(
    ofType(lone.settle(), 'vote-response').map(m => m.reject),
    [true],
  )
})

test('a candidate gets a vote if its log is at least as up to date: first the last term counts, then the last index', () => {
  const cases: [index: number, logTerm: number, granted: boolean][] = [
    [1, 3, true],
    [2, 2, true],
    [3, 2, true],
    [1, 2, false],
    [9, 1, false],
  ]
  for (const [index, logTerm, granted] of cases) {
    const lone = new Lone({ terms: [1, 2] })
    lone.step(vote(2, 9, index, logTerm))
    assert.deepEqual(
      ofType(lone.settle(), 'vote-response').map(m => !m.reject),
      [granted],
      `a log that ends in ${logTerm}/${index}`,
    )
  }
})

test('only the first response of each voter counts', () => {
  const lone = new Lone({ conf: { ...THREE, voters: [1, 2, 3, 4, 5] } })
  lone.raft.campaign()
  lone.settle()
  const no = message('vote-response', 2, { term: 1, reject: true })
  lone.step(no, { ...no, reject: false }, message('vote-response', 3, { term: 1 }))
  assert.equal(lone.raft.role, 'candidate')
  lone.step(message('vote-response', 4, { term: 1 }))
  assert.equal(lone.raft.role, 'leader')
})

test('a pre-vote changes neither term nor vote nor timer, on either side', () => {
  const lone = new Lone({ options: { preVote: true } })
  lone.raft.campaign()
  const sent = lone.settle()
  assert.deepEqual(
    sent.map(m => [m.type, m.to, m.term]),
    [
      ['pre-vote', 2, 1],
      ['pre-vote', 3, 1],
    ],
  )
  assert.deepEqual([lone.raft.term, lone.raft.role], [0, 'pre-candidate'])
  lone.step(message('pre-vote', 2, { term: 7 }))
  assert.deepEqual(
    lone.settle().map(m => [m.type, m.term, m.reject]),
    [['pre-vote-response', 7, false]],
  )
  assert.deepEqual([lone.raft.term, lone.raft.status().vote], [0, 0])
})

test('a node that heard its leader within an election timeout ignores vote requests, unless leadership is transferred', () => {
  const lone = new Lone({ options: { checkQuorum: true } })
  lone.step(message('heartbeat', 2, { term: 1 }))
  lone.settle()
  lone.step(vote(3, 8))
  assert.deepEqual([lone.settle(), lone.raft.term], [[], 1])
  lone.step({ ...vote(3, 8), context: Buffer.from('transfer') })
  assert.deepEqual(
    lone.settle().map(m => [m.type, m.term, m.reject]),
    [['vote-response', 8, false]],
  )
})

test('a node that forgets its leader votes at once', () => {
  const lone = new Lone({ options: { checkQuorum: true } })
  lone.step(message('heartbeat', 2, { term: 1 }))
  lone.settle()
  lone.raft.forgetLeader()
  lone.step(vote(3, 2))
  assert.equal(ofType(lone.settle(), 'vote-response')[0]?.reject, false)
})

test('a learner votes when it is asked, and does not campaign', () => {
  const lone = new Lone({ conf: { ...THREE, voters: [2, 3], learners: [1] } })
  for (let tick = 0; tick < 30; tick += 1) lone.raft.tick()
  lone.raft.campaign()
  assert.deepEqual([lone.settle(), lone.raft.role], [[], 'follower'])
  lone.step(vote(2, 3))
  assert.deepEqual(
    lone.settle().map(m => [m.type, m.reject]),
    [['vote-response', false]],
  )
})

test('a node does not campaign before it has applied a committed configuration change', () => {
  const lone = new Lone()
  const steps = [{ kind: 'add-voter', node: 4 } as const]
  const data = encodeConfChange({ v1: false, transition: 'auto', steps })
  const change = { term: 1, index: 1, kind: 'conf-change-v2' as const, data }
  lone.step(message('append', 2, { term: 1, entries: [change], commit: 1 }))
  lone.raft.ready()
  lone.raft.campaign()
  assert.equal(lone.raft.role, 'follower')
  lone.raft.applyConfChange({ v1: false, transition: 'auto', steps })
  lone.raft.advance()
  lone.raft.campaign()
  assert.equal(lone.raft.role, 'candidate')
})

test('a leader of an earlier term gets a response with the current one, so that it steps down', () => {
  const lone = new Lone({
    options: { checkQuorum: true },
    hardState: { term: 9, vote: 1, commit: 0 },
  })
  lone.step(message('heartbeat', 2, { term: 3 }), message('pre-vote', 3, { term: 4 }))
  assert.deepEqual(
    lone.settle().map(m => [m.type, m.to, m.term, m.reject]),
    [
      ['append-response', 2, 9, false],
      ['pre-vote-response', 3, 9, true],
    ],
  )
})

test('leadership is transferred only when the target has all entries', () => {
  const lone = new Lone()
  lone.lead(2)
  lone.ack(3, 1)
  lone.raft.propose([Buffer.from('a')])
  lone.settle()
  lone.raft.transferLeader(2)
  assert.deepEqual(ofType(lone.settle(), 'timeout-now'), [])
  assert.equal(lone.raft.propose([Buffer.from('b')]), 'dropped')
  lone.ack(2, 1)
  assert.deepEqual(ofType(lone.settle(), 'timeout-now'), [])
  lone.ack(2, 2)
  assert.deepEqual(
    ofType(lone.settle(), 'timeout-now').map(m => m.to),
    [2],
  )
})

test('a leadership transfer ends after an election timeout, and proposals are accepted again', () => {
  const lone = new Lone()
  lone.lead(2)
  lone.raft.transferLeader(2)
  for (let tick = 0; tick < 5; tick += 1) lone.raft.tick()
  assert.equal(lone.raft.status().transferee, 0)
  assert.equal(lone.raft.propose([Buffer.from('a')]), null)
})

test('a transfer to the leader itself ends the one under way', () => {
  const lone = new Lone()
  lone.lead(2)
  lone.raft.transferLeader(2)
  lone.raft.transferLeader(1)
  assert.equal(lone.raft.status().transferee, 0)
})

test('a transfer ends when its target is removed', () => {
  const lone = new Lone()
  lone.lead(2)
  for (const peer of [2, 3]) lone.ack(peer, 1)
  lone.settle()
  const steps = [{ kind: 'remove', node: 3 } as const]
  lone.raft.proposeConfChange({ v1: false, transition: 'auto', steps })
  lone.raft.transferLeader(3)
  lone.settle()
  assert.equal(lone.raft.status().transferee, 3)
  lone.ack(2, 2)
  lone.settle()
  assert.deepEqual([lone.raft.status().transferee, lone.raft.status().conf.voters], [0, [1, 2]])
})

test('a response of a node that is not a member is refused, other messages are not', () => {
  const lone = new Lone()
  assert.equal(lone.raft.step(message('append-response', 9, { term: 1 })), 'unknown-peer')
  assert.equal(lone.raft.term, 0)
  assert.equal(lone.raft.step(message('heartbeat', 9, { term: 1 })), null)
  assert.equal(lone.raft.leader, 9)
})

test('a candidate that was refused by one of two voters has lost if the other one is dead', () => {
  const lone = new Lone()
  lone.raft.campaign()
  lone.settle()
  assert.equal(lone.raft.isLostWithout(3), false, 'node 2 has not answered yet')
  lone.step(message('vote-response', 2, { term: lone.raft.term, reject: true }))
  assert.equal(lone.raft.role, 'candidate', 'the third could still decide')
  assert.equal(lone.raft.isLostWithout(2), false)
  assert.equal(lone.raft.isLostWithout(3), true)
  lone.raft.campaign()
  lone.settle()
  lone.step(message('vote-response', 2, { term: lone.raft.term }))
  assert.equal(lone.raft.role, 'leader')
  assert.equal(lone.raft.isLostWithout(3), false)
})

/** A voter of two. Its log ends with the removal of the other, and it does not know that this is committed. */
function lastVoter(): Lone {
  const conf = { ...THREE, voters: [1, 2] }
  const hardState = { term: 5, vote: 1, commit: 1 }
  const lone = new Lone({ conf, terms: [5], hardState, options: { preVote: true } })
  const steps = [{ kind: 'remove', node: 2 }] as const
  const data = encodeConfChange({ v1: false, transition: 'auto', steps })
  lone.log.append([{ term: 5, index: 2, kind: 'conf-change-v2', data }])
  lone.restart()
  lone.settle()
  lone.raft.campaign()
  lone.settle()
  return lone
}

test('a replica that is no voter refuses a vote with its commit index', () => {
  const refusalIn = (voters: number[], learners: number[]) => {
    const hardState = { term: 5, vote: 0, commit: 2 }
    const lone = new Lone({ conf: { ...THREE, voters, learners }, terms: [3, 4, 5], hardState })
    lone.step(message('pre-vote', 2, { term: 6, index: 2, logTerm: 4 }))
    return lone.settle().map(m => [m.reject, m.commit, m.commitTerm])
  }
  assert.deepEqual(refusalIn([2], [1]), [[true, 2, 4]])
  assert.deepEqual(refusalIn([2], []), [[true, 2, 4]])
  assert.deepEqual(refusalIn([1, 2], []), [[true, 0, 0]])
})

test('a candidate takes the commit index of a refusal, also of an earlier term', () => {
  for (const term of [4, 5, 6]) {
    const lone = lastVoter()
    lone.step(message('pre-vote-response', 2, { term, reject: true, commit: 2, commitTerm: 5 }))
    assert.equal(lone.raft.role, 'follower')
    lone.settle()
    lone.raft.campaign()
    lone.settle()
    assert.deepEqual([lone.raft.role, lone.raft.conf.voters], ['leader', [1]])
  }
})

test('a candidate commits nothing by a refusal that names an entry which it lacks', () => {
  for (const named of [
    { commit: 2, commitTerm: 4 },
    { commit: 3, commitTerm: 5 },
  ]) {
    const lone = lastVoter()
    lone.step(message('pre-vote-response', 2, { term: 5, reject: true, ...named }))
    assert.equal(lone.raft.committed, 1)
  }
})

for (const [name, candidateTerms] of [
  ['promoted-unawares', [5, 5]],
  ['promoted-with-another-tail', [5, 5, 5, 5]],
] as const) {
  test(`${name}: a learner with the newest log learns from a candidate that it is a voter`, () => {
    const steps = [{ kind: 'add-voter', node: 1 }] as const
    const data = encodeConfChange({ v1: false, transition: 'auto', steps })
    const promotion = { term: 5, index: 2, kind: 'conf-change-v2', data } as const
    const conf = { ...THREE, voters: [2, 3], learners: [1] }
    const learner = new Lone({ conf, terms: [5], hardState: { term: 6, vote: 0, commit: 1 } })
    learner.log.append([promotion, entry(6, 3)])
    learner.restart()
    const hardState = { term: 6, vote: 0, commit: 2 }
    const candidate = new Lone({ terms: [...candidateTerms], hardState })
    candidate.settle()
    candidate.raft.campaign()
    const [request] = ofType(candidate.settle(), 'vote')
    assert.ok(request)

    // This candidate has committed another entry than the learner has.
    learner.step({ ...request, from: 3, to: 1, commitTerm: 4 })
    assert.equal(learner.raft.committed, 1)
    learner.step({ ...request, from: 2, to: 1 })
    learner.settle()
    learner.raft.campaign()
    assert.deepEqual([learner.raft.committed, learner.raft.role], [2, 'candidate'])
  })
}

test('committed-in-a-later-term: a learner that takes a commit index follows no earlier leader', () => {
  const conf = { ...THREE, voters: [2, 3, 4, 5, 6], learners: [1] }
  const learner = new Lone({ conf, terms: [1, 2], hardState: { term: 2, vote: 0, commit: 1 } })
  // The leader of term 4 has committed entry 2. That of term 3 has another entry there (Raft, figure 8).
  learner.step(message('pre-vote', 2, { term: 5, index: 2, logTerm: 2, commit: 2, commitTerm: 2 }))
  learner.settle()
  assert.equal(learner.raft.committed, 2)
  const late = message('append', 3, { term: 3, index: 1, logTerm: 1, entries: [entry(3, 2)] })
  assert.equal(learner.raft.deniedBy(late), null)
  learner.step(late)
  const acknowledged = ofType(learner.settle(), 'append-response').filter(({ term }) => term === 3)
  assert.deepEqual(acknowledged, [])
})
