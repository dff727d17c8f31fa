// The replica port of real processes: its reads see acknowledged writes, and it says that it is a replica.

import assert from 'node:assert/strict'
import type { LocalCluster } from '../../chaos/cluster.ts'
import { askAt, Connection, listOf, Refused, textOf } from '../../chaos/connection.ts'
import { REPLICA_PORT_OFFSET } from './replicas.ts'

const KEY = 'just written'
const WRITES = 50

export async function readsSeeWrites(cluster: LocalCluster): Promise<void> {
  const leader = await cluster.leaderOf(KEY)
  const writer = await Connection.open(cluster.respPort(leader))
  for (const { number } of cluster.nodes.filter(node => node.number !== leader)) {
    const reader = await Connection.open(cluster.respPort(number) + REPLICA_PORT_OFFSET)
    await reader.ask(['READONLY'])
    for (let i = 0; i < WRITES; i += 1) {
      await writer.ask(['SET', KEY, `${number}-${i}`])
      const read = i % 2 ? ['GET', KEY] : ['EVAL_RO', "return redis.call('GET', KEYS[1])", '1', KEY]
      assert.equal(textOf(await reader.ask(read)), `${number}-${i}`)
    }
    reader.close()
  }
  await writer.ask(['DEL', KEY])
  writer.close()
}

export async function portsHaveRoles(cluster: LocalCluster): Promise<void> {
  const own = cluster.respPort(1)
  const replica = own + REPLICA_PORT_OFFSET
  const others = [2, 3].map(number => cluster.respPort(number))
  const [role, , leaderPort, link] = listOf(await askAt(replica, ['ROLE']))
  assert.deepEqual([textOf(role), textOf(link)], ['slave', 'connected'])
  assert.ok(others.includes(Number(leaderPort)), `it follows ${leaderPort}`)
  assert.match(
    textOf(await askAt(replica, ['INFO', 'replication'])),
    new RegExp(`role:slave.*master_port:${leaderPort}.*link_status:up.*connected_slaves:0`, 's'),
  )
  assert.match(String(await askAt(replica, ['HELLO'])), /role,replica/)
  for (const command of [['ROLE'], ['INFO', 'replication'], ['HELLO']])
    assert.match(String(await askAt(own, command)), /^master|role[:,]master/)
  for (const command of [['SCAN', '0'], ['KEYS', '*'], ['DBSIZE'], ['RANDOMKEY']]) {
    const reply = await askAt(replica, command)
    assert.ok(reply instanceof Refused, `${command[0]} is refused`)
    assert.match(reply.text, /^ERR .* not served at the replica port/)
    assert.ok(!((await askAt(own, command)) instanceof Refused))
  }
}
