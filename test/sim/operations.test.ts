// The SLOTCAST commands, and the CLUSTER commands that change a cluster, on whole nodes.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { NodeId } from '../../src/base/types.ts'
import { ElasticScenario } from './elastic-scenario.ts'
import { Refused } from './plain.ts'

/** The reply of a node as one line: its values, separated by spaces. */
function ask(scenario: ElasticScenario, node: NodeId, command: string): string {
  const client = scenario.client()
  client.prefer('', node)
  const { reply } = scenario.ask(client, command.split(' '), {
    key: '',
    expects: 'any',
    block: 30_000,
  })
  return reply instanceof Refused ? reply.text : [reply as unknown].flat(9).join(' ')
}

/** After the leaders have announced what has happened. */
function health(scenario: ElasticScenario): string {
  scenario.pass(5_000)
  return ask(scenario, 1, 'SLOTCAST HEALTH')
}

const REFUSALS: readonly (readonly [command: string, reason: RegExp])[] = [
  ['SLOTCAST DRAIN n9', /there is no node n9/],
  [`SLOTCAST CAN-STOP ${'n'.repeat(999)}`, /there is no node \.\.\.$/],
  ['SLOTCAST REMOVE n1', /drain it first/],
  ['SLOTCAST TOKEN USES', /uses must be/],
  ['SLOTCAST TOKEN TTL 0', /must be a whole number from 1/],
  ['SLOTCAST TRANSFER 9 n1', /there is no shard 9/],
  ['SLOTCAST TRANSFER x n1', /shard must be/],
  ['SLOTCAST MOVE-SLOTS 9-1 2', /ends before it begins/],
  ['SLOTCAST MOVE-SLOTS 1,,2 2', /numbers or ranges/],
  ['SLOTCAST MOVE-SLOTS 0-16384 2', /no slot 16384/],
  ['SLOTCAST MOVE-SLOTS 1 0', /no shard 0/],
  ['SLOTCAST MOVE-SLOTS 1 9 DRYRUN', /no shard 9/],
  ['SLOTCAST MOVE-SLOTS 1 2 DRY', /syntax error/],
  ['SLOTCAST CANCEL 7', /no request 7/],
  ['SLOTCAST REBALANCE DRYRUN', /syntax error/],
  ['SLOTCAST SET replicas 2', /one of 1, 3, 5/],
  ['SLOTCAST SET replicas 5', /need 5 nodes/],
  ['SLOTCAST SET replicas 1 copy-rate', /must be a whole number/],
  ['SLOTCAST SET colour red', /is not one of/],
  ['SLOTCAST UPGRADE NOW', /syntax error/],
  ['CLUSTER SETSLOT 16384 STABLE', /out of range/],
  ['CLUSTER SETSLOT 0 NODE n2', /slot 0 is not on n2/],
  ['CLUSTER MIGRATION IMPORT 1 2 3', /syntax error/],
  ['CLUSTER MIGRATION CANCEL', /syntax error/],
  ['CLUSTER FORGET n1', /leads slots/],
  ['CLUSTER FORGET n3', /add a node first/],
  ['CLUSTER RESET HARD', /only for a node that is being removed/],
  ['CLUSTER FAILOVER TAKEOVER', /takes no option/],
  ['CLUSTER FAILOVER', /home to no shard/],
]

test('bad input is refused with the reason; neither it nor a dry run changes the map', () => {
  const scenario = new ElasticScenario('refusals', { shards: 2 })
  assert.match(health(scenario), /^healthy 1/)
  const { version } = scenario.map
  for (const [command, reason] of REFUSALS)
    assert.match(ask(scenario, 3, command), new RegExp(`^ERR .*${reason.source}`))
  assert.match(ask(scenario, 3, 'SLOTCAST MOVE-SLOTS 0-9,5-19 n3 DRYRUN'), /shard_id 0 slots 20/)
  assert.match(ask(scenario, 3, 'SLOTCAST PLAN'), /make shard 3/)
  assert.doesNotMatch(ask(scenario, 3, 'SLOTCAST PLAN KEEPSLOTS'), /make shard/)
  assert.equal(scenario.map.version, version)
})

test('a standalone node reports, and does not grow', () => {
  const scenario = new ElasticScenario('standalone', { nodes: 1, replicas: 1, isStandalone: true })
  assert.match(health(scenario), /^healthy 1/)
  assert.match(ask(scenario, 1, 'SLOTCAST TOKEN'), /cluster support disabled/)
})

test('health names the command for a lost disk, a lost machine and a lost majority', () => {
  const scenario = new ElasticScenario('health')
  const { cluster } = scenario
  scenario.add(scenario.client())
  cluster.crash(2, 'kill')
  cluster.machine(2).wipe()
  cluster.invariants.damaged(2)
  assert.match(health(scenario), /^healthy 0.* n2 is down.*readmit n2.*let a new node join/)
  // No node can take its replicas. The readmission ends this removal.
  ask(scenario, 1, 'SLOTCAST REMOVE n2')
  assert.match(health(scenario), /n2 will be removed.*activate n2/)
  cluster.start(2)
  assert.match(health(scenario), /n2 runs with an empty data directory.*ctl readmit n2/)
  assert.equal(ask(scenario, scenario.leaderOf(0), 'CLUSTER READMIT n2'), 'OK')
  scenario.settle()
  assert.match(health(scenario), /^healthy 1/)

  scenario.join()
  cluster.crash(3, 'kill')
  assert.match(health(scenario), /n3 is down.*is lost, run `slotcast ctl remove n3`/)
  assert.match(ask(scenario, 4, 'SLOTCAST REMOVE n3'), /^version/)
  scenario.until('n3 is removed', () => scenario.map.removed.has(3))
  assert.match(health(scenario), /^healthy 1/)
  assert.deepEqual(scenario.map.shards.get(1)?.voters.toSorted(), [1, 2, 4])
  assert.match(ask(scenario, 1, 'SLOTCAST REMOVE n3'), /^version/)
  assert.match(ask(scenario, 1, 'SLOTCAST DRAIN n3'), /n3 was removed/)

  for (const node of [2, 4]) cluster.crash(node, 'kill')
  assert.match(health(scenario), /shards 0, 1: no majority without n2, n4.*slotcast recover plan/)
  assert.doesNotMatch(health(scenario), /ctl remove|ctl readmit/)
  assert.match(ask(scenario, 1, 'SLOTCAST MOVES'), /current 0/)
})

test('the commands of Redis give a new node slots, take them away, and remove it', () => {
  const scenario = new ElasticScenario('redis')
  scenario.add(scenario.client(), 'orders')
  scenario.join()
  scenario.settle()
  const [first, id] = [ask(scenario, 1, 'CLUSTER MYID'), ask(scenario, 4, 'CLUSTER MYID')]
  assert.ok(ask(scenario, 1, 'CLUSTER SHARDS').includes(`slots nodes id ${id}`))
  assert.ok(!ask(scenario, 1, 'CLUSTER SLOTS').includes(id))

  assert.equal(ask(scenario, 1, `CLUSTER SETSLOT 105 MIGRATING ${id}`), 'OK')
  const keys = [1, 2, 3, 4].map(node => ask(scenario, node, 'CLUSTER GETKEYSINSLOT 105 9'))
  assert.deepEqual(keys, ['', '', '', 'orders'])
  assert.equal(ask(scenario, 3, `CLUSTER SETSLOT 105 NODE ${id}`), 'OK')
  assert.equal(ask(scenario, 4, 'CLUSTER FAILOVER'), 'OK')
  assert.equal(ask(scenario, 4, 'CLUSTER MIGRATION IMPORT 0 9000'), '2')
  assert.equal(ask(scenario, 4, 'CLUSTER MIGRATION CANCEL ALL'), '1')
  assert.match(ask(scenario, 4, 'CLUSTER MIGRATION STATUS ID 2'), /operation import state canceled/)
  scenario.settle()
  scenario.awaitRequest(Number(ask(scenario, 1, 'CLUSTER MIGRATION IMPORT 0 9000')))
  scenario.settle()
  assert.match(
    ask(scenario, 4, 'CLUSTER MIGRATION STATUS ID 3'),
    new RegExp(`^id 3 slots 0-9000 source ${id} dest ${first} operation migrate state completed`),
  )

  // Its shard is empty now. redis-cli would try to give its replicas another leader.
  assert.equal(ask(scenario, 1, `CLUSTER REPLICAS ${id}`), '')
  assert.match(ask(scenario, 1, 'CLUSTER INFO'), /known_nodes:4\r\ncluster_size:1\r/)
  for (const node of [1, 2, 3]) assert.equal(ask(scenario, node, `CLUSTER FORGET ${id}`), 'OK')
  scenario.until('n4 has ended', () => !scenario.cluster.machine(4).up)
  scenario.settle()
  for (const word of ['NODES', 'SHARDS'])
    assert.ok(!ask(scenario, 1, `CLUSTER ${word}`).includes(id))
  assert.equal(scenario.read(scenario.client(), 'orders').length, 1)
})

test('raised-copy-rate: a throttled move goes on at once', () => {
  const scenario = new ElasticScenario('raised-copy-rate', { shards: 2 })
  for (const key of [1, 2, 3]) ask(scenario, 1, `SET {orders}${key} ${'x'.repeat(100_000)}`)
  ask(scenario, 1, 'SLOTCAST SET copy-rate 1024')
  ask(scenario, 1, 'SLOTCAST MOVE-SLOTS 105 2')
  scenario.pass(2_000)
  assert.match(ask(scenario, 3, 'SLOTCAST MOVES'), /state open .* bytes_left [1-9]/)
  ask(scenario, 1, 'SLOTCAST SET copy-rate 10000000')
  scenario.until('the slot has moved', () => scenario.ownerOf('orders') === 2, 2_000)
})

test('well-with-two-voters: a cluster that has grown is well only when its meta shard survives a loss', () => {
  for (const lost of [2, 3]) {
    const scenario = new ElasticScenario(`two-voters-${lost}`, { nodes: 1, replicas: 1 })
    scenario.join()
    assert.match(health(scenario), /^healthy 1/)
    scenario.joinLater()
    scenario.until('n3 is a member', () => scenario.map.nodes.has(3))
    const answers: string[] = []
    while (answers.length < 10_000 && !answers.at(-1)?.startsWith('healthy 1'))
      answers.push(ask(scenario, 1, 'SLOTCAST HEALTH'))
    assert.deepEqual(scenario.map.meta.voters.toSorted(), [1, 2, 3])
    assert.match(answers.join('\n'), /n3 has not finished joining.*2 of 3 voters/s)
    scenario.cluster.crash(lost, 'kill')
    assert.doesNotMatch(ask(scenario, 1, 'SLOTCAST TOKEN'), /^(ERR|INDOUBT|CLUSTERDOWN)/)
  }
})
