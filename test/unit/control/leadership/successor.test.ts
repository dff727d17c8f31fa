// The ranking of the nodes that could lead a shard next.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { replicaId } from '../../../../src/base/replica-id.ts'
import type { NodeId } from '../../../../src/base/types.ts'
import {
  type Candidate,
  rankSuccessors,
  successorsOf,
} from '../../../../src/control/leadership/successor.ts'
import { withShard } from '../../../../src/topology/map-edits.ts'
import { type ShardRecord, SlotMap } from '../../../../src/topology/slot-map.ts'

const LONGEST = 1_000

function candidate(node: NodeId, differences: Partial<Candidate> = {}): Candidate {
  const best = { isAnswering: true, conditionRank: 0, isActive: true, isHome: true, match: LONGEST }
  return { node, ...best, ...differences }
}

/** From the worst to the least. */
const FLAWS: readonly Partial<Candidate>[] = [
  { isAnswering: false },
  { conditionRank: 1 },
  { isActive: false },
  { match: LONGEST - 100 },
  { isHome: false },
]

test('each flaw weighs more than all lesser ones together, whatever the order and the rotation', () => {
  for (const [i, flaw] of FLAWS.entries()) {
    const pair = [candidate(2, flaw), candidate(3, Object.assign({}, ...FLAWS.slice(i + 1)))]
    for (const eligible of [pair, pair.toReversed()])
      for (const rotation of [0, 1])
        assert.deepEqual(rankSuccessors(eligible, rotation), [3, 2], JSON.stringify(flaw))
  }
})

test('among the unfit the least unfit comes first, and among those that lag the longest log', () => {
  const unfit = [3, 1, 2].map(rank => candidate(rank, { conditionRank: rank }))
  assert.deepEqual(rankSuccessors(unfit, 1), [1, 2, 3])
  const lagging = [3, 1, 2].map(node => candidate(node, { match: LONGEST - 100 * node }))
  assert.deepEqual(rankSuccessors(lagging, 1), [1, 2, 3])
})

test('the home comes first although a few entries are still on their way to it', () => {
  const rank = (lag: number) =>
    rankSuccessors([candidate(2, { isHome: false }), candidate(3, { match: LONGEST - lag })], 0)
  assert.deepEqual(rank(24), [3, 2])
  assert.deepEqual(rank(25), [2, 3])
})

test('those that tie for the first place take turns, also while one of them is a write ahead', () => {
  const eligible = [
    candidate(5, { isActive: false }),
    ...[2, 3, 4].map(node => candidate(node, { isHome: false, match: LONGEST - node })),
  ]
  assert.deepEqual(
    [0, 1, 2, 3].map(rotation => rankSuccessors(eligible, rotation)),
    [
      [2, 3, 4, 5],
      [3, 4, 2, 5],
      [4, 2, 3, 5],
      [2, 3, 4, 5],
    ],
  )
})

test('without an eligible node there is no successor', () => {
  assert.deepEqual(rankSuccessors([], 7), [])
})

test('a leader ranks its members by the map, their conditions and what it has heard of them', () => {
  const nodes = [2, 3, 4, 5, 6, 7] as const
  const [silent, unfit, leaving, lagging, plain, home] = nodes
  const founded = new SlotMap(1, 'c', [], [{ id: 1, voters: nodes.toReversed(), ranges: [] }])
  const change = { id: 1, add: null, remove: leaving, isCancelled: false }
  const map = withShard(founded, { ...founded.shard(1), change } as ShardRecord)
  const progress = new Map(
    nodes.map(node => [replicaId(node, 1), { match: node === lagging ? 1 : LONGEST }]),
  )
  const raft = { hears: (id: number) => id !== replicaId(silent, 1), status: () => ({ progress }) }
  const ports = { map: () => map, conditions: { rankOf: (node: NodeId) => Number(node === unfit) } }
  const stranger = 9
  assert.deepEqual(successorsOf(ports, { shard: 1, raft }, [...nodes, stranger]), [
    home,
    plain,
    lagging,
    leaving,
    unfit,
    silent,
  ])
})
