// What /readyz says of a node.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { NO_NODE, type NodeId } from '../../../src/base/types.ts'
import { Health, type HealthPorts } from '../../../src/control/health.ts'
import type { Damage } from '../../../src/storage/shard-state.ts'
import { SlotMap } from '../../../src/topology/slot-map.ts'

const SHARD = { id: 1, voters: [1, 2, 3], ranges: [] }

function healthOf(
  facts: {
    readonly stopping?: boolean
    readonly estrangement?: string
    readonly damage?: Damage
    readonly awaited?: readonly NodeId[]
    readonly epoch?: number
    readonly leader?: NodeId
    readonly isVoter?: boolean
    readonly lacksUsers?: boolean
    readonly openTo?: ReturnType<HealthPorts['openTo']>
    readonly isExposed?: boolean
    readonly isOpenToNodes?: boolean
    readonly metaLeader?: NodeId
  } = {},
): Health {
  const { damage = null, awaited = [], epoch = 1, leader = 2 } = facts
  const replica = {
    shard: 1,
    damage,
    repairState: { awaited },
    leader,
    isVoter: facts.isVoter ?? true,
  }
  const meta = { shard: 0, damage: null, leader: facts.metaLeader ?? 1 }
  return new Health({
    isStopping: () => facts.stopping === true,
    peerRuns: { estrangement: facts.estrangement ?? null },
    replicas: () => [meta, replica] as unknown as ReturnType<HealthPorts['replicas']>,
    map: () => new SlotMap(epoch, 'c', [], [SHARD]),
    leaderOf: () => leader,
    conditions: { warnings: [{ what: 'the disk is slow', since: 0 }] },
    slowApplies: { sentences: ['shard 1 applies entry 3 of 9'] },
    catchUp: { obstacle: null, excusesLeaderless: () => false },
    lacksUsers: () => facts.lacksUsers === true,
    openTo: () => facts.openTo ?? 'nobody',
    isExposed: facts.isExposed ?? true,
    isOpenToNodes: facts.isOpenToNodes ?? false,
  })
}

test('a node with a map, undamaged replicas and known leaders serves', () => {
  assert.equal(healthOf().refusal, null)
})

test('the first reason why a node does not serve is given', () => {
  const refusals = [
    [{ stopping: true, epoch: 0 }, /^stopping$/],
    [{ estrangement: 'unknown directory', epoch: 0 }, /^unknown directory$/],
    [{ damage: 'lost' }, /the log of shard 1 is damaged/],
    [{ damage: 'old', awaited: [2, 3] }, /or an answer from n2 and n3$/],
    [{ damage: 'old' }, /waiting for a leader whose log has everything$/],
    [{ damage: 'forked' }, /serves nothing/],
    [{ epoch: 0 }, /the cluster has not formed yet/],
    [{ leader: NO_NODE }, /^shard 1 has no leader$/],
    [{ lacksUsers: true }, /^waiting for the users/],
    [{ openTo: 'this-machine' }, /^no password is set .* other machines are refused/],
  ] as const
  for (const [facts, expected] of refusals) assert.match(healthOf(facts).refusal ?? '', expected)
})

test('problems of a serving node are listed with their time', () => {
  assert.deepEqual(healthOf().warnings, [
    'the disk is slow, since 1970-01-01T00:00:00.000Z',
    'shard 1 applies entry 3 of 9',
  ])
  const { refusal, warnings } = healthOf({ metaLeader: NO_NODE })
  assert.equal(refusal, null)
  assert.match(
    warnings[1] ?? '',
    /cannot reach the leader of the meta shard: its users .* may be out of date/,
  )
})

test('a node that refuses all clients on other machines, or does not know its users, is shut', () => {
  for (const facts of [{ openTo: 'this-machine' }, { lacksUsers: true }] as const)
    assert.equal(healthOf(facts).isShut, true)
  for (const openTo of ['nobody', 'everybody'] as const)
    assert.equal(healthOf({ openTo }).isShut, false)
  assert.equal(healthOf({ openTo: 'this-machine', isExposed: false }).isShut, false)
})

test('a founder that waits for the others is not shut, so it may lead its shards from the start', () => {
  assert.equal(healthOf({ lacksUsers: true, epoch: 0 }).isShut, false)
})

test('a node that nobody else can reach serves its machine without a password', () => {
  assert.equal(healthOf({ openTo: 'this-machine', isExposed: false }).refusal, null)
})

test('a node says who gets in although nothing proves who they are', () => {
  const says = (openTo: ReturnType<HealthPorts['openTo']>, isOpenToNodes: boolean) =>
    healthOf({ openTo, isOpenToNodes }).warnings.slice(2).join()
  assert.match(
    says('everybody', true),
    /^no password is set .*everybody who can reach this node can/,
  )
  assert.match(says('nobody', true), /^nodes have neither a secret nor certificates: everybody/)
  assert.equal(says('nobody', false), '')
})

test('a shard without a leader does not count against a node that has no vote in it', () => {
  const { refusal, awaited, warnings } = healthOf({ leader: NO_NODE, isVoter: false })
  assert.deepEqual([refusal, awaited], [null, 'shard 1 has no leader'])
  assert.ok(warnings.includes('shard 1 has no leader'))
})
