// Where a command goes: each state of a slot has one route, whatever the command.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { slotOf } from '../../../../src/base/slot.ts'
import { Router, type ShardRoute } from '../../../../src/broker/dispatch/router.ts'
import { type ClientProtocol, CROSS_SLOT } from '../../../../src/topology/route.ts'
import { SlotMap } from '../../../../src/topology/slot-map.ts'
import { nodeFacts, Rig, threeShards } from '../rig.ts'

/** A key of shard 1, which node 1 leads, and one of shard 2, which it follows. */
const LED = 'b'
const FOLLOWED = 'c'
const MOVED = `MOVED ${slotOf(Buffer.from(FOLLOWED))} 127.0.0.1:7002`

function shown(route: ShardRoute): string {
  if (route.kind === 'refused') return route.reply.text
  return 'shard' in route ? `${route.kind} ${route.shard.replica.shard}` : route.kind
}

test('a slot is routed by its leader, and after READONLY by the replica here', () => {
  const rig = new Rig()
  const router = new Router(rig.ports)
  const { session } = rig.client()
  const route = (key: string, mayLag: boolean) =>
    shown(router.route(slotOf(Buffer.from(key)), session, mayLag))
  assert.equal(route(LED, true), 'leader 1')
  assert.equal(route(FOLLOWED, true), MOVED)
  session.readonly = true
  assert.equal(route(FOLLOWED, true), 'follower 2')
  assert.equal(route(FOLLOWED, false), MOVED, 'a write')
  rig.shard(2).isDamaged = true
  assert.equal(route(FOLLOWED, true), MOVED, 'a damaged replica')
  rig.leaders.delete(2)
  assert.equal(route(FOLLOWED, true), 'wait', 'no leader')
  rig.shard(1).isLeader = false
  assert.equal(route(LED, false), 'wait', 'this node is about to lead')
  assert.match(shown(router.route(CROSS_SLOT, session, true)), /^CROSSSLOT /)
})

test('single commands, queued ones, EXEC and sharded channels get the same redirect', () => {
  const rig = new Rig()
  const client = rig.client()
  assert.deepEqual(client.ask('XLEN', FOLLOWED), client.ask('SPUBLISH', FOLLOWED, 'hi'))
  client.ask('MULTI')
  client.ask('XLEN', FOLLOWED)
  client.ask('DISCARD')
  rig.leaders.set(2, 1)
  rig.shard(2).isLeader = true
  client.ask('MULTI')
  client.ask('XLEN', FOLLOWED)
  rig.leaders.set(2, 2)
  rig.shard(2).isLeader = false
  client.ask('EXEC')
  assert.deepEqual(client.heard, [MOVED, MOVED, 'OK', MOVED, 'OK', 'OK', 'QUEUED', MOVED])
})

test('a redirect names the leader of the shard, with the address of the same server', () => {
  const { ports } = new Rig()
  const redirect = (map: SlotMap, leader: number, slot: number, server: ClientProtocol) =>
    new Router({ ...ports, directory: { map: () => map, leaderOf: () => leader } }).redirect(slot, {
      server,
    })
  const map = threeShards()
  assert.equal(redirect(map, 3, 0, 'resp').text, 'MOVED 0 127.0.0.1:7003')
  assert.equal(redirect(map, 3, 0, 'grpc').text, 'MOVED 0 127.0.0.1:7103')
  assert.equal(redirect(map, 3, 0, 'grpc').redirect?.shard, 1)
  const part = [{ id: 1, voters: [1], ranges: [{ first: 0, last: 10 }] }]
  const few = new SlotMap(1, '', [nodeFacts(1)], part)
  assert.equal(redirect(few, 1, 11, 'resp').text, 'CLUSTERDOWN Hash slot not served')
  assert.equal(redirect(few, 0, 3, 'resp').text, 'CLUSTERDOWN The cluster is down')
})
