// A leader that is not fit hands its shards to nodes that can lead them, and does not block writes with repeated
// attempts.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { NodeId } from '../../../../src/base/types.ts'
import { Handover, type Leading } from '../../../../src/control/leadership/handover.ts'
import { CONDITIONS, type Condition } from '../../../../src/replica/conditions.ts'
import { withShard } from '../../../../src/topology/map-edits.ts'
import { type ShardRecord, SlotMap } from '../../../../src/topology/slot-map.ts'
import { FakeClock } from '../../../support/clock.ts'
import { LogLines } from '../../../support/logger.ts'

const TIMEOUT_MS = 1_000

type Peer = { condition: Condition; match: number; recentActive: boolean; up: boolean }

/** Node 1 leads shard 7, whose home is node 3, and is not fit. A transfer is under way until it times out. */
function ill(own: Condition = 'slow', leaving: NodeId = 0) {
  const clock = new FakeClock(0)
  let transferee = 0
  const attempts: { readonly at: number; readonly to: NodeId }[] = []
  const peers = new Map<NodeId, Peer>([
    [2, { condition: 'fit', match: 900, recentActive: true, up: true }],
    [3, { condition: 'fit', match: 800, recentActive: true, up: true }],
  ])
  const replica: Leading & { isLeader: boolean; leader: NodeId } = {
    leader: 1,
    shard: 7,
    isLeader: true,
    raft: {
      hears: () => true,
      status: () => ({
        transferee,
        progress: new Map([...peers].map(([id, peer]) => [id, { ...peer, learner: false }])),
      }),
    },
    transferLeader: to => {
      transferee = to
      attempts.push({ at: clock.time, to })
    },
  }
  const rankOf = (peer: NodeId): number => CONDITIONS.indexOf(peers.get(peer)?.condition ?? 'slow')
  const founded = new SlotMap(1, 'c', [], [{ id: 7, voters: [3, 1, 2], ranges: [] }])
  const change = { id: 1, add: null, remove: leaving, isCancelled: false }
  const map = withShard(founded, { ...founded.shard(7), change } as ShardRecord)
  const handover = new Handover({
    clock,
    logger: new LogLines(),
    self: 1,
    replicas: () => [replica],
    map: () => map,
    isUp: peer => peers.get(peer)?.up === true,
    conditions: { own, ownRank: CONDITIONS.indexOf(own), rankOf },
    catchUp: { behind: [], isReplaying: () => false },
    transferTimeoutMs: TIMEOUT_MS,
  })
  /** Acts every 20 ms, as turns do. */
  const run = (ms: number, act = (): void => handover.reconcile()): void => {
    for (const end = clock.time + ms; clock.time < end; clock.advance(20)) {
      const last = attempts.at(-1)
      if (last !== undefined && clock.time - last.at >= TIMEOUT_MS) transferee = 0
      act()
    }
  }
  return { clock, handover, attempts, peers, replica, run }
}

test('a node whose replica does not answer is no successor, even if the node is fit', () => {
  const { attempts, peers, run } = ill()
  ;(peers.get(2) as Peer).recentActive = false
  for (const id of [4, 5])
    peers.set(id, { condition: 'fit', match: 700, recentActive: true, up: true })
  run(10_000)
  assert.deepEqual([...new Set(attempts.map(({ to }) => to))], [3, 4])
})

test('leadership-to-and-fro: a replica that is being removed is no successor, since it would hand the shard back', () => {
  const { attempts, peers, run } = ill('disk-full', 2)
  peers.delete(3)
  run(5_000)
  assert.deepEqual(attempts, [])
})

test('a node that stops waits for the next leader, so that it can redirect its clients, but not for long', () => {
  for (const next of [2, 0]) {
    const { clock, handover, replica } = ill('fit')
    let isDone = false
    handover.stop(
      () => false,
      () => {
        isDone = true
      },
    )
    Object.assign(replica, { isLeader: false, leader: 0 })
    clock.advance(200)
    assert.equal(isDone, false)
    replica.leader = next
    clock.advance(next === 0 ? TIMEOUT_MS : 100)
    assert.equal(isDone, true)
  }
})

test('nothing is handed over while a majority cannot vote soon', () => {
  const { attempts, peers, run } = ill()
  const other = peers.get(2) as Peer
  for (const fault of [{ condition: 'slow' }, { up: false }, { recentActive: false }] as const) {
    const before = { ...other }
    Object.assign(other, fault)
    run(5_000)
    assert.deepEqual(attempts, [])
    Object.assign(other, before)
  }
  run(100)
  assert.deepEqual(attempts, [{ at: 15_000, to: 2 }])
})

test('a node that refuses clients hands over to the only one that serves them', () => {
  const { attempts, peers, run } = ill('shut')
  for (const id of [2, 3, 4, 5])
    peers.set(id, { condition: 'shut', match: 900, recentActive: true, up: true })
  run(5_000)
  assert.deepEqual(attempts, [])
  ;(peers.get(3) as Peer).condition = 'fit'
  run(100)
  assert.deepEqual(attempts, [{ at: 5_000, to: 3 }])
})

test('after a failed attempt another successor is tried, after a longer pause', () => {
  const { attempts, run } = ill()
  run(60_000)
  assert.deepEqual(
    attempts.slice(0, 4).map(({ to }) => to),
    [2, 3, 2, 3],
  )
  assert.ok(attempts.length < 10, `${attempts.length} attempts in a minute`)
})

test('a node that leads a shard again starts with a short pause', () => {
  const { attempts, replica, run } = ill()
  run(30_000)
  replica.isLeader = false
  run(100)
  replica.isLeader = true
  const before = attempts.length
  run(1_100)
  assert.equal(attempts.length, before + 2)
})

test('a stopping node chooses no second successor during a transfer', () => {
  const { attempts, handover, peers, run } = ill()
  run(100, () => handover.handOverAll())
  ;(peers.get(3) as Peer).match = 1_000
  run(500, () => handover.handOverAll())
  assert.deepEqual(
    attempts.map(({ to }) => to),
    [2],
  )
  ;(peers.get(2) as Peer).up = false
  run(100, () => handover.handOverAll())
  assert.deepEqual(
    attempts.map(({ to }) => to),
    [2, 3],
  )
})

test('a stopping node hands a shard to its home, unless that lags or has just fallen silent', () => {
  for (const [home, successor] of [
    [{ match: 899 }, 3],
    [{ match: 800 }, 2],
    [{ match: 900, recentActive: false }, 2],
  ] as const) {
    const { attempts, handover, peers } = ill('fit')
    Object.assign(peers.get(3) as Peer, home)
    handover.handOverAll()
    assert.deepEqual(attempts, [{ at: 0, to: successor }])
  }
})

test('a stopping node hands over although no voter has answered since the last quorum check', () => {
  const { attempts, handover, peers } = ill('fit')
  for (const peer of peers.values()) peer.recentActive = false
  handover.handOverAll()
  assert.deepEqual(attempts, [{ at: 0, to: 2 }])
})

test('a stop ends when another node leads and nothing is open, or after two seconds', () => {
  for (const isStuck of [false, true]) {
    const { clock, handover, replica } = ill()
    let isBusy = true
    let isDone = false
    handover.stop(
      () => isBusy,
      () => {
        isDone = true
      },
    )
    clock.advance(500)
    if (!isStuck) replica.isLeader = false
    clock.advance(20)
    assert.equal(isDone, false, 'commands are open')
    isBusy = isStuck
    clock.advance(20)
    assert.equal(isDone, !isStuck)
    clock.advance(2_000)
    assert.equal(isDone, true)
  }
})
