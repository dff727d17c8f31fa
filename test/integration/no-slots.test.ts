// A cluster without slots as real processes: beside the real Sentinel, behind the real HAProxy, and through its other
// servers. test/sim/no-slots.test.ts has the faults.

import assert from 'node:assert/strict'
import { spawn, spawnSync } from 'node:child_process'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { connect } from '../../src/client/index.ts'
import { LocalCluster, SENTINEL_PORT_OFFSET } from '../chaos/cluster.ts'
import { askAt, Connection, fieldOf, listOf, Refused } from '../chaos/connection.ts'
import { said, slotcast } from '../chaos/operator.ts'
import { RedisServer, ServerTarget } from '../compat/conformance/server-target.ts'
import type { Wire } from '../compat/conformance/wire.ts'
import { ONLY_FULL } from '../support/full.ts'
import { freePort, freePorts } from '../support/ports.ts'
import { until } from '../support/until.ts'
import { SlotcastProcess } from './slotcast-process.ts'

const HAPROXY = '/usr/sbin/haproxy'
const HAPROXY_CONFIG = join(import.meta.dirname, '../../cluster/no-slots/haproxy.cfg')
const SENTINEL = 'redis-sentinel'
const PATIENCE_MS = 60_000

function missing(program: string): string | false {
  return spawnSync(program, ['-v']).status !== 0 && `${program} is not installed`
}

/** Repeats `check` until it passes, because an election may come between. */
async function passes(check: () => Promise<unknown>): Promise<void> {
  let failure: unknown
  const attempt = (): Promise<boolean> =>
    check().then(
      () => true,
      error => {
        failure = error
        return false
      },
    )
  await until(attempt, 'it passes', PATIENCE_MS, 100).catch(() => Promise.reject(failure))
}

/** A reply with its types, names and flags, and without addresses, numbers and IDs. Of like items the first counts. */
function shapeOf(wire: Wire): unknown {
  if ('text' in wire) return `${wire.type} ${wire.text.replace(/^[0-9a-f]{40}$|\d[\d.:]*/g, '#')}`
  if (!('items' in wire)) return wire.type
  const isList = wire.items.every(item => 'items' in item)
  return [wire.type, ...(isList ? wire.items.slice(0, 1) : wire.items).map(shapeOf)]
}

async function shapesAt(port: number, lines: readonly string[]): Promise<unknown[]> {
  const shapes: unknown[] = []
  for (const protocol of [2, 3] as const) {
    const target = new ServerTarget('127.0.0.1', port, protocol)
    const replies = target.askAll(lines.map(line => line.split(' ')))
    shapes.push((await replies.finally(() => target.close())).map(shapeOf))
  }
  return shapes
}

async function likeSentinel(cluster: LocalCluster): Promise<void> {
  const primary = await RedisServer.start([
    '--repl-diskless-sync-delay',
    '0',
    '--dir',
    cluster.directory,
  ])
  const replica = await RedisServer.start([
    '--replicaof',
    '127.0.0.1',
    `${primary.port}`,
    '--dir',
    cluster.directory,
  ])
  // Sentinel looks for replicas at its start, and then only every ten seconds.
  await said(async () => String(await askAt(replica.port, ['ROLE'])), /connected/)
  const ports = await freePorts(2)
  const sentinels = ports.map(port => {
    const file = join(cluster.directory, `sentinel-${port}.conf`)
    writeFileSync(
      file,
      `port ${port}\nbind 127.0.0.1\nsentinel monitor mymaster 127.0.0.1 ${primary.port} 2\n`,
    )
    return spawn(SENTINEL, [file], { stdio: 'ignore' })
  })
  const named = ['GET-MASTER-ADDR-BY-NAME', 'MASTER', 'REPLICAS', 'SLAVES', 'SENTINELS', 'CKQUORUM']
  const words = [...named.map(word => `${word} mymaster`), 'MASTERS', 'MYID', 'MASTER', 'NOSUCH']
  const lines = words.map(word => `SENTINEL ${word}`)
  const absent = [
    'GET a',
    'SELECT 0',
    'ECHO a',
    'MULTI a',
    'EXEC a',
    'CONFIG GET a',
    'PUBSUB CHANNELS',
  ]
  const atSentinel = [
    ...lines,
    ...absent,
    'ROLE',
    'HELLO',
    'PING',
    'PUBLISH a b',
    'AUTH a',
    'ACL WHOAMI',
    'INFO sentinel',
    'INFO replication',
  ]
  const atReplica = ['ROLE', 'SET a 1', 'GET absent', 'MULTI', 'DEL a', 'EXEC']
  try {
    await passes(async () => {
      const leader = await cluster.leaderOf('')
      const [at, beside] = [cluster.respPort(leader), cluster.respPort((leader % 3) + 1)]
      const expected = await shapesAt(ports[0] ?? 0, lines)
      for (const port of [at, beside]) assert.deepEqual(await shapesAt(port, lines), expected)
      assert.deepEqual(
        await shapesAt(cluster.sentinelPort(leader), atSentinel),
        await shapesAt(ports[0] ?? 0, atSentinel),
      )
      assert.deepEqual(await shapesAt(at, ['ROLE']), await shapesAt(primary.port, ['ROLE']))
      assert.deepEqual(await shapesAt(beside, atReplica), await shapesAt(replica.port, atReplica))
      assert.equal(fieldOf(await askAt(beside, ['HELLO']), 'role'), 'replica')
    })
  } finally {
    for (const each of sentinels) each.kill('SIGKILL')
    await Promise.all([primary.stop(), replica.stop()])
  }
}

async function behindHaproxy(cluster: LocalCluster): Promise<void> {
  const port = await freePort()
  const nodes = cluster.nodes.flatMap(({ number }) => [
    [`N${number}`, `127.0.0.1:${cluster.respPort(number)}`],
    [`N${number}_HTTP`, `${cluster.httpPort(number)}`],
  ])
  const env = { LISTEN: `127.0.0.1:${port}`, ...Object.fromEntries(nodes) }
  // Fewer connections than in production, for machines that allow few open files.
  const proxy = spawn(HAPROXY, ['-n', '100', '-f', HAPROXY_CONFIG], { env, stdio: 'ignore' })
  try {
    await passes(async () => assert.equal(await askAt(port, ['SET', 'proxied', 'yes']), 'OK'))
    const blocked = await Connection.open(port)
    blocked.ask(['BLPOP', 'nothing', 0], 2 * PATIENCE_MS).catch(() => {})
    const leader = cluster.node(await cluster.leaderOf(''))
    leader.signal('SIGSTOP')
    await passes(async () => assert.equal(await askAt(port, ['GETSET', 'proxied', 'yes']), 'yes'))
    await until(() => !blocked.isOpen, 'the blocked reader is let go', PATIENCE_MS)
    leader.signal('SIGCONT')
  } finally {
    proxy.kill('SIGKILL')
  }
}

async function otherServers(cluster: LocalCluster): Promise<void> {
  const at = (node: number, path: string) => `http://127.0.0.1:${cluster.httpPort(node)}${path}`
  await passes(async () => {
    const leader = await cluster.leaderOf('')
    for (const { number } of cluster.nodes)
      assert.equal((await fetch(at(number, '/leader'))).status, number === leader ? 200 : 503)
  })
  const leader = await cluster.leaderOf('')
  const follower = (leader % 3) + 1
  const client = await connect({ seeds: [cluster.grpcAddress(follower)] })
  try {
    await client.streams.append('orders', { item: 'book' })
    await client.lists.push('a', 'right', ['1', '2'])
    await cluster.node(leader).terminate()
    assert.equal(String(await client.lists.move('a', 'b', 'left', 'right')), '1')
    cluster.node(leader).start()
    await cluster.awaitReady()
    // Commands without keys go to any node.
    for (let i = 0; i < 6; i += 1) assert.equal(String(await client.command('KEYS', 'b')), 'b')
  } finally {
    await client.close()
  }
  for (const { number } of cluster.nodes) {
    const get = async (path: string) => (await fetch(at(number, path))).text()
    await passes(async () => assert.match(await get('/v1/streams/orders/entries'), /book/))
    await passes(async () => assert.match(await get('/v1/queues'), /orders/))
    assert.match(await get('/v1/session'), /"mode":"no-slots"/)
  }
  const ctl = async (...words: string[]) =>
    (await slotcast('ctl', ...words, '--address', cluster.grpcAddress(leader))).text
  await passes(async () => assert.match(await ctl('exec', 'MSET', 'c', '1', 'd', '2'), /OK/))
  await passes(async () => assert.match(await ctl('exec', 'KEYS', 'ord*'), /orders/))
  assert.match(await ctl('rebalance', '--apply'), /has no slots/)
}

async function loginsAndRights(cluster: LocalCluster): Promise<void> {
  const port = cluster.respPort(1)
  const rules = ['on', '>secret', '~*', '&*', '+@all', '-@dangerous']
  await passes(async () =>
    assert.equal(await askAt(port, ['ACL', 'SETUSER', 'app', ...rules]), 'OK'),
  )
  const connection = await Connection.open(port)
  assert.equal(await connection.ask(['AUTH', 'app', 'secret']), 'OK')
  assert.equal(listOf(await connection.ask(['SENTINEL', 'SENTINELS', 'x'])).length, 2)
  const refusal = await connection.ask(['SENTINEL', 'FAILOVER', 'x'])
  assert.equal(refusal instanceof Refused && refusal.word, 'NOPERM')
  connection.close()
}

async function lostDisk(cluster: LocalCluster): Promise<void> {
  const node = cluster.node(3)
  await node.kill()
  const start = async (variables: Record<string, string>): Promise<string> => {
    const refused = new SlotcastProcess(
      ['node', ...node.files.flatMap(file => ['--config', file])],
      variables,
    )
    assert.notEqual((await refused.expectExit(1).ended).code, 0)
    return refused.lines.join('\n')
  }
  assert.match(
    await start({ SLOTCAST_CLUSTER_ENABLED: 'true' }),
    /was made with cluster.enabled false/,
  )
  assert.match(
    await start({ SLOTCAST_NODE_SEEDS: `n3=127.0.0.1:${cluster.peerPort(3)}` }),
    /cannot become standalone/,
  )
  rmSync(node.dataDir, { recursive: true })
  node.start()
  await said(() => cluster.readiness(3), /slotcast ctl readmit n3/)
  const readmit = async () => {
    await slotcast('ctl', 'readmit', 'n3', '--address', cluster.grpcAddress(1))
    assert.doesNotMatch((await cluster.readiness(3)) ?? '', /readmit/)
  }
  await passes(readmit)
  await cluster.awaitReady()
  await passes(async () =>
    assert.match(String(await askAt(cluster.respPort(3), ['INFO', 'keyspace'])), /db0:keys=/),
  )
}

test('a cluster without slots', async t => {
  const settings = { sentinel_port_offset: SENTINEL_PORT_OFFSET }
  await LocalCluster.run({ noSlots: true, settings }, async cluster => {
    await t.test('answers as Sentinel and Redis do', { skip: missing(SENTINEL) }, () =>
      likeSentinel(cluster),
    )
    await t.test(
      'HAProxy finds the leader, also when one hangs',
      { skip: ONLY_FULL || missing(HAPROXY) },
      () => behindHaproxy(cluster),
    )
    await t.test('gRPC, HTTP and ctl work at every node', () => otherServers(cluster))
    await t.test('applications may ask for the leader, and not change it', () =>
      loginsAndRights(cluster),
    )
    await t.test(
      'a directory keeps its mode, and a lost one is replaced',
      { skip: ONLY_FULL },
      () => lostDisk(cluster),
    )
  })
})
