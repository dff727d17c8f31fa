// A slot moves while nodes die, lag, or race with the decision (docs/internals/slot-moves.md).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { META_SHARD } from '../../src/base/types.ts'
import { variants } from '../support/full.ts'
import { slotsOf } from './elastic-scenario.ts'
import { MOVING, MoveScenario, SOURCE, STAYING, STEPS, TARGET } from './move-scenario.ts'
import { formatPlain } from './plain.ts'

/** A slot with some data and two producers, of which one sends batches. */
function loaded(name: string): MoveScenario {
  const story = new MoveScenario(name)
  story.pad(2)
  story.write(MOVING, 1, 10)
  story.writeBatches(`${MOVING}batches`, 10)
  story.pass(30)
  return story
}

for (const [role, shard] of variants(
  Object.entries({ source: SOURCE, target: TARGET, meta: META_SHARD }),
)) {
  test(`${role}-leader-dies-at-each-step`, () => {
    for (const step of STEPS) {
      const story = loaded(`${role} ${step}`)
      story.begin()
      story.reach(step)
      story.cluster.crash(story.leaderOf(shard), 'kill')
      // The other two nodes finish it.
      story.reach('taken')
      story.finishMove()
    }
  })
}

test('donor-dies-at-each-step', () => {
  for (const step of STEPS.slice(STEPS.indexOf('filled'))) {
    const story = loaded(`donor ${step}`)
    story.meta({ kind: 'SET', settings: { copyBytesPerSecond: 1024 * 1024 } })
    story.begin()
    story.reach('filled')
    story.lead(SOURCE, 1)
    story.reach(step)
    assert.ok((story.ownership(3, TARGET)?.importing?.attempt ?? 1) === 1, 'n2 is still the donor')
    story.cluster.crash(2, 'kill')
    story.reach('taken')
    story.finishMove()
  }
})

test('fence-applied-after-abort', () => {
  const story = new MoveScenario('late fence')
  story.add(story.client(), MOVING)
  const last = () => story.replica(2, SOURCE)?.raft.lastIndex ?? 0
  const before = last()
  const feed = story.starve(SOURCE)
  story.begin()
  story.until('the fence is proposed', () => last() > before)
  story.meta({ kind: 'CANCEL', request: story.map.lastRequest })
  const line = story.line(2)
  line.send('INCR', `${MOVING}n`)
  story.pass(20)
  assert.equal(story.move?.state, 'aborted')
  feed()
  story.reach('fenced')
  story.finishMove(SOURCE)
  assert.deepEqual(line.replies, [1])
})

test('commit-and-abort-race', () => {
  const states = new Set<string | undefined>()
  for (const delay of [0, 0.2, 0.5, 1, 3]) {
    const story = loaded(`race ${delay}`)
    story.begin()
    story.reach('whole')
    story.pass(delay)
    story.tryMeta({ kind: 'CANCEL', request: story.map.lastRequest })
    states.add(story.move?.state)
    story.finishMove(story.move?.state === 'committed' ? TARGET : SOURCE)
  }
  assert.deepEqual([...states].sort(), ['aborted', 'committed'])
})

test('new-leaders-with-old-maps', () => {
  for (const shard of [SOURCE, TARGET]) {
    const story = loaded(`old map ${shard}`)
    story.lead(META_SHARD, 3)
    const feed = story.starve(META_SHARD, [1])
    story.begin()
    story.reach('fenced')
    const decide = story.starve(META_SHARD)
    story.reach('whole')
    story.replica(shard, shard)?.transferLeader(1)
    story.until('n1 leads', () => story.replica(1, shard)?.isLeader === true)
    decide()
    story.reach('committed')
    story.pass(100)
    assert.equal(story.node(1).map().lastMove, 0)
    const ownership = story.ownership(1, shard)
    assert.equal(
      (ownership?.fence ?? ownership?.importing)?.move,
      1,
      'n1 does not judge a move that it does not know',
    )
    feed()
    story.finishMove()
  }
})

test('power-cut-of-all-between-fence-and-take', () => {
  for (const step of ['fenced', 'whole', 'committed'] as const) {
    const story = loaded(`power ${step}`)
    story.begin()
    story.reach(step)
    for (const node of story.running) story.cluster.crash(node, 'power')
    story.finishMove()
  }
})

test('meta-majority-lost-while-fenced', () => {
  const story = loaded('no meta')
  story.begin()
  story.reach('fenced')
  const feed = story.starve(META_SHARD)
  const [ordered, unordered] = [story.line(2), story.line(2, false)]
  for (const line of [ordered, unordered]) {
    line.send('INCR', `${MOVING}n`)
    line.send('GET', `${MOVING}n`)
    line.send('SET', `${STAYING}n`, '1')
  }
  story.pass(1_200)
  const words = ({ replies }: typeof ordered) =>
    replies.map(reply => /TRYAGAIN|OK/.exec(formatPlain(reply))?.[0])
  assert.deepEqual(words(ordered), ['TRYAGAIN', 'TRYAGAIN', 'OK'])
  assert.deepEqual(words(unordered), ['OK', 'TRYAGAIN', 'TRYAGAIN'])
  story.pass(10_000)
  assert.equal(story.ownership(2, SOURCE)?.fence?.move, 1, 'no timer lifts the fence')
  feed()
  story.finishMove()
  assert.equal(story.ask(story.client(), ['GET', `${MOVING}n`]).reply, null)
})

test('the source serves again if the target cannot commit after the fence', () => {
  const story = loaded('no target')
  story.begin()
  story.reach('fenced')
  const feed = story.starve(TARGET)
  story.cluster.crash(3, 'kill')
  story.until('the fence is lifted', () => story.ownership(2, SOURCE)?.fence === null, 1_500)
  assert.equal(story.move?.state, 'aborted')
  feed()
  story.finishMove()
})

test('messages of a move that are lost are sent again within the attempt', () => {
  const story = loaded('lossy')
  story.pad(6)
  let count = 0
  story.cluster.network.filters.push((_from, _to, envelope) => {
    if (envelope.moves) count += 1
    return count % 5 === 2 ? { ...envelope, moves: null } : envelope
  })
  story.begin()
  story.reach('whole')
  assert.equal(story.ownership(3, TARGET)?.importing?.attempt, 1)
  story.finishMove()
  assert.equal(story.map.lastMove, 1)
})

test('a new leader that has not applied the fence yet neither reads nor writes the slot', () => {
  const story = new MoveScenario('behind the fence')
  story.lead(META_SHARD, 3)
  story.say(story.line(2), 'SET', `${MOVING}n`, '1')
  story.pass(10)
  story.starve(META_SHARD, [1])
  const { commit = 0 } = story.replica(1, SOURCE) ?? {}
  story.cluster.network.filters.push((_from, to, envelope) => {
    if (to !== 1) return envelope
    const messages = envelope.messages.map(each =>
      each.shard === SOURCE ? { ...each, message: { ...each.message, commit } } : each,
    )
    return { ...envelope, messages, heartbeats: null }
  })
  story.moveSlots(slotsOf(MOVING), TARGET)
  assert.equal(story.say(story.line(3), 'INCR', `${MOVING}n`), 2)
  story.replica(2, SOURCE)?.transferLeader(1)
  story.until('n1 leads', () => story.replica(1, SOURCE)?.isLeader === true)
  assert.equal(story.ownership(1, SOURCE)?.lastMove, 0)
  const lines = ['GET', 'INCR'].map(name => {
    const line = story.line(1)
    line.send(name, `${MOVING}n`)
    return line
  })
  story.pass(50)
  for (const { replies } of lines) assert.match(formatPlain(replies), /TRYAGAIN/)
})
