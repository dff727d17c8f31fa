// Which nodes a node keeps links to, and which it refuses in the handshake.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LEVELS } from '../../../src/base/level.ts'
import { EXIT_REMOVED } from '../../../src/base/roster.ts'
import type { PeerRosterPorts } from '../../../src/control/peer-roster.ts'
import { PeerRuns } from '../../../src/control/peer-runs.ts'
import type { Hello } from '../../../src/gen/slotcast/peer/v1/peer.ts'
import { byId, type NodeInfo, SlotMap } from '../../../src/topology/slot-map.ts'
import { helloOf, listen, refusalOf } from '../../../src/transport/hello.ts'
import { FakeClock } from '../../support/clock.ts'
import { Rig } from '../storage/rig.ts'
import { rosterOn } from './roster-rig.ts'

const INCARNATION = 'a'.repeat(32)

function factsOf(id: number): NodeInfo {
  const peer = { host: `host-${id}`, port: 1 }
  return {
    id,
    name: `n${id}`,
    incarnation: INCARNATION,
    hostLabel: '',
    resp: peer,
    grpc: peer,
    peer,
    admin: peer,
  }
}

/** n3 is removed. */
function mapOf(epoch: number, nodes: readonly number[]): SlotMap {
  return new SlotMap(epoch, 'ours', nodes.map(factsOf), []).with({
    level: 2,
    removed: byId([factsOf(3)]),
  })
}

/** n1, with the map of epoch 5. */
function node(ports: Partial<PeerRosterPorts> = {}) {
  const [storage, clock] = [new Rig().open(), new FakeClock()]
  const ends: number[] = []
  const roster = rosterOn(storage, { end: code => ends.push(code), ...ports })
  const runs = new PeerRuns(
    clock,
    { id: 1, clusterName: 'test', fingerprint: 'f' },
    storage,
    roster,
    () => {},
  )
  roster.follow(mapOf(5, [1, 2]))
  const greet = (fields: Partial<Hello>): string => {
    const hello = {
      ...helloOf(runs, 2),
      node: 2,
      incarnation: INCARNATION,
      known: undefined,
      ...fields,
    }
    listen(runs, hello)
    return refusalOf(runs, hello) ?? 'accepted'
  }
  return { roster, runs, clock, ends, greet }
}

test('the id of the cluster decides, and the founding options only without it', () => {
  const { greet } = node()
  assert.equal(greet({ fingerprint: 'other' }), 'accepted')
  assert.equal(
    greet({ clusterId: 'theirs' }),
    'n2 belongs to cluster theirs, and n1 to cluster ours',
  )
  assert.match(greet({ clusterId: '', fingerprint: 'other' }), /differ in options/)
})

test('a build that does not know the level of the cluster is refused, with both ranges', () => {
  const { greet, runs } = node()
  const next = LEVELS.max + 1
  assert.match(
    greet({ levelMin: 0, levelMax: 0, level: 0 }),
    /needs version 2: .* n2 supports cluster version 1, that of n1 cluster versions/,
  )
  assert.match(greet({ levelMin: next, levelMax: next }), /needs version 2/)
  assert.match(greet({ levelMax: next, level: next }), new RegExp(`needs version ${next}`))
  assert.equal(greet({ levelMax: next }), 'accepted')
  runs.met(2, runs.mark, { min: 1, max: 1 })
  assert.deepEqual([runs.takeOutdated(), runs.takeOutdated()], [[2], []])
})

test('an unknown node with a newer map is a peer until that map is here', () => {
  const { greet, roster } = node()
  assert.match(greet({ node: 4, epoch: 5n }), /n4 is not a member/)
  assert.match(greet({ node: 4, epoch: 9n, address: { host: 'x', port: 70_000 } }), /not a member/)
  for (const id of [4, 5]) assert.equal(greet({ node: id, epoch: 9n }), 'accepted')
  roster.follow(mapOf(8, [1, 2]))
  assert.deepEqual([...roster.peers.keys()], [2, 4, 5])
  roster.follow(mapOf(9, [1, 2, 4]))
  assert.deepEqual([...roster.peers.keys()], [2, 4])
  assert.match(node({ metaLeader: () => 2 }).greet({ node: 4, epoch: 9n }), /not a member/)
})

test('a replayed map takes no peer away, and seeds count only for members', () => {
  const { roster } = node({ seeds: [2, 3].map(id => ({ id, host: 'seed', port: 2 })) })
  roster.follow(mapOf(4, [1]))
  assert.deepEqual([...roster.peers], [[2, [{ host: 'seed', port: 2 }, factsOf(2).peer]]])
})

test('only a member of this cluster can tell a node that it was removed', () => {
  const { greet, ends } = node()
  assert.match(greet({ node: 3, epoch: 9n, removed: true }), /n3 was removed/)
  greet({ clusterId: 'theirs', removed: true })
  assert.deepEqual(ends, [])
  assert.match(greet({ removed: true }), /n1 was removed/)
  assert.deepEqual(ends, [EXIT_REMOVED])
})

test('a second process of a node ends, once the first one would have been missed', () => {
  const { runs, clock, ends } = node()
  for (const expected of [[], [], [1]]) {
    runs.refusedBy(2, 'n1 runs already', true)
    assert.deepEqual(ends, expected)
    clock.advance(5_000)
  }
})

test('an unknown node must know the map, cannot end this node, and goes when a member leads', () => {
  let leader = 0
  const { greet, roster, runs, clock, ends } = node({ metaLeader: () => leader })
  const { incarnation } = runs.mark
  roster.follow(new SlotMap(6, 'ours', [{ ...factsOf(1), incarnation }, factsOf(2)], []))
  const claim = { node: 9, epoch: 2n ** 60n }
  assert.match(greet(claim), /n9 is not a member/)
  assert.equal(greet({ ...claim, known: runs.mark }), 'accepted')
  greet({ ...claim, known: runs.mark, removed: true })
  for (const _ of [1, 2]) {
    runs.refusedBy(9, 'n1 runs already', true)
    clock.advance(10_000)
  }
  assert.deepEqual(ends, [])
  for (leader of [0, 9, 2]) {
    roster.reconcile()
    assert.equal(roster.peers.has(9), leader !== 2)
  }
})

test('a removed node is not told the incarnation', () => {
  assert.equal(helloOf(node().runs, 3).incarnation, '')
})
