// A damaged block stops a write halfway, and only that replica is loaded again (docs/internals/extents.md#writes).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { memoryUsage } from '../../src/machine/keys/commands/memory.ts'
import { Unreadable } from '../../src/machine/stream/extents/extent-table.ts'
import { ExtentScenario, FOLLOWER, idOf, LEADER, OTHER, STREAM } from './extent-scenario.ts'
import { SOURCE } from './move-scenario.ts'

const COUNT = `${STREAM}count`
/** It removes entry 71 before it reads entry 14, which is too far down the list for the forecast. */
const UNFORESEEN = [idOf(71), ...Array(10_000).fill(idOf(99)), idOf(14)]

function stored(name, isSaved = true) {
  const story = new ExtentScenario(name)
  story.append(72)
  if (isSaved) story.save()
  story.run('INCR', COUNT)
  return story
}

/** The block of entry 14 goes bad on `nodes` after the leader has screened the write. */
function deleteOverDamage(story, nodes, ids = UNFORESEEN) {
  const extent = story.extentsAt(LEADER)[1]
  const { raft } = story.replica(LEADER, SOURCE)
  story.line(LEADER).send('XDEL', STREAM, ...ids)
  story.model = story.model.filter(number => !ids.includes(idOf(number)))
  story.until('it is proposed', () => raft.lastIndex > raft.applied)
  for (const node of nodes) story.damage(node, extent, 'block')
}

function expectReloaded(story, nodes, count = 2) {
  story.pass(5_000)
  assert.equal(story.run('INCR', COUNT), count)
  story.end()
  assert.equal(story.cluster.invariants.counts.get('replicas reloaded'), nodes.length)
  for (const node of nodes) assert.equal(story.cluster.machine(node).lives, 1)
}

for (const [who, node] of [
  ['leader', LEADER],
  ['follower', FOLLOWER],
]) {
  test(`a ${who} is loaded again`, () => {
    const story = stored(`reload ${who}`)
    deleteOverDamage(story, [node])
    expectReloaded(story, [node])
  })

  test(`a ${who} is loaded again while the third node is down`, () => {
    const story = stored(`reload ${who} of two`)
    story.cluster.crash(OTHER, 'kill')
    deleteOverDamage(story, [node])
    expectReloaded(story, [node])
  })
}

test('a follower that is loaded again keeps the writes that were in flight', () => {
  const story = stored('reload under load')
  const line = story.line(LEADER)
  story.cluster.crash(OTHER, 'kill')
  deleteOverDamage(story, [FOLLOWER])
  for (let i = 0; i < 100; i += 1) {
    line.send('INCR', COUNT)
    story.pass(0.25)
  }
  expectReloaded(story, [FOLLOWER], 102)
})

test('the replay writes an extent again that no snapshot names', () => {
  const story = stored('reload from the log', false)
  deleteOverDamage(story, story.running)
  expectReloaded(story, story.running)
})

test('two replicas wait for the only sound copy', () => {
  const story = stored('reload both')
  story.cluster.crash(OTHER, 'kill')
  deleteOverDamage(story, [LEADER, FOLLOWER])
  story.pass(8_000)
  for (const node of story.running)
    assert.match(story.node(node).extents.obstacle, /cannot go on without extent/)
  story.cluster.start(OTHER)
  expectReloaded(story, [LEADER, FOLLOWER])
})

test('a reader that hurries a waiting entry gets an error', () => {
  const story = stored('reload for a reader')
  let isCut = true
  story.cluster.network.filters.push((_from, _to, envelope) =>
    isCut && envelope.extents ? null : envelope,
  )
  deleteOverDamage(story, [LEADER], [idOf(71), idOf(14)])
  story.until('the entry waits', () => story.machineAt(LEADER).isStalled)
  story.pass(50)
  const machine = story.machineAt(LEADER)
  assert.throws(() => machine.snapshot(), Unreadable)
  assert.match(machine.query(memoryUsage, { key: STREAM, samples: 1 }, 0).text, /^TRYAGAIN/)
  isCut = false
  expectReloaded(story, [LEADER])
})

/** The leader applies the write, and the block goes bad on `nodes` before they do. Then the leader's goes bad too. */
function deleteBeforeDamage(story, nodes, ids) {
  const extent = story.extentsAt(LEADER)[1]
  let isCut = true
  story.cluster.network.filters.push((_from, _to, envelope) =>
    isCut && envelope.extents ? null : envelope,
  )
  deleteOverDamage(story, nodes, ids)
  const { raft } = story.replica(LEADER, SOURCE)
  story.until('the leader has applied it', () => raft.applied === raft.lastIndex)
  story.damage(LEADER, extent, 'block')
  isCut = false
}

for (const [how, ids] of [
  ['waits for', [idOf(71), idOf(14)]],
  ['breaks on', UNFORESEEN],
])
  for (const nodes of [[FOLLOWER, OTHER], [FOLLOWER]])
    test(`each of ${nodes.length} followers that ${how} a lost block skips the entry, and can lead`, () => {
      const story = stored(`skip ${how} ${nodes}`)
      if (!nodes.includes(OTHER)) story.cluster.crash(OTHER, 'kill')
      deleteBeforeDamage(story, nodes, ids)
      story.pass(8_000)
      for (const node of nodes) assert.equal(story.node(node).extents.obstacle, null)
      assert.equal(story.run('INCR', COUNT), 2)
      story.cluster.crash(FOLLOWER, 'power')
      story.cluster.crash(LEADER, 'kill')
      for (const node of [FOLLOWER, OTHER]) story.cluster.start(node)
      story.pass(5_000)
      assert.equal(story.run('INCR', COUNT), 3)
      assert.equal(story.run('XLEN', STREAM), 70)
    })
