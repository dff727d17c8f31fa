// Placement in named situations. all-placements.test.ts tries every small map.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { homeOf, sumByNode } from '../../../src/topology/map-queries.ts'
import type { MetaCommand } from '../../../src/topology/meta-command.ts'
import type { SlotMap } from '../../../src/topology/slot-map.ts'
import { countSlots } from '../../../src/topology/slot-ranges.ts'
import { SHARD_REST_MS } from '../../../src/topology/steps/balance-steps.ts'
import { nextStep } from '../../../src/topology/steps/next-step.ts'
import { plan } from '../../../src/topology/steps/plan.ts'
import { after, joining, mapOf, NOW, onThree, state, viewOf } from './rig.ts'

const GiB = 2 ** 30
const LATER = NOW + SHARD_REST_MS
const REBALANCE = { kind: 'REBALANCE', movesSlots: true } as const
const MANUAL: MetaCommand = { kind: 'SET', settings: { autoBalance: false } }
const THREE = mapOf('abc', onThree())
const FIVE = after(mapOf('abcde', onThree()), MANUAL)
const REQUEST: MetaCommand = { kind: 'REQUEST', ranges: [{ first: 0, last: 1_999 }], to: 2 }
const MOVE: MetaCommand = { kind: 'MOVE', request: 1, ranges: [{ first: 0, last: 9 }] }

const next = (map: SlotMap, view = viewOf(map), now = NOW): string =>
  nextStep(map, view, now).step?.text ?? 'nothing'
const settled = (map: SlotMap, view = viewOf(map), now = NOW): SlotMap => plan(map, view, now).map
const homes = (map: SlotMap): number[] =>
  [...map.nodes.keys()].map(sumByNode(map, shard => [homeOf(shard)]))
const replicas = (map: SlotMap): number[] =>
  [...map.nodes.keys()].map(sumByNode(map, shard => shard.voters))

test('a rebalance of 3 shards on 5 nodes gives each node a fifth of the slots to lead', () => {
  const grown = after(THREE, joining(4), joining(5))
  const { map, obstacles } = plan(grown, viewOf(grown), NOW, REBALANCE)
  assert.deepEqual(
    [homes(map).join(''), replicas(map).join(''), obstacles, map.rebalance],
    ['11111', '33333', [], null],
  )
  for (const { ranges } of map.shards.values()) assert.ok(Math.abs(countSlots(ranges) - 3_277) <= 1)
  assert.deepEqual(plan(map, viewOf(map), NOW, REBALANCE).steps, [])
})

test('a rebalance of 16 shards moves no slot, and no more replicas than it must', () => {
  const before = mapOf('abcde', onThree(16))
  const sizes = Object.fromEntries([...before.shards.keys()].map(id => [id, { bytes: GiB }]))
  const { map, bytes, ms } = plan(before, viewOf(before, {}, sizes), NOW, REBALANCE)
  assert.deepEqual(
    [homes(map).sort().join(), replicas(map).join(), map.lastRequest],
    ['3,3,3,3,4', '10,10,10,9,9', 0],
  )
  assert.deepEqual([bytes, ms], [18 * GiB, 18 * 32_000])
})

test('a home reaches the emptiest node by way of a third one', () => {
  const map = mapOf(
    'abcde',
    ['123', '123', '245', '345', '415'].map(voters => [...voters].map(Number)),
  )
  assert.deepEqual(homes(settled(after(map, REBALANCE))), [1, 1, 1, 1, 1])
})

test('evening out waits after a change of nodes or of the shard, and a drain does not', () => {
  const joined = settled(after(THREE, joining(4)))
  assert.deepEqual(replicas(joined), [3, 3, 3, 0])
  assert.equal(next(after(joined, MANUAL), undefined, LATER), 'nothing')
  assert.deepEqual(replicas(settled(joined, undefined, NOW + 60_000)).sort(), [2, 2, 2, 3])
  const drained = settled(after(joined, state(1, 'draining')))
  const again = settled(after(drained, state(1, 'active'), state(4, 'draining')))
  assert.deepEqual(replicas(again), [3, 3, 3, 0])
  const active = after(again, state(4, 'active'))
  assert.equal(next(active, undefined, LATER - 1), 'nothing')
  assert.match(next(active, undefined, LATER), /n4 has fewer replicas/)
})

test('homes and slots that an operator chose stay until a later rebalance', () => {
  const pins = [1, 2, 3].map(shard => ({ kind: 'HOME', shard, node: 1, isPinned: true }) as const)
  for (const before of [[], [REBALANCE]]) {
    const map = settled(
      after(mapOf('abcde', onThree()), ...before, ...pins, REQUEST),
      undefined,
      LATER,
    )
    assert.deepEqual([homes(map)[0], map.ownerOf(1_999), map.lastRequest], [3, 2, 1])
    assert.deepEqual(homes(settled(after(map, REBALANCE))), [1, 1, 1, 1, 1])
  }
})

test('two busy shards get different leaders, and small differences move none', () => {
  const map = mapOf('abc', onThree(6))
  const loaded = (...loads: number[]) =>
    viewOf(map, {}, Object.fromEntries(loads.map((load, i) => [i + 1, { load }])))
  const even = plan(map, loaded(9_000, 0, 0, 9_000), NOW, REBALANCE)
  assert.notEqual(even.map.shard(1)?.voters[0], even.map.shard(4)?.voters[0])
  assert.deepEqual([even.steps.length, homes(even.map)], [1, [2, 2, 2]])
  for (const loads of [[50, 0, 0, 50], [9_000], [1_200, 900, 900, 1_200, 900, 900]])
    assert.equal(next(map, loaded(...loads)), 'nothing')
})

test('of two large shards on one node, one goes to a node with little data', () => {
  const map = mapOf('ab', [[1], [1], [2]])
  assert.match(
    next(map, viewOf(map, {}, { 1: { bytes: GiB }, 2: { bytes: GiB } })),
    /n2 has less data/,
  )
  assert.equal(next(map, viewOf(map, {}, { 1: { bytes: GiB } })), 'nothing')
})

test('a silent node is lost after the set time, and returns to its former state', () => {
  const map = after(FIVE, state(3, 'maintenance'))
  assert.equal(next(map, viewOf(map, { 3: 599_999 })), 'nothing')
  const lost = settled(map, viewOf(map, { 3: 600_000 }))
  assert.deepEqual(
    [lost.nodes.get(3)?.state, replicas(lost)[2], lost.meta.voters.length],
    ['lost', 0, 5],
  )
  assert.equal(settled(lost).nodes.get(3)?.state, 'maintenance')
  const joiner = after(FIVE, joining(6))
  assert.equal(next(joiner, viewOf(joiner, {}, { 0: { learnersInSync: [] } })), 'nothing')
  assert.match(next(joiner, viewOf(joiner, { 6: 600_000 })), /^remove n6/)
})

test('nothing moves while many nodes are silent at once', () => {
  const map = mapOf('abcdefg', onThree())
  const { step, obstacles } = nextStep(map, viewOf(map, { 3: 1e6, 6: 1e6, 7: 1e6 }), NOW)
  assert.equal(step, null)
  assert.match(obstacles[0]?.reason ?? '', /n3, n6, n7 are down at once/)
})

test('the meta shard has 1, 3 or 5 voters, and no host gets their majority', () => {
  let map = mapOf('a', [[1]])
  const counts = [2, 3, 4, 5, 6, 7].map(id => {
    map = settled(after(map, joining(id)))
    return map.meta.voters.length
  })
  for (const id of [1, 2, 3, 4, 5, 6]) {
    map = settled(after(map, { ...state(id, 'draining'), removeWhenEmpty: true }))
    counts.push(map.meta.voters.length)
  }
  assert.deepEqual([counts.join(''), [...map.nodes.keys()]], ['133555553311', [7]])
  assert.deepEqual(settled(mapOf('aaaabc', [[1]])).meta.voters.toSorted(), [1, 5, 6])
})

test('a live replica stays while another voter is down or behind', () => {
  const map = after(FIVE, state(1, 'draining'))
  const { steps, obstacles } = plan(map, viewOf(map, { 2: 1 }), NOW)
  assert.deepEqual(
    steps.filter(({ command }) => 'shard' in command && command.shard > 0),
    [],
  )
  assert.match(obstacles[0]?.reason ?? '', /shard 1 keeps its replica on n1.*start or remove n2/)
  const behind = { inSync: [1, 3] }
  const { step, delays } = nextStep(map, viewOf(map, {}, [behind, behind, behind, behind]), NOW)
  assert.deepEqual([step, delays[1]?.reason], [null, 'shard 1 waits for n2 to catch up'])
})

test('a node gets two copies at a time', () => {
  let map = after(mapOf('abcd', onThree(6)), state(1, 'draining'))
  for (let i = 0; i < 10; i += 1) {
    const { step } = nextStep(map, viewOf(map), NOW)
    if (step !== null) map = after(map, step.command)
  }
  assert.equal([...map.shards.values()].filter(shard => shard.change !== null).length, 2)
})

test('a repair ends a move or a change that is in its way, and so does a node that is gone', () => {
  const moving = after(FIVE, REQUEST, MOVE)
  assert.match(
    next(after(moving, state(3, 'lost')), viewOf(moving, { 3: 1 })),
    /^abort move 1.*repaired/,
  )
  assert.match(next(moving, viewOf(moving, { 2: 5_000, 3: 5_000 })), /^abort move 1.*no majority/)
  const changing = after(FIVE, { kind: 'CHANGE', shard: 1, add: 4, remove: 1, reason: '' })
  assert.match(next(after(changing, state(3, 'lost')), viewOf(changing, { 3: 1 })), /^cancel/)
  assert.equal(next(changing, viewOf(changing, { 4: 29_999 })), 'nothing')
  assert.match(next(changing, viewOf(changing, { 4: 30_000 })), /^cancel.*n4 is down/)
})

test('a piece has 512 slots or 64 MiB, and half of that after an abort and a pause', () => {
  const map = after(THREE, REQUEST)
  assert.match(next(map), /slots 0-511 /)
  assert.match(next(map, viewOf(map, {}, { 1: { bytes: 5_461 * 2 ** 20 } })), /slots 0-63 /)
  assert.match(next(map, viewOf(map, {}, { 1: { bytes: 5_461 * GiB } })), /slots 0 /)
  const aborted = settled(after(map, MOVE, { kind: 'ABORT', move: 1, reason: '' }))
  assert.equal(next(aborted), 'nothing')
  assert.match(next(aborted, undefined, NOW + 100), /slots 0-255 /)
})

test('copies go to nodes with space, and those under way count', () => {
  const map = after(FIVE, state(3, 'draining'))
  const stepsWith = (fourth: number, fifth: number, from = map): string => {
    const shards = new Map(
      [...viewOf(from).shards].map(([id, each]) => [id, { ...each, bytes: GiB }]),
    )
    // Without a view of the meta shard, its voters stay.
    shards.delete(0)
    const freeBytes = new Map([
      [4, fourth * GiB],
      [5, fifth * GiB],
    ])
    return next(from, { ...viewOf(from), shards, freeBytes })
  }
  assert.match(stepsWith(0.5, 1.5), /shard 1 from n3 to n5/)
  const copying = after(map, { kind: 'CHANGE', shard: 1, add: 5, remove: 3, reason: '' })
  assert.equal(stepsWith(0.5, 1.5, copying), 'nothing')
  assert.match(stepsWith(0.5, 2.5, copying), /shard 2 from n3 to n5/)
})

test('extents need disk space and no memory', () => {
  const map = after(FIVE, state(3, 'draining'))
  const stepWith = (memory: number, disk: number): string => {
    const size = { bytes: 10.25 * GiB, diskBytes: 10 * GiB }
    const shards = new Map([...viewOf(map).shards].map(([id, each]) => [id, { ...each, ...size }]))
    shards.delete(0)
    const onAll = (free: number) => new Map([1, 2, 3, 4, 5].map(node => [node, free * GiB]))
    return next(map, {
      ...viewOf(map),
      shards,
      freeBytes: onAll(memory),
      freeDiskBytes: onAll(disk),
    })
  }
  assert.match(stepWith(0.5, 11), /shard \d from n3 to n/)
  assert.doesNotMatch(stepWith(0.2, 11), /from n3 to n/)
  assert.doesNotMatch(stepWith(0.5, 10.1), /from n3 to n/)
})
